package settings

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"strings"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/cmd/selkie/internal/admintls"
	"github.com/selkie-go/selkie/cmd/selkie/internal/agent/endpoints"
	"github.com/selkie-go/selkie/cmd/selkie/internal/agent/healthcheck"
	"github.com/selkie-go/selkie/cmd/selkie/internal/agent/keyring"
	"github.com/selkie-go/selkie/cmd/selkie/internal/agent/ports"
	"github.com/selkie-go/selkie/cmd/selkie/internal/agent/services"
	"github.com/selkie-go/selkie/cmd/selkie/internal/agent/tokens"
	"github.com/selkie-go/selkie/cmd/selkie/internal/socket"
	"github.com/selkie-go/selkie/internal/api/server"
	"github.com/selkie-go/selkie/leader"
	"github.com/selkie-go/selkie/transport/tcp"
)

// A Plan holds validated settings, the contents of the files that they name, and their resolved
// addresses. It does not change once it is in force.
type Plan struct {
	set              *Settings
	node             selkie.Config // node lacks its log and its transport.
	tcp              tcp.Config    // tcp is used only with --transport tcp.
	bind, advertised netip.AddrPort
	dns              netip.AddrPort // dns is zero without --dns.
	offers           services.Offers
	forwardedPorts   []uint16
	drainedServices  map[string]string // drainedServices has the reasons of the saved drains, and is nil at a reload.
	group            leader.Config     // group lacks its logger.

	admin      socket.Endpoint // admin is zero for a socket in the default directory.
	socketName string          // socketName is empty if the default socket is named after the node's port.
	tokens     tokens.ByRole   // The admin token is zero for a Unix socket.
	adminPair  *admintls.Pair  // adminPair is nil without HTTPS, and may be at a reload.

	hidesCommands bool // The API shows only the programs of commands.

	keys   *keyring.File       // keys is nil without --key-file.
	listed map[string][]string // listed has the seeds in the files of --join, by path.

	keySource keySource // keySource is as it was at the start.
	shown     warnings  // shown has the warnings of the start or the reload, as the API may show them.
}

// AdminTokenFile returns the path of --admin-token-file, or "".
func (p *Plan) AdminTokenFile() string { return p.set.tokenFiles[server.RoleAdmin] }

// HasAdminToken reports whether the HTTP endpoint has a token that allows everything.
func (p *Plan) HasAdminToken() bool { return p.tokens[server.RoleAdmin].Value != "" }

// Endpoints says where the admin API listens.
func (p *Plan) Endpoints() endpoints.Config {
	return endpoints.Config{
		Admin:             p.admin,
		SocketName:        p.socketName,
		IsFromEnvironment: p.set.isFromEnvironment("admin"),
		Pair:              p.adminPair,
		AppDir:            p.set.appDir(),
	}
}

// Listen opens the sockets of the node.
func (p *Plan) Listen() (selkie.Transport, error) {
	if !p.set.transport.isTCP() {
		return p.node.Wire.Listen(p.node.Bind)
	}
	t, err := tcp.Listen(p.bind, p.tcp)
	if err != nil {
		return nil, errors.New(strings.TrimPrefix(err.Error(), "tcp: "))
	}
	return t, nil
}

// Node returns the settings of the node, without its log and its transport.
func (p *Plan) Node() selkie.Config { return p.node }

// Leases returns the settings of the agent's part in the group of voters, without a logger.
func (p *Plan) Leases() leader.Config { return p.group }

// KeyFile returns the key file, or nil if there is none.
func (p *Plan) KeyFile() *keyring.File { return p.keys }

// Handlers returns the values of --on-event and of --on-query.
func (p *Plan) Handlers() (onEvent []string, onQuery string) { return p.set.onEvent, p.set.onQuery }

// Services returns what the manager of the services needs at the start.
func (p *Plan) Services(log *slog.Logger) services.Config {
	implicit, _ := p.ImplicitDir() // An agent without a home runs without the directory.
	return services.Config{
		Self:           p.advertised.Addr(),
		DataDir:        p.set.dataDir,
		Drains:         p.drainedServices,
		StandbyDir:     cmp.Or(p.set.dataDir, implicit),
		RunCheck:       healthcheck.Check.Run,
		Ports:          ports.Kernel{},
		ForwardedPorts: p.forwardedPorts,
		Log:            log,
	}
}

// Offer gives the services of --service to their manager. After an error nothing has changed.
func (p *Plan) Offer(manager *services.Manager) error {
	if err := manager.Configure(p.offers, p.set.checkInterval); err != nil {
		return fmt.Errorf("%s: %w", p.set.Called("service"), p.set.Rephrase(err))
	}
	return nil
}

// DNS returns the address of the name server, which is zero without --dns, and its domain.
func (p *Plan) DNS() (at netip.AddrPort, domain string) { return p.dns, p.set.dns.domain }

// Tokens returns the tokens of the API, with the files in which their replacements appear.
func (p *Plan) Tokens() tokens.Sources {
	var sources tokens.Sources
	for _, role := range tokens.Roles {
		sources[role] = tokens.Source{Token: p.tokens[role], File: newTokenFile(p.set, role)}
	}
	return sources
}

// CertificateFiles returns the files of the HTTPS endpoint of the start. now is the plan in force,
// which says whether every user may read them.
func (p *Plan) CertificateFiles(now *Plan) admintls.Files {
	return admintls.Files{Cert: p.set.adminCert, Key: p.set.adminKey, Readable: now.set.readable}
}

// HidesCommands reports whether the API may show only the programs of commands.
func (p *Plan) HidesCommands() bool { return p.hidesCommands }

// Warnings returns the warnings about the settings as the API may show them.
func (p *Plan) Warnings() []string { return append(p.keySource.changes(), p.shown...) }
