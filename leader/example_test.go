package leader_test

import (
	"context"
	"errors"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/leader"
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
