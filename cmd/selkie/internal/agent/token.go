package agent

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/selkie-go/selkie/internal/input"
)

// A tokenGuard enforces tokens. It is the server of the admin API.
type tokenGuard interface {
	SetTokens(accepted ...string)
	SetReloadTokens(accepted ...string)
}

// An adminToken decides which tokens the admin API accepts. The current token is the one that was last read,
// by a reload or by a [tokenWatcher]. A token that the watcher has replaced can still request a reload, so that
// an operator can write a new token and then reload with the old one. A successful reload revokes it.
//
// Its methods may be called concurrently. They never wait for the disk, except for a limited time in refresh.
type adminToken struct {
	name  string // for the log
	guard tokenGuard
	log   *slog.Logger

	mu       sync.Mutex
	current  input.Token
	reloaded input.Token   // the token of the start or of the latest reload
	replaced time.Time     // when the watcher last replaced the token
	path     string        // of the token file, if there is one
	watcher  *tokenWatcher // nil without a token file
	isClosed bool
}

// load puts the token of a start or a reload in force, revokes all earlier ones, and watches the file from now
// on. The token was read after began. The zero token is that of a unix socket, which needs none.
func (a *adminToken) load(token input.Token, file tokenFile, began time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	// If the file changed during a slow reload, the token of that reload is outdated and must not come back.
	if file.path != a.path || !a.replaced.After(began) {
		a.current = token
	}
	a.reloaded, a.path = token, file.path
	a.guard.SetTokens(a.current.Value, a.current.Also)
	if a.current == token {
		a.guard.SetReloadTokens()
	} else {
		a.guard.SetReloadTokens(token.Value, token.Also)
	}
	a.stopWatcher()
	if token.Value != "" && file.path != "" && !a.isClosed {
		a.watcher = watchToken(file, a.current, a.log, a.replace)
	}
}

// replace puts a token in force that a watcher has found, unless that watcher was stopped meanwhile.
func (a *adminToken) replace(from *tokenWatcher, token input.Token) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if from != a.watcher {
		return
	}
	// After several changes, the operator has either the token of the last reload or the one just replaced.
	a.guard.SetReloadTokens(a.reloaded.Value, a.reloaded.Also, a.current.Value, a.current.Also)
	a.guard.SetTokens(token.Value, token.Also)
	a.current, a.replaced = token, time.Now()
	a.log.Info("the "+a.name+" token has changed", "file", a.path)
}

// get returns the current token.
func (a *adminToken) get() input.Token {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.current
}

// filePath returns the path of the token file, if there is one.
func (a *adminToken) filePath() string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.path
}

// refresh returns when the token that is now in the file is in force, or after a limited time.
func (a *adminToken) refresh(ctx context.Context) {
	a.mu.Lock()
	watcher := a.watcher
	a.mu.Unlock()
	if watcher != nil {
		watcher.refresh(ctx)
	}
}

// close stops watching the file. The tokens stay in force.
func (a *adminToken) close() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.isClosed = true
	a.stopWatcher()
}

func (a *adminToken) stopWatcher() {
	if a.watcher != nil {
		a.watcher.stop()
		a.watcher = nil
	}
}
