// Package discovery finds members to join. It asks the sources of seeds, looks up their names, asks
// which member is at each address, and says why none has answered. Package seedset keeps the state
// of that search.
//
// The methods of a [Finder] run on the loop, except Start, which precedes it, and SetSeeds and
// NewJoin. These two and the methods of a [Join] run on other goroutines.
package discovery
