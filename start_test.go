package selkie

import (
	"io"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/internal/statefile"
	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/transport/mem"
)

// slowly delays each write.
type slowly struct{ io.Writer }

func (s slowly) Write(b []byte) (int, error) {
	time.Sleep(time.Millisecond)
	return s.Writer.Write(b)
}

func TestLogIsWrittenBeforeCloseOrAFailedStartReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log assert.LogBook
		logger, network := slog.New(slog.NewTextHandler(slowly{&log}, nil)), mem.NewNetwork()
		start(t, network, parttest.Addr(0), func(c *Config) { c.Log = logger }).Close()
		log.Want(t, "msg=started")

		cfg := Config{Log: logger, DataDir: t.TempDir(), Name: strings.Repeat("x", MaxMetadata)}
		assert.Must(t, os.WriteFile(filepath.Join(cfg.DataDir, statefile.Name), nil, 0o600))
		cfg.Transport, _ = network.Listen(parttest.AddrOf(parttest.Me))
		_, err := Start(t.Context(), cfg)
		assert.WantError(t, "Start", err, swim.ErrTooBig)
		log.Want(t, "set aside")
	})
}

// A choosy transport keeps the argument of Prefer, and calls a function before it sends.
type choosy struct {
	Transport
	preferred func(netip.Addr) bool
	sending   func()
}

func (c *choosy) Prefer(f func(netip.Addr) bool) { c.preferred = f }

func (c *choosy) WriteTo([]byte, netip.AddrPort) error {
	c.sending()
	return nil
}

func (c *choosy) wrap(cfg *Config) { c.Transport, cfg.Transport = cfg.Transport, c }

func TestTransportPrefersTheHostsOfMembers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c choosy
		n := start(t, mem.NewNetwork(), parttest.Addr(0), c.wrap)
		assert.Equal(t, "a member", c.preferred(n.Self().Addr().Addr()), true)
		assert.Equal(t, "a stranger", c.preferred(parttest.AddrOf(parttest.Ann).Addr()), false)
	})
}

func TestCallReturnsAfterItsPacketsWereSent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := choosy{sending: func() { time.Sleep(time.Millisecond) }}
		n, began := start(t, mem.NewNetwork(), parttest.Addr(0), c.wrap), time.Now()
		assert.Must(t, part[*loop.Loop](n).DoErr(func() error { return part[*loop.Loop](n).Core().Announce(parttest.Ann, part[*loop.Loop](n).Outbox()) }))
		assert.Equal(t, "duration", time.Since(began), time.Millisecond)
	})
}
