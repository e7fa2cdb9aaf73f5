// Package nodes tests whole nodes through the public API, as a program uses them. Most tests run
// clusters on a network in memory and in virtual time. The package has no code but its tests.
package nodes
