package selkiegrpc

import (
	"fmt"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

func TestLoadForgetsTargetsThatHaveGone(t *testing.T) {
	var l load
	for i := range 3 * maxFailed {
		to := target{"10.0.0.1:50051", fmt.Sprint("/Method", i)}
		l.begin(to)
		l.end(to, true)
	}
	assert.Equal(t, "counts", len(l.open), 0)
	assert.AtMost(t, "failures", len(l.failed), maxFailed)
}
