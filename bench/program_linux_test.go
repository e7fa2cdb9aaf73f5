package bench

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/netip"
	"os"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/selkie-go/selkie"
)

// libraries are the libraries that a [program] can use.
var libraries = []string{"selkie", "memberlist"}

// variable is the environment variable that passes a program to a child process, as
// JSON.
const variable = "SELKIE_BENCH_PROGRAM"

// TestMain makes this binary a member of a cluster if it was started as one.
func TestMain(m *testing.M) {
	text := os.Getenv(variable)
	if text == "" {
		os.Exit(m.Run())
	}
	if err := be(text); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// A program is a member that runs until its standard input ends, or it is killed.
type program struct {
	Library string
	Host    netip.Addr
	Seed    netip.Addr
}

// A notice is the line that a program prints when a member is up or down.
type notice struct {
	At   time.Time
	Addr netip.Addr
	Up   bool
}

func be(text string) error {
	var p program
	if err := json.Unmarshal([]byte(text), &p); err != nil {
		return err
	}
	var mu sync.Mutex
	out := json.NewEncoder(os.Stdout)
	say := func(addr netip.Addr, up bool) {
		mu.Lock()
		defer mu.Unlock()
		if out.Encode(notice{time.Now(), addr, up}) != nil {
			os.Exit(1) // the parent is gone
		}
	}
	member := beSelkie
	if p.Library == "memberlist" {
		member = beMemberlist
	}
	if err := member(p, say); err != nil {
		return err
	}
	_, err := io.Copy(io.Discard, os.Stdin)
	return err
}

// Both clusters use the same addresses, each with a port of its own.
const (
	selkiePort     = 7946
	memberlistPort = 7947
)

func beSelkie(p program, say func(netip.Addr, bool)) error {
	node, err := selkie.Start(context.Background(), selkie.Config{
		Bind:  netip.AddrPortFrom(p.Host, selkiePort).String(),
		Seeds: []string{netip.AddrPortFrom(p.Seed, selkiePort).String()},
		Keys:  []selkie.Key{{1}},
	})
	if err != nil {
		return err
	}
	go func() {
		for e := range node.Watch(context.Background()) {
			switch e.Kind {
			case selkie.EventSnapshot:
				for _, m := range e.Members {
					say(m.Addr().Addr(), true)
				}
			case selkie.EventUp:
				say(e.Member.Addr().Addr(), true)
			case selkie.EventDown:
				say(e.Member.Addr().Addr(), false)
			}
		}
	}()
	return nil
}

// A listener forwards the events of memberlist.
type listener func(netip.Addr, bool)

func (l listener) NotifyJoin(n *memberlist.Node)  { l(netip.AddrFrom4([4]byte(n.Addr.To4())), true) }
func (l listener) NotifyLeave(n *memberlist.Node) { l(netip.AddrFrom4([4]byte(n.Addr.To4())), false) }
func (l listener) NotifyUpdate(*memberlist.Node)  {}

func beMemberlist(p program, say func(netip.Addr, bool)) error {
	config := memberlist.DefaultLANConfig()
	config.Name = p.Host.String()
	config.BindAddr, config.BindPort, config.AdvertisePort = p.Host.String(), memberlistPort, memberlistPort
	config.SecretKey = make([]byte, 32)
	config.Events = listener(say)
	config.LogOutput = io.Discard
	list, err := memberlist.Create(config)
	if err != nil {
		return err
	}
	if p.Host == p.Seed {
		return nil
	}
	for seed := netip.AddrPortFrom(p.Seed, memberlistPort).String(); ; pass(50 * time.Millisecond) {
		if _, err := list.Join([]string{seed}); err == nil {
			return nil // the seed may not be running yet
		}
	}
}
