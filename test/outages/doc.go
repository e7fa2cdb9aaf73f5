// Package outages measures for how long callers are sent to machines that have fallen silent, and
// what finding that out costs. Whole nodes run on a simulated network in virtual time. The tests
// use only the public API, so they can be copied into the tree of an earlier release. With -v they
// print the figures of docs/reference/services.md and docs/performance.md:
//
//	SELKIE_LONG=1 go test -v -timeout 1h ./test/outages -seeds 20 -large
package outages
