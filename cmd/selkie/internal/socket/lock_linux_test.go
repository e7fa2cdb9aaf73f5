package socket

import (
	"net"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/cmd/selkie/internal/clitest"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/durable"
)

func TestAgentGetsItsSocketWhileASpareOneOpensAndCloses(t *testing.T) {
	dir := clitest.SocketDir(t)
	e := Endpoint{Network: "unix", Addr: filepath.Join(dir, "a")}
	stop := make(chan struct{})
	var spares sync.WaitGroup
	spares.Go(func() {
		for {
			select {
			case <-stop:
				return
			case <-time.After(lockPause / 2):
			}
			if spare, err := e.ListenSpare(t.Context()); err == nil {
				spare.Close()
			}
		}
	})
	stopSpares := sync.OnceFunc(func() {
		close(stop)
		spares.Wait()
	})
	defer stopSpares()
	for range long.Pick(200, 5000) {
		l, err := e.Listen(t.Context())
		assert.Must(t, err)
		assert.Equal(t, "served", e.IsServed(), true)
		assert.Equal(t, "marked as spare", e.IsSpare(), false)
		assert.Must(t, l.Close())
	}
	stopSpares()
	files, err := os.ReadDir(dir)
	assert.Must(t, err)
	assert.Equal(t, "the files that are left", len(files), 0)
}

func TestOneOfSeveralAgentsGetsTheSocket(t *testing.T) {
	e := Endpoint{Network: "unix", Addr: filepath.Join(clitest.SocketDir(t), "a")}
	for range long.Pick(20, 500) {
		dead, err := net.ListenUnix(e.Network, &net.UnixAddr{Name: e.Addr})
		assert.Must(t, err)
		dead.SetUnlinkOnClose(false)
		assert.Must(t, dead.Close())
		opened := make(chan net.Listener, 3)
		var agents sync.WaitGroup
		for range cap(opened) {
			agents.Go(func() {
				if l, err := e.Listen(t.Context()); err == nil {
					opened <- l
				}
			})
		}
		agents.Wait()
		if len(opened) != 1 {
			t.Fatalf("%d agents listen at one path", len(opened))
		}
		assert.Must(t, (<-opened).Close())
	}
}

func TestLockedDirectoryOnlyDelaysTheStart(t *testing.T) {
	dir := clitest.SocketDir(t)
	held, err := durable.LockInPlace(dir)
	assert.Must(t, err)
	defer held.Close()
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		l, err := Endpoint{Network: "unix", Addr: filepath.Join(dir, "a")}.Listen(t.Context())
		assert.Must(t, err)
		assert.Equal(t, "the delay", time.Since(began), lockPatience)
		assert.Must(t, l.Close())
	})
}
