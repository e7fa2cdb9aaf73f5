package endpoints

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"path/filepath"
	"sync"

	"github.com/selkie-go/selkie/cmd/selkie/internal/admintls"
	"github.com/selkie-go/selkie/cmd/selkie/internal/safefile"
	"github.com/selkie-go/selkie/cmd/selkie/internal/socket"
	"github.com/selkie-go/selkie/internal/api/server"
)

const (
	noEndpointWarning = "there is no admin endpoint, so commands cannot reach this agent"
	noSocketWarning   = "the default socket cannot be opened, so commands reach this agent only over HTTP"
	noAppWarning      = "the app socket cannot be opened, so jobs of other users cannot reach this agent through it"
)

// A Config says where the admin API listens.
type Config struct {
	// Admin is the endpoint of --admin. It is zero for a socket in the default directory.
	Admin socket.Endpoint
	// SocketName is empty if the default socket is named after the node's port.
	SocketName string
	// IsFromEnvironment says that SELKIE_ADMIN has named the endpoint, which people also export for
	// commands.
	IsFromEnvironment bool
	// Pair is the certificate of an HTTPS endpoint, and is nil for any other.
	Pair *admintls.Pair
	// AppDir is the directory for a socket with the app role, or is empty.
	AppDir string
}

// Listeners are the listeners of the admin API. Each may be nil.
type Listeners struct {
	http, unix net.Listener
	app        net.Listener    // app gives the app role to a group.
	named      socket.Endpoint // named is the endpoint of --admin, or else the default socket.
	socket     socket.Endpoint

	certificate *admintls.Keeper // certificate is nil without HTTPS.
}

// Open opens the endpoints of the API for a node's port. It only logs a warning if it cannot open
// the app socket, because the agent is a useful member without it.
func Open(ctx context.Context, cfg Config, port uint16, log *slog.Logger) (Listeners, error) {
	e, err := openAdmin(ctx, cfg, port, log)
	if err != nil || cfg.AppDir == "" {
		return e, err
	}
	at := socket.Endpoint{Network: "unix", Addr: filepath.Join(cfg.AppDir, socket.Name(port))}
	if e.app, err = at.ListenForGroup(ctx); err != nil {
		log.Warn(noAppWarning, "socket", at.String(), "error", err)
	}
	return e, nil
}

// openAdmin opens the endpoint of --admin and, unless that is a Unix socket, the default socket for
// the node's port. It only logs a warning if no directory can hold the default socket.
func openAdmin(ctx context.Context, cfg Config, port uint16, log *slog.Logger) (e Listeners, err error) {
	if cfg.Admin.Network == "tcp" {
		return openHTTP(ctx, cfg, port, log)
	}
	if e.socket = cfg.Admin; e.socket == (socket.Endpoint{}) {
		e.socket, err = socket.Own(cmp.Or(cfg.SocketName, socket.Name(port)))
		if errors.Is(err, socket.ErrNoDirectory) && cfg.SocketName == "" {
			log.Warn(noEndpointWarning, "error", err)
			return e, nil
		}
		if err != nil {
			return e, err
		}
	}
	isExportedPort := cfg.SocketName != "" && cfg.SocketName != socket.Name(port) && cfg.IsFromEnvironment
	if isExportedPort && e.socket.IsServed() && !e.socket.IsSpare() {
		log.Warn("SELKIE_ADMIN selects another agent, so this one serves at the socket of its own port", "other", e.socket.String())
		e.socket.Addr = filepath.Join(filepath.Dir(e.socket.Addr), socket.Name(port))
	}
	e.named = e.socket
	open := e.socket.Listen
	if cfg.Admin == (socket.Endpoint{}) {
		open = inOwnDirectory(e.socket, open)
	}
	e.unix, err = e.socket.ListenLasting(ctx, open)
	if err != nil {
		return e, fmt.Errorf("admin endpoint: %w", err)
	}
	return e, nil
}

func openHTTP(ctx context.Context, cfg Config, port uint16, log *slog.Logger) (e Listeners, err error) {
	if e.http, err = cfg.Admin.Listen(ctx); err != nil {
		return e, fmt.Errorf("admin endpoint: %w", err)
	}
	e.named = cfg.Admin
	e.named.Addr = e.http.Addr().String()
	if cfg.Admin.IsTLS {
		e.certificate = admintls.NewKeeper(cfg.Pair, log)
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

// LacksSocket reports whether the agent can be reached only over TCP.
func (e Listeners) LacksSocket() bool { return e.http != nil && !socket.HoldsSpare(e.unix) }

// Renew opens the Unix socket again if its file is gone.
func (e Listeners) Renew(ctx context.Context, log *slog.Logger) {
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

// Serve answers requests until stop is called. Only those over HTTP need a token.
func (e Listeners) Serve(s *server.Server, log *slog.Logger) (stop func()) {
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
	if e.app != nil {
		log.Info("serving", "app", "unix://"+e.app.Addr().String())
		stops = append(stops, socket.Serve(e.app, nil, s.ForApps(), log))
	}
	return func() {
		var all sync.WaitGroup
		for _, stop := range stops {
			all.Go(stop)
		}
		all.Wait()
	}
}

// Close closes the listeners.
func (e Listeners) Close() {
	for _, l := range []net.Listener{e.http, e.unix, e.app} {
		if l != nil {
			_ = l.Close() // The listener is closed already, unless the start has failed.
		}
	}
}

// isLoopback reports whether only this machine can reach an address.
func isLoopback(at net.Addr) bool {
	addr, err := netip.ParseAddrPort(at.String())
	return err == nil && addr.Addr().Unmap().IsLoopback()
}

// HasLoopbackHTTP reports whether there is an HTTP endpoint that only this machine can reach.
func (e Listeners) HasLoopbackHTTP() bool { return e.http != nil && isLoopback(e.http.Addr()) }

// CommandEnv returns the environment variables with which the commands of a handler reach this
// agent. tokenFile is the file of the admin token, or is empty.
func (e Listeners) CommandEnv(hasAdminToken bool, tokenFile string) []string {
	// Handlers know neither the CA of an HTTPS endpoint nor the name in its certificate.
	if (e.named.IsTLS || !hasAdminToken) && socket.HoldsSpare(e.unix) {
		return []string{"SELKIE_ADMIN=" + e.socket.String()}
	}
	env := []string{"SELKIE_ADMIN=" + e.named.String()}
	if e.http != nil && tokenFile != "" && !safefile.IsStream(tokenFile) {
		if path, err := filepath.Abs(tokenFile); err == nil {
			env = append(env, socket.TokenFileVariable+"="+path)
		}
	}
	return env
}

// ForeseeDefaultSocket logs the warnings and returns the error that [Open] would have about
// the default socket. It opens nothing.
func ForeseeDefaultSocket(cfg Config, port uint16, log *slog.Logger) error {
	if cfg.Admin.Network == "unix" {
		return nil
	}
	switch err := socket.CheckOwn(cmp.Or(cfg.SocketName, socket.Name(port))); {
	case err == nil || cfg.SocketName != "":
		return err
	case cfg.Admin.Network == "tcp":
		log.Warn(noSocketWarning, "error", err)
	default:
		log.Warn(noEndpointWarning, "error", err)
	}
	return nil
}
