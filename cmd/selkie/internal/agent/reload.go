package agent

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
	"github.com/selkie-go/selkie/internal/describe"
)

// openKeyFile reads a key file at the start of an agent. Its path becomes absolute.
func openKeyFile(path string, readable bool) (*keyFile, error) {
	whole, err := filepath.Abs(path)
	if err != nil {
		return nil, err
	}
	file, err := readKeyFile(whole, readable)
	if err != nil {
		return nil, exit.Errorf(exit.Usage, "--key-file: %w", err)
	}
	return file, nil
}

// reloadable are the settings that a running agent can change, besides the content of the key file.
var reloadable = []string{"log-level", "tag", "join"}

// reload applies changed settings and keys. After an error everything is as before.
func (g *agent) reload() (client.Reloaded, error) {
	g.reloading.Lock()
	defer g.reloading.Unlock()
	info, err := g.tryReload()
	if err != nil {
		g.log.Error("not reloaded: all settings stay what they were", "error", err)
		return info, err
	}
	g.log.Info("reloaded", "changed", info.Changed, "needs_restart", info.Restart)
	return info, nil
}

func (g *agent) tryReload() (client.Reloaded, error) {
	info := client.Reloaded{Changed: []string{}, Restart: []string{}}
	next, err := loadSettings(g.flags, osEnvironment())
	if err != nil {
		return info, err
	}
	seeds, sources, err := next.seeds()
	if err != nil {
		return info, err
	}
	tags, err := g.tags.configure(next.tags)
	if err != nil {
		return info, err
	}
	if g.keys != nil {
		changed, err := g.keys.reload()
		if err != nil {
			if _, undo := g.tags.configure(g.now.tags); undo != nil {
				return info, fmt.Errorf("%w; and the previous tags could not be restored: %w", err, undo)
			}
			return info, err
		}
		if changed {
			info.Changed = append(info.Changed, "keys")
		}
	}
	for _, name := range next.differs(g.now) {
		if slices.Contains(reloadable, name) && (name != "tag" || tags) {
			info.Changed = append(info.Changed, name)
		}
	}
	for _, name := range next.differs(g.set) {
		if !slices.Contains(reloadable, name) {
			info.Restart = append(info.Restart, name)
		}
	}
	g.level.Set(next.slogLevel())
	if slices.Contains(info.Changed, "join") {
		if err := g.node.SetSeeds(seeds, sources...); err != nil {
			return info, err // the node is closed
		}
	}
	g.now = next
	return info, nil
}

// A state has everything that an agent knows.
type state struct {
	Time    time.Time       `json:"time"`
	Self    selkie.Member   `json:"self"`
	Members []selkie.Member `json:"members"`
	Stats   client.Stats    `json:"stats"`
	Keys    []client.Key    `json:"keys,omitempty"`
}

// dump writes the state of the agent to the log output, as one line.
func (g *agent) dump() {
	s := state{
		Time:    time.Now(),
		Self:    g.node.Self(),
		Members: describe.SelfFirst(g.node.Members()),
		Stats:   describe.Stats(g.node.Stats()),
	}
	if g.keys != nil {
		s.Keys = g.keys.describe().Keys
	}
	text, err := json.Marshal(s)
	if err != nil {
		g.log.Error("state not printed", "error", err)
		return
	}
	g.lines.Add(len(text), func() error {
		_, err := g.err.Write(append(text, '\n'))
		return err
	})
}
