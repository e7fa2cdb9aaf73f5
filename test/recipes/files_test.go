package recipes

import (
	"os"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

func mustRead(t testing.TB, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	assert.Must(t, err)
	return string(text)
}
