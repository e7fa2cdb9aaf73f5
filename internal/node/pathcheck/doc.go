// Package pathcheck finds out whether this node and the other members can reach each other, by
// datagrams and by streams and in both directions, and reports what is broken as a problem. Package
// reach draws the conclusions.
//
// The methods of a [Checker] run on the loop. HandleStream and Survey wait for the network, and run
// on other goroutines.
package pathcheck
