package networks

import (
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/netns"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/swim"
)

// TestMain makes this binary a member of a cluster if it was started as one.
func TestMain(m *testing.M) { netns.Main(m, runProgram) }

// A program is a member that runs until its standard input ends, or it is killed.
type program struct {
	Bind     netip.AddrPort
	Seeds    []string
	Key      string
	DataDir  string
	Name     string
	Tags     map[string]string
	Protocol swim.Config
}

func runProgram(p program) error {
	key, err := selkie.ParseKey(p.Key)
	if err != nil {
		return err
	}
	node, err := selkie.Start(context.Background(), selkie.Config{
		Bind:        p.Bind.String(),
		Seeds:       p.Seeds,
		Keys:        []selkie.Key{key},
		DataDir:     p.DataDir,
		Name:        p.Name,
		Tags:        p.Tags,
		Protocol:    p.Protocol,
		EventBuffer: 1 << 16,
		Log:         slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: logLevel()})),
	})
	if err != nil {
		return err
	}
	defer node.Close()
	serve(node)
	return nil
}

// logLevel is that of programs: their logs are shown if a test fails.
func logLevel() slog.Level {
	if os.Getenv("SELKIE_NETNS_DEBUG") != "" {
		return slog.LevelDebug
	}
	return slog.LevelInfo
}

// serve prints what happens, and does what the lines of standard input say:
// "report", "write" and the size of a value, "ask" and the arguments of [requester.ask], or "tell"
// and a text to be broadcast.
func serve(node *selkie.Node) {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	go func() {
		for e := range node.Watch(ctx) {
			netns.Print(netns.LineOf(e))
		}
	}()
	go func() {
		for m := range node.Receive(ctx) {
			if m.Kind == selkie.KindRequest {
				m.Respond(nil)
			}
		}
	}()
	var requests requester
	for command, text := range netns.Commands() {
		switch command {
		case netns.ReportCommand:
			r := &netns.Report{Stats: node.Stats(), IsReady: node.Ready() == nil}
			r.Goroutines, r.IdleStreams = countGoroutines()
			r.Answered, r.Failed = int(requests.answered.Load()), int(requests.failed.Load())
			for m := range node.Members() {
				r.Members = append(r.Members, netns.MemberOf(m))
			}
			for _, p := range node.Problems() {
				r.Problems = append(r.Problems, p.Text)
			}
			netns.Print(netns.Line{Time: time.Now(), Report: r})
		case "write":
			size, _ := strconv.Atoi(text)
			if err := node.Map("m").Set("key", make([]byte, size)); err != nil {
				os.Stderr.WriteString(err.Error() + "\n")
			}
		case "ask":
			requests.ask(ctx, node, text)
		case "tell":
			if err := node.Broadcast([]byte(text)); err != nil {
				os.Stderr.WriteString(err.Error() + "\n")
			}
		}
	}
}

// countGoroutines counts all goroutines and those that read an idle stream, both at the same
// instant.
func countGoroutines() (all, idleStreams int) {
	stacks := nodetest.Goroutines()
	for _, stack := range stacks {
		if strings.Contains(stack, "link.(*Held).Read(") {
			idleStreams++
		}
	}
	return len(stacks), idleStreams
}

// A requester makes requests, and counts their results.
type requester struct{ answered, failed atomic.Int64 }

// ask starts callers that divide themselves among the other members. The arguments are their
// number, how many requests each makes one after another, and the size of these.
func (r *requester) ask(ctx context.Context, node *selkie.Node, arguments string) {
	var callers, count, size int
	fmt.Sscan(arguments, &callers, &count, &size)
	others := slices.DeleteFunc(slices.Collect(node.Members()), func(m selkie.Member) bool { return m.Self })
	for i := range callers {
		go func() {
			for range count {
				_, err := node.Request(ctx, others[i%len(others)].ID, make([]byte, size))
				if err != nil {
					fmt.Fprintln(os.Stderr, err)
					r.failed.Add(1)
				} else {
					r.answered.Add(1)
				}
			}
		}()
	}
}
