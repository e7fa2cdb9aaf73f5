package server

import (
	"context"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/insight"
	"github.com/selkie-go/selkie/internal/status"
)

// incompleteHeader marks a listing of maps or services that may lack entries of the cluster.
const incompleteHeader = "Selkie-Incomplete"

// awaitsCopy reports whether a member has answered, and the node has not finished copying it.
// The member list counts too, because it follows the maps within a round trip.
func awaitsCopy(known status.Status) bool {
	members := known.Members.Reason
	return known.Maps.Reason == status.CopyingMaps || members == status.AwaitingList || members == status.CatchingUp
}

// listMaps decides whether the member lists its maps. It calls read, which is told why the maps may
// be incomplete and reports whether it has found anything. If listMaps returns true, the caller
// answers with what read found last. Otherwise the request has been refused.
//
// While no member has answered, the member lists what it has at once, and marks it. Once one has,
// it waits for the copy for a while. After that it lists saved maps, but never a part of its first
// copy. It says that there is nothing only if it knows its cluster.
func (s *Server) listMaps(ctx context.Context, w http.ResponseWriter, read func(incomplete string) (isFound bool)) bool {
	ctx, cancel := context.WithTimeout(ctx, api.KnowTime)
	defer cancel()
	mayWait := true
	for {
		known := s.insight.Status() // Ask before reading the maps, so that they are at least as recent.
		if known.Maps.IsComplete() {
			read("")
			return true
		}
		if mayWait && awaitsCopy(known) {
			mayWait = s.waitWhile(ctx, copyTime, awaitsCopy)
			continue
		}
		isFound := known.Maps.Extent != status.Absent && read(whyIncomplete(known.Maps.Why))
		switch {
		case s.insight.Status().Maps.Reason != known.Maps.Reason:
			// A copy may have begun while the maps were read, so they are read again.
		case isFound:
			w.Header().Set(incompleteHeader, "true")
			return true
		case mayWait && isPending(known):
			mayWait = s.waitWhile(ctx, api.KnowTime, isPending)
		default:
			refuseUnknown(w, "maps", known.Maps.Why)
			return false
		}
	}
}

// listMapsFor is listMaps for a request of the API, which may demand a complete listing.
func (s *Server) listMapsFor(w http.ResponseWriter, r *http.Request, read func() (isFound bool)) bool {
	mustBeComplete, err := isOn(r.URL.Query(), "complete")
	if err != nil {
		refuseInvalid(w, err)
		return false
	}
	if !mustBeComplete {
		return s.listMaps(r.Context(), w, func(string) bool { return read() })
	}
	if err := s.catchUp(r); err != nil {
		Refuse(w, http.StatusServiceUnavailable, strings.TrimPrefix(err.Error(), "selkie: "))
		return false
	}
	read()
	return true
}

func (s *Server) getMaps(w http.ResponseWriter, r *http.Request) {
	var keys map[string]int
	isListed := s.listMapsFor(w, r, func() bool {
		keys = s.node.Maps()
		return len(keys) > 0
	})
	if !isListed {
		return
	}
	all := []client.Map{}
	for _, name := range slices.Sorted(maps.Keys(keys)) {
		all = append(all, client.Map{Name: name, Keys: keys[name]})
	}
	Answer(w, all)
}

func (s *Server) answerEntries(w http.ResponseWriter, r *http.Request, m insight.Map) {
	var entries []insight.Entry // They share their values with the map.
	isListed := s.listMapsFor(w, r, func() bool {
		entries = m.Entries()
		return len(entries) > 0
	})
	if !isListed {
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_ = writeEntries(w, "[", entries, "]\n") // The client may be gone.
}
