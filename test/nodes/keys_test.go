package nodes

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/transport/mem"
)

func TestStreamsUseReloadedKeys(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		var log *assert.LogBook
		a := nodetest.Receive(nodetest.Start(t, network, parttest.Addr(0), nodetest.WithKeys(parttest.KeyA), func(c *selkie.Config) { log = assert.LogOf(&c.Log, slog.LevelError) }), nodetest.Echo)
		assert.Must(t, a.ReloadKeys(parttest.KeyB))
		assert.Equal(t, "last use of a new key", a.Keys()[0].Heard, time.Time{})
		b := nodetest.Start(t, network, parttest.Addr(1), nodetest.WithKeys(parttest.KeyB))
		join(t, b, parttest.Addr(0))
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		assert.Must(t, b.Send(ctx, a.Self().ID, make([]byte, 5000)))
		log.Want(t)
	})
}

func TestKeysThatDoNotFitIntoADatagramAreLogged(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var log *assert.LogBook
		n := nodetest.Start(t, mem.NewNetwork(), parttest.Addr(0), withoutStreams, nodetest.WithKeys(parttest.KeyA), func(c *selkie.Config) { log = assert.LogOf(&c.Log, slog.LevelError) })
		tooBig, _ := errors.AsType[*link.SizeError](n.SetTag("a", strings.Repeat("x", 2000)))
		assert.Must(t, n.SetTag("a", strings.Repeat("x", 2000-tooBig.Size+tooBig.Limit)))
		assert.Must(t, n.ReloadKeys(parttest.KeyA, parttest.KeyB))
		synctest.Wait()
		log.Want(t, "do not learn of our keys")
	})
}
