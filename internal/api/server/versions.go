package server

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/escape"
	"github.com/selkie-go/selkie/internal/inspect"
)

const (
	versionTime    = time.Second
	versionTries   = 3 // for one identity
	versionsAtOnce = 1024
)

// versions has the versions of members. Members are asked only when a client wants to know.
type versions struct {
	asking sync.Mutex
	mu     sync.Mutex
	byID   map[selkie.ID]knownVersion // of listed members only
}

type knownVersion struct {
	text  string
	tries int
}

// of returns the version of a member, or nothing.
func (v *versions) of(m selkie.Member) string {
	if m.Self {
		return escape.Line(selkie.Version())
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.byID[m.ID].text
}

// missing returns the members to ask, and drops identities that are no longer listed.
func (v *versions) missing(node *selkie.Node) (ask []selkie.Member) {
	v.mu.Lock()
	defer v.mu.Unlock()
	kept := make(map[selkie.ID]knownVersion)
	for m := range node.Members() {
		known := v.byID[m.ID]
		if !m.Self && m.State == selkie.Alive && known.tries < versionTries && len(ask) < versionsAtOnce {
			known.tries++
			ask = append(ask, m)
		}
		kept[m.ID] = known
	}
	v.byID = kept
	return ask
}

func (v *versions) refresh(ctx context.Context, node *selkie.Node) {
	v.asking.Lock()
	defer v.asking.Unlock()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), versionTime)
	defer cancel()
	for r := range node.RequestAll(ctx, []byte(inspect.VersionQuestion), slices.Values(v.missing(node))) {
		var a inspect.Version
		if r.Err == nil && json.Unmarshal(r.Payload, &a) == nil && len(a.Version) <= escape.MaxShort {
			v.mu.Lock()
			v.byID[r.Member.ID] = knownVersion{escape.Line(a.Version), versionTries}
			v.mu.Unlock()
		}
	}
}

// getVersions answers with the known versions by address.
func (s *Server) getVersions(w http.ResponseWriter, r *http.Request) {
	s.versions.refresh(r.Context(), s.node)
	all := make(map[string]string)
	for m := range s.node.Members() {
		if text := s.versions.of(m); text != "" {
			all[m.Addr().String()] = text
		}
	}
	Answer(w, all)
}
