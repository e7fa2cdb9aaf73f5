package releases

import (
	"fmt"
	"strings"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

func TestRequestsOfAnySizeCrossVersions(t *testing.T) {
	beginMixedTest(t)
	c := startCluster(t, Latest, Current)
	for _, size := range []int{10, 2000, 60_000, 700_000} {
		for i, from := range c.Agents {
			s := step{id: fmt.Sprint(size), from: from, to: c.Agents[1-i], payload: strings.Repeat("x", size)}
			assert.Must(t, s.talk())
		}
	}
}
