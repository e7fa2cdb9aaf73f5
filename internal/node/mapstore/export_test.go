package mapstore

import "github.com/selkie-go/selkie/internal/replica"

// OpenMaps returns the names in the table of open maps, and whether each map is still in memory.
func (s *Store) OpenMaps() map[string]bool {
	isInMemory := make(map[string]bool)
	s.replicated.With(func(*replica.Store) {
		for name, open := range s.open {
			isInMemory[name] = open.Value() != nil
		}
	})
	return isInMemory
}
