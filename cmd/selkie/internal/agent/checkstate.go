package agent

import "github.com/selkie-go/selkie/internal/servicetag"

// notChecked is the failure of a service before the first result of its check.
const notChecked = servicetag.NotChecked

// A checkState says whether a checked service is usable. It changes only after several results in a row, so that a
// check that flaps causes no traffic. Only the first result and the first success count at once.
type checkState struct {
	failure     string // empty if the service is usable
	last        string // the failure of the latest result
	streak      int    // of failures, for whatever reasons
	hasPassed   bool
	isInherited bool // the failure is that of an earlier check, and this one has had no result
}

// isUnconfirmed reports whether the latest result contradicts the state.
func (s *checkState) isUnconfirmed() bool { return (s.failure == "") != (s.last == "") }

// take notes the failure of a result, which is empty for a success. A usable service fails with a streak of some length.
func (s *checkState) take(failure string, failures int) {
	s.streak++
	if failure == "" {
		s.streak = 0
	}
	isFirst := s.failure == notChecked || s.isInherited || (failure == "" && !s.hasPassed)
	if isFirst || (s.failure == "" && s.streak >= failures) || (s.failure != "" && failure == s.last) {
		s.failure = failure
	}
	s.last = failure
	s.hasPassed = s.hasPassed || failure == ""
	s.isInherited = false
}
