package main

import (
	"testing"

	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/swim/swimtest"
)

// Check identities and codecs of your own like this.
func TestServersAreValidIdentities(t *testing.T) {
	long.Only(t)
	old := server{[4]byte{10, 0, 0, 1}, 1, 1, 'r'}
	moved, writer, last, other := old, old, old, old
	moved.zone, writer.role, last.generation, other.ip[3] = 2, 'w', 1<<16-1, 2
	swimtest.Identity(t, old, moved, writer, last, other)

	var ids []server
	for i := range byte(swim.MaxAccusers + 1) {
		ids = append(ids, server{[4]byte{10, 0, 0, i}, uint16(i) * 9000, i, 'a' + i})
	}
	swimtest.Codec(t, codec, ids...)
}

func Example() {
	main()
	// Output:
	// 10.0.0.1 knows 10.0.0.2#1 (zone 2, r)
	// 10.0.0.2 knows 10.0.0.1#1 (zone 1, w)
	// 10.0.0.1 knows 10.0.0.2#2 (zone 2, w)
	// 10.0.0.2 uses schema 7
	// 10.0.0.1 uses schema 7
}
