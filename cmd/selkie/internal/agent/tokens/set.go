package tokens

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/api/server"
	"github.com/selkie-go/selkie/internal/input"
	"github.com/selkie-go/selkie/internal/wallclock"
)

// A Guard enforces tokens. It is the server of the admin API.
type Guard interface {
	SetTokens(server.Tokens)
}

// Roles are the roles that have a token, from the highest to the lowest.
var Roles = []server.Role{server.RoleAdmin, server.RoleApp, server.RoleRead, server.RoleMetrics}

// ByRole has the token of each role, which is zero if the role is not in use.
type ByRole [server.NumRoles]input.Token

// A Set decides which tokens the admin API accepts. A token comes from the start, a reload or
// a [tokenWatcher], and takes effect only if it passes the checks in rules.go. An admin token
// that a watcher has replaced can still request a reload, so that an operator can write a new token
// and then reload with the old one. A successful reload revokes it.
//
// Its methods may be called concurrently. They never wait for the disk, except for a limited time
// in Refresh.
type Set struct {
	guard Guard
	log   *slog.Logger

	mu       sync.Mutex
	slots    [server.NumRoles]tokenSlot
	reloaded input.Token // reloaded is the admin token of the start or of the latest reload.
	previous input.Token // previous is the admin token that a watcher has replaced since then.
	history  tokenHistory
	isClosed bool
}

// NewSet returns a set that passes its tokens to a guard, from the first call of [Set.Load]
// on.
func NewSet(guard Guard, log *slog.Logger) *Set {
	return &Set{guard: guard, log: log}
}

// A tokenSlot is the state of the token of one role.
type tokenSlot struct {
	path    string        // path is empty without a token file.
	watcher *tokenWatcher // watcher is nil without a token file.

	current  input.Token  // current is the token in force.
	latest   tokenReading // latest is what the file holds.
	replaced time.Time    // replaced is when a watcher last replaced the token.
	failure  string       // failure says why the latest reading is not in force, or is empty.
	since    time.Time    // since is when the file became unusable.

	revocation revocation
}

// A Source is a token that the start or a reload has read, and the file in which replacement
// tokens will appear.
type Source struct {
	Token input.Token
	File  File
}

// Sources has the source of each role, which is zero if the role is not in use.
type Sources [server.NumRoles]Source

// Load puts the tokens of a start or a reload in force, revokes all earlier ones, and watches their
// files from now on. The tokens were read after began.
func (t *Set) Load(sources Sources, began time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, role := range Roles {
		t.slots[role].follow(sources[role], began)
	}
	t.decide()
	t.reloaded = sources[server.RoleAdmin].Token
	t.previous = input.Token{}
	t.enforce()
	for _, role := range Roles {
		t.watch(role, sources[role].File)
	}
}

// follow records the token that a start or a reload has read after began.
func (s *tokenSlot) follow(source Source, began time.Time) {
	// If the file changed during a slow reload, the token of that reload is outdated and must not
	// come back.
	if source.File.Path != s.path || !s.replaced.After(began) {
		s.latest = tokenReading{token: source.Token}
	}
	s.path = source.File.Path
}

func (t *Set) watch(role server.Role, file File) {
	s := &t.slots[role]
	s.stopWatcher()
	if s.current.Value == "" || file.Path == "" || t.isClosed {
		return
	}
	s.watcher = watchToken(file, s.latest, func(from *tokenWatcher, reading tokenReading) {
		if reading.failure == "" {
			// A token that was written to two files must not have the higher role until the other
			// file is polled.
			t.refreshBelow(context.Background(), role)
		}
		t.update(s, from, reading)
	})
}

// update acts on a change that a watcher has found, unless that watcher was stopped meanwhile.
func (t *Set) update(s *tokenSlot, from *tokenWatcher, reading tokenReading) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if from != s.watcher {
		return
	}
	before := t.current()
	wasRevoked := t.slots[server.RoleAdmin].revocation.isDone
	s.latest = reading
	t.decide()
	for _, role := range Roles {
		slot := &t.slots[role]
		if slot.current == before[role] {
			continue
		}
		slot.replaced = time.Now()
		t.log.Info(fmt.Sprintf("the %v token has changed", role), "file", slot.path)
		if role == server.RoleAdmin && !wasRevoked {
			t.previous = before[role]
		}
	}
	t.enforce()
}

// decide makes each file's token the current one if it passes the checks. It always looks at all
// files, because a change of one can make another usable.
func (t *Set) decide() {
	for _, role := range Roles {
		s := &t.slots[role]
		token := s.latest.token
		s.adopt(cmp.Or(t.history.checkNoRise(token, role), t.current().CheckUnshared(token, role)), t.log)
		t.history.add(s.current, role)
		t.followRevocation(role)
	}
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
	case isNew && s.path == "": // A reload has removed the role.
	case isNew && failure == "":
		log.Info("the token file is usable again", "file", s.path)
	case isNew && s.revocation.isDone:
		log.Warn("the token file is unusable, so its role has no token", "file", s.path, "error", failure)
	case isNew && s.latest.isGone:
		log.Warn("the token will be revoked unless its file is back soon", "file", s.path, "within", revokeTime, "error", failure)
	case isNew:
		log.Warn("the token file is unusable, so the last valid token stays in force", "file", s.path, "error", failure)
	}
	if s.failure == "" {
		s.since = time.Now()
	}
	s.failure = failure
}

// enforce passes the tokens to the guard.
func (t *Set) enforce() {
	var accepted server.Tokens
	for role, token := range t.current() {
		if !t.slots[role].revocation.isDone {
			accepted.ByRole[role] = []string{token.Value, token.Also}
		}
	}
	if t.slots[server.RoleAdmin].revocation.isDone {
		t.reloaded = input.Token{}
		t.previous = input.Token{}
	}
	// After several changes, the operator has either the token of the last reload or the one just
	// replaced.
	for _, token := range []input.Token{t.reloaded, t.previous} {
		if t.history.checkNoRise(token, server.RoleAdmin) == nil {
			accepted.Reload = append(accepted.Reload, token.Value, token.Also)
		}
	}
	t.guard.SetTokens(accepted)
}

// Check returns an error if Load would refuse one of the tokens.
func (t *Set) Check(next ByRole) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, role := range Roles {
		if err := cmp.Or(t.history.checkNoRise(next[role], role), next.CheckUnshared(next[role], role)); err != nil {
			return err
		}
	}
	return nil
}

// Problems returns a problem for each token file that is unusable.
func (t *Set) Problems() (all []client.Problem) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, role := range Roles {
		s := &t.slots[role]
		if s.failure == "" {
			continue
		}
		text := fmt.Sprintf("the %v token file %s is unusable, so the previous token is still in force: %s", role, s.path, s.failure)
		if s.revocation.isDone {
			text = fmt.Sprintf("the %v token is revoked, because its file %s was deleted or emptied: %s", role, s.path, s.failure)
		}
		if higher, ok := t.current().higherRoleOf(s.latest.token, role); ok {
			text += fmt.Sprintf("; replace the %v token, because whoever can read this file knows it", higher)
		}
		all = append(all, client.Problem{Kind: api.ProblemToken, Since: wallclock.Of(s.since), Text: text})
	}
	return all
}

// current returns the tokens in force. The mutex is held.
func (t *Set) current() (tokens ByRole) {
	for _, role := range Roles {
		tokens[role] = t.slots[role].current
	}
	return tokens
}

// Current returns the tokens in force.
func (t *Set) Current() ByRole {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.current()
}

// Refresh returns when the tokens that are now in the files are in force, or after a limited time.
func (t *Set) Refresh(ctx context.Context) { t.refreshBelow(ctx, server.NumRoles) }

// refreshBelow is Refresh for the roles below one. It reads their files side by side, so that the
// delays do not add up.
func (t *Set) refreshBelow(ctx context.Context, limit server.Role) {
	var reads sync.WaitGroup
	t.mu.Lock()
	for role := range limit {
		if watcher := t.slots[role].watcher; watcher != nil {
			reads.Go(func() { watcher.refresh(ctx) })
		}
	}
	t.mu.Unlock()
	reads.Wait()
}

// Close stops watching the files. The tokens stay in force.
func (t *Set) Close() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.isClosed = true
	for _, role := range Roles {
		t.slots[role].stopWatcher()
	}
}

func (s *tokenSlot) stopWatcher() {
	if s.watcher != nil {
		s.watcher.stop()
		s.watcher = nil
	}
}
