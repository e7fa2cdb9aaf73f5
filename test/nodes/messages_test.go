package nodes

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/transport/mem"
)

// TestRequestsAreAnsweredWhateverGetsLost within two seconds, and each is received once.
func TestRequestsAreAnsweredWhateverGetsLost(t *testing.T) {
	t.Parallel()
	for name, configure := range map[string]func(*selkie.Config){"framed": func(*selkie.Config) {}, "sealed": keys(selkie.NewKey()), "datagrams": withoutStreams} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				network := mem.NewNetwork()
				network.Latency = time.Millisecond
				asker := nodetest.Start(t, network, parttest.Addr(0), configure)
				var received sync.Map
				asked := nodetest.Receive(nodetest.Start(t, network, parttest.Addr(1), configure, nodetest.Seeds(parttest.Addr(0))), func(m selkie.Message) {
					if _, before := received.LoadOrStore(string(m.Payload), true); before {
						t.Errorf("%s came twice", m.Payload)
					}
					nodetest.Echo(m)
				})
				time.Sleep(5 * time.Second)
				chance := rand.New(rand.NewPCG(3, 4))
				network.Change(func(n *mem.Network) { n.Lost = func(_, _ netip.AddrPort) bool { return chance.IntN(5) == 0 } })
				ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
				defer cancel()
				var all sync.WaitGroup
				for i := range 500 {
					all.Go(func() {
						question := fmt.Append(nil, "question ", i)
						if answer, err := asker.Request(ctx, asked.Self().ID, question); err != nil || !bytes.Equal(answer, question) {
							t.Errorf("answer %q, %v", answer, err)
						}
					})
				}
				all.Wait()
			})
		})
	}
}

func TestRequestsAndAnswersOfAnySize(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		a, b := nodetest.Pair(t, network)
		nodetest.Receive(a, nodetest.Echo)
		nodetest.Receive(b, nodetest.Echo)
		for _, size := range []int{0, 1, 1300, 1400, 70_000, 1 << 20} {
			question := bytes.Repeat([]byte("q"), size)
			for _, to := range []*selkie.Node{a, b} {
				if answer, err := a.Request(t.Context(), to.Self().ID, question); err != nil || !bytes.Equal(answer, question) {
					t.Errorf("%d bytes to %v: %d came back, %v", size, to.Self(), len(answer), err)
				}
			}
		}
		if _, err := a.Request(t.Context(), b.Self().ID, make([]byte, 1<<20+1)); !errors.Is(err, swim.ErrTooBig) {
			t.Errorf("too large: %v", err)
		}
	})
}

// TestAnAnswerMayTakeLong: meanwhile no stream is open, and the question is not sent again. It arrives
// even if all datagrams get lost from then on.
func TestAnAnswerMayTakeLong(t *testing.T) {
	t.Parallel()
	for _, size := range []int{10, 100_000} {
		synctest.Test(t, func(t *testing.T) {
			network := mem.NewNetwork()
			a, b := nodetest.Pair(t, network)
			var streams uint64
			nodetest.Receive(b, func(m selkie.Message) {
				time.Sleep(time.Second)
				streams = a.Stats().Streams
				sent := a.Stats().BytesSent
				time.Sleep(10 * time.Minute)
				if sent = a.Stats().BytesSent - sent; sent > 1200*500 {
					t.Errorf("%d bytes were sent meanwhile", sent)
				}
				if got := a.Stats().Streams; got != streams {
					t.Errorf("%d streams were opened meanwhile", got-streams)
				}
				network.Change(func(n *mem.Network) { n.Lost = func(_, _ netip.AddrPort) bool { return true } })
				if err := m.Respond(make([]byte, size)); err != nil {
					t.Error(err)
				}
			})
			began := time.Now()
			answer, err := a.Request(t.Context(), b.Self().ID, make([]byte, 1200))
			if took := time.Since(began); len(answer) != size || err != nil || took > 10*time.Minute+5*time.Second {
				t.Errorf("%d bytes after %v, %v", len(answer), took, err)
			}
		})
	}
}

// TestWhoNeverReceives is told apart from who has just started.
func TestWhoNeverReceives(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a, b := nodetest.Pair(t, mem.NewNetwork())
		for _, size := range []int{10, 100_000} {
			began := time.Now()
			_, err := a.Request(t.Context(), b.Self().ID, make([]byte, size))
			if took := time.Since(began); !errors.Is(err, errors.ErrUnsupported) || took < receiveGrace || took > receiveGrace+time.Second {
				t.Errorf("%d bytes: %v after %v", size, err, took)
			}
		}
		if err := a.Broadcast([]byte("early")); err != nil {
			t.Fatal(err)
		}
		got := make(chan string, 10)
		time.AfterFunc(receiveGrace-time.Second, func() {
			nodetest.Receive(b, func(m selkie.Message) { got <- string(m.Payload) })
		})
		if err := a.Send(t.Context(), b.Self().ID, []byte("direct")); err != nil {
			t.Error(err)
		}
		synctest.Wait()
		if first, second := <-got, <-got; first != "early" || second != "direct" || len(got) > 0 {
			t.Errorf("received %q and %q", first, second)
		}
		if s := b.Stats(); s.MessagesLost != 0 || s.BroadcastsLost != 0 {
			t.Errorf("lost %d and %d", s.MessagesLost, s.BroadcastsLost)
		}
	})
}

// TestAFloodTakesNobodysPlace: who sends more than is received is refused, and others are not.
func TestAFloodTakesNobodysPlace(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		n := nodetest.Start(t, network, parttest.Addr(0), func(c *selkie.Config) { c.EventBuffer = 100 })
		loud, quiet := nodetest.Start(t, network, parttest.Addr(1), nodetest.Seeds(parttest.Addr(0))), nodetest.Start(t, network, parttest.Addr(2), nodetest.Seeds(parttest.Addr(0)))
		time.Sleep(5 * time.Second)
		for range n.Receive(parttest.ExpiredContext(t)) {
			t.Error("a context that has ended returns messages")
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		refused := 0
		for range 200 {
			if err := loud.Send(ctx, n.Self().ID, []byte("loud")); errors.Is(err, swim.ErrFull) {
				refused++
			} else if err != nil {
				t.Fatal(err)
			}
		}
		for range 20 {
			if err := quiet.Send(ctx, n.Self().ID, []byte("quiet")); err != nil {
				t.Fatal(err)
			}
		}
		if lost := n.Stats().MessagesLost; refused != 150 || lost != 150 {
			t.Errorf("%d were refused, %d counted", refused, lost)
		}
		var got []string
		for m := range n.Receive(t.Context()) {
			if got = append(got, string(m.Payload)); len(got) == 70 {
				break
			}
		}
		if !slices.Equal(got, append(slices.Repeat([]string{"loud"}, 50), slices.Repeat([]string{"quiet"}, 20)...)) {
			t.Errorf("received %q", got)
		}
	})
}

// TestReceiversShareMessages, and end with their context or the node.
func TestReceiversShareMessages(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a, b := nodetest.Pair(t, mem.NewNetwork())
		ctx, cancel := context.WithCancel(t.Context())
		var got, ended atomic.Int32
		stuck := make(chan struct{})
		defer close(stuck)
		for i := range 8 {
			until := t.Context()
			if i < 3 {
				until = ctx
			}
			go func() {
				for range b.Receive(until) {
					if got.Add(1); i == 7 {
						<-stuck // Close does not wait for it
					}
				}
				ended.Add(1)
			}()
		}
		const sent = 100
		var all sync.WaitGroup
		for range sent {
			all.Go(func() {
				if err := a.Send(t.Context(), b.Self().ID, nil); err != nil {
					t.Error(err)
				}
			})
		}
		all.Wait()
		synctest.Wait()
		if got.Load() != sent {
			t.Errorf("%d of %d were received", got.Load(), sent)
		}
		cancel()
		synctest.Wait()
		if ended.Load() != 3 {
			t.Errorf("%d receivers ended with their context", ended.Load())
		}
		began := time.Now()
		b.Close()
		synctest.Wait()
		if ended.Load() < 7 || time.Since(began) > time.Second {
			t.Errorf("%d receivers ended with the node, after %v", ended.Load(), time.Since(began))
		}
	})
}

func TestARequestIsAnsweredOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a, b := nodetest.Pair(t, mem.NewNetwork())
		messages := make(chan selkie.Message, 10)
		nodetest.Receive(b, func(m selkie.Message) { messages <- m })
		answers := make(chan error, 10)
		ask := func() {
			go func() {
				answer, err := a.Request(t.Context(), b.Self().ID, nil)
				if err == nil && string(answer) != "yes" {
					err = fmt.Errorf("answer %q", answer)
				}
				answers <- err
			}()
		}
		ask()
		m := <-messages
		if err := m.Respond(make([]byte, 1<<20+1)); !errors.Is(err, swim.ErrTooBig) {
			t.Errorf("too large: %v", err)
		}
		if err := m.Respond([]byte("yes")); err != nil {
			t.Error(err)
		}
		if err := m.Refuse("no"); fmt.Sprint(err) != "selkie: the request was answered before" {
			t.Errorf("a second answer: %v", err)
		}
		if err := <-answers; err != nil {
			t.Error(err)
		}
		ask()
		if err := (<-messages).Refuse("the shop is closed"); err != nil {
			t.Error(err)
		}
		if err := <-answers; err == nil || !strings.Contains(err.Error(), "the shop is closed") {
			t.Errorf("refused: %v", err)
		}
		if err := a.Send(t.Context(), b.Self().ID, nil); err != nil {
			t.Error(err)
		}
		if err := (<-messages).Respond(nil); fmt.Sprint(err) != "selkie: only a request has an answer" {
			t.Errorf("no request: %v", err)
		}
		ask()
		m = <-messages
		b.Close()
		if err := m.Respond(nil); err != selkie.ErrClosed {
			t.Errorf("closed: %v", err)
		}
		if err := <-answers; !errors.Is(err, selkie.ErrNotMember) {
			t.Errorf("who waits for one that is gone: %v", err)
		}
	})
}

func TestRequestAllReturnsWhatEachAnswers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		nodes := nodetest.Cluster(t, network, 8)
		for i, n := range nodes {
			nodetest.Receive(n, func(m selkie.Message) {
				switch {
				case i == 3:
					_ = m.Refuse("no")
				case i != 4:
					time.Sleep(time.Duration(10-i) * time.Second)
					_ = m.Respond(fmt.Append(nil, i))
				}
			})
		}
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		defer cancel()
		var got []string
		for r := range nodes[0].RequestAll(ctx, nil, nodes[0].Members()) {
			if got = append(got, string(r.Payload)); (r.Err != nil) != (r.Member.ID == nodes[3].Self().ID || r.Member.ID == nodes[4].Self().ID) {
				t.Errorf("%v: %v", r.Member, r.Err)
			}
		}
		if want := []string{"", "7", "6", "5", "2", "1", "0", ""}; !slices.Equal(got, want) {
			t.Errorf("answers %q, want %q", got, want)
		}
		began := time.Now()
		for range nodes[0].RequestAll(t.Context(), nil, nodes[0].Members()) {
			break
		}
		if took := time.Since(began); took > time.Second {
			t.Errorf("leaving the loop took %v", took)
		}
		time.Sleep(10 * time.Second) // until all have answered
	})
}

func TestRequestsNeedOurWire(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a, b := nodetest.Pair(t, mem.NewNetwork(), likeFoca)
		for _, to := range []*selkie.Node{a, b} {
			if _, err := a.Request(t.Context(), to.Self().ID, nil); !errors.Is(err, errors.ErrUnsupported) {
				t.Errorf("to %v: %v", to.Self(), err)
			}
		}
	})
}

// BenchmarkRequest compares a request and its answer with a round trip of two sockets alone.
func BenchmarkRequest(b *testing.B) {
	b.Run("node", func(b *testing.B) {
		var nodes [2]*selkie.Node
		for i := range nodes {
			n, err := selkie.Start(b.Context(), selkie.Config{})
			if err != nil {
				b.Fatal(err)
			}
			defer n.Close()
			nodes[i] = n
		}
		if err := nodes[0].Join(b.Context(), nodes[1].Self().Addr().String()); err != nil {
			b.Fatal(err)
		}
		nodetest.Receive(nodes[1], nodetest.Echo)
		question := make([]byte, 100)
		for b.Loop() {
			if _, err := nodes[0].Request(b.Context(), nodes[1].Self().ID, question); err != nil {
				b.Fatal(err)
			}
		}
	})
	b.Run("sockets", func(b *testing.B) {
		var sockets [2]*net.UDPConn
		for i := range sockets {
			c, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
			if err != nil {
				b.Fatal(err)
			}
			defer c.Close()
			sockets[i] = c
		}
		go func() {
			buffer := make([]byte, 1500)
			for {
				n, from, err := sockets[1].ReadFromUDPAddrPort(buffer)
				if err != nil {
					return
				}
				_, _ = sockets[1].WriteToUDPAddrPort(buffer[:n], from)
			}
		}()
		buffer, to := make([]byte, 1500), sockets[1].LocalAddr().(*net.UDPAddr).AddrPort()
		for b.Loop() {
			if _, err := sockets[0].WriteToUDPAddrPort(buffer[:100], to); err != nil {
				b.Fatal(err)
			}
			if _, _, err := sockets[0].ReadFromUDPAddrPort(buffer); err != nil {
				b.Fatal(err)
			}
		}
	})
}
