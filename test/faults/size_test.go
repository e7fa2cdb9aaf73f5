package faults

import (
	"flag"
	"math/rand/v2"
)

var fixedSize = flag.String("size", "", "small or large for all seeds; by default one in 40 is large")

const (
	// largeSize is enough members to relay in the tree that real clusters use.
	largeSize = 50
	// mostBusy is the size of the largest small cluster. In a large one, only so many members work
	// at once.
	mostBusy = 9
)

func drawIsLarge(r *rand.Rand) bool {
	isDrawn := r.IntN(40) == 0
	return *fixedSize == "large" || *fixedSize == "" && isDrawn
}

func (c *cluster) isLarge() bool { return len(c.hosts) == largeSize }

// busyProcesses returns the processes for a workload in which every member would otherwise take
// part.
func (c *cluster) busyProcesses() []*process {
	running := c.running()
	return running[:min(len(running), mostBusy)]
}

// hostName returns a to z, and then aa, ab and so on. The digits after it count the starts of the
// host.
func hostName(index int) string {
	name := string(rune('a' + index%26))
	if index >= 26 {
		return hostName(index/26-1) + name
	}
	return name
}
