package server

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/api/describe"
	"github.com/selkie-go/selkie/internal/servicetag"
)

// maxDepartedNames limits the names that Traefik gets for members that are no longer active.
const maxDepartedNames = 1024

// departedNames returns each NAME and LABEL.NAME that the members which are no longer active have
// offered. Beyond the limit, it keeps the names of the latest departures.
func departedNames(members iter.Seq[selkie.Member]) []string {
	departed := make(map[string]time.Time)
	for m := range members {
		if m.State.Active() {
			continue
		}
		zone := describe.Zone(m)
		for s := range m.Services() {
			for _, name := range servicetag.Selectors(nil, s.Name, s.Labels, zone) {
				if !m.Since.Before(departed[name]) {
					departed[name] = m.Since
				}
			}
		}
	}
	names := slices.SortedFunc(maps.Keys(departed), func(a, b string) int {
		return cmp.Or(departed[b].Compare(departed[a]), strings.Compare(a, b))
	})
	return names[:min(len(names), maxDepartedNames)]
}
