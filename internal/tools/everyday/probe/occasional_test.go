package probe

import (
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
)

const largeAnswer = 4000

// measureOccasionalUse measures what is too large for a packet, and too rare to keep a connection
// busy.
func (c *cluster) measureOccasionalUse() {
	took, _ := c.request(load{10, 0, 5 * time.Second, time.Minute}) // Two members are asked in turn.
	c.addTime("Every ten seconds, a request with an answer of 4 kB (median)", percentile(took, 50), c.roundTrip, boundIf(c.isPlain(), 2*c.roundTrip+10*ms))

	toAll, _ := c.spread(series{5, 3000, write, oneMember, every(10 * time.Second)})
	c.addTime("Every ten seconds, a write of 3 kB reaches all (median)", percentile(toAll, 50), c.roundTrip/2, boundIf(c.isPlain(), c.roundTrip+10*ms))
}

// measureCopy returns how long a new member takes to copy the maps of a cluster of its own, for the
// column of some size. Its two members share the writes. The short test copies a tenth.
func measureCopy(t *testing.T, n network, column int) figure {
	c := startCluster(t, n, 2)
	count := 1000
	if !*isPrinting && !long.Enabled() {
		count /= 10
	}
	for i := range count {
		assert.Must(t, c.members[i%2].Map("files").Set(strconv.Itoa(i), make([]byte, 30_000)))
	}
	for c.members[0].Stats().MapEntries+c.members[1].Stats().MapEntries < 2*count {
		sleep(time.Second)
	}
	sleep(5 * time.Second)
	began := time.Now()
	c.start(2, c.key, c.ca)
	assert.Must(t, c.members[2].WaitReady(t.Context()))
	c.addTime("A new member copies 30 MB", time.Since(began), 0, boundIf(c.isPlain(), 9*time.Second))
	f := c.figures[0]
	f.Size = fmt.Sprint(column, " members")
	return f
}
