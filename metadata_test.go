package selkie

import (
	"fmt"
	"strings"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

func TestMetadataIsValidUpToItsLimit(t *testing.T) {
	for size, want := range map[int]bool{127: true, 128: true, maxEncodedMetadata - 4: true, maxEncodedMetadata - 3: false} {
		m := Member{metadata: newMetadata(strings.Repeat("x", size), nil, nil)}
		assert.Equal(t, "size of the name", len(m.Name()), size)
		assert.Equal(t, fmt.Sprint(size, " is valid"), isMetadata(string(m.metadata)), want)
	}
	assert.Equal(t, "unsorted tags", isMetadata(string(noMetadata)+"\x01b\x00\x01a\x00\x01c\x00"), false)
}
