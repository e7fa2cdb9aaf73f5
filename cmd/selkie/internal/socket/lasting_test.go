package socket

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/selkie-go/selkie/cmd/selkie/internal/clitest"
	"github.com/selkie-go/selkie/internal/dev/assert"
)

// listenAsSpare opens a spare socket, and returns a function that calls Renew.
func listenAsSpare(t *testing.T) (e Endpoint, renew func() bool) {
	t.Helper()
	e = Endpoint{Network: "unix", Addr: filepath.Join(clitest.SocketDir(t), "a")}
	l, err := e.ListenLasting(t.Context(), e.ListenSpare)
	assert.Must(t, err)
	t.Cleanup(func() { assert.Must(t, l.Close()) })
	lasting, isLasting := l.(*Lasting)
	assert.Equal(t, "the listener can be renewed", isLasting, true)
	return e, func() bool {
		isRenewed, err := lasting.Renew(t.Context())
		assert.Must(t, err)
		return isRenewed
	}
}

func TestSpareSocketIsNotRenewedDuringATakeover(t *testing.T) {
	e, renew := listenAsSpare(t)
	e.takeOverSpare()
	assert.Equal(t, "renewed during the takeover", renew(), false)
	other, err := e.listenUnix(t.Context())
	assert.Must(t, err)
	assert.Equal(t, "renewed afterwards", renew(), false)
	assert.Must(t, other.Close())
}

func TestDeletedSpareSocketIsRenewed(t *testing.T) {
	e, renew := listenAsSpare(t)
	for range 2 {
		assert.Must(t, os.Remove(e.Addr))
		assert.Must(t, os.Remove(e.spareMarker()))
		assert.Equal(t, "renewed by the first call", renew(), false)
		assert.Equal(t, "renewed by the second call", renew(), true)
		assert.Equal(t, "marked as spare", e.IsSpare(), true)
	}
}
