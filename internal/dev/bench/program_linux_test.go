package bench

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/netip"
	"os"
	"sync"
	"syscall"
	"testing"
	"time"
	"unsafe"

	"github.com/hashicorp/memberlist"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/swim"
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
	Options options
}

// options are the settings of selkie.
type options struct {
	Grace     time.Duration
	NoStreams bool

	Cert, Key, CA string // the files of overTLS
}

// A notice is the line that a program prints when a member is up, down, or proven gone.
type notice struct {
	At   time.Time
	Addr netip.Addr
	Up   bool
	Gone bool
	Why  string // it is down

	Memory int // if it is not 0, the notice is the answer to reportMemory
}

func be(text string) error {
	var p program
	if err := json.Unmarshal([]byte(text), &p); err != nil {
		return err
	}
	var mu sync.Mutex
	out := json.NewEncoder(os.Stdout)
	say := func(n notice) {
		mu.Lock()
		defer mu.Unlock()
		if n.At = time.Now(); out.Encode(n) != nil {
			os.Exit(1) // the parent is gone
		}
	}
	if p.Library != "memberlist" {
		return beSelkie(p, say)
	}
	if err := beMemberlist(p, func(addr netip.Addr, up bool) { say(notice{Addr: addr, Up: up}) }); err != nil {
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

// beSelkie leaves when its input ends. Each byte before that but reportMemory resets its connections.
func beSelkie(p program, say func(notice)) (err error) {
	var transport selkie.Transport
	var keys []selkie.Key
	if p.Library == overTLS {
		transport, err = listenTLS(p)
	} else {
		keys = []selkie.Key{{1}}
		transport, err = selkie.WireCompact.Listen(netip.AddrPortFrom(p.Host, selkiePort).String())
	}
	if err != nil {
		return err
	}
	if p.Options.NoStreams {
		transport = struct{ selkie.Transport }{transport}
	}
	node, err := selkie.Start(context.Background(), selkie.Config{
		Transport: transport,
		Seeds:     []string{netip.AddrPortFrom(p.Seed, transport.LocalAddr().Port()).String()},
		Keys:      keys,
		Protocol:  swim.Config{RestartGrace: p.Options.Grace},
	})
	if err != nil {
		return err
	}
	go func() {
		for e := range node.Watch(context.Background()) {
			switch e.Kind {
			case selkie.EventSnapshot:
				for _, m := range e.Members {
					say(notice{Addr: m.Addr().Addr(), Up: true})
				}
			case selkie.EventUp:
				say(notice{Addr: e.Member.Addr().Addr(), Up: true})
			case selkie.EventDown:
				say(notice{Addr: e.Member.Addr().Addr(), Why: fmt.Sprint(e.Member.Cause)})
			case selkie.EventSuspect:
				say(notice{Addr: e.Member.Addr().Addr(), Up: true, Gone: e.Member.Gone()})
			}
		}
	}()
	for b := make([]byte, 1); ; {
		switch _, err := os.Stdin.Read(b); {
		case err != nil:
			return node.Leave(context.Background())
		case b[0] == reportMemory:
			say(notice{Memory: memoryAfterPings(node)})
		default:
			resetConnections()
		}
	}
}

// resetConnections resets the TCP connections of this process, as a firewall would.
func resetConnections() {
	var unspecified syscall.RawSockaddr
	for fd := range 256 {
		kind, _ := syscall.GetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_TYPE)
		if _, err := syscall.Getpeername(fd); err == nil && kind == syscall.SOCK_STREAM {
			_, _, _ = syscall.Syscall(syscall.SYS_CONNECT, uintptr(fd), uintptr(unsafe.Pointer(&unspecified)), unsafe.Sizeof(unspecified)) // it may be closed
		}
	}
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
