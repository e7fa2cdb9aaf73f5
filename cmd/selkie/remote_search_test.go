package main

import (
	"strings"
	"testing"

	"github.com/selkie-go/selkie/cmd/selkie/internal/clitest"
	"github.com/selkie-go/selkie/cmd/selkie/internal/socket"
	"github.com/selkie-go/selkie/internal/dev/assert"
)

func TestUserOfAJobIsToldThatTheServiceDoesNotAnswer(t *testing.T) {
	t.Parallel()
	said := new(app).noAgent("*.sock", socket.SearchResult{MayUseApp: true}).Error()
	clitest.WantTexts(t, said, "no agent of yours is running", "systemctl status selkie")
	for _, wrong := range []string{"group", "sudo", "start one"} {
		assert.Equal(t, wrong+" in "+said, strings.Contains(said, wrong), false)
	}
}
