package tokens

import (
	"net/http"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

// removals take the token out of its file.
var removals = map[string]func(*tokenRig){
	"deleted":        func(r *tokenRig) { r.Must(os.Remove(r.TokenPath)) },
	"empty":          func(r *tokenRig) { r.Write(r.TokenPath, "") },
	"blank":          func(r *tokenRig) { r.Write(r.TokenPath, " \n\ufeff\n") },
	"only a comment": func(r *tokenRig) { r.Write(r.TokenPath, "# a comment") },
	"empty and readable": func(r *tokenRig) {
		r.Write(r.TokenPath, "")
		r.Must(os.Chmod(r.TokenPath, 0o644))
	},
}

func (r *tokenRig) wantRefused(t *testing.T, tokens ...string) {
	t.Helper()
	for _, token := range tokens {
		assert.Equal(t, "a read with "+token, r.Request(http.MethodGet, "/api/v1/self", token).Code, http.StatusUnauthorized)
		assert.Equal(t, "a reload with "+token, r.Request(http.MethodPost, "/-/reload", token).Code, http.StatusUnauthorized)
	}
}

// restore puts a file with a token in place.
func (r *tokenRig) restore(text string) {
	r.Write(r.TokenPath+".new", text)
	synctest.Wait() // Windows neither removes nor replaces a file that is being read.
	r.Must(os.Rename(r.TokenPath+".new", r.TokenPath))
}

func TestTokenIsRevokedWhenItsFileIsDeletedOrEmptied(t *testing.T) {
	for name, remove := range removals {
		t.Run(name, func(t *testing.T) {
			withTokenRig(t, func(t *testing.T, r *tokenRig) {
				r.Change("second")
				synctest.Wait()
				remove(r)
				time.Sleep(revokeTime - time.Second)
				r.WantOnly("second")

				time.Sleep(3 * time.Second)
				r.wantRefused(t, "second", "first", "")
				assert.Equal(t, "the problem says so", strings.Contains(r.tokens.Problems()[0].Text, "is revoked"), true)

				r.restore("other\nanother")
				time.Sleep(time.Minute)
				r.wantRefused(t, "second", "other")

				r.restore("third")
				r.WantOnly("third")
				r.wantRefused(t, "second", "first")
				assert.Equal(t, "the problems", len(r.tokens.Problems()), 0)
			})
		})
	}
}

func TestSlowSaveOfAnEditorRevokesNothing(t *testing.T) {
	withTokenRig(t, func(_ *testing.T, r *tokenRig) {
		r.Change("second")
		for range 3 {
			synctest.Wait()
			removals["deleted"](r)
			time.Sleep(revokeTime - 2*time.Second)
			r.restore("second")
			time.Sleep(2 * time.Second)
		}
		time.Sleep(time.Minute)
		r.WantOnly("second")
		r.WantLogged("is revoked", 0)
	})
}
