package agent

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/input"
	"github.com/selkie-go/selkie/internal/wallclock"
)

// A tokenGuard enforces tokens. It is the server of the admin API.
type tokenGuard interface {
	SetTokens(accepted ...string)
	SetReloadTokens(accepted ...string)
	SetMetricsTokens(accepted ...string)
}

// A tokenSet decides which tokens the admin API accepts. A token comes from the start, a reload or
// a [tokenWatcher], and takes effect only if it passes the checks in tokenrules.go. An admin token
// that a watcher has replaced can still request a reload, so that an operator can write a new token
// and then reload with the old one. A successful reload revokes it.
//
// Its methods may be called concurrently. They never wait for the disk, except for a limited time
// in refresh.
type tokenSet struct {
	guard tokenGuard
	log   *slog.Logger

	mu             sync.Mutex
	admin, metrics tokenSlot
	reloaded       input.Token    // reloaded is the admin token of the start or of the latest reload.
	previous       input.Token    // previous is the admin token that a watcher has replaced since then.
	exposed        metricsHistory // These past and current metrics tokens never grant admin access.
	isClosed       bool
}

// A tokenSlot is the state of the admin token or of the metrics token.
type tokenSlot struct {
	name    string        // name is "admin" or "metrics".
	path    string        // path is empty without a token file.
	watcher *tokenWatcher // watcher is nil without a token file.

	current  input.Token  // current is the token in force.
	latest   tokenReading // latest is what the file holds.
	replaced time.Time    // replaced is when a watcher last replaced the token.
	failure  string       // failure says why the latest reading is not in force, or is empty.
	since    time.Time    // since is when the file became unusable.
}

// A tokenSource is a token that the start or a reload has read, and the file in which replacement
// tokens will appear.
type tokenSource struct {
	token input.Token
	file  tokenFile
}

// load puts the tokens of a start or a reload in force, revokes all earlier ones, and watches their
// files from now on. The tokens were read after began. The admin token is zero for a Unix socket,
// which needs none.
func (t *tokenSet) load(admin, metrics tokenSource, began time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.admin.name = "admin"
	t.metrics.name = "metrics"
	t.admin.follow(admin, began)
	t.metrics.follow(metrics, began)
	t.decide()
	t.reloaded = admin.token
	t.previous = input.Token{}
	t.enforce()
	t.watch(&t.admin, admin.file)
	t.watch(&t.metrics, metrics.file)
}

// follow records the token that a start or a reload has read after began.
func (s *tokenSlot) follow(source tokenSource, began time.Time) {
	// If the file changed during a slow reload, the token of that reload is outdated and must not
	// come back.
	if source.file.path != s.path || !s.replaced.After(began) {
		s.latest = tokenReading{token: source.token}
	}
	s.path = source.file.path
}

func (t *tokenSet) watch(s *tokenSlot, file tokenFile) {
	s.stopWatcher()
	if s.current.Value == "" || file.path == "" || t.isClosed {
		return
	}
	s.watcher = watchToken(file, s.latest, func(from *tokenWatcher, reading tokenReading) {
		if s == &t.admin && reading.failure == "" {
			// A token that was written to both files must not have full control until the other
			// file is polled.
			t.refreshSlot(context.Background(), &t.metrics)
		}
		t.update(s, from, reading)
	})
}

// update acts on a change that a watcher has found, unless that watcher was stopped meanwhile.
func (t *tokenSet) update(s *tokenSlot, from *tokenWatcher, reading tokenReading) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if from != s.watcher {
		return
	}
	admin, metrics := t.admin.current, t.metrics.current
	s.latest = reading
	t.decide()
	if t.admin.current != admin {
		t.previous = admin
		t.admin.noteReplacement(t.log)
	}
	if t.metrics.current != metrics {
		t.metrics.noteReplacement(t.log)
	}
	t.enforce()
}

func (s *tokenSlot) noteReplacement(log *slog.Logger) {
	s.replaced = time.Now()
	log.Info("the "+s.name+" token has changed", "file", s.path)
}

// decide makes each file's token the current one if it passes the checks. It always looks at both
// files, because a change of one can make the other usable.
func (t *tokenSet) decide() {
	t.admin.adopt(t.exposed.checkAdminToken(t.admin.latest.token), t.log)
	t.metrics.adopt(checkMetricsToken(t.metrics.latest.token, t.admin.current), t.log)
	t.exposed.add(t.metrics.current)
}

// adopt makes the latest token the current one, unless reading it has failed or a check has
// returned an objection.
func (s *tokenSlot) adopt(objection error, log *slog.Logger) {
	failure := s.latest.failure
	if objection != nil {
		failure = objection.Error()
	}
	if failure == "" {
		s.current = s.latest.token
	}
	switch isNew := failure != s.failure; {
	case isNew && failure == "":
		log.Info("the token file is usable again", "file", s.path)
	case isNew:
		log.Warn("the token file is unusable, so the last valid token stays in force", "file", s.path, "error", failure)
	}
	if s.failure == "" {
		s.since = time.Now()
	}
	s.failure = failure
}

// enforce passes the tokens to the guard. A token loses its other rights before it becomes the
// metrics token.
func (t *tokenSet) enforce() {
	// After several changes, the operator has either the token of the last reload or the one just
	// replaced.
	var mayReload []string
	for _, token := range []input.Token{t.reloaded, t.previous} {
		if !t.exposed.contains(token) {
			mayReload = append(mayReload, token.Value, token.Also)
		}
	}
	t.guard.SetReloadTokens(mayReload...)
	t.guard.SetTokens(t.admin.current.Value, t.admin.current.Also)
	t.guard.SetMetricsTokens(t.metrics.current.Value, t.metrics.current.Also)
}

// check returns an error if load would refuse either token.
func (t *tokenSet) check(admin, metrics input.Token) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	return cmp.Or(t.exposed.checkAdminToken(admin), checkMetricsToken(metrics, admin))
}

func (t *tokenSet) problems() (all []client.Problem) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, s := range []*tokenSlot{&t.admin, &t.metrics} {
		if s.failure == "" {
			continue
		}
		text := fmt.Sprintf("the %s token file %s is unusable, so the previous token is still in force: %s", s.name, s.path, s.failure)
		if s == &t.metrics && tokensOverlap(s.latest.token, t.admin.current) {
			text += "; replace the admin token, because whoever can read this file knows it"
		}
		all = append(all, client.Problem{Kind: api.ProblemToken, Since: wallclock.Of(s.since), Text: text})
	}
	return all
}

func (t *tokenSet) get() (admin, metrics input.Token) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.admin.current, t.metrics.current
}

func (t *tokenSet) filePath() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.admin.path
}

// refresh returns when the tokens that are now in the files are in force, or after a limited time.
func (t *tokenSet) refresh(ctx context.Context) {
	t.refreshSlot(ctx, &t.admin)
	t.refreshSlot(ctx, &t.metrics)
}

func (t *tokenSet) refreshSlot(ctx context.Context, s *tokenSlot) {
	t.mu.Lock()
	watcher := s.watcher
	t.mu.Unlock()
	if watcher != nil {
		watcher.refresh(ctx)
	}
}

// close stops watching the files. The tokens stay in force.
func (t *tokenSet) close() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.isClosed = true
	t.admin.stopWatcher()
	t.metrics.stopWatcher()
}

func (s *tokenSlot) stopWatcher() {
	if s.watcher != nil {
		s.watcher.stop()
		s.watcher = nil
	}
}
