package socket

import (
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

func TestFullPoolsLeaveConnectionsForProbes(t *testing.T) {
	for files := range 10_000 {
		leases, others := MaxRequests(files)
		streams, writes := MaxStreams(files), MaxWrites(files)
		if leases+others+streams+writes >= maxAdminConnections(files)/4*3 || streams < others/2 || writes < others {
			t.Fatalf("%d files allow %d requests about leases, %d others, %d streams and %d writes", files, leases, others, streams, writes)
		}
	}
	leases, others := MaxRequests(8192)
	assert.Equal(t, "the limits", []int{leases, others, MaxStreams(3840), MaxWrites(2048)}, []int{1344, 128, 240, 256})
}
