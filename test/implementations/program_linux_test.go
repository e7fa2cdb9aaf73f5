package implementations

import (
	"context"
	"io"
	"net/netip"
	"os"
	"syscall"
	"testing"
	"time"
	"unsafe"

	"github.com/hashicorp/memberlist"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/netns"
	"github.com/selkie-go/selkie/swim"
)

// libraries are the libraries that a [program] can use.
var libraries = []string{"selkie", "memberlist"}

// TestMain makes this binary a member of a cluster if it was started as one.
func TestMain(m *testing.M) { netns.Main(m, runProgram) }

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

func runProgram(p program) error {
	if p.Library != "memberlist" {
		return beSelkie(p)
	}
	err := beMemberlist(p)
	if err != nil {
		return err
	}
	_, err = io.Copy(io.Discard, os.Stdin)
	return err
}

// printEvent prints an event with the time at which the application learns of it.
func printEvent(line netns.Line) {
	line.Time = time.Now()
	netns.Print(line)
}

// Both clusters use the same addresses, each with a port of its own.
const (
	selkiePort     = 7946
	memberlistPort = 7947
)

// resetCommand asks a member of selkie to reset its connections.
const resetCommand = "reset"

// beSelkie runs a member that obeys commands, and leaves when its input ends.
func beSelkie(p program) (err error) {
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
		Insecure:  len(keys) == 0,
		Protocol:  swim.Config{RestartGrace: p.Options.Grace},
	})
	if err != nil {
		return err
	}
	go func() {
		for e := range node.Watch(context.Background()) {
			switch e.Kind {
			case selkie.EventSnapshot, selkie.EventUp, selkie.EventDown, selkie.EventSuspect:
				printEvent(netns.LineOf(e))
			}
		}
	}()
	for command := range netns.Commands() {
		switch command {
		case netns.ReportCommand:
			netns.Print(netns.Line{Report: &netns.Report{Memory: memoryAfterPings(node)}})
		case resetCommand:
			resetConnections()
		}
	}
	return node.Leave(context.Background())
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

// A listener prints the events of memberlist.
type listener struct{}

func (l listener) NotifyJoin(n *memberlist.Node)  { l.print(selkie.EventUp, n) }
func (l listener) NotifyLeave(n *memberlist.Node) { l.print(selkie.EventDown, n) }
func (l listener) NotifyUpdate(*memberlist.Node)  {}

func (listener) print(kind selkie.EventKind, n *memberlist.Node) {
	addr := netip.AddrPortFrom(netip.AddrFrom4([4]byte(n.Addr.To4())), memberlistPort)
	printEvent(netns.Line{Kind: kind.String(), Member: netns.Member{Addr: addr}})
}

func beMemberlist(p program) error {
	config := memberlist.DefaultLANConfig()
	config.Name = p.Host.String()
	config.BindAddr, config.BindPort, config.AdvertisePort = p.Host.String(), memberlistPort, memberlistPort
	config.SecretKey = make([]byte, 32)
	config.Events = listener{}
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
