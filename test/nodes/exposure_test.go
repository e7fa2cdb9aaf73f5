package nodes

import (
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/transport/tcp"
	"github.com/selkie-go/selkie/transport/udp"
)

func TestANodeThatOtherMachinesCanReachNeedsAKey(t *testing.T) {
	t.Parallel()
	all := netip.MustParseAddrPort("0.0.0.0:0")
	type wrapped struct{ *udp.Conn }
	for name, listen := range map[string]func() (selkie.Transport, error){
		"UDP and TCP": func() (selkie.Transport, error) { return selkie.WireCompact.Listen(all.String()) },
		"plain TCP":   func() (selkie.Transport, error) { return tcp.Listen(all, tcp.Config{}) },
		"a wrapper": func() (selkie.Transport, error) {
			conn, err := udp.Listen(all)
			return wrapped{conn}, err
		},
	} {
		start := func(cfg selkie.Config) (err error) {
			cfg.Advertise = "127.0.0.1"
			cfg.Transport, err = listen()
			assert.Must(t, err)
			node, err := selkie.Start(t.Context(), cfg)
			if err != nil {
				return err
			}
			return node.Close()
		}
		err := start(selkie.Config{})
		if err == nil || !strings.Contains(err.Error(), "Config.Keys") || !strings.Contains(err.Error(), "Config.Insecure") {
			t.Errorf("%s without a key: %v", name, err)
		}
		assert.Must(t, start(selkie.Config{Insecure: true}))
		assert.Must(t, start(selkie.Config{Keys: []selkie.Key{selkie.NewKey()}}))
		assert.Must(t, start(selkie.Config{Keys: []selkie.Key{selkie.NoKey(), selkie.NewKey()}}))
	}
}

func TestKeyFileGivesANodeTheKeysThatAreNotRetired(t *testing.T) {
	t.Parallel()
	retired, primary, second := selkie.NewKey(), selkie.NewKey(), selkie.NewKey()
	path := filepath.Join(t.TempDir(), "key")
	text := "\ufeff# ours\r\n" + retired.Reveal() + " retired=2999-01-01T00:00:00Z\r\n" + primary.Reveal() + "\r\n" + second.Reveal()
	assert.Must(t, os.WriteFile(path, []byte(text), 0o600))
	node, err := selkie.Start(t.Context(), selkie.Config{KeyFile: path})
	assert.Must(t, err)
	defer node.Close()
	assert.Equal(t, "the number of keys", len(node.Keys()), 2)
	for _, key := range node.Keys() {
		assert.Equal(t, "whether a key is the primary one", key.Primary, key.ID == primary.ID())
	}

	_, err = selkie.Start(t.Context(), selkie.Config{KeyFile: path + "-missing"})
	assert.WantError(t, "a missing file", err, os.ErrNotExist)
	assert.Must(t, os.WriteFile(path, nil, 0o600))
	for _, cfg := range []selkie.Config{{KeyFile: path}, {KeyFile: path, Keys: []selkie.Key{primary}}} {
		if _, err := selkie.Start(t.Context(), cfg); err == nil || !strings.Contains(err.Error(), "Config.KeyFile") {
			t.Errorf("the error is %v", err)
		}
	}
}
