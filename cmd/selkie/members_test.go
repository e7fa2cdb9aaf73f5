package main

import (
	"encoding/json"
	"testing"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
)

func TestMembersListsWhatRanOnAMemberThatIsDown(t *testing.T) {
	for state, want := range map[string]string{"alive": "web", "down": "web", "left": ""} {
		var m selkie.Member
		text := `{"addr":"10.0.0.1:1","state":"` + state + `","tags":{"selkie.service.web":"0.0.0.0:80"}}`
		assert.Must(t, json.Unmarshal([]byte(text), &m))
		assert.Equal(t, "the services in state "+state, offeredBy(m), want)
	}
}
