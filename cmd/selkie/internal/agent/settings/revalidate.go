package settings

import (
	"context"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/cmd/selkie/internal/agent/tokens"
	"github.com/selkie-go/selkie/internal/api/server"
	"github.com/selkie-go/selkie/internal/input"
)

// reloadable are the settings that a running agent can change, besides the content of its files.
// The agent's reload must apply each of them.
var reloadable = []string{
	"admin-token-file", ReadableFlag, appTokenFlag, "check", "check-interval", "check-option", "drain-time",
	"join", "log-level", metricsTokenFlag, readTokenFlag, "service", "tag",
}

// keepSecrets makes next keep the current key file and admin token if the new settings for them
// need a restart.
func (v *validator) keepSecrets(next *Plan) (err error) {
	switch used := v.running.keys; {
	case v.started.usesUserKey():
		if next.keys != nil {
			v.warn("the key file is not used yet, because this agent has the key of its user: restart all members with the file")
		}
		next.keys = nil
	case used == nil:
		if !slices.Contains(next.node.Keys, selkie.NoKey()) { // Otherwise the cluster is getting its first key.
			if next.keys != nil {
				v.warn("the key file is not used yet, and a restart cuts this agent off from members without the key: to avoid that, begin the file with the line none")
			}
			next.keys = nil
		}
	case next.keys == nil || next.keys.Path() != used.Path():
		if next.keys, err = openKeyFile(used.Path(), v.set.readable); err != nil {
			return err
		}
	}
	switch {
	case v.started.admin.Network != "tcp":
		next.tokens[server.RoleAdmin] = input.Token{}
	case next.admin.Network == "tcp": // The new settings have all tokens of the endpoint.
	case v.set.hasTokenFile(server.RoleAdmin):
		next.tokens[server.RoleAdmin], err = v.token()
	default:
		next.tokens[server.RoleAdmin] = v.running.tokens[server.RoleAdmin]
	}
	return err
}

// A Reload has new settings for a running agent. They are valid, but not yet in force.
type Reload struct {
	Next *Plan

	v       *validator
	now     *Plan
	restart []string // restart names the changed settings that take effect only after a restart.
}

// Revalidate validates new settings for a running agent. started is the plan of its start, and now
// is the plan in force. inForce has the tokens, whose files may have changed since then.
func (s *Settings) Revalidate(ctx context.Context, started, now *Plan, inForce tokens.ByRole, log *slog.Logger) (*Reload, error) {
	running := *now
	running.tokens = inForce
	v := newValidator(s, log)
	v.started = started
	v.running = &running
	next, err := v.validateAhead(ctx)
	if err != nil {
		return nil, err
	}
	if err := v.keepSecrets(next); err != nil {
		return nil, err
	}

	restart := next.needsRestart(started)
	lasting := slices.Clone(v.warned)
	if len(restart) > 0 {
		lasting.warn("these settings have changed, and take effect only after a restart: %s", strings.Join(restart, ", "))
	}
	next.shown = next.shownWarnings(lasting)
	next.keySource = started.keySource
	return &Reload{Next: next, v: v, now: now, restart: restart}, nil
}

// needsRestart returns the settings that differ from those of the start, and cannot be reloaded.
func (p *Plan) needsRestart(started *Plan) []string {
	restart := slices.DeleteFunc(p.set.differs(started.set), func(name string) bool {
		return slices.Contains(reloadable, name) || (name == "bind" && p.bind == started.bind)
	})
	if started.keys == nil && p.keys != nil { // The first key file came by a reload.
		restart = slices.DeleteFunc(restart, func(name string) bool { return name == "insecure" || name == "key-file" })
		if path, _ := filepath.Abs(p.set.keyFile); path != p.keys.Path() {
			restart = append(restart, "key-file")
		}
	}
	return restart
}

// CheckTokens returns an error if a set would refuse one of the new tokens.
func (r *Reload) CheckTokens(set *tokens.Set) error { return set.Check(r.Next.tokens) }

// NeedsNewSeeds reports whether the node must be given its seeds and their sources again.
func (r *Reload) NeedsNewSeeds() bool {
	return r.hasOtherSeeds() || r.Next.hidesCommands != r.now.hidesCommands
}

func (r *Reload) hasOtherSeeds() bool {
	return r.Next.set.effect("join") != r.now.set.effect("join") ||
		!maps.EqualFunc(r.Next.listed, r.now.listed, slices.Equal)
}

// Applied says what has changed among the things that can also be changed through the API.
type Applied struct {
	Tags, Keys bool
}

// Report returns the answer to a reload that has been applied. It names what has changed since the
// start or the last reload.
func (r *Reload) Report(applied Applied) client.Reloaded {
	did := make(map[string]bool)
	for _, name := range r.Next.set.differs(r.now.set) {
		did[name] = true
	}
	did["tag"] = applied.Tags
	did["keys"] = applied.Keys
	did["join"] = r.hasOtherSeeds()
	did["token"] = r.Next.tokens[server.RoleAdmin] != r.now.tokens[server.RoleAdmin]
	for _, role := range lesserRoles {
		flag := tokenFlags[role]
		did[flag] = did[flag] || r.Next.tokens[role] != r.now.tokens[role]
	}
	did["check-option"] = did["check-option"] || r.Next.offers.HasOtherCAs(r.now.offers)
	changed := slices.DeleteFunc(append([]string{"keys", "token"}, reloadable...), func(name string) bool { return !did[name] })

	for _, warning := range r.Next.keySource.changes() {
		r.v.warn(warning)
	}
	return client.Reloaded{Changed: changed, Restart: append([]string{}, r.restart...), Warnings: r.v.warned}
}
