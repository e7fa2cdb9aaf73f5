package keyed_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/keyed"
	"github.com/selkie-go/selkie/keyed/internal/plan"
	"github.com/selkie-go/selkie/selkietest"
)

// This file tests tables on nodes with a small Config.MaxMessage.

const smallMessage = 64 << 10

// keysOfOnePart returns long keys that make one part larger than a small message.
func keysOfOnePart() (keys []string) {
	for i := 0; len(keys) < 100; i++ {
		if key := strings.Repeat(".", 900) + keyOf(i); plan.PartOf(key) == 0 {
			keys = append(keys, key)
		}
	}
	return keys
}

func TestTableWorksWithSmallMessages(t *testing.T) {
	long.Only(t)
	keys := keysOfOnePart()
	// In the second case, a deploy lowers the limit.
	for _, maxMessage := range []int{smallMessage, 0} {
		selkietest.Run(t, 2, blobHost(keyed.Config[[]byte]{}, &maxMessage), func(t *testing.T, c *blobCluster) {
			each(len(keys), func(i int) {
				if err := c.Members()[0].Program().Set(t.Context(), keys[i], make([]byte, 4000), 0); err != nil {
					t.Error(err)
				}
			})
			maxMessage = smallMessage
			for _, m := range c.Members() {
				m.Restart()
				time.Sleep(10 * time.Second)
			}
			for _, m := range c.Members() {
				listed := 0
				for _, err := range m.Program().Keys(t.Context(), "") {
					assert.Must(t, err)
					listed++
				}
				assert.Equal(t, "the listed keys", listed, len(keys))
				assert.Equal(t, "the parts without a second copy", m.Program().Stats().SingleParts, 0)
			}
		})
	}
}

func TestWhatFitsIntoNoMessageIsTooBig(t *testing.T) {
	grow := keyed.Op[[]byte, [2]int, []byte]{Name: "grow", Func: func(e *keyed.Entry[[]byte], sizes [2]int) ([]byte, error) {
		e.Set(make([]byte, sizes[0]))
		return make([]byte, sizes[1]), nil
	}}
	table := keyed.Config[[]byte]{Ops: []keyed.Operation[[]byte]{grow}}
	selkietest.Run(t, 2, blobHost(table, new(smallMessage)), func(t *testing.T, c *blobCluster) {
		for _, m := range c.Members() {
			assert.Must(t, m.Program().Set(t.Context(), "key", make([]byte, smallMessage-300), 0))
			errs := []error{m.Program().Set(t.Context(), "key", make([]byte, smallMessage), 0)}
			for _, sizes := range [][2]int{{smallMessage, 0}, {0, smallMessage}, {smallMessage / 2, smallMessage / 2}} {
				_, err := m.Program().Do(t.Context(), grow, "key", sizes)
				errs = append(errs, err)
			}
			for _, err := range errs {
				assert.WantError(t, "the call", err, selkie.ErrTooBig)
				assert.WantError(t, "the call", err, keyed.ErrNotApplied)
			}
			value, _, err := m.Program().Get(t.Context(), "key")
			assert.Equal(t, "the value's size", []any{len(value), err}, []any{smallMessage - 300, nil})
		}
	})
}

func TestHostNeedsMessagesWithRoomForAPlan(t *testing.T) {
	start := func(ctx context.Context, cfg selkie.Config) (*selkie.Node, error) {
		cfg.MaxMessage = smallMessage - 1
		return selkie.Start(ctx, cfg)
	}
	selkietest.Run(t, 1, start, func(t *testing.T, c *selkietest.Cluster[*selkie.Node]) {
		_, err := keyed.Open(c.Members()[0].Node(), "counters", keyed.Config[int]{})
		if err == nil || !strings.Contains(err.Error(), "MaxMessage") {
			t.Errorf("the error is %v", err)
		}
	})
}
