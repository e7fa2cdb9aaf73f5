// Package differ looks for ways in which selkie's memberlist is worse than the original. A seed
// draws a plan, which runs in virtual time on originals, on selkie and on both in one cluster.
// memberlist/README.md has the method.
//
//	go test ./test/implementations/differ -run Seeds -first 1000 -seeds 200
//	go test ./test/implementations/differ -run Seeds -seed 1042 -shrink -v
package differ
