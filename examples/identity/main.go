// Identity drives package swim with its own identity, codec, runtime and broadcast handler, as a program does with foca:
//
//	go run ./examples/identity
//
// Here an identity has the zone and the role of a server. Every packet has the identity of its
// sender, so the others know both from the beginning.
package main

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"log"
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"

	"github.com/selkie-go/selkie/swim"
)

// A server is the identity of a member. All members use the same port, so it has none.
type server struct {
	ip         [4]byte
	generation uint16 // grows with each start at the address
	zone       byte
	role       byte // 'r' reads, 'w' writes
}

// Addr returns the address to which packets are sent.
func (s server) Addr() [4]byte { return s.ip }

// Supersedes reports whether s is newer than another identity at the same address. If two tie, the later one renews.
func (s server) Supersedes(older server) bool { return s.generation > older.generation }

// Renew returns the identity with which a member continues after it was declared down by mistake. It
// fails after the last generation.
func (s server) Renew() (server, bool) {
	s.generation++
	return s, s.generation != 0
}

// RenewPast returns the identity with which a member passes an earlier process at its address. It is
// optional unless the generations can be more than 65,536 apart.
func (s server) RenewPast(rival server) (server, bool) {
	s.generation = max(s.generation, rival.generation)
	return s.Renew()
}

func (s server) String() string {
	return fmt.Sprintf("%v#%d (zone %d, %c)", netip.AddrFrom4(s.ip), s.generation, s.zone, s.role)
}

// size is how many bytes an identity has in a packet.
const size = 8

// codec is the packet format. For that of foca, pass the same arguments to foca.Codec.
var codec = swim.Plain(appendServer, parseServer, size)

func appendServer(b []byte, s server) []byte {
	b = binary.BigEndian.AppendUint16(append(b, s.ip[:]...), s.generation)
	return append(b, s.zone, s.role)
}

func parseServer(data []byte) (s server, n int, err error) {
	if len(data) < size {
		return s, 0, errors.New("too short for an identity")
	}
	return server{[4]byte(data), binary.BigEndian.Uint16(data[4:]), data[6], data[7]}, size, nil
}

// A member is the runtime and the broadcast handler of one core. These methods must not call the core.
type member struct {
	*network
	core   *swim.Core[server, [4]byte]
	name   netip.Addr
	schema byte // The highest version of the schema that any member has announced.
}

func (m *member) Now() swim.Instant { return m.now }
func (m *member) Dial(server)       {} // Testing a port only makes detection faster.

func (m *member) SendTo(to server, packet []byte) {
	packet = slices.Clone(packet) // The core reuses the buffer.
	if receiver := m.members[to.ip]; receiver != nil {
		m.after(time.Millisecond, func() error { return receiver.core.HandleData(packet, receiver) })
	}
}

func (m *member) SubmitAfter(event swim.Timer[server], delay time.Duration) {
	m.after(delay, func() error { return m.core.HandleTimer(event, m) })
}

func (m *member) Notify(note swim.Notification[server]) {
	if note.Kind == swim.NotifyUp || note.Kind == swim.NotifyRename {
		fmt.Println(m.name, "knows", note.Member.ID)
	}
}

func (m *member) Wants(swim.Member[server]) bool { return true }

// Receive passes a payload on only if it is new. Otherwise it would circulate for ever.
func (m *member) Receive(item []byte, _ server) (swim.Key, bool, error) {
	isNew := len(item) == 1 && item[0] > m.schema
	if isNew {
		m.schema = item[0]
		fmt.Println(m.name, "uses schema", m.schema)
	}
	return swim.Key{Name: "schema"}, isNew, nil
}

// isFault tells real faults from the packets and timers that every healthy cluster ignores.
func isFault(err error) bool {
	if drop, ok := errors.AsType[swim.Drop](err); ok {
		switch drop {
		case swim.DropMalformed, swim.DropTooBig, swim.DropFull, swim.DropNoHandler, swim.DropWrongAddress:
			return true
		}
		return false
	}
	return err != nil && !errors.Is(err, swim.ErrNotConnected) // That only says that the member is alone.
}

func check(err error) {
	if isFault(err) {
		log.Fatal(err)
	}
}

func main() {
	n := &network{members: make(map[[4]byte]*member)}
	seed := n.start(server{[4]byte{10, 0, 0, 1}, 1, 1, 'w'})
	m := n.start(server{[4]byte{10, 0, 0, 2}, 1, 2, 'r'})
	check(m.core.Announce(seed.core.Self().ID, m))
	n.run(time.Second)

	// A change of the role is a new generation. The others get a NotifyRename.
	writer, _ := m.core.Self().ID.Renew()
	writer.role = 'w'
	check(m.core.ChangeIdentity(writer, m))
	n.run(time.Second)

	_, err := m.core.AddBroadcast([]byte{7}, m)
	check(err)
	n.run(time.Second)
}

// A network stands in for the sockets and the scheduler of a real program. Its time is virtual.
type network struct {
	now     swim.Instant
	members map[[4]byte]*member
	tasks   []task // The earliest comes first.
}

type task struct {
	due swim.Instant
	run func() error
}

func (n *network) start(self server) *member {
	m := &member{network: n, name: netip.AddrFrom4(self.ip)}
	core, err := swim.NewWithHandler(self, swim.LAN(2), codec, rand.New(rand.NewPCG(uint64(len(n.members)), 1)), m)
	check(err)
	m.core = core
	n.members[self.ip] = m
	return m
}

func (n *network) after(delay time.Duration, run func() error) {
	n.tasks = append(n.tasks, task{n.now.Add(delay), run})
	slices.SortStableFunc(n.tasks, func(a, b task) int { return cmp.Compare(a.due, b.due) })
}

func (n *network) run(d time.Duration) {
	for end := n.now.Add(d); len(n.tasks) > 0 && n.tasks[0].due <= end; {
		next := n.tasks[0]
		n.tasks = n.tasks[1:]
		n.now = next.due
		check(next.run())
	}
}
