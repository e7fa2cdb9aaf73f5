// Package mapstore connects the replicated store of all maps to its readers. It keeps a copy of
// each open map that can be read without a lock, feeds the watchers, and reports the problems of
// the maps.
//
// [Store.Diagnose] runs on the loop. Any goroutine may call the other methods, but the watches
// wait, and so must not run on the loop.
package mapstore
