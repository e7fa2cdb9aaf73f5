package selkiehttp

import (
	"net/http"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

func TestBaseKeepsTheSchemesThatItHasRegistered(t *testing.T) {
	base := new(http.Transport)
	base.RegisterProtocol("files", http.NewFileTransport(http.Dir(t.TempDir())))
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "files://web/", nil)
	assert.Must(t, err)
	response, err := new(senders).of(base, "files", "web").RoundTrip(request)
	assert.Must(t, err)
	defer response.Body.Close()
	assert.Equal(t, "status", response.StatusCode, http.StatusOK)
}
