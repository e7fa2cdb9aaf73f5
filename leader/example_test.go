package leader_test

import (
	"context"
	"errors"
	"log"
	"net/netip"
	"os"
	"os/signal"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/leader"
	"github.com/selkie-go/selkie/transport/mem"
)

func Example() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	node, err := selkie.Start(ctx, selkie.Config{Name: "a", Seeds: []string{"a.internal", "b.internal", "c.internal"}})
	if err != nil {
		log.Print(err)
		return
	}
	defer node.Close()

	group, err := leader.Start(node, leader.Config{Dir: "/var/lib/app/leader", Voters: []string{"a", "b", "c"}})
	if err != nil {
		log.Print(err)
		return
	}
	defer group.Close(context.Background())

	for {
		err := group.Lead(ctx, "compactor", compact)
		if !errors.Is(err, leader.ErrLost) {
			log.Print(err)
			return
		}
	}
}

// compact does the job until its context ends.
func compact(ctx context.Context, lease *leader.Lease) error {
	for lease.Valid() {
		log.Print("compacting with token ", lease.Token())
		select {
		case <-time.After(time.Minute):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return leader.ErrLost
}

// serveAsPrimary offers a server of the program for as long as it has the lease.
func serveAsPrimary(ctx context.Context, group *leader.Group) error {
	return group.Lead(ctx, "primary", func(ctx context.Context, lease *leader.Lease) error {
		err := lease.Offer(selkie.Service{Name: "primary", Addr: netip.MustParseAddrPort("0.0.0.0:8080")})
		if err != nil {
			return err
		}
		<-ctx.Done()
		return nil
	})
}

// askPrimary forwards a question to the member that holds the lease.
func askPrimary(ctx context.Context, node *selkie.Node, group *leader.Group, question []byte) ([]byte, error) {
	holder, err := group.HolderOf(ctx, "primary")
	if err != nil {
		return nil, err // Nobody can say who holds it.
	}
	member, isKnown := group.MemberOf(holder)
	if !isKnown {
		return nil, errors.New("there is no primary at the moment")
	}
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	return node.Request(ctx, member.ID, question)
}

// A test with one voter, in virtual time. It takes a fraction of a second, although a new group
// waits for 30.
func TestThePrimaryAnswers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		transport, err := mem.NewNetwork().Listen(netip.MustParseAddrPort("10.0.0.1:7946"))
		must(t, err)
		node, err := selkie.Start(t.Context(), selkie.Config{Name: "a", Transport: transport})
		must(t, err)
		defer node.Close()
		group, err := leader.Start(node, leader.Config{Dir: t.TempDir(), Voters: []string{"a"}})
		must(t, err)
		defer group.Close(t.Context())

		go serveAsPrimary(t.Context(), group)
		go func() {
			for m := range node.Receive(t.Context()) {
				m.Respond([]byte("I am"))
			}
		}()
		time.Sleep(time.Minute)
		answer, err := askPrimary(t.Context(), node, group, []byte("Who is the primary?"))
		must(t, err)
		if endpoints := nodetest.Usable(node, "primary"); string(answer) != "I am" || len(endpoints) != 1 {
			t.Errorf("the answer is %q, and the endpoints are %v", answer, endpoints)
		}
	})
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
