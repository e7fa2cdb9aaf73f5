package mapstore

import (
	"errors"
	"fmt"
	"iter"

	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/internal/replica"
	"github.com/selkie-go/selkie/swim"
)

// Write keeps the value, or deletes the key if that is nil.
func (m *Map) Write(key string, value []byte) error {
	if m.store.cfg.IsForeign {
		return loop.ErrForeign
	}
	return writeError(m.name, m.store.replicated.Write(m.name, key, value))
}

// WriteBatch is like [Map.Write] for several entries. It returns how many it has written.
func (s *Store) WriteBatch(name string, entries iter.Seq2[string, []byte]) (int, error) {
	if s.cfg.IsForeign {
		return 0, loop.ErrForeign
	}
	written, err := s.replicated.WriteBatch(name, entries)
	return written, writeError(name, err)
}

// writeError returns the error that the caller of a write gets.
func writeError(name string, err error) error {
	if err == nil || errors.Is(err, loop.ErrClosed) || errors.Is(err, swim.ErrLeft) {
		return err
	}
	return &refusal{name, err}
}

// A refusal is why a write to a map was refused.
type refusal struct {
	name  string
	cause error // of package replica
}

func (e *refusal) Error() string { return fmt.Sprintf("selkie: map %q: %v", e.name, e.cause) }

func (e *refusal) Unwrap() error {
	if errors.Is(e.cause, replica.ErrTooBig) {
		return swim.ErrTooBig
	}
	return swim.ErrFull
}
