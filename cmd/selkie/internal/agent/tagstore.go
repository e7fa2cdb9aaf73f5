package agent

import (
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/selkie-go/selkie/internal/apiserver"
	"github.com/selkie-go/selkie/internal/servicetag"
)

// A tagStore has the tags of an agent: those of its settings, and the changes since it started. A reload
// replaces the former and keeps the latter.
type tagStore struct {
	set func(map[string]string) error // of the node

	mu         sync.Mutex
	configured map[string]string
	changed    map[string]string // set since the start
	unset      map[string]bool   // removed since the start
	isReserved bool              // the node ignores the tags of services and drains here
}

func newTagStore(configured map[string]string, set func(map[string]string) error) *tagStore {
	return &tagStore{set: set, configured: configured}
}

// reserve is called before the node offers, drains or resumes. From then on their tags cannot be changed here.
func (s *tagStore) reserve() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.isReserved = true
}

func (s *tagStore) refuses(key string) bool { return s.isReserved && servicetag.IsReserved(key) }

func reservedTag(key string) error {
	return fmt.Errorf("the tag %.80q belongs to --service, 'selkie drain' and 'selkie resume'", key)
}

// own removes the tags that the node would ignore.
func (s *tagStore) own(tags map[string]string) map[string]string {
	maps.DeleteFunc(tags, func(key, _ string) bool { return s.refuses(key) })
	return tags
}

// tags returns the current tags.
func (s *tagStore) tags() map[string]string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.own(overlay(s.configured, s.changed, s.unset))
}

// overlay returns tags after changes.
func overlay(configured, changed map[string]string, unset map[string]bool) map[string]string {
	tags := make(map[string]string)
	maps.Copy(tags, configured)
	maps.Copy(tags, changed)
	maps.DeleteFunc(tags, func(key, _ string) bool { return unset[key] })
	return tags
}

// change sets some tags and removes others.
func (s *tagStore) change(set map[string]string, unset []string) (map[string]string, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, key := range slices.AppendSeq(slices.Clone(unset), maps.Keys(set)) {
		if s.refuses(key) {
			return nil, apiserver.Conflict(reservedTag(key))
		}
	}
	changed, gone := overlay(s.changed, set, nil), make(map[string]bool)
	maps.Copy(gone, s.unset)
	for key := range set {
		delete(gone, key)
	}
	for _, key := range unset {
		delete(changed, key)
		gone[key] = true
	}
	tags := s.own(overlay(s.configured, changed, gone))
	if err := s.set(tags); err != nil {
		return nil, err
	}
	s.changed, s.unset = changed, gone
	return tags, nil
}

// configure replaces the tags of the settings.
func (s *tagStore) configure(configured map[string]string) (changed bool, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	before, after := overlay(s.configured, s.changed, s.unset), overlay(configured, s.changed, s.unset)
	for _, key := range slices.AppendSeq(slices.Collect(maps.Keys(before)), maps.Keys(after)) {
		old, was := before[key]
		if next, is := after[key]; s.refuses(key) && (is != was || next != old) {
			return false, fmt.Errorf("%w: only a restart changes it now", reservedTag(key))
		}
	}
	if changed = !maps.Equal(before, after); changed {
		if err := s.set(s.own(after)); err != nil {
			return false, err
		}
	}
	s.configured = configured
	return changed, nil
}
