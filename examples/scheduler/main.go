// Scheduler runs a job every second, on exactly one of several members. Start it in three
// terminals:
//
//	go run ./examples/scheduler -name a -bind :7946 -dir /tmp/a
//	go run ./examples/scheduler -name b -bind :7947 -dir /tmp/b localhost:7946
//	go run ./examples/scheduler -name c -bind :7948 -dir /tmp/c localhost:7946
//
// A new group waits 30 seconds before its first grant. Then stop the member that prints, and
// another one takes over: at once after Ctrl-C, and after five seconds if it was killed. Jobs that
// fall due in between are skipped.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"log/slog"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/leader"
)

// A job does the work that is due at a time. A process can freeze in the middle of it and go on
// after its lease has ended, so whatever the job writes to should refuse a smaller token than the
// greatest that it has seen.
type job func(ctx context.Context, due time.Time, token uint64)

// schedule runs the job at each full second while this member holds the lease, until ctx ends.
func schedule(ctx context.Context, group *leader.Group, do job) error {
	for {
		err := group.Lead(ctx, "scheduler", func(ctx context.Context, lease *leader.Lease) error {
			for {
				// The previous holder may have run the job of the current second, so begin with the
				// next one.
				due := time.Now().Truncate(time.Second).Add(time.Second)
				select {
				case <-ctx.Done():
					return ctx.Err()
				case <-time.After(time.Until(due)):
				}
				if lease.Valid() { // after a pause of the process, ctx may not have ended yet
					do(ctx, due, lease.Token())
				}
			}
		})
		switch {
		case ctx.Err() != nil:
			return nil
		case !errors.Is(err, leader.ErrLost):
			return err
		}
	}
}

// run takes part in the schedule until ctx ends, and then hands over and leaves.
func run(ctx context.Context, node *selkie.Node, cfg leader.Config, do job) error {
	group, err := leader.Start(node, cfg)
	if err != nil {
		return err
	}
	err = schedule(ctx, group, do)
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	return errors.Join(err, group.Close(ctx), node.Leave(ctx))
}

func main() {
	name := flag.String("name", "", "unique name of this member")
	bind := flag.String("bind", ":7946", "address of this member")
	dir := flag.String("dir", "", "directory for the state of a voter")
	voters := flag.String("voters", "a,b,c", "names of the members that vote")
	flag.Parse()

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	node, err := selkie.Start(ctx, selkie.Config{
		Name: *name, Bind: *bind, Seeds: flag.Args(), Cluster: "default", Log: slog.Default(),
		KeyFile: os.Getenv("SELKIE_KEY_FILE"), // A cluster of several machines needs a key.
	})
	if err != nil {
		log.Fatal(err)
	}
	cfg := leader.Config{Dir: *dir, Voters: strings.Split(*voters, ","), Logger: slog.Default()}
	err = run(ctx, node, cfg, func(_ context.Context, due time.Time, token uint64) {
		fmt.Println(due.Format(time.RFC3339), "runs on", *name, "with token", token)
	})
	if err := errors.Join(err, node.Close()); err != nil {
		log.Fatal(err)
	}
}
