package sim

import (
	"slices"

	"github.com/selkie-go/selkie/swim"
)

// A reporter measures the Report of a world. It compares what happened at the nodes with
// the notifications to the owners.
type reporter struct {
	w      *World
	report Report
	nodes  []*nodeHistory
	free   [][]bool // reusable memory of News that are complete
	// promises are those of the plan, if the world runs one.
	promises *promises
	// episode is the current one, and restarted the last that began with a quick restart.
	episode, restarted *episode
}

// A nodeHistory is what happened at one node.
type nodeHistory struct {
	open    []*pendingNews
	started swim.Instant // start of the current process
	ended   swim.Instant // end of the previous process
	life    uint32       // of its latest identity
	inc     swim.Incarnation
	raised  swim.Instant // when it first used that incarnation
	meta    uint64
	left    bool
	newest  uint32 // the highest life of the address so far
	reused  bool   // the process reuses an earlier identity
	ties    bool   // its identity ties with the latest earlier one
	probing rounds

	// firstLife is that of the identity with which the process started. If startedAsEarlier, the
	// others could not tell it from an earlier one. A renewal changes neither.
	firstLife        uint32
	startedAsEarlier bool

	// suspectedStopped is the latest record that somebody suspected while no process ran here.
	suspectedStopped swim.Member[ID]

	hadNoRecords  bool // The process started without a saved state.
	lostOwnRecord bool // The process started from a saved state that had lost its own record.

	leftCalm swim.Instant // when it left a calm cluster, if it did
	asked    swim.Instant // when a member last announced to its address
}

// pendingNews is a News that some observers have not learnt yet.
type pendingNews struct {
	index   int // in Report.News
	waiting int
	waits   []bool // by node: whether it must still learn it
	life    uint32
	version uint64 // for NewsMetadata
}

func (c *reporter) of(n *Node) *nodeHistory {
	for int(n.number) >= len(c.nodes) {
		c.nodes = append(c.nodes, &nodeHistory{})
	}
	return c.nodes[n.number]
}

// began is called when a process starts.
func (c *reporter) began(n *Node, b Boot) {
	if n.original != nil {
		return // the report ignores duplicates
	}
	self := n.core.Self()
	c.noteRestart(n)
	c.endNews(n, NewsCrash, NewsLeave, NewsStart, NewsMetadata)
	suspected := c.of(n).suspectedStopped
	*c.of(n) = nodeHistory{open: c.of(n).open, started: c.w.now, ended: c.of(n).ended, newest: c.of(n).newest, life: self.ID.Life, raised: c.w.now}
	c.of(n).noteLife(self.ID.Life)
	c.of(n).suspectedStopped = suspected
	c.of(n).firstLife = self.ID.Life
	c.of(n).startedAsEarlier = c.of(n).reused || c.of(n).ties
	c.of(n).hadNoRecords = len(b.Known) == 0
	c.of(n).lostOwnRecord = b.lostOwnRecord
	c.begin(n, NewsStart, pendingNews{life: self.ID.Life}, func(*Node) bool { return true })
}

// noteLife records the life of a process.
func (a *nodeHistory) noteLife(life uint32) {
	a.reused = life <= a.newest
	a.ties = ID{Life: life}.rank() == ID{Life: a.newest}.rank()
	a.newest = max(a.newest, life)
}

// ended is called when a process ends.
func (c *reporter) ended(n *Node) {
	if n.original != nil {
		return // the report ignores duplicates
	}
	a := c.of(n)
	a.ended = c.w.now
	c.report.MemberSeconds += c.w.now.Sub(a.started).Seconds()
	c.count(n)
	for _, m := range c.w.nodes {
		for _, s := range slices.Clone(c.of(m).open) {
			c.removeObserver(m, s, n)
		}
	}
	c.endNews(n, NewsStart, NewsMetadata)
	c.disturb()
	if !a.left {
		c.expectAccusation(n)
		c.begin(n, NewsCrash, pendingNews{life: a.life}, n.activeAt)
		c.expectDown(n)
	}
}

// count adds the counters of a process.
func (c *reporter) count(n *Node) {
	s := n.core.Stats()
	c.report.Refutations += int(s.Refutations)
	c.report.Renewals += int(s.Renewals)
}

// wrote is called for each packet that a node writes. Its header shows changes of the
// node.
func (c *reporter) wrote(n *Node, p *swim.Packet[ID]) {
	if n.original != nil {
		return // the report ignores duplicates
	}
	h, a := &p.Header, c.of(n)
	if h.Message == swim.MessagePing && !c.w.oracle.in.relays() {
		if h.SrcState == swim.Alive {
			c.probed(n, a, h)
		}
		a.probing.count(h.Number, c.w.codec.Limits()) // the pings of a leaving member have numbers too
	}
	if h.Message == swim.MessageAnnounce && h.Dst.Node < uint32(len(c.nodes)) {
		c.nodes[h.Dst.Node].asked = c.w.now
	}
	if h.Src.Life != a.life {
		c.disturb()
		a.left = false // a process can leave and return with a new identity
		a.noteLife(h.Src.Life)
	}
	if h.SrcIncarnation != a.inc || h.Src.Life != a.life {
		a.inc, a.life, a.raised = h.SrcIncarnation, h.Src.Life, c.w.now
	}
	if h.SrcMetadata > a.meta {
		a.meta = h.SrcMetadata
		c.endNews(n, NewsMetadata)
		c.begin(n, NewsMetadata, pendingNews{life: h.Src.Life, version: a.meta}, n.activeAt)
	}
	if h.SrcState == swim.Left && !a.left {
		a.left = true
		c.noteLeave(n)
		c.stopProbes(n)
		c.endNews(n, NewsStart, NewsMetadata)
		c.begin(n, NewsLeave, pendingNews{life: h.Src.Life}, n.activeAt)
	}
}

// notified is called for each notification to an owner.
func (c *reporter) notified(n *Node, note *swim.Notification[ID]) {
	if n.original != nil {
		return // the report ignores duplicates
	}
	m := &note.Member
	c.probes(n, note)
	if c.promises != nil {
		c.checkNotification(n, note)
	}
	switch note.Kind {
	case swim.NotifyDown:
		if m.State == swim.Down {
			c.report.Downs++
			if c.isWrong(n, m.ID) {
				c.report.FalseDowns++
			}
		}
	case swim.NotifySuspect:
		c.report.Suspicions++
		if c.isWrong(n, m.ID) {
			c.report.FalseSuspicions++
		}
	case swim.NotifyUp, swim.NotifyRename, swim.NotifyRefuted, swim.NotifyUpdated:
	default:
		return
	}
	if m.ID.Node >= uint32(len(c.w.nodes)) {
		return // a made-up member
	}
	about := c.w.nodes[m.ID.Node]
	open := c.of(about).open
	for i := len(open) - 1; i >= 0; i-- { // backwards, because heard removes complete News
		if s := open[i]; s.waitsFor(n) && s.matches(c.report.News[s.index].Kind, note) {
			c.heard(about, s, n)
		}
	}
}

// waitsFor reports whether a node must still learn the News. Nodes that were added later
// need not.
func (s *pendingNews) waitsFor(o *Node) bool {
	return int(o.number) < len(s.waits) && s.waits[o.number]
}

// matches reports whether a notification is about the News.
func (s *pendingNews) matches(kind NewsKind, note *swim.Notification[ID]) bool {
	m := &note.Member
	switch kind {
	case NewsCrash, NewsLeave:
		return note.Kind == swim.NotifyDown || m.ID.Life > s.life
	case NewsStart:
		return note.Kind != swim.NotifyDown && note.Kind != swim.NotifySuspect && m.ID.Life >= s.life
	case NewsMetadata:
		return m.ID.Life > s.life || m.Metadata >= s.version
	default:
		return false
	}
}

// isWrong reports whether a suspicion is false: the process runs with that identity, and
// packets can pass both ways.
func (c *reporter) isWrong(n *Node, about ID) bool {
	if about.Node >= uint32(len(c.w.nodes)) {
		return false
	}
	m := c.w.nodes[about.Node]
	return m.running && m.stopped == 0 && m.blocked.depth == 0 && m.core.Self().ID == about && m.core.Self().State == swim.Alive &&
		c.w.connected(n, m) && c.w.connected(m, n)
}

// connected reports whether packets can pass from one node to another.
func (w *World) connected(from, to *Node) bool {
	if from.Cluster != to.Cluster || to.firewall.rejects() {
		return false
	}
	for _, i := range w.impairments {
		if (i.Link.Cut || i.Link.Clog || i.Link.Loss >= 1) && i.applies(from.number, to.number) {
			return false
		}
	}
	return true
}

// begin starts a News. All other members for which concerns returns true are observers.
func (c *reporter) begin(about *Node, kind NewsKind, s pendingNews, concerns func(o *Node) bool) {
	news := News{Kind: kind, Node: about.number, At: c.w.now, First: -1, Everywhere: -1}
	if n := len(c.free); n > 0 {
		s.waits, c.free = c.free[n-1], c.free[:n-1]
	}
	s.waits = slices.Grow(s.waits[:0], len(c.w.nodes))[:len(c.w.nodes)]
	for i, o := range c.w.nodes {
		s.waits[i] = o != about && o.takesPart() && concerns(o)
		if s.waits[i] {
			news.Observers++
		}
	}
	if news.Observers == 0 {
		c.free = append(c.free, s.waits)
		return
	}
	s.index, s.waiting = len(c.report.News), news.Observers
	c.report.News = append(c.report.News, news)
	a := c.of(about)
	a.open = append(a.open, &s)
}

// heard records that an observer has learnt the News.
func (c *reporter) heard(about *Node, s *pendingNews, o *Node) {
	news := &c.report.News[s.index]
	after := c.w.now.Sub(news.At)
	if news.First < 0 {
		news.First = after
	}
	c.removeObserver(about, s, o)
}

// removeObserver removes an observer that has learnt the News, or whose process ended.
func (c *reporter) removeObserver(about *Node, s *pendingNews, o *Node) {
	if !s.waitsFor(o) {
		return
	}
	s.waits[o.number] = false
	s.waiting--
	if s.waiting == 0 {
		if news := &c.report.News[s.index]; news.First >= 0 {
			news.Everywhere = c.w.now.Sub(news.At)
		}
		c.close(about, s)
	}
}

// endNews completes the News of these kinds about a node, because they are outdated.
func (c *reporter) endNews(n *Node, kinds ...NewsKind) {
	for _, s := range slices.Clone(c.of(n).open) {
		if slices.Contains(kinds, c.report.News[s.index].Kind) {
			c.report.News[s.index].Missing = s.waiting
			c.close(n, s)
		}
	}
}

func (c *reporter) close(about *Node, s *pendingNews) {
	a := c.of(about)
	a.open = slices.DeleteFunc(a.open, func(other *pendingNews) bool { return other == s })
	c.free = append(c.free, s.waits)
}

// sum returns the report so far.
func (c *reporter) sum() Report {
	before := c.report
	r := before
	r.News = slices.Clone(before.News)
	sent := c.w.Traffic()
	for _, n := range c.w.nodes {
		for _, s := range c.of(n).open {
			r.News[s.index].Missing = s.waiting
		}
		if n.running {
			r.MemberSeconds += c.w.now.Sub(c.of(n).started).Seconds()
			c.count(n)
		}
	}
	r.Refutations, r.Renewals = c.report.Refutations, c.report.Renewals
	c.report = before
	if r.MemberSeconds > 0 {
		r.PacketsPerMemberSecond = float64(sent.Packets) / r.MemberSeconds
		r.BytesPerMemberSecond = float64(sent.Bytes) / r.MemberSeconds
	}
	return r
}

// Report returns the report so far. It knows only the suspicions and metadata that the
// owners are notified of, see [swim.Notify].
func (w *World) Report() Report { return w.reporter.sum() }
