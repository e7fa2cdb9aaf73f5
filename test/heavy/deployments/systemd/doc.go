// Package systemd tests the Debian package, its unit, docs/production.md, docs/agent/changes.md and
// the unit of docs/agent/leases.md on a real systemd. The tests need the container of .ci/systemd.
// In the root of the repository:
//
//	.ci/deploy systemd
package systemd
