package server

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/selkie-go/selkie/internal/escape"
)

// This file refuses the parameters that look like filters, but select nothing. A caller would take
// the whole answer for the matches.

// filterNames has the names by which commands, other registries and the fields of answers select.
var filterNames = []string{
	"addr", "address", "alive", "collect", "dc", "down", "exclude", "filter", "health", "holder", "id",
	"include", "instance", "key", "keys", "kind", "label", "labels", "labelselector", "lease", "level",
	"match", "member", "members", "name", "names", "node", "node-meta", "pattern", "prefix", "q",
	"query", "role", "search", "segment", "selector", "service", "services", "since", "state", "status",
	"tag", "tags", "type", "version", "where", "zone",
}

// looksLikeFilter also recognises forms such as "tag.role", "tag:role" and "name[]".
func looksLikeFilter(name string) bool {
	if end := strings.IndexAny(name, ".:[!"); end >= 0 {
		name = name[:end]
	}
	return slices.Contains(filterNames, name)
}

// checkFilters returns an error for a filter that is not among the known parameters of a route.
func checkFilters(r *http.Request, known []string) error {
	for written := range parametersOf(r) {
		name := strings.ToLower(written)
		if !slices.Contains(known, name) && looksLikeFilter(name) {
			return fmt.Errorf("the parameter %s selects nothing here: filter the answer yourself", escape.Short(written))
		}
	}
	return nil
}

// withoutFilters refuses all filters but the known ones, and passes the parameters on unchanged.
// It is the check of each GET route that has no other.
func withoutFilters(known ...string) func(http.HandlerFunc) http.HandlerFunc {
	return func(h http.HandlerFunc) http.HandlerFunc {
		return func(w http.ResponseWriter, r *http.Request) {
			if err := checkFilters(r, known); err != nil {
				refuseInvalid(w, err)
				return
			}
			h(w, r)
		}
	}
}

// withServiceParameters is [withParameters] for the routes that list services. When it refuses a
// filter, it names the one that they do have.
func withServiceParameters(h http.HandlerFunc) http.HandlerFunc {
	known := []string{"all", "watch", "key"}
	return func(w http.ResponseWriter, r *http.Request) {
		if err := checkFilters(r, known); err != nil {
			refuseInvalid(w, fmt.Errorf("%w, or ask for /api/v1/services/LABEL.NAME", err))
			return
		}
		values, err := readParameters(r, known)
		if err != nil {
			refuseInvalid(w, err)
			return
		}
		h(w, withQuery(r, values))
	}
}
