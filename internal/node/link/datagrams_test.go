package link

import (
	"net"
	"net/netip"
	"testing"
	"testing/synctest"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

func TestFullInboxWaitsForTheLoop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		i := newInbox()
		go func() {
			for range maxWaiting + 1 {
				i.put(received{}, t.Context().Done())
			}
		}()
		for _, want := range []int{maxWaiting, 1, 0} {
			synctest.Wait()
			assert.Equal(t, "datagrams", len(i.take()), want)
		}
	})
}

// A faulty transport receives one datagram of five bytes. Everything else fails.
type faulty struct {
	reads int
}

func (f *faulty) ReadFrom([]byte) (int, netip.AddrPort, error) {
	if f.reads++; f.reads > 1 {
		return 0, netip.AddrPort{}, errTest
	}
	return 5, addrOf(ann), nil
}

func (f *faulty) WriteTo([]byte, netip.AddrPort) error { return errTest }

func TestErrorsOfTheTransportAreCountedAndLogged(t *testing.T) {
	var log logBook
	d := NewDatagrams(&faulty{}, Plain(), log.logger())
	d.Read(100, nil)
	d.Send(ann, ChannelProtocol, nil)
	assert.Equal(t, "bytes received, sent, refused", []uint64{d.receivedBytes.Load(), d.sent, d.refused}, []uint64{5, 0, 1})
	log.want(t, "receiving ended", "not sent")
}

// A patient transport notes the calls of its reader, and the size of each buffer.
type patient struct {
	faulty
	calls []any
}

func (p *patient) AwaitDatagram() { p.calls = append(p.calls, "await") }

func (p *patient) ReadFrom(b []byte) (int, netip.AddrPort, error) {
	p.calls = append(p.calls, len(b))
	return p.faulty.ReadFrom(b)
}

func TestReaderAwaitsADatagramBeforeItTakesABuffer(t *testing.T) {
	var log logBook
	socket := &patient{}
	d := NewDatagrams(socket, Plain(), log.logger())
	d.Read(100, nil)
	assert.Equal(t, "calls", socket.calls, []any{"await", 101, "await", 101})
	assert.Equal(t, "datagrams", len(d.inbox.take()), 1)
}

type closedSocket struct{ faulty }

func (*closedSocket) WriteTo([]byte, netip.AddrPort) error { return net.ErrClosed }

func TestSendDuringCloseIsNoSendError(t *testing.T) {
	var log logBook
	d := NewDatagrams(&closedSocket{}, Plain(), log.logger())
	d.Send(ann, ChannelProtocol, nil)
	assert.Equal(t, "sent and refused", []uint64{d.sent, d.refused}, []uint64{0, 0})
}
