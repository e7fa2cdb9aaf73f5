package link

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/transport/sealed"
)

var (
	me, ann, ben = idAt("10.0.0.1:7946"), idAt("10.0.0.2:7946"), idAt("10.0.0.3:7946")

	errTest = errors.New("error of the test")
)

func idAt(at string) swim.ID {
	id, _ := swim.NewID(netip.MustParseAddrPort(at), 1)
	return id
}

func addrOf(id swim.ID) netip.AddrPort { return id.Addr().AddrPort() }

func (m Message) bytes() []byte { return append(AppendMessage(nil, m.Kind, m.From, m.To), m.Body...) }

// A logBook keeps the messages of a log.
type logBook struct{ strings.Builder }

func (b *logBook) logger() *slog.Logger {
	return slog.New(slog.NewTextHandler(b, &slog.HandlerOptions{Level: slog.LevelDebug}))
}

// want checks that there is one line for each text.
func (b *logBook) want(t *testing.T, texts ...string) {
	t.Helper()
	if lines := slices.Collect(strings.Lines(b.String())); !slices.EqualFunc(lines, texts, strings.Contains) {
		t.Errorf("the log has %q, want %q", lines, texts)
	}
}

// A tap refuses streams unless it has a function for their other end.
type tap struct {
	Listener
	serve func(net.Conn)
	dials atomic.Int32
}

func (p *tap) Dial(context.Context, netip.AddrPort) (net.Conn, error) {
	if p.dials.Add(1); p.serve == nil {
		return nil, syscall.ECONNREFUSED
	}
	near, far := net.Pipe()
	go func() {
		defer far.Close()
		p.serve(far)
	}()
	return near, nil
}

// streamsOf returns streams that keep none.
func streamsOf(ctx context.Context, transport Listener) *Streams {
	return NewStreams(StreamsConfig{
		Transport: transport, MaxMessage: 1 << 20,
		Context: ctx, Closed: net.ErrClosed, Go: func(f func()) { go f() }, Log: slog.New(slog.DiscardHandler),
	}, sealed.OpenStreams(""))
}

// answers returns the other end of a stream.
func answers(all ...Message) func(net.Conn) {
	return func(conn net.Conn) {
		streamsOf(context.Background(), nil).Serve(conn, func(s *Stream, _ Message) error { return s.WriteAll(all) })
	}
}
