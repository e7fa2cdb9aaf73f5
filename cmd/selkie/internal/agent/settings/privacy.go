package settings

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/selkie-go/selkie/cmd/selkie/internal/agent/handlers"
	"github.com/selkie-go/selkie/cmd/selkie/internal/agent/shell"
	"github.com/selkie-go/selkie/internal/api/server"
	"github.com/selkie-go/selkie/internal/input"
)

// A command line or its errors may contain a password. An agent with a read token, an app token or
// an app socket therefore names only the program in its answers, and leaves the rest to its log.

// hidesCommands reports whether the settings keep commands private. That lasts until a restart, so
// a reload that removes a token shows nothing to its last requests.
func (v *validator) hidesCommands() bool {
	hasLesserClients := v.set.hasTokenFile(server.RoleRead, server.RoleApp) || v.set.appDir() != ""
	return hasLesserClients || (v.running != nil && v.running.hidesCommands)
}

// commands returns the values of a layer that are commands of handlers or seed sources.
func (l layer) commands() []string {
	commands := slices.Concat(l.values["on-event"], l.values["on-query"], l.queryCommands)
	for _, join := range l.values["join"] {
		if _, ok := input.CutKeyword(input.Trim(join), "exec="); ok {
			commands = append(commands, join)
		}
	}
	return commands
}

// shownWarnings returns the warnings about the settings as the API may show them.
func (p *Plan) shownWarnings(all warnings) warnings {
	shown := slices.Clone(all)
	if !p.hidesCommands {
		return shown
	}
	for _, command := range p.set.commands {
		quoted := fmt.Sprintf("%.80q", command) // All warnings quote a value in this way.
		withoutKinds, _ := handlers.CommandOf(command)
		for i := range shown {
			shown[i] = strings.ReplaceAll(shown[i], quoted, strconv.Quote(shell.ProgramOf(withoutKinds)))
		}
	}
	return shown
}
