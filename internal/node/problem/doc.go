// Package problem keeps the list of what is wrong with a node at the moment, and logs it without
// flooding the log.
//
// Any goroutine may call a [List]. An [ErrorLog] has no lock, and its methods run on the loop.
package problem
