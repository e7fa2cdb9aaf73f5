package discovery

import (
	"strings"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

func TestEmptySeedsAreSkippedBesideRealOnes(t *testing.T) {
	all, err := sourcesOf([]string{"10.0.0.1:7946", "", " "}, nil, false)
	assert.Must(t, err)
	assert.Equal(t, "the sources beside a seed", len(all), 1)

	all, err = sourcesOf([]string{""}, []Source{fixedSource("10.0.0.1")}, false)
	assert.Must(t, err)
	assert.Equal(t, "the sources beside a source", len(all), 1)

	err = ValidateSeeds([]string{"", ""}, nil, false)
	if err == nil || !strings.Contains(err.Error(), "a first member needs none") {
		t.Errorf("a list of only empty seeds gives the error %v", err)
	}
}
