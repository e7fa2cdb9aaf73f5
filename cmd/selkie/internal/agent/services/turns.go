package services

import (
	"fmt"
	"time"

	"github.com/selkie-go/selkie"
)

// This file keeps machines whose servers do not become healthy from passing a lease between them at
// a fixed pace. The voters' queue gives each a turn, but a start that needs longer than one turn
// would never succeed, and a standby that is slow to answer would be passed over each time.

const (
	// setbackMargin gives the others time to take over, even if the turns are very short.
	setbackMargin = 3 * time.Second
	maxSetback    = 15 * time.Minute
)

// failedTurns counts the holds of a lease in a row during which an instance was never healthy.
type failedTurns struct {
	count int
	until time.Time // Other machines go first until then.
}

// add counts a turn of some length. From the second on, the machine stands back for as many such
// turns as it has had, which outlasts those of other machines that fail in the same way.
func (f *failedTurns) add(lasted time.Duration) {
	f.count++
	if f.count > 1 {
		setback := min(lasted, maxSetback)*time.Duration(min(f.count, 100)) + setbackMargin
		f.until = time.Now().Add(min(setback, maxSetback))
	}
}

// noteTurn takes the end of a hold.
func (s *serviceSet) noteTurn(claimed []selkie.Service) {
	for service := range s.checkedAmong(claimed) {
		if !service.mayMove() || service.hasServed() || service.isPassing() || service.lease.granted.IsZero() {
			service.lease.turns = failedTurns{}
			continue
		}
		service.lease.turns.add(time.Since(service.lease.granted))
	}
}

// checkTurns returns an error that wraps ErrUnfit while other machines should have their turn.
func (s *serviceSet) checkTurns(claimed []selkie.Service) error {
	for service := range s.checkedAmong(claimed) {
		if service.mayMove() && !service.isPassing() && time.Now().Before(service.lease.turns.until) {
			return fmt.Errorf("%w, because %s has not become healthy in its latest turns", ErrUnfit, service.name)
		}
	}
	return nil
}
