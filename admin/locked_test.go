package admin_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/admin"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
)

// An unset variable gives a program an empty token.
func TestHandlerWithoutATokenServesOnlyTheProbes(t *testing.T) {
	nodetest.WithNode(t, func(t *testing.T, node *selkie.Node) {
		h := admin.New(node, admin.Options{AllowChanges: true})
		for _, probe := range []string{"livez", "readyz"} {
			assert.Equal(t, probe, serve(h, http.MethodGet, "http://localhost/"+probe, "").Code, http.StatusOK)
		}
		for _, route := range []string{"GET api/v1/maps", "GET api/v1/members", "GET api/v1/overview", "GET discovery", "POST api/v1/drain"} {
			for _, authorization := range []string{"", "Bearer ", "Bearer guess"} {
				method, path, _ := strings.Cut(route, " ")
				r := httptest.NewRequest(method, "http://localhost/"+path, strings.NewReader("{}"))
				r.Header.Set("Authorization", authorization)
				w := httptest.NewRecorder()
				h.ServeHTTP(w, r)
				if w.Code != http.StatusUnauthorized || !strings.Contains(w.Body.String(), "admin.Options.Token") {
					t.Errorf("%s with %q: %d %s", route, authorization, w.Code, w.Body)
				}
			}
		}
	})
}

func TestPublicDoesNotOpenAHandlerWithAToken(t *testing.T) {
	nodetest.WithNode(t, func(t *testing.T, node *selkie.Node) {
		h := admin.New(node, admin.Options{Token: "secret", Public: true})
		assert.Equal(t, "the status", serve(h, http.MethodGet, "http://localhost/api/v1/maps", "").Code, http.StatusUnauthorized)
	})
}
