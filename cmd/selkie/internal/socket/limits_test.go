package socket

import (
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

func TestFullPoolsLeaveConnectionsForProbes(t *testing.T) {
	for files := range 10_000 {
		leases, others := MaxRequests(files)
		streams := MaxStreams(files)
		if leases+others+streams >= maxAdminConnections(files)/4*3 || streams < others/2 {
			t.Fatalf("%d files allow %d requests about leases, %d others and %d streams", files, leases, others, streams)
		}
	}
	leases, others := MaxRequests(8192)
	assert.Equal(t, "the limits", []int{leases, others, MaxStreams(3840)}, []int{1344, 128, 240})
}
