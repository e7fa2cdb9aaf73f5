package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"

	"github.com/selkie-go/selkie/cmd/selkie/internal/socket"
	"github.com/selkie-go/selkie/internal/api/server"
)

const (
	noEndpointWarning = "there is no admin endpoint, so commands cannot reach this agent"
	noSocketWarning   = "the default socket cannot be opened, so commands reach this agent only over HTTP"
)

// adminEndpoints are the listeners of the admin API. Either or both may be nil.
type adminEndpoints struct {
	http, unix net.Listener
	named      socket.Endpoint // that of --admin, or else the default socket
	socket     socket.Endpoint
}

// openAdmin opens the endpoint of --admin, and the default socket unless --admin names another. port is that of the
// node. An agent is a useful member even if no directory can hold that socket.
func openAdmin(ctx context.Context, p *plan, port uint16, log *slog.Logger) (e adminEndpoints, err error) {
	if p.admin.Network == "tcp" {
		return openHTTP(ctx, p.admin, port, log)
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
	e.named = e.socket
	if e.unix, err = e.socket.Listen(ctx); err != nil {
		return e, fmt.Errorf("admin endpoint: %w", err)
	}
	return e, nil
}

func openHTTP(ctx context.Context, at socket.Endpoint, port uint16, log *slog.Logger) (e adminEndpoints, err error) {
	if e.http, err = at.Listen(ctx); err != nil {
		return e, fmt.Errorf("admin endpoint: %w", err)
	}
	e.named = socket.Endpoint{Network: at.Network, Addr: e.http.Addr().String()}
	if e.socket, err = socket.Own(socket.Name(port)); err == nil {
		e.unix, err = e.socket.ListenSpare(ctx)
	}
	if err != nil {
		log.Warn(noSocketWarning, "error", err)
	}
	return e, nil
}

// serve answers requests until stop is called. Only those over HTTP need a token.
func (e adminEndpoints) serve(s *server.Server, log *slog.Logger) (stop func()) {
	var stops []func()
	if e.http != nil {
		log.Info("serving", "admin", e.named.String())
		stops = append(stops, socket.Serve(e.http, s, log))
	}
	if e.unix != nil {
		log.Info("serving", "admin", e.socket.String())
		stops = append(stops, socket.Serve(e.unix, s.Trusted(), log))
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
			_ = l.Close() // unless the start has failed, it is closed already
		}
	}
}
