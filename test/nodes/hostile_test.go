package nodes

import (
	"context"
	"errors"
	"io"
	"net"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/transport/frame"
	"github.com/selkie-go/selkie/transport/mem"
)

// What members that lie, strangers, and owners at the wrong moment can do to a
// node: each of these was a bug once.

// TestAnswersAreNoLargerThanRequestsWithoutAKey: the sender may be made up.
func TestAnswersAreNoLargerThanRequestsWithoutAKey(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		a := nodetest.Start(t, network, parttest.Addr(0), func(c *selkie.Config) { c.Tags = map[string]string{"k": strings.Repeat("x", 900)} })
		victim, err := swim.NewID(netip.MustParseAddrPort("10.7.7.7:53"), 1)
		if err != nil {
			t.Fatal(err)
		}
		got := 0
		network.Change(func(n *mem.Network) {
			n.Lost = func(_, to netip.AddrPort) bool { return to == victim.Addr().AddrPort() }
		})
		stranger, err := network.Listen(netip.MustParseAddrPort("10.9.9.9:1"))
		if err != nil {
			t.Fatal(err)
		}
		defer stranger.Close()
		sent := 0
		write := func(channel uint8, payload []byte) {
			d := frame.Append(nil, frame.ClusterOf(""), channel, payload)
			sent += len(d)
			if err := stranger.WriteTo(d, netip.MustParseAddrPort(parttest.Addr(0))); err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
		}
		before := a.Stats().BytesSent
		packet, err := swim.Compact().Append(nil, 1400, &swim.Packet[selkie.ID]{Header: swim.Header[selkie.ID]{Src: victim, Dst: a.Self().ID, Message: swim.MessageGossip}})
		if err != nil {
			t.Fatal(err)
		}
		write(link.ChannelProtocol, packet)
		question := swim.Packet[selkie.ID]{Header: swim.Header[selkie.ID]{Src: victim, Dst: a.Self().ID, Message: swim.MessageState}, Payloads: [][]byte{nodetest.WantOf(a)}}
		if packet, err = swim.Compact().Append(nil, 1400, &question); err != nil {
			t.Fatal(err)
		}
		for range 3 {
			write(link.ChannelProtocol, packet)
		}
		if got = int(a.Stats().BytesSent - before); got > sent {
			t.Errorf("%d bytes were sent in the name of somebody who got %d", sent, got)
		}
	})
}

func TestCloseEndsWhatTheOwnerSends(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		sent := make(chan error, 1)
		a, b := nodetest.Pair(t, network)
		nodetest.Receive(a, func(m selkie.Message) { sent <- a.Send(context.Background(), m.From, make([]byte, 10_000)) })
		network.Change(func(n *mem.Network) { n.CutStream = func(_, _ netip.AddrPort) bool { return true } })
		if err := b.Send(t.Context(), a.Self().ID, nil); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		began := time.Now()
		a.Close()
		if err := <-sent; !errors.Is(err, selkie.ErrClosed) || time.Since(began) > 0 {
			t.Errorf("what was sent ended after %v with %v", time.Since(began), err)
		}
	})
}

// TestStrangersOnAStreamHaveTenSeconds where the transport sets no bounds.
func TestStrangersOnAStreamHaveTenSeconds(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		nodetest.Start(t, network, parttest.Addr(0))
		stranger, err := network.Listen(netip.MustParseAddrPort("10.9.9.9:1"))
		if err != nil {
			t.Fatal(err)
		}
		defer stranger.Close()
		end := time.Now().Add(11 * time.Second)
		var conns []net.Conn
		for range 50 {
			c, err := stranger.Dial(t.Context(), netip.MustParseAddrPort(parttest.Addr(0)))
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			if err := c.SetReadDeadline(end); err != nil {
				t.Fatal(err)
			}
			conns = append(conns, c)
		}
		for i, c := range conns {
			if _, err := io.Copy(io.Discard, c); err != nil {
				t.Errorf("stream %d is still open: %v", i, err)
			}
		}
	})
}

func TestStatsAfterCloseAreNotShared(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a := nodetest.Start(t, mem.NewNetwork(), parttest.Addr(0))
		a.Close()
		a.Stats().Refused["mine"] = 7
		if a.Stats().Refused["mine"] != 0 {
			t.Error("what one reader changes another one sees")
		}
	})
}
