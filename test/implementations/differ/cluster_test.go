package differ

import (
	"fmt"
	"net"
	"slices"
	"sync"
	"time"
)

// A kind says which library the members of a cluster use.
type kind string

const (
	original kind = "original"
	selkie   kind = "selkie"
	mixed    kind = "mixed"
)

// A cluster is one run of a plan.
type cluster struct {
	plan  plan
	pace  pace
	kind  kind
	trace func(format string, args ...any)

	otherClusters int // that have taken over an address

	// mu guards the fields below, and those of processes and rounds that change. Nothing sleeps or
	// calls a library under it.
	mu        sync.Mutex
	processes []*process // all that ever ran
	members   []*process // the latest of each name
	at        map[string]*process
	loss      float64
	handling  int // chores that have begun and not ended
	round     *round
}

func (c *cluster) locked(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f()
}

func (c *cluster) is(flag *bool) (value bool) {
	c.locked(func() { value = *flag })
	return value
}

// A process is one life of a member.
type process struct {
	*cluster
	library
	index   int
	name    string
	addr    *net.UDPAddr
	isOurs  bool
	streams chan net.Conn
	receive func([]byte, net.Addr)

	meta    meta
	view    map[string]meta // as the events tell it
	got     map[string]bool // user messages
	conns   []net.Conn
	resumes time.Time

	isLeaving, isStopped, isUnplugged, hasNoUDP bool
	isCutOff, wasCutOff                         bool     // now, and in this step
	wasPaused                                   bool     // in this step; its own verdicts then do not count, because its timers went on
	wasSilent                                   bool     // in this step it was paused, or had no UDP
	deafTo                                      *process // whose traffic does not reach it
}

func (p *process) host() byte { return p.addr.IP[3] }

func (p *process) isMember() bool { return !p.isLeaving && !p.isStopped }

// sees reports whether p knows the latest metadata of another process.
func (p *process) sees(other *process) bool {
	m, ok := p.view[other.name]
	return ok && m == other.meta
}

func (p *process) lists(name string) bool {
	_, ok := p.view[name]
	return ok
}

// start starts a process. An index beyond the plan's is that of a stranger.
func (c *cluster) start(index int, host byte) *process {
	return c.startAs(fmt.Sprint("m", index), index, host)
}

func (c *cluster) startAs(name string, index int, host byte) *process {
	p := &process{
		cluster: c, index: index, name: name, addr: &net.UDPAddr{IP: net.IP{127, 0, 0, host}, Port: 7946},
		isOurs:  c.kind == selkie || c.kind == mixed && slices.Contains(c.plan.selkies, index),
		streams: make(chan net.Conn, 128), view: map[string]meta{}, got: map[string]bool{},
	}
	c.locked(func() { p.meta.process, c.processes = uint32(len(c.processes)), append(c.processes, p) })
	create := createTheirs
	if p.isOurs {
		create = createOurs
	}
	lib, err := create(p)
	if err != nil {
		panic(fmt.Sprintf("Create on %s: %v\n%v", c.kind, err, c.plan))
	}
	c.locked(func() {
		if p.library = lib; index < len(c.members) {
			c.members[index] = p
		}
		c.trace("%s starts as process %d", p.name, p.meta.process)
	})
	return p
}

// stop ends a process at once. Its machine refuses connections from then on.
func (p *process) stop() {
	var conns []net.Conn
	var wasStopped bool
	p.locked(func() { wasStopped, p.isStopped, conns = p.isStopped, true, p.conns })
	if wasStopped {
		return
	}
	p.trace("%s stops", p.name)
	for _, conn := range conns {
		conn.Close()
	}
	p.Shutdown()
}

func (p *process) join(seed *process) error {
	_, err := p.Join([]string{seed.addr.String()})
	return err
}

// latest returns the latest process of each member.
func (c *cluster) latest() (all []*process) {
	c.locked(func() { all = slices.Clone(c.members) })
	return all
}

// restore undoes the last step as an operator would, and reports whether all members then know each
// other.
func (c *cluster) restore() bool {
	for isBusy := true; isBusy; { // a backlog belongs to its own step
		if c.locked(func() { isBusy = c.handling > 0 }); isBusy {
			pass(c.pace.probe)
		}
	}
	for _, p := range c.latest() {
		if p.is(&p.isLeaving) || p.is(&p.isStopped) {
			p.stop()
			c.start(p.index, p.host())
		}
	}
	all := c.latest()
	for range 4 {
		isWhole := true
		for _, p := range all {
			for _, other := range all {
				var sees bool
				if c.locked(func() { sees = p.sees(other) }); !sees {
					isWhole = false
					p.join(other)
				}
			}
		}
		if isWhole {
			c.locked(func() {
				for _, p := range all {
					p.wasCutOff, p.wasPaused, p.wasSilent = false, false, false
				}
			})
			return true
		}
		pass(5 * c.pace.probe)
	}
	return false
}
