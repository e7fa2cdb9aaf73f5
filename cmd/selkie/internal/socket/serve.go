package socket

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"time"
)

// Serve serves requests with a limited number of connections. stop lets running answers finish, for
// at most a second.
func Serve(l net.Listener, h http.Handler, log *slog.Logger) (stop func()) {
	limited := &limitListener{Listener: l, limit: maxAdminConnections(MaxFiles())}
	server := &http.Server{
		Handler: limited.handler(h),
		// This limits requests and the time between them, but not answers.
		ReadTimeout:    10 * time.Second,
		MaxHeaderBytes: 1 << 14,
		ConnContext:    withConnection,
		ErrorLog:       slog.NewLogLogger(log.Handler(), slog.LevelDebug),
	}
	go func() {
		if err := server.Serve(limited); !errors.Is(err, http.ErrServerClosed) {
			log.Error("admin endpoint failed", "error", err)
		}
	}()
	return func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		if server.Shutdown(ctx) != nil {
			server.Close()
		}
	}
}
