package memberlist

import (
	"context"
	"net"
	"slices"
	"sync"
	"time"
)

const (
	maxGuests = 512
	// A stream is stuck if it is stuckAfter behind the pace of minPace bytes a second.
	stuckAfter = 250 * time.Millisecond
	minPace    = 16 << 10
)

// A lobby bounds the incoming streams. When it is full, the one that is stuck the longest has to
// go.
type lobby struct {
	log   *logger
	freed chan struct{} // with room for one signal

	mu     sync.Mutex
	guests []*guest
}

// A guest is a stream in a lobby. Close gives up its place.
type guest struct {
	net.Conn
	lobby *lobby
	stuck time.Time // from when on; the lobby guards it
}

// admit waits for a place, and returns nil if the context ends before. One goroutine calls it.
func (l *lobby) admit(ctx context.Context, conn net.Conn) *guest {
	for ctx.Err() == nil {
		g := &guest{conn, l, time.Now().Add(stuckAfter)}
		slowest, wait := l.enter(g)
		switch {
		case slowest == nil:
			return g
		case wait <= 0:
			l.log.printf("WARN", "Too many streams, closing one that is stuck %s", LogConn(slowest))
			l.exit(slowest)
			go slowest.Conn.Close() // which may write, as TLS does
			continue
		}
		select {
		case <-l.freed:
		case <-ctx.Done():
		case <-time.After(wait):
		}
	}
	return nil
}

// enter adds a guest, or returns the one that is stuck first, and in how long.
func (l *lobby) enter(g *guest) (slowest *guest, wait time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.guests) < maxGuests {
		l.guests = append(l.guests, g)
		return nil, 0
	}
	slowest = slices.MinFunc(l.guests, func(a, b *guest) int { return a.stuck.Compare(b.stuck) })
	return slowest, time.Until(slowest.stuck)
}

func (l *lobby) exit(g *guest) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.guests = slices.DeleteFunc(l.guests, func(other *guest) bool { return other == g })
	select {
	case l.freed <- struct{}{}:
	default:
	}
}

func (g *guest) noteProgress(bytes int) {
	g.lobby.mu.Lock()
	defer g.lobby.mu.Unlock()
	earned := time.Duration(bytes) * time.Second / minPace
	g.stuck = g.stuck.Add(min(earned, stuckAfter-time.Until(g.stuck)))
}

func (g *guest) Read(b []byte) (int, error) {
	n, err := g.Conn.Read(b)
	g.noteProgress(n)
	return n, err
}

// Write writes in pieces, so that the progress of a long answer shows.
func (g *guest) Write(b []byte) (written int, err error) {
	for piece := range slices.Chunk(b, 64<<10) {
		n, err := g.Conn.Write(piece)
		if written += n; err != nil {
			return written, err
		}
		g.noteProgress(n)
	}
	return written, nil
}

func (g *guest) Close() error {
	g.lobby.exit(g)
	return g.Conn.Close()
}
