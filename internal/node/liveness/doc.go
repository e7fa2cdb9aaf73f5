// Package liveness gives the protocol the evidence about other members that datagrams alone cannot
// give. It repeats unanswered probes and introductions over streams, checks whether the port of a
// member is closed, and keeps an idle stream to the next member on the ring, so that a crash shows
// at once.
//
// The methods of a [Monitor] run on the loop. ServeStream and AwaitGoodbyes wait, and run on other
// goroutines.
package liveness
