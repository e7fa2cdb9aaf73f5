package tokens

import (
	"fmt"
	"time"

	"github.com/selkie-go/selkie/internal/api/server"
)

// revokeTime is for how long a token file may be missing or empty, as while an editor saves it.
const revokeTime = 10 * time.Second

// A revocation ends the token of a file that was deleted or emptied. Only a usable token calls it
// off, so that a damaged file does not bring the old token back.
type revocation struct {
	timer  *time.Timer // timer is nil unless the file has been missing or empty.
	isDone bool
}

func (r *revocation) cancel() {
	if r.timer != nil {
		r.timer.Stop()
	}
	*r = revocation{}
}

// followRevocation begins or cancels the revocation of a role's token. The mutex is held.
func (t *Set) followRevocation(role server.Role) {
	s := &t.slots[role]
	if s.failure == "" {
		s.revocation.cancel()
		return
	}
	if !s.latest.isGone || s.revocation.timer != nil {
		return
	}
	var timer *time.Timer
	timer = time.AfterFunc(revokeTime, func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		if s.revocation.timer != timer || t.isClosed {
			return
		}
		s.revocation.isDone = true
		t.log.Warn(fmt.Sprintf("the %v token is revoked, because its file was deleted or emptied", role), "file", s.path)
		t.enforce()
	})
	s.revocation.timer = timer
}
