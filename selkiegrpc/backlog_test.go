package selkiegrpc

import (
	"os"
	"strings"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

// The originals have the tests.
func TestCopiesEqualTheFilesOfSelkiehttp(t *testing.T) {
	for file, firstLine := range map[string]string{"backlog.go": "// A target is behind", "silence.go": "// An endpoint hangs"} {
		code := func(path string) string {
			text, err := os.ReadFile(path)
			assert.Must(t, err)
			_, rest, found := strings.Cut(string(text), firstLine)
			assert.Equal(t, "the first line of "+path, found, true)
			return rest
		}
		if code(file) != code("../selkiehttp/"+file) {
			t.Errorf("the two files %s differ", file)
		}
	}
}
