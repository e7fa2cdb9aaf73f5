package sockowner

import (
	"errors"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/socktable"
)

const (
	us, them = 501, 502
	ended    = 0 // This stands for the user of a process that has ended.
)

var (
	at   = netip.MustParseAddrPort
	node = at("127.0.0.1:7946")
	peer = at("127.0.0.1:80")
)

// A machine has one table for both protocols. A read shows it as it was when the read began.
type machine struct {
	sockets  []socktable.Socket
	err      error
	readTime time.Duration
	reads    int
}

func (m *machine) tables() *tables {
	read := func(socktable.Protocol) ([]socktable.Socket, error) {
		m.reads++
		sockets := slices.Clone(m.sockets)
		time.Sleep(m.readTime)
		return sockets, m.err
	}
	ownerOf := func(s socktable.Socket) (UID, error) {
		if s.User == ended {
			return 0, ErrNoSocket
		}
		return UID(s.User), nil
	}
	return newTables(read, ownerOf, us)
}

func bound(user uint32, local string) socktable.Socket {
	return socktable.Socket{User: user, Local: at(local)}
}

func listening(user uint32, local string) socktable.Socket {
	return socktable.Socket{User: user, Local: at(local), IsListening: true}
}

func talking(user uint32, local, remote netip.AddrPort) socktable.Socket {
	return socktable.Socket{User: user, Local: local, Remote: remote}
}

func TestTheSocketThatGetsTheDataDecides(t *testing.T) {
	receiver := func(k *tables) (UID, error) { return k.UDP(peer, node) }
	listener := func(k *tables) (UID, error) { return k.TCP(peer, netip.AddrPort{}) }
	caller := func(k *tables) (UID, error) { return k.TCP(peer, node) }
	mapped := func(k *tables) (UID, error) { return k.TCP(at("[::ffff:127.0.0.1]:80"), node) }
	v6Only := socktable.Socket{User: us, Local: at("[::]:80"), IsV6Only: true}
	elsewhere := at("127.0.0.1:9")
	type rows = []socktable.Socket
	for name, c := range map[string]struct {
		ask     func(*tables) (UID, error)
		sockets rows
		want    UID // It is 0 for no socket.
	}{
		"a wildcard":                {receiver, rows{bound(them, "0.0.0.0:80")}, them},
		"a dual-stack wildcard":     {receiver, rows{bound(them, "[::]:80")}, them},
		"a wildcard of only IPv6":   {receiver, rows{v6Only}, 0},
		"another address":           {receiver, rows{bound(us, "127.0.0.2:80")}, 0},
		"ours beside a wildcard":    {receiver, rows{bound(us, "127.0.0.1:80"), bound(them, "0.0.0.0:80")}, us},
		"theirs beside a wildcard":  {receiver, rows{bound(them, "127.0.0.1:80"), bound(us, "0.0.0.0:80")}, them},
		"wildcards of two versions": {receiver, rows{bound(us, "0.0.0.0:80"), bound(them, "[::]:80")}, us},
		"a shared address":          {receiver, rows{bound(us, "127.0.0.1:80"), bound(them, "127.0.0.1:80")}, them},
		"connected to us":           {receiver, rows{bound(us, "127.0.0.1:80"), talking(them, peer, node)}, them},
		"connected elsewhere":       {receiver, rows{talking(us, peer, elsewhere)}, 0},
		"an accepted connection":    {listener, rows{talking(us, peer, node), listening(them, "0.0.0.0:80")}, them},
		"bound without listening":   {listener, rows{bound(us, "127.0.0.1:80")}, 0},
		"both ends":                 {caller, rows{talking(us, node, peer), talking(them, peer, node)}, them},
		"only our end":              {caller, rows{talking(us, node, peer), listening(us, "127.0.0.1:80")}, 0},
		"a closed predecessor":      {caller, rows{talking(ended, peer, node), talking(us, peer, node)}, us},
		"a mapped address":          {mapped, rows{talking(us, peer, node)}, us},
	} {
		for range 2 { // The order of the rows does not matter.
			slices.Reverse(c.sockets)
			owner, err := c.ask((&machine{sockets: c.sockets}).tables())
			assert.Equal(t, name+": the owner", owner, c.want)
			assert.Equal(t, name+": whether no socket is found", errors.Is(err, ErrNoSocket), c.want == 0)
		}
	}
}

func TestNewSocketsAreFoundAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &machine{readTime: time.Millisecond}
		kernel := m.tables()
		for port := range uint16(50) {
			member := netip.AddrPortFrom(peer.Addr(), 1+port)
			m.sockets = append(m.sockets, bound(us, member.String()), talking(us, member, peer))
			_, err := kernel.UDP(member, node)
			assert.Must(t, err)
			_, err = kernel.TCP(member, peer)
			assert.Must(t, err)
		}
	})
}

func TestAPortThatChangesHandsIsNoticed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := new(machine)
		kernel := m.tables()
		for _, user := range []uint32{us, them} {
			m.sockets = []socktable.Socket{listening(user, peer.String())}
			owner, _ := kernel.TCP(peer, netip.AddrPort{})
			assert.Equal(t, "the owner of the listener", owner, UID(user))
		}
		for _, user := range []uint32{us, them} {
			m.sockets = []socktable.Socket{bound(user, peer.String())}
			time.Sleep(maxAge)
			owner, _ := kernel.UDP(peer, node)
			assert.Equal(t, "the owner of the UDP socket", owner, UID(user))
		}
	})
}

func TestDatagramsDoNotCostAReadEach(t *testing.T) {
	for name, m := range map[string]*machine{
		"a member":      {sockets: []socktable.Socket{bound(us, peer.String())}},
		"another user":  {sockets: []socktable.Socket{bound(them, peer.String())}},
		"a dead member": {},
		"an error":      {err: errors.ErrUnsupported},
	} {
		synctest.Test(t, func(t *testing.T) {
			kernel := m.tables()
			for range 1000 {
				kernel.UDP(peer, node)
				time.Sleep(time.Millisecond)
			}
			assert.AtMost(t, "the reads in a second for "+name, m.reads, 20)
		})
	}
}

func TestFloodsLeaveMostOfTheTimeFree(t *testing.T) {
	for name, c := range map[string]struct {
		ask      func(*tables, netip.AddrPort, netip.AddrPort) (UID, error)
		readTime time.Duration
	}{
		"datagrams":                  {(*tables).UDP, time.Millisecond},
		"datagrams with a slow read": {(*tables).UDP, 300 * time.Millisecond},
		"connections":                {(*tables).TCP, 10 * time.Millisecond},
	} {
		synctest.Test(t, func(t *testing.T) {
			m := &machine{readTime: c.readTime}
			kernel := m.tables()
			began := time.Now()
			for port := uint16(1); time.Since(began) < 20*time.Second; port++ {
				c.ask(kernel, netip.AddrPortFrom(peer.Addr(), port), node)
				time.Sleep(time.Millisecond)
			}
			assert.AtMost(t, "the time of the reads for "+name, time.Duration(m.reads)*c.readTime, time.Since(began)/4)
		})
	}
}

func TestRestsDoNotStallHandshakes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &machine{readTime: 500 * time.Millisecond}
		kernel := m.tables()
		for range 10 {
			began := time.Now()
			kernel.TCP(peer, node)
			assert.AtMost(t, "the time of an answer", time.Since(began), m.readTime+maxWait)
		}
	})
}

func TestConnectionsThatWaitShareOneRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &machine{readTime: 10 * time.Millisecond}
		kernel := m.tables()
		var asking sync.WaitGroup
		asking.Go(func() { kernel.TCP(peer, node) })
		synctest.Wait()
		// The read that has begun does not show this connection.
		m.sockets = []socktable.Socket{talking(us, peer, node)}
		for range 100 {
			asking.Go(func() {
				if _, err := kernel.TCP(peer, node); err != nil {
					t.Error(err)
				}
			})
		}
		asking.Wait()
		assert.Equal(t, "the reads", m.reads, 2)
	})
}

func TestTheSelfTestRefusesTablesThatCannotBeUsed(t *testing.T) {
	err := (&machine{err: socktable.ErrHidden}).tables().selfTest(node.Addr())
	assert.WantError(t, "a hidden table", err, socktable.ErrHidden)
	err = new(machine).tables().selfTest(node.Addr())
	assert.WantError(t, "a table without our sockets", err, ErrNoSocket)

	// This table has a listener at every port, so only the connection is missing.
	m := new(machine)
	for port := range 1 << 16 {
		local := netip.AddrPortFrom(node.Addr(), uint16(port))
		m.sockets = append(m.sockets, socktable.Socket{User: us, Local: local, IsListening: true})
	}
	assert.WantError(t, "a table without connections", m.tables().selfTest(node.Addr()), ErrNoSocket)

	misread := (&machine{sockets: []socktable.Socket{listening(them, node.String())}}).tables()
	if misread.checkOurs("listener", misread.tcp.fresh(), listenerAt(node)) == nil {
		t.Error("a table that shows the wrong user is accepted")
	}
}
