package keyed_test

import (
	"context"
	"errors"
	"log"
	"net/netip"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/keyed"
	"github.com/selkie-go/selkie/selkietest"
	"github.com/selkie-go/selkie/transport/mem"
)

type Session struct {
	User string
	Cart []string
}

// touch extends a session and returns it, or nil if it is absent or lost.
var touch = keyed.Op[Session, time.Duration, *Session]{Name: "touch", Pure: true,
	Func: func(e *keyed.Entry[Session], ttl time.Duration) (*Session, error) {
		session, exists := e.Get()
		if e.MayBeLost() || !exists {
			return nil, nil
		}
		e.SetTTL(ttl)
		return &session, nil
	}}

func TestTouchedSessionLasts(t *testing.T) {
	selkietest.Run(t, 1, selkie.Start, func(t *testing.T, c *selkietest.Cluster[*selkie.Node]) {
		sessions, err := keyed.Open(c.Members()[0].Node(), "sessions", keyed.Config[Session]{Ops: []keyed.Operation[Session]{touch}})
		assert.Must(t, err)
		assert.Must(t, sessions.Set(t.Context(), "token", Session{User: "ada"}, time.Minute))
		for _, idle := range []time.Duration{50 * time.Second, 50 * time.Second, 70 * time.Second} {
			time.Sleep(idle)
			session, err := sessions.Do(t.Context(), touch, "token", time.Minute)
			assert.Must(t, err)
			assert.Equal(t, "whether the session exists", session != nil, idle < time.Minute)
		}
	})
}

func Example() {
	ctx := context.Background()
	conn, err := mem.NewNetwork().Listen(netip.MustParseAddrPort("10.0.0.1:7946"))
	if err != nil {
		log.Panic(err)
	}
	node, err := selkie.Start(ctx, selkie.Config{Transport: conn})
	if err != nil {
		log.Panic(err)
	}
	defer node.Close()
	if err := greet(ctx, node); err != nil {
		log.Panic(err)
	}
}

// The example has no output to check, because a lone node takes five real seconds to found a table.
func TestExampleRuns(t *testing.T) {
	selkietest.Run(t, 1, selkie.Start, func(t *testing.T, c *selkietest.Cluster[*selkie.Node]) {
		if err := greet(t.Context(), c.Members()[0].Node()); err != nil {
			t.Error(err)
		}
	})
}

func greet(ctx context.Context, node *selkie.Node) error {
	const token = "5f2c"
	sessions, err := keyed.Open(node, "sessions", keyed.Config[Session]{})
	if err != nil {
		return err
	}
	err = sessions.Set(ctx, token, Session{User: "ada"}, time.Hour)
	if err != nil {
		return err
	}

	session, exists, err := sessions.Get(ctx, token)
	switch {
	case errors.Is(err, keyed.ErrLost):
		log.Print("please log in again") // Both copies have failed.
	case err != nil:
		return err // The table cannot tell at the moment.
	case exists:
		log.Print("welcome back, ", session.User)
	}
	return nil
}
