package agent

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"path/filepath"
	"sync"

	"github.com/selkie-go/selkie/cmd/selkie/internal/admintls"
	"github.com/selkie-go/selkie/cmd/selkie/internal/socket"
	"github.com/selkie-go/selkie/internal/api/server"
)

const (
	noEndpointWarning = "there is no admin endpoint, so commands cannot reach this agent"
	noSocketWarning   = "the default socket cannot be opened, so commands reach this agent only over HTTP"
	noControlWarning  = "this agent has neither its default socket nor an admin token, so commands cannot control it: set --admin-token-file"
)

// adminEndpoints are the listeners of the admin API. Either or both may be nil.
type adminEndpoints struct {
	http, unix net.Listener
	named      socket.Endpoint // named is the endpoint of --admin, or else the default socket.
	socket     socket.Endpoint

	certificate *admintls.Keeper // certificate is nil without HTTPS.
}

// openAdmin opens the endpoint of --admin and, unless that is a Unix socket, the default socket for
// the node's port. It only logs a warning if no directory can hold the default socket, because the
// agent is a useful member without it.
func openAdmin(ctx context.Context, p *plan, port uint16, log *slog.Logger) (e adminEndpoints, err error) {
	if p.admin.Network == "tcp" {
		return openHTTP(ctx, p, port, log)
	}
	if e.socket = p.admin; e.socket == (socket.Endpoint{}) {
		e.socket, err = socket.Own(cmp.Or(p.socketName, socket.Name(port)))
		if errors.Is(err, socket.ErrNoDirectory) && p.socketName == "" {
			log.Warn(noEndpointWarning, "error", err)
			return e, nil
		}
		if err != nil {
			return e, err
		}
	}
	isExportedPort := p.socketName != "" && p.socketName != socket.Name(port) && p.set.isFromEnvironment("admin")
	if isExportedPort && e.socket.IsServed() && !e.socket.IsSpare() {
		log.Warn("SELKIE_ADMIN selects another agent, so this one serves at the socket of its own port", "other", e.socket.String())
		e.socket.Addr = filepath.Join(filepath.Dir(e.socket.Addr), socket.Name(port))
	}
	e.named = e.socket
	open := e.socket.Listen
	if p.admin == (socket.Endpoint{}) {
		open = inOwnDirectory(e.socket, open)
	}
	e.unix, err = e.socket.ListenLasting(ctx, open)
	if err != nil {
		return e, fmt.Errorf("admin endpoint: %w", err)
	}
	return e, nil
}

func openHTTP(ctx context.Context, p *plan, port uint16, log *slog.Logger) (e adminEndpoints, err error) {
	if e.http, err = p.admin.Listen(ctx); err != nil {
		return e, fmt.Errorf("admin endpoint: %w", err)
	}
	e.named = p.admin
	e.named.Addr = e.http.Addr().String()
	if p.admin.IsTLS {
		e.certificate = admintls.NewKeeper(p.adminPair, log)
	}
	if e.socket, err = socket.Own(socket.Name(port)); err == nil {
		e.unix, err = e.socket.ListenLasting(ctx, inOwnDirectory(e.socket, e.socket.ListenSpare))
	}
	if err != nil {
		log.Warn(noSocketWarning, "error", err)
	}
	return e, nil
}

// inOwnDirectory returns a function that opens a socket in the default directory. It first makes
// that directory again if it is gone, and checks that it belongs to this user.
func inOwnDirectory(at socket.Endpoint, open func(context.Context) (net.Listener, error)) func(context.Context) (net.Listener, error) {
	return func(ctx context.Context) (net.Listener, error) {
		own, err := socket.Own(filepath.Base(at.Addr))
		if err != nil {
			return nil, err
		}
		if own != at {
			return nil, fmt.Errorf("the default socket is now %v", own)
		}
		return open(ctx)
	}
}

// lacksSocket reports whether the agent can be reached only over TCP.
func (e adminEndpoints) lacksSocket() bool { return e.http != nil && !socket.HoldsSpare(e.unix) }

// renew opens the Unix socket again if its file is gone.
func (e adminEndpoints) renew(ctx context.Context, log *slog.Logger) {
	lasting, ok := e.unix.(*socket.Lasting)
	if !ok {
		return
	}
	isRenewed, err := lasting.Renew(ctx)
	if isRenewed {
		log.Warn("the admin socket was deleted, and has been made again", "admin", e.socket.String())
	} else if err != nil {
		log.Warn("the admin socket was deleted, and cannot be made again: restart the agent", "admin", e.socket.String(), "error", err)
	}
}

// serve answers requests until stop is called. Only those over HTTP need a token.
func (e adminEndpoints) serve(s *server.Server, log *slog.Logger) (stop func()) {
	var stops []func()
	if e.http != nil {
		log.Info("serving", "admin", e.named.String())
		var certificate func() *tls.Certificate
		if e.certificate != nil {
			certificate = e.certificate.Certificate
		}
		stops = append(stops, socket.Serve(e.http, certificate, s, log))
	}
	if e.unix != nil {
		log.Info("serving", "admin", e.socket.String())
		stops = append(stops, socket.Serve(e.unix, nil, s.Trusted(), log))
	}
	return func() {
		var all sync.WaitGroup
		for _, stop := range stops {
			all.Go(stop)
		}
		all.Wait()
	}
}

func (e adminEndpoints) close() {
	for _, l := range []net.Listener{e.http, e.unix} {
		if l != nil {
			_ = l.Close() // The listener is closed already, unless the start has failed.
		}
	}
}
