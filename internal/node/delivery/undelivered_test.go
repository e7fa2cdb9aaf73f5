package delivery_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/transport/tcp"
)

func (w *world) request(topic *selkie.Topic, to selkie.ID, size int, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(w.t.Context(), timeout)
	defer cancel()
	_, err := topic.Request(ctx, to, make([]byte, size))
	return err
}

func TestAnErrorSaysWhetherARequestMayHaveArrived(t *testing.T) {
	const patience = time.Minute
	for name, test := range map[string]struct {
		ask           func(w *world, topic *selkie.Topic, to selkie.ID) error
		reason        error
		isUndelivered bool
	}{
		"the member had left": {func(w *world, topic *selkie.Topic, to selkie.ID) error {
			assert.Must(w.t, w.nodes[2].Leave(w.t.Context()))
			time.Sleep(time.Second)
			return w.request(topic, to, 1, patience)
		}, selkie.ErrNotMember, true},
		"it lacks the topic": {func(w *world, _ *selkie.Topic, to selkie.ID) error {
			return w.request(w.nodes[1].Topic("other"), to, 1, patience)
		}, selkie.ErrNoTopic, true},
		"the question is too big": {func(w *world, topic *selkie.Topic, to selkie.ID) error {
			return w.request(topic, to, 2<<20, patience)
		}, selkie.ErrTooBig, true},
		"the context had ended": {func(w *world, topic *selkie.Topic, to selkie.ID) error {
			return w.request(topic, to, 1, 0)
		}, context.DeadlineExceeded, true},
		"the context ends during the work": {func(w *world, topic *selkie.Topic, to selkie.ID) error {
			return w.request(topic, to, 1, time.Second)
		}, context.DeadlineExceeded, false},
		"the member crashes during the work": {func(w *world, topic *selkie.Topic, to selkie.ID) error {
			time.AfterFunc(time.Second, w.host(2).PowerOff)
			return w.request(topic, to, 1, patience)
		}, selkie.ErrNotMember, false},
		"it restarts before its acknowledgement arrives": {func(w *world, topic *selkie.Topic, to selkie.ID) error {
			w.cut(both, func(from, _ int) bool { return from == 2 })
			time.AfterFunc(10*time.Millisecond, func() {
				w.restart(2)
				w.cut(both, nowhere)
			})
			return w.request(topic, to, 1, patience)
		}, selkie.ErrNotMember, false},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, 3, func(w *world) {
				messages := w.nodes[2].Topic("work").Receive(w.t.Context())
				go func() {
					for range messages { // The work never ends.
					}
				}()
				err := test.ask(w, w.nodes[1].Topic("work"), w.nodes[2].Self().ID)
				assert.WantError(w.t, "the error", err, test.reason)
				assert.Equal(w.t, "it is ErrNotDelivered", errors.Is(err, selkie.ErrNotDelivered), test.isUndelivered)
			})
		})
	}
}

// A random search asks five of 38 members at a time, and would need seconds to find member 0.
func TestACallFindsTheRelayThatItsTopicNames(t *testing.T) {
	inWorld(t, 40, func(w *world) {
		nodetest.Receive(w.nodes[2], nodetest.Echo)
		w.cut(both, oneBridge)
		for caller := 1; caller < 10; caller += 2 {
			topic := w.nodes[caller].Topic("").WithRelays(w.nodes[3].Self().ID, w.nodes[0].Self().ID)
			assert.Must(w.t, w.request(topic, w.nodes[2].Self().ID, 1, 800*time.Millisecond))
		}
	})
}

// The first copy waits in a connection while a third member brings the refusal of the second one.
func TestARefusalAcrossACutDoesNotDenyACopyThatArrivesLater(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		ctx, cancel := context.WithTimeout(w.t.Context(), 20*time.Second)
		defer cancel()
		w.runWhole(load{rate: 5, lasts: time.Second, timeout: time.Second})
		w.cut(both, between)
		err := w.nodes[1].Topic("late").Send(ctx, w.nodes[2].Self().ID, []byte("job"))
		assert.WantError(w.t, "Send", err, selkie.ErrNoTopic)
		assert.Equal(w.t, "it is ErrNotDelivered", errors.Is(err, selkie.ErrNotDelivered), false)
	}, nodetest.OverTCP(t, tcp.Config{}))
}
