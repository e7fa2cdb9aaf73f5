// Package mixed runs selkie's memberlist beside the original: in one cluster, and side by side. The tests
// use a network in memory and virtual time. This prints the comparison:
//
//	SELKIE_LONG=1 go test -v -run SideBySide -bench Crowd -benchtime 1x -timeout 30m ./test/implementations/mixed -full
package mixed
