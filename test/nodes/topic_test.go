package nodes

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/inspect"
	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/transport/mem"
)

// serveTopic answers each request with the name of the topic, and counts the messages.
func serveTopic(t *testing.T, n *selkie.Node, name string) *atomic.Int64 {
	var got atomic.Int64
	messages := n.Topic(name).Receive(t.Context())
	go func() {
		for m := range messages {
			if got.Add(1); m.Kind == selkie.KindRequest {
				assert.Must(t, m.Respond(append([]byte(name), m.Payload...)))
			}
		}
	}()
	synctest.Wait()
	return &got
}

func TestTopicsKeepTheirMessagesApart(t *testing.T) {
	t.Parallel()
	nodetest.OnLAN(t, 2, func(t *testing.T, _ *mem.Network, nodes []*selkie.Node) {
		names := []string{"", "cache", strings.Repeat("x", topicNameLimit)}
		var counts [][]*atomic.Int64
		for _, name := range names {
			counts = append(counts, []*atomic.Int64{serveTopic(t, nodes[0], name), serveTopic(t, nodes[1], name)})
		}
		for i, name := range names {
			topic := nodes[0].Topic(name)
			for range i + 1 {
				assert.Must(t, topic.Broadcast([]byte("to all")))
			}
			for _, size := range []int{0, 1200, 1 << 19} {
				payload := bytes.Repeat([]byte{'p'}, size)
				assert.Must(t, topic.Send(t.Context(), nodes[1].Self().ID, payload))
				for r := range topic.RequestAll(t.Context(), payload, nodes[0].Members()) {
					assert.Must(t, r.Err)
					assert.Equal(t, "the answer is that of the topic", string(r.Payload) == name+string(payload), true)
				}
			}
		}
		time.Sleep(time.Second)
		for i, got := range counts {
			assert.Equal(t, "messages at the sender and the other member", []int64{got[0].Load(), got[1].Load()}, []int64{3, int64(6 + i + 1)})
		}
		answer, err := nodes[0].Topic("cache").Request(t.Context(), nodes[1].Self().ID, []byte(inspect.VersionQuestion))
		assert.Must(t, err)
		assert.Equal(t, "a topic reserves no payload", string(answer), "cache"+inspect.VersionQuestion)
		assert.Must(t, nodes[0].Topic(names[2]).Send(t.Context(), nodes[1].Self().ID, make([]byte, 1<<20)))
	})
}

func TestMemberWithoutTheTopicRefusesAtOnceAndLosesNothing(t *testing.T) {
	t.Parallel()
	nodetest.OnLAN(t, 3, func(t *testing.T, _ *mem.Network, nodes []*selkie.Node) {
		got, topic := countMessages(nodes...), nodes[0].Topic("cache")
		for _, other := range nodes[1:] {
			began := time.Now()
			_, err := topic.Request(t.Context(), other.Self().ID, make([]byte, 5000))
			assert.WantError(t, "Request", err, selkie.ErrNoTopic)
			assert.WantError(t, "Send", topic.Send(t.Context(), other.Self().ID, nil), selkie.ErrNoTopic)
			assert.AtMost(t, "both", time.Since(began), 20*time.Millisecond)
		}
		for range 3 {
			for range 1000 {
				assert.Must(t, topic.Broadcast(nil))
			}
			time.Sleep(time.Second)
		}
		assert.Must(t, nodes[0].Leave(t.Context()))
		time.Sleep(5 * time.Second)
		assert.Equal(t, "in Receive", got.Load(), 0)
		for _, n := range nodes {
			assert.Equal(t, "problems", n.Problems(), nil)
		}
	})
}

func TestStuckTopicDelaysNoOther(t *testing.T) {
	t.Parallel()
	nodetest.OnLAN(t, 2, func(t *testing.T, _ *mem.Network, nodes []*selkie.Node) {
		go nodes[1].Topic("stuck").Receive(t.Context())(func(selkie.Message) bool { <-t.Context().Done(); return false })
		got, stuck, other, to := serveTopic(t, nodes[1], "other"), nodes[0].Topic("stuck"), nodes[0].Topic("other"), nodes[1].Self().ID
		for stuck.Send(t.Context(), to, make([]byte, 1<<20)) == nil {
		}
		for i := 0; stuck.Broadcast(nil) == nil; i++ {
			if i%500 == 0 {
				time.Sleep(50 * time.Millisecond)
			}
		}
		assert.Must(t, other.Broadcast(nil))
		assert.Must(t, other.Send(t.Context(), to, make([]byte, 1<<20)))
		time.Sleep(30 * time.Millisecond)
		assert.Equal(t, "messages of the other topic", got.Load(), 2)
		time.Sleep(5 * time.Second)
		s := nodes[1].Stats()
		assert.Equal(t, "the losses are counted", s.MessagesLost > 0 && s.BroadcastsLost > 0, true)
	})
}

func TestTopicsHaveLimits(t *testing.T) {
	t.Parallel()
	nodetest.WithPair(t, func(t *testing.T, a, b *selkie.Node) {
		for i := range topicLimit {
			assert.Must(t, a.Topic(strconv.Itoa(i)).Broadcast(nil))
		}
		assert.Must(t, a.Topic("0").Broadcast(nil))
		for name, want := range map[string]error{"one more": swim.ErrFull, strings.Repeat("x", topicNameLimit+1): swim.ErrTooBig} {
			assert.WantError(t, "Broadcast", a.Topic(name).Broadcast(nil), want)
			assert.WantError(t, "Send", a.Topic(name).Send(t.Context(), b.Self().ID, nil), want)
			for range a.Topic(name).Receive(t.Context()) {
				t.Error("received")
			}
		}
		assert.Must(t, a.Leave(t.Context()))
		assert.WantError(t, "after Leave", a.Topic("0").Broadcast(nil), swim.ErrLeft)
	})
}

func TestSendToATopicEndsBesideASilentMember(t *testing.T) {
	t.Parallel()
	nodetest.OnLAN(t, 2, func(t *testing.T, network *mem.Network, nodes []*selkie.Node) {
		cutWhere(network, everyPath)
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		assert.WantError(t, "with a deadline", nodes[0].Topic("t").Send(ctx, nodes[1].Self().ID, nil), context.DeadlineExceeded)
		assert.WantError(t, "without one", nodes[0].Topic("t").Send(t.Context(), nodes[1].Self().ID, nil), selkie.ErrNotMember)
	})
}

func TestFocasWireHasNoTopics(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := nodetest.Start(t, mem.NewNetwork(), parttest.Addr(0), func(c *selkie.Config) { c.Wire = selkie.WireFoca })
		assert.WantError(t, "Broadcast", n.Topic("t").Broadcast([]byte("b")), errors.ErrUnsupported)
	})
}

func TestTopicOfTheConfigExistsBeforeTheProgramOpensIt(t *testing.T) {
	t.Parallel()
	nodetest.OnLAN(t, 2, func(t *testing.T, _ *mem.Network, nodes []*selkie.Node) {
		cache, to, began := nodes[0].Topic("cache"), nodes[1].Self().ID, time.Now()
		assert.WantError(t, "a topic that is not listed", nodes[0].Topic("other").Send(t.Context(), to, nil), selkie.ErrNoTopic)
		assert.AtMost(t, "time until that error", time.Since(began), 20*time.Millisecond)
		assert.WantError(t, "a topic that nobody receives", cache.Send(t.Context(), to, nil), errors.ErrUnsupported)

		assert.Must(t, cache.Broadcast(nil))
		answered := make(chan error)
		go func() {
			_, err := cache.Request(t.Context(), to, nil)
			answered <- err
		}()
		time.Sleep(1500 * time.Millisecond)
		got := serveTopic(t, nodes[1], "cache")
		assert.Must(t, <-answered)
		assert.Equal(t, "the early broadcast and request", got.Load(), 2)
	}, func(c *selkie.Config) { c.Topics = []string{"cache", "", "cache"} })
}

func TestTopicsOfTheConfigHaveLimits(t *testing.T) {
	t.Parallel()
	var many []string
	for i := range topicLimit + 1 {
		many = append(many, strconv.Itoa(i))
	}
	synctest.Test(t, func(t *testing.T) {
		network, dir := mem.NewNetwork(), t.TempDir() // each failure must release the address and the directory
		for want, cfg := range map[error]selkie.Config{
			selkie.ErrFull:        {Topics: many},
			selkie.ErrTooBig:      {Topics: []string{strings.Repeat("x", topicNameLimit+1)}},
			errors.ErrUnsupported: {Topics: []string{"cache"}, Wire: selkie.WireFoca},
		} {
			conn, err := network.Listen(netip.MustParseAddrPort(parttest.Addr(0)))
			assert.Must(t, err)
			cfg.Transport, cfg.DataDir = conn, dir
			_, err = selkie.Start(t.Context(), cfg)
			assert.WantError(t, "Start", err, want)
			assert.Equal(t, "the error names the field", strings.Contains(fmt.Sprint(err), "Config.Topics"), true)
		}
		nodetest.Start(t, network, parttest.Addr(0), func(c *selkie.Config) { c.Topics = many[:topicLimit] })
	})
}
