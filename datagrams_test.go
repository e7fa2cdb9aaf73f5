package selkie

import (
	"log/slog"
	"net/netip"
	"testing"
	"testing/synctest"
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
			equal(t, "datagrams", len(i.take()), want)
		}
	})
}

// A faulty transport receives one datagram of five bytes. Everything else fails.
type faulty struct {
	Transport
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
	d := newDatagrams(&faulty{}, plainEnvelope{}, nil)
	log := logOf(&d.log, slog.LevelDebug)
	d.read(100, nil)
	d.send(ann, channelProtocol, nil)
	equal(t, "bytes received, sent, refused", []uint64{d.receivedBytes.Load(), d.sent, d.refused}, []uint64{5, 0, 1})
	log.want(t, "receiving ended", "not sent")
}
