package inspection

import (
	"context"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/inspect"
	"github.com/selkie-go/selkie/internal/node/delivery"
	"github.com/selkie-go/selkie/internal/node/view"
	"github.com/selkie-go/selkie/swim"
)

func TestRequestsBeyondTheLimitAreNotTaken(t *testing.T) {
	started := 0
	r := NewResponder(Config{Go: func(func(context.Context)) { started++ }})
	for i := range maxRunning + 1 {
		isTaken := r.Take(delivery.Message{})
		assert.Equal(t, "the request is taken", isTaken, i < maxRunning)
	}
	assert.Equal(t, "the answers that were started", started, maxRunning)
}

func TestMembersThatAreDownGoBeforeThoseThatHaveLeft(t *testing.T) {
	draft := new(view.View).Edit()
	for i := range inspect.MaxAbsent {
		draft.Set(view.Member{ID: parttest.ScatteredID(10 + i), State: swim.Left})
	}
	draft.Set(view.Member{ID: parttest.Ann, State: swim.Alive})
	draft.Set(view.Member{ID: parttest.Ben, State: swim.Down})
	members := draft.Done()
	absent := NewResponder(Config{Members: func() *view.View { return members }}).absent()
	assert.Equal(t, "the number of members", len(absent), inspect.MaxAbsent)
	assert.Equal(t, "the first", absent[0], inspect.Absent{Addr: parttest.AddrOf(parttest.Ben)})
	assert.Equal(t, "the second has left", absent[1].HasLeft, true)
}
