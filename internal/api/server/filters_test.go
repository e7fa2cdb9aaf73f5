package server

import (
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
)

func TestNoRouteIgnoresAFilter(t *testing.T) {
	nodetest.WithNode(t, func(t *testing.T, n *selkie.Node) {
		s, wildcard := New(n, Config{}), regexp.MustCompile(`\{.*\}`)
		for _, row := range routeTable {
			path, isGet := strings.CutPrefix(row.pattern, "GET ")
			if !isGet || row.isOpen || row.handler == nil {
				continue
			}
			for _, filter := range []string{"state=alive", "Tag.role=web", "name%5B%5D=x", "zone=a"} {
				w := httptest.NewRecorder()
				target := "http://127.0.0.1" + wildcard.ReplaceAllString(path, "web") + "?" + filter
				s.ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, target, nil))
				assert.Equal(t, "the status of "+target, w.Code, http.StatusBadRequest)
			}
		}
		wantAnswers(t, s, [][2]string{
			{"GET members?state=alive", "400 state selects nothing"},
			{"GET members?_=1&cb=2&t=3", "200 "},
		})
	})
}

// The answer to HEAD ends with its headers (RFC 9110, section 9.3.2), so the handler has to return.
func TestHeadOfAStreamEnds(t *testing.T) {
	nodetest.WithNode(t, func(t *testing.T, n *selkie.Node) {
		s := New(n, Config{})
		for _, route := range []string{"events", "maps/m?watch=true", "maps/m?watch=batches", "services?watch=true"} {
			w := httptest.NewRecorder()
			s.ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodHead, "http://127.0.0.1/api/v1/"+route, nil))
			assert.Equal(t, "the status of "+route, w.Code, http.StatusOK)
			assert.Equal(t, "the body of "+route, w.Body.String(), "")
		}
	})
}
