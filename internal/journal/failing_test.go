package journal

import (
	"path/filepath"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

func TestWaitingCallersDoNotKeepAFailingDiskBusy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const attemptTime = 10 * time.Millisecond
		x := open(t, filepath.Join(t.TempDir(), "maps"))
		var attempts atomic.Int32
		x.setDisk(func(int) (int, error) {
			attempts.Add(1)
			time.Sleep(attemptTime)
			return 0, syscall.ENOSPC
		})
		for began := time.Now(); time.Since(began) < time.Second; {
			assert.WantError(t, "Sync", x.put("a1").Sync(t.Context()), syscall.ENOSPC)
		}
		assert.AtMost(t, "the time of the attempts", time.Duration(attempts.Load())*attemptTime, 120*time.Millisecond)
		x.setDisk(nil)
		assert.Must(t, x.Sync(t.Context()))
	})
}

func TestSyncDoesNotFailForAnAttemptThatBeganBeforeItsRecord(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		x := open(t, filepath.Join(t.TempDir(), "maps"))
		x.setDisk(func(int) (int, error) {
			time.Sleep(10 * time.Millisecond)
			return 0, syscall.ENOSPC
		})
		x.put("a1")
		synctest.Wait()
		x.setDisk(nil)
		assert.Must(t, x.put("b1").Sync(t.Context()))
	})
}
