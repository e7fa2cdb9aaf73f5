package server

import (
	"log/slog"
	"net/http"
	"strings"
	"testing"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
)

func TestChangesAreLoggedWithTheirTargetsButWithoutContent(t *testing.T) {
	nodetest.WithNode(t, func(t *testing.T, n *selkie.Node) {
		var log strings.Builder
		s := withRoles(n, Config{Changes: &ChangeLog{
			Log:    slog.New(slog.NewTextHandler(&log, nil)),
			Caller: func(*http.Request) string { return "me" },
		}})
		const ok = "200 role=admin caller=me"
		for _, c := range [][2]string{
			{`POST maps/m {"key":"k","value_text":"secret"}`, ok + " map=m key=k deleted=false"},
			{`POST maps/m {"key":"k","value":"secret!"}`, "400 role=admin caller=me map=m key=k deleted=false"},
			{`POST maps/m/batch {"entries":[{"key":"a","value_text":"secret"},{"key":"b","deleted":true}]}`, ok + " map=m applied=2 deletions=1 keys=a,b"},
			{`POST broadcast {"payload_text":"secret"}`, ok},
			{`POST send {"to":"` + strings.Repeat("x", 300) + `"}`, "400 role=admin caller=me to=" + strings.Repeat("x", maxLogged) + "..."},
			{`POST query {"payload_text":"secret","timeout_seconds":1}`, ok + ` to=* tags=""`},
			{`POST query {"payload_text":"\u0000selkie survey ","timeout_seconds":1}`, ""},
			{`POST sync {}`, ""},
			{`POST survey`, ""},
			{`GET maps/m`, ""},
		} {
			log.Reset()
			callAs(t.Context(), s, RoleAdmin, c[0])
			_, got, _ := strings.Cut(strings.TrimSpace(log.String()), "status=")
			assert.Equal(t, c[0], got, c[1])
		}
	})
}
