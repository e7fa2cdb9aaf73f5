package nodes

import (
	"errors"
	"strings"
	"testing"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/swim"
)

func TestRefusalHasTheMemberAndItsReason(t *testing.T) {
	t.Parallel()
	nodetest.WithPair(t, func(t *testing.T, a, b *selkie.Node) {
		_, err := a.Request(t.Context(), b.Self().ID, nil)
		assert.WantError(t, "before Receive", err, errors.ErrUnsupported)
		_, isRefused := errors.AsType[*selkie.RefusedError](err)
		assert.Equal(t, "a request that was never accepted has a RefusedError", isRefused, false)

		for _, n := range []*selkie.Node{a, b} {
			nodetest.Receive(n, func(m selkie.Message) { _ = m.Refuse(string(m.Payload)) })
		}
		for _, reason := range []string{"", "not mine", strings.Repeat("long ", 1000)} {
			for r := range a.RequestAll(t.Context(), []byte(reason), a.Members()) {
				refused, _ := errors.AsType[*selkie.RefusedError](r.Err)
				assert.Equal(t, "error", refused, &selkie.RefusedError{By: r.Member.ID, Reason: reason})
				assert.Equal(t, "text", r.Err.Error(), "selkie: refused by "+r.Member.Addr().String()+": "+reason)
			}
		}
	})
}

func TestErrorsOfLimitsAreThoseOfPackageSwim(t *testing.T) {
	t.Parallel()
	nodetest.WithNode(t, func(t *testing.T, n *selkie.Node) {
		want := func(err, ours, theirs error) {
			t.Helper()
			assert.WantError(t, "with package selkie", err, ours)
			assert.WantError(t, "with package swim", err, theirs)
		}
		m := n.Map("settings")
		want(m.Set("key", make([]byte, 1<<20)), selkie.ErrTooBig, swim.ErrTooBig)
		var err error
		for err == nil { // until the rate is exceeded
			err = m.Set("key", nil)
		}
		want(err, selkie.ErrFull, swim.ErrFull)
		assert.Must(t, n.Leave(t.Context()))
		want(n.Broadcast(nil), selkie.ErrLeft, swim.ErrLeft)
	})
}
