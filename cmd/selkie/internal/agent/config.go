package agent

import (
	"log/slog"
	"net/netip"
	"os"
	"strings"
	"time"

	"github.com/lmittmann/tint"
	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/cmd/selkie/internal/cli"
	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
	"github.com/selkie-go/selkie/cmd/selkie/internal/safefile"
	"github.com/selkie-go/selkie/cmd/selkie/internal/socket"
	"github.com/selkie-go/selkie/internal/apiserver"
	"github.com/selkie-go/selkie/internal/escape"
)

// config returns the configuration of the node.
func (g *agent) config() (selkie.Config, error) {
	bind, err := g.checkNetwork()
	if err != nil {
		return selkie.Config{}, err
	}
	protocol, err := g.set.protocol()
	if err != nil {
		return selkie.Config{}, err
	}
	seeds, sources, err := g.set.seeds()
	if err != nil {
		return selkie.Config{}, err
	}
	if err := g.prepareAdmin(); err != nil {
		return selkie.Config{}, err
	}
	g.log, g.lines = g.tap.wrap(g.logger())
	g.events, g.now = apiserver.NewEventLog(), g.set
	for name, meant := range misspelt(os.Environ()) {
		g.log.Warn("no setting has this variable", "variable", name, "meant", meant)
	}
	cfg := selkie.Config{
		Bind:      bind.String(),
		Advertise: g.set.advertise,
		Wire:      g.set.wire.Wire(),
		Name:      g.set.name,
		Tags:      g.set.tags,
		DataDir:   g.set.dataDir,
		Seeds:     seeds,
		Sources:   sources,
		Protocol:  protocol,
		Log:       g.log,
	}
	if !cfg.Wire.Foreign() {
		cfg.Cluster = g.set.cluster
	}
	if g.set.keyFile == "" {
		g.log.Warn("packets are not encrypted: anybody who can send one to this address can take part in the cluster", "bind", bind)
		return cfg, nil
	}
	file, err := openKeyFile(g.set.keyFile, g.set.readable)
	if err != nil {
		return selkie.Config{}, err
	}
	cfg.Keys, _ = file.accepted(time.Now())
	g.keys = &keyring{log: g.log, file: file, now: time.Now}
	g.log.Info("packets are encrypted", "key", cfg.Keys[0].ID().String(), "accepted", len(cfg.Keys))
	return cfg, nil
}

// checkNetwork checks the settings about the network and returns the address to bind to.
func (g *agent) checkNetwork() (netip.AddrPort, error) {
	s := g.set
	bind, err := parseBind(s.bind)
	foca := s.wire.Wire().Foreign()
	switch {
	case err != nil:
		return bind, exit.Errorf(exit.Usage, "%s %q is neither an IP address nor IP:port", s.called("bind"), s.bind)
	case s.insecure && s.keyFile != "":
		return bind, exit.Errorf(exit.Usage, "--insecure and --key-file contradict each other: packets are encrypted, or they are not")
	case foca && s.keyFile != "":
		return bind, exit.Errorf(exit.Usage, "--key-file: packets of foca cannot be encrypted")
	case !bind.Addr().IsLoopback() && !s.insecure && foca:
		return bind, exit.Errorf(exit.Usage, "--bind %v is not a loopback address, and packets of foca cannot be encrypted: add --insecure if you trust every machine on that network", bind)
	case !bind.Addr().IsLoopback() && !s.insecure && s.keyFile == "":
		return bind, exit.Errorf(exit.Usage, "--bind %v is not a loopback address, and packets are not encrypted without a key: make one with 'selkie keygen FILE', give it to every member, and name it with --key-file, or add --insecure if you trust every machine on that network", bind)
	case bind.Addr().IsUnspecified() && s.advertise == "":
		return bind, exit.Errorf(exit.Usage, "--bind %v is all addresses of this machine: name the one that others reach with --advertise", bind)
	case s.leaveTimeout < time.Millisecond || s.leaveTimeout > 24*time.Hour:
		return bind, exit.Errorf(exit.Usage, "%s must be from 1ms to 24h, not %v", s.called("leave-timeout"), s.leaveTimeout)
	case foca && s.given["cluster"] != "":
		return bind, exit.Errorf(exit.Usage, "--cluster %q: packets of foca name no cluster", s.cluster)
	case foca && (s.name != "" || len(s.tags) > 0):
		return bind, exit.Errorf(exit.Usage, "--name and --tag: packets of foca have no place for them")
	}
	return bind, nil
}

// DefaultPort is the port of --bind if that has none.
const DefaultPort = 7946

// parseBind reads the value of --bind: IP:port, or an IP address without brackets.
func parseBind(s string) (netip.AddrPort, error) {
	if at, err := netip.ParseAddrPort(s); err == nil {
		return at, nil
	}
	ip, err := netip.ParseAddr(s)
	return netip.AddrPortFrom(ip, DefaultPort), err
}

// seeds returns the seeds and sources of --join.
func (s *settings) seeds() ([]string, []selkie.SeedSource, error) {
	seeds, sources, err := parseJoins(s.join)
	if err != nil {
		return nil, nil, exit.Errorf(exit.Usage, "%s %w", s.called("join"), err)
	}
	return seeds, sources, nil
}

func (g *agent) logger() *slog.Logger {
	g.level.Set(g.set.slogLevel())
	if g.set.logFormat == "json" {
		return slog.New(slog.NewJSONHandler(escape.JSON(g.err), &slog.HandlerOptions{Level: &g.level}))
	}
	return slog.New(tint.NewTextHandler(g.err, &tint.Options{
		Level:      &g.level,
		TimeFormat: "15:04:05.000",
		NoColor:    !cli.Colourful(g.err),
		// The handler does not escape control characters.
		ReplaceAttr: escape.Attr,
	}))
}

func (s *settings) slogLevel() (level slog.Level) {
	if err := level.UnmarshalText([]byte(s.logLevel)); err != nil {
		panic(err) // the flag takes only levels
	}
	return level
}

// prepareAdmin checks the settings of the admin endpoint.
func (g *agent) prepareAdmin() (err error) {
	if g.set.admin == "" {
		return nil
	}
	if g.at, err = socket.Parse(g.set.admin, socket.Own); err != nil {
		return err
	}
	if g.at.Network != "unix" {
		g.token, err = g.readToken()
	}
	return err
}

// readToken returns the token that clients need over HTTP.
func (g *agent) readToken() (string, error) {
	token := os.Getenv(socket.TokenVariable)
	if g.set.tokenFile != "" {
		b, err := safefile.ReadSecret(g.set.tokenFile, g.set.readable)
		if err != nil {
			return "", exit.Errorf(exit.Usage, "--admin-token-file: %w", err)
		}
		token = strings.TrimSpace(string(b))
	}
	if token == "" {
		return "", exit.Errorf(exit.Usage, "an admin endpoint over http needs a token, in %s or in --admin-token-file", socket.TokenVariable)
	}
	return token, nil
}
