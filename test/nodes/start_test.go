package nodes

import (
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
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
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var log assert.LogBook
		logger, network := slog.New(slog.NewTextHandler(slowly{&log}, nil)), mem.NewNetwork()
		nodetest.Start(t, network, parttest.Addr(0), func(c *selkie.Config) { c.Log = logger }).Close()
		log.Want(t, "msg=started")

		cfg := selkie.Config{Log: logger, DataDir: t.TempDir(), Name: strings.Repeat("x", selkie.MaxMetadata)}
		assert.Must(t, os.WriteFile(filepath.Join(cfg.DataDir, statefile.Name), nil, 0o600))
		cfg.Transport, _ = network.Listen(parttest.AddrOf(parttest.Me))
		_, err := selkie.Start(t.Context(), cfg)
		assert.WantError(t, "Start", err, swim.ErrTooBig)
		log.Want(t, "set aside")
	})
}

func TestTransportPrefersTheHostsOfMembers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var c nodetest.Choosy
		n := nodetest.Start(t, mem.NewNetwork(), parttest.Addr(0), c.Wrap)
		assert.Equal(t, "a member", c.Preferred(n.Self().Addr().Addr()), true)
		assert.Equal(t, "a stranger", c.Preferred(parttest.AddrOf(parttest.Ann).Addr()), false)
	})
}
