// Package implementations measures selkie and other implementations with the same members and
// updates, on the same machine. It is a separate module, so that users do not depend
// on the other implementations.
//
//	go test -run '^$' -bench . -count 5
package implementations
