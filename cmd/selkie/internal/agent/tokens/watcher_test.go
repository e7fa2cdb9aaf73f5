package tokens

import (
	"fmt"
	"net/http"
	"os"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestNewTokenWorksAsSoonAsItIsInTheFile(t *testing.T) {
	withTokenRig(t, func(_ *testing.T, r *tokenRig) {
		info, err := os.Stat(r.TokenPath)
		r.Must(err)
		for i := range 50 {
			token := fmt.Sprintf("%05d", i) // the size and the modification time stay the same
			r.Write(r.TokenPath, token)
			r.Must(os.Chtimes(r.TokenPath, info.ModTime(), info.ModTime()))
			r.WantOnly(token)
			time.Sleep(time.Duration(i) * 30 * time.Millisecond)
		}
		r.WantOnly("00049", "first", "00048")
	})
}

func TestStreamEndsWhenItsTokenIsReplaced(t *testing.T) {
	withTokenRig(t, func(t *testing.T, r *tokenRig) {
		var hasEnded atomic.Bool
		go func() {
			r.Request(http.MethodGet, "/api/v1/events", "first")
			hasEnded.Store(true)
		}()
		if r.Change("# the same token\nfirst\n"); hasEnded.Load() {
			t.Error("the stream ended although the token is the same")
		}
		if r.Change("second"); !hasEnded.Load() {
			t.Error("the stream outlasts its token")
		}
	})
}

// wantTokenKeptWhile checks that the last valid token outlasts some damage to the file, which is
// logged once.
func wantTokenKeptWhile(t *testing.T, reason string, damage func(*tokenRig)) {
	t.Helper()
	withTokenRig(t, func(_ *testing.T, r *tokenRig) {
		r.Change("second")
		synctest.Wait() // Windows neither removes nor replaces a file that is being read
		damage(r)
		time.Sleep(time.Minute)
		r.WantOnly("second", "first", "other")
		r.WantWarnings(1)
		r.WantLogged(reason, 1)
		r.Write(r.TokenPath+".new", "third")
		synctest.Wait()
		r.Must(os.Rename(r.TokenPath+".new", r.TokenPath))
		r.WantOnly("third")
		r.WantLogged("usable again", 1)
	})
}

func TestLastValidTokenStaysWhileTheFileIsUnusable(t *testing.T) {
	wantTokenKeptWhile(t, "a token in line 1 already", func(r *tokenRig) { r.Write(r.TokenPath, "other\nanother") })
}

func TestHalfWrittenTokenIsNeverAccepted(t *testing.T) {
	withTokenRig(t, func(_ *testing.T, r *tokenRig) {
		stages := []string{"", "s", "sec", "second"}
		r.beforeEachRead(func() {
			if len(stages) > 0 {
				r.Write(r.TokenPath, stages[0])
				stages = stages[1:]
			}
		})
		r.WantOnly("second", "s", "sec")
		r.WantLogged("has changed", 1)
		r.WantWarnings(0)
	})
}

func TestWrongTokensCauseAtMostTenReadsASecond(t *testing.T) {
	withTokenRig(t, func(t *testing.T, r *tokenRig) {
		var reads atomic.Int64
		r.beforeEachRead(func() { reads.Add(1) })
		for range 1000 {
			go r.Request(http.MethodGet, "/api/v1/self", "wrong")
			time.Sleep(time.Millisecond)
		}
		if got := reads.Load(); got < 2 || got > 11 {
			t.Errorf("%d reads in a second", got)
		}
	})
}
