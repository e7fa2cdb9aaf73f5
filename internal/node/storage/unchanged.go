package storage

import (
	"crypto/sha256"
	"encoding/json"
	"os"
	"slices"
	"time"

	"github.com/selkie-go/selkie/internal/durable"
	"github.com/selkie-go/selkie/internal/statefile"
)

// This file spares the disk the writes of a state that it has already.

// refreshEvery is how often an unchanged state is written. That reveals a full disk, and limits by
// how much a crash prolongs the records of departed members.
const refreshEvery = time.Hour

type checksum = [sha256.Size]byte

// A storedState describes the latest write. It is zero if that has failed.
type storedState struct {
	facts   checksum // facts is the result of sumWithoutTimes.
	content checksum
	at      time.Time
}

// storeIfNeeded writes a state, unless the file has it already. The last state is always written.
func (s *Dir) storeIfNeeded(state *statefile.State) error {
	facts, err := sumWithoutTimes(*state)
	if err != nil {
		return err
	}
	isLast := s.cfg.Env.Context().Err() != nil
	isCurrent := facts == s.stored.facts && time.Since(s.stored.at) < refreshEvery
	if !isLast && isCurrent && s.isIntact() {
		return nil
	}
	s.stored = storedState{}
	content, err := json.Marshal(state)
	if err != nil {
		return err
	}
	if err := s.keep(s.path, 0o600, content); err != nil {
		return err
	}
	s.stored = storedState{facts: facts, content: sha256.Sum256(content), at: time.Now()}
	return nil
}

// sumWithoutTimes returns a checksum that ignores the times of departed members.
func sumWithoutTimes(state statefile.State) (checksum, error) {
	state.Members = slices.Clone(state.Members)
	for i := range state.Members {
		state.Members[i].DropTimes()
	}
	hash := sha256.New()
	hash.Write(state.Maps) // The tags are most of a large state, and need not be encoded for this.
	state.Maps = nil
	err := json.NewEncoder(hash).Encode(state)
	return checksum(hash.Sum(nil)), err
}

// isIntact reports whether the file has what was written last, and could be written again.
func (s *Dir) isIntact() bool {
	file, err := os.OpenFile(s.path, os.O_WRONLY, 0)
	if err != nil {
		return false
	}
	file.Close()
	content, err := durable.Load(s.path)
	return err == nil && sha256.Sum256(content) == s.stored.content
}
