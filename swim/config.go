package swim

import (
	"fmt"
	"time"

	"github.com/selkie-go/selkie/swim/internal/ring"
)

// Off, as the Every of a [Task] or as a count, switches something off. Zero means its
// default.
const Off = -1

// A Task is something that a core does regularly with some members.
type Task struct {
	Every time.Duration // [Off] switches the task off
	Num   int           // how many members each time, from 1 to 64
}

// A LogBase is the base of the logarithm in a [Scale].
type LogBase uint8

// The bases.
const (
	Base10 LogBase = iota
	BaseE
)

// A Scale grows with the logarithm of the number of members n:
// Factor·ceil(log(n+1)), but never below Least.
type Scale struct {
	Factor int
	Base   LogBase
	Least  int
}

// Notify requests notifications that most owners do not need.
type Notify struct {
	Suspect     bool // NotifySuspect and NotifyRefuted
	Updated     bool // NotifyUpdated
	Received    bool // NotifyReceived
	Sent        bool // NotifySent
	ProbeFailed bool // NotifyProbeFailed
	Gone        bool // NotifyGone
	Confirmed   bool // NotifyConfirmed
}

// A Config holds the settings of a core. It is plain data. The zero value of a field means
// its default, which is that of [LAN]. Unless a field says otherwise, a duration ranges from
// 1 ms to 24 hours, and a count starts at 1. [Config.Validate] checks the ranges.
type Config struct {
	// Period is how often a member is probed. If zero, 1 second.
	//
	// Detection time grows with it, load shrinks with it. RoundTrip takes at most three
	// quarters of it: the rest is for the indirect probe.
	Period time.Duration
	// RoundTrip is how long a direct probe waits for its ack before others are asked. If
	// zero, half the Period; from 100 µs to three quarters of the Period.
	RoundTrip time.Duration
	// IndirectProbes is how many members are asked then: SWIM's k. If zero, 3; at most 16;
	// [Off] for none. The member that [Core.PreferredRelay] names may be asked before them.
	IndirectProbes int

	// Gossip spreads updates beyond those that probes carry. Nothing is sent if there are no
	// updates. If zero, 3 every 200 ms.
	Gossip Task
	// Announce asks active members for a feed, which repairs what gossip lost, and again
	// within a Period while feeds hold unknown members. It rests while digests are compared,
	// because they repair that, too. If zero, 1 every 30 s.
	Announce Task
	// AnnounceDown contacts lost members: those that are down or unconfirmed, seeds that are
	// not active, and addresses that did not answer an Announce. It heals partitions. If
	// zero, 2 every 65 s.
	AnnounceDown Task

	// SuspicionFactor times max(1, log10 n) periods is the shortest suspicion timeout:
	// Lifeguard's alpha. If zero, 4; at most 1,000. The timeout is raised if it is too short for
	// a member to survive LongestPause.
	SuspicionFactor int
	// MaxSuspicion times that is the timeout while a single member accuses the suspect:
	// Lifeguard's beta. If zero, 6; at most 100; 1 makes all suspicions equally long.
	MaxSuspicion int
	// Confirmations is how many members besides the first have to accuse a suspect for the
	// shortest timeout: Lifeguard's K. Fewer are enough if fewer members are alive. If zero, 3,
	// which is the most; [Off] gives every suspect the shortest timeout.
	Confirmations int
	// LongestPause is how long a member may be silent, because its machine or its network
	// paused, without being declared down, even if many members cannot reach it. If its
	// machine refuses connections, its process is gone, and nobody waits for it. If zero, 5
	// periods; [Off] gives every suspect the timeouts above.
	//
	// It determines detection time: all members know of a dead machine about a Period after
	// it. A partition that lasts longer leads to verdicts too. Unless it is Off, the survivors of
	// many failures rely on each other, and do not take the silence of the dead for their own fault.
	LongestPause time.Duration
	// RestartGrace is how long a member whose process is gone stays a suspect. If a new process is
	// back at its address by then, it has restarted, and was never down. If zero, 750 ms, but
	// no more than one and a half round trips; [Off] for a verdict at once. It may be
	// shorter than 1 ms. It needs HoldStreams.
	RestartGrace time.Duration
	// IgnoreRefusals says that a refused connection does not prove that a process is gone. A dead
	// process is then found as late as a dead machine. With HoldStreams, a refusal counts only
	// after a stream was closed, which a rejecting firewall does not do. Without HoldStreams, set
	// it if a firewall may reject the traffic of running members.
	IgnoreRefusals bool
	// HoldStreams says that the driver holds a stream to the member of [Core.Held], takes those of
	// others, and calls [Core.HandleStream]. Package selkie sets it by itself.
	HoldStreams bool
	// MaxHealth is the highest health score. Probes wait up to so many times longer, and
	// one. Lifeguard's S. If zero, 8; at most 64; [Off] for no health score.
	MaxHealth int
	// SteadyProbes keeps a bad health score from delaying more than it must. An answered probe is
	// followed by the next after a Period, and while probes fail, no member is probed twice. The last
	// survivor of a cluster then knows it sooner, and a member that is cut off suspects others sooner.
	SteadyProbes bool
	// Transmissions is how often each update is sent. If its Factor is zero,
	// 3·ceil(log10(n+1)), at least 4. At most [MaxTransmissions] count. Digests repair what is
	// lost, and confirmations are sent less often. What no digest repairs is sent more often
	// by a third: payloads, and all updates in a format without digests. Payloads are sent up
	// to 16 times more while there is room. Factor ranges from 1 to 63, and Least from 0 to 63.
	Transmissions Scale
	// Members is the expected number of members, used while no other member is known. If
	// zero, 1; at most 2^30.
	Members int

	// ForgetAfter is how long a down, left or unconfirmed member is remembered. If zero, 24
	// hours; from Period to 45 days. With [Off], a member is forgotten only to make room (see
	// MaxTombstones), and one that is down is contacted until then. A node of package selkie does
	// not accept Off.
	ForgetAfter time.Duration
	// LeaveTimeout bounds how long a leaving member waits until others know. If zero, 5
	// seconds.
	LeaveTimeout time.Duration
	// StallLimit is how late a timer event may come before the core concludes that its own
	// process paused. While events keep coming later than that, the core raises the limit by
	// itself. If zero, a quarter of the Period; at least 100 µs; [Off] for never.
	StallLimit time.Duration
	// DeafLimit is how long no packet may arrive before the core concludes that its own
	// connection is broken. Then it declares no member down for the longest suspicion
	// timeout. If zero, 5 periods, at least 3 seconds; [Off] for never.
	DeafLimit time.Duration

	// MaxPacket bounds the bytes of a packet that is sent, without those that the transport
	// adds. If zero, 1,400; from 64 to 65,507, and at least the codec's largest header and
	// update together (335 for the compact format).
	MaxPacket int
	// MaxReceive bounds the bytes of a packet that is accepted. If zero, 65,507, which is the
	// most; at least 64.
	MaxReceive int
	// MaxMembers bounds the members that are remembered, without those that are down or
	// left. If zero, 100,000; at most 2^30.
	MaxMembers int
	// MaxTombstones bounds the down and left members that are remembered. Beyond it the next
	// one to forget makes room, and unknown suspects are not accepted. If zero, 100,000; at
	// most 2^30.
	MaxTombstones int
	// MaxNewMembers bounds the unknown members that are accepted within a second, down and
	// left ones too. Those of a feed that we requested and of Apply do not count. If zero,
	// 10,000; at most 2^30.
	MaxNewMembers int
	// MaxRelays bounds the probes that are relayed for others at one time. Beyond it the
	// oldest is dropped. If zero, 256; at most 65,536. Each asker may have a sixteenth of
	// them, at least 8.
	MaxRelays int
	// MaxBroadcasts bounds the queued payloads. If zero, 1,024; at most 2^20.
	// With 1,024, a node of package selkie also queues up to 16 MiB of each topic for members
	// that have stopped answering. Any other value is a strict limit.
	MaxBroadcasts int

	// Notify requests more notifications.
	Notify Notify
}

// MaxTransmissions bounds how often one update is sent, whatever [Config.Transmissions]
// says.
const MaxTransmissions = 63

// This fails to compile unless the queue of updates has the same limit.
var _ = [1]struct{}{}[MaxTransmissions-ring.MaxSent]

// maxIndirect bounds Config.IndirectProbes, maxHealth Config.MaxHealth.
const (
	maxIndirect = 16
	maxHealth   = 64
)

// maxDatagram is the largest payload of a UDP datagram over IPv4.
const maxDatagram = 65507

// LAN returns the settings for n members within one data centre.
func LAN(n int) Config { return Config{Members: n}.WithDefaults() }

// WAN returns the settings for n members across the world.
func WAN(n int) Config {
	return Config{
		Period:          5 * time.Second,
		RoundTrip:       3 * time.Second,
		Gossip:          Task{Every: 500 * time.Millisecond, Num: 4},
		Announce:        Task{Every: time.Minute, Num: 2},
		AnnounceDown:    Task{Every: 125 * time.Second, Num: 3},
		SuspicionFactor: 6,
		Members:         n,
	}.WithDefaults()
}

// Local returns the settings for tests and demonstrations on one machine.
func Local() Config {
	return Config{
		Period:       200 * time.Millisecond,
		RoundTrip:    50 * time.Millisecond,
		Gossip:       Task{Every: 50 * time.Millisecond, Num: 3},
		LongestPause: 400 * time.Millisecond,
		LeaveTimeout: time.Second,
	}.WithDefaults()
}

// orDefault sets *field to its default if it is zero.
func orDefault[T comparable](field *T, def T) {
	var zero T
	if *field == zero {
		*field = def
	}
}

const (
	defaultSuspicionFactor = 4
	defaultMaxPacket       = 1400
)

// WithDefaults returns the configuration with every zero field set to its default.
func (c Config) WithDefaults() Config {
	orDefault(&c.Period, time.Second)
	orDefault(&c.RoundTrip, c.Period/2)
	orDefault(&c.IndirectProbes, 3)
	orDefault(&c.Gossip.Every, 200*time.Millisecond)
	orDefault(&c.Gossip.Num, 3)
	orDefault(&c.Announce.Every, 30*time.Second)
	orDefault(&c.Announce.Num, 1)
	orDefault(&c.AnnounceDown.Every, 65*time.Second)
	orDefault(&c.AnnounceDown.Num, 2)
	orDefault(&c.SuspicionFactor, defaultSuspicionFactor)
	orDefault(&c.MaxSuspicion, 6)
	orDefault(&c.Confirmations, MaxAccusers-1)
	orDefault(&c.LongestPause, min(5*c.Period, 24*time.Hour))
	orDefault(&c.RestartGrace, min(750*time.Millisecond, c.RoundTrip+c.RoundTrip/2))
	orDefault(&c.MaxHealth, 8)
	if c.Transmissions.Factor == 0 {
		c.Transmissions = Scale{Factor: 3, Least: 4}
	}
	orDefault(&c.Members, 1)
	orDefault(&c.ForgetAfter, 24*time.Hour)
	orDefault(&c.LeaveTimeout, 5*time.Second)
	orDefault(&c.StallLimit, c.Period/4)
	orDefault(&c.DeafLimit, min(max(5*c.Period, 3*time.Second), 24*time.Hour))
	orDefault(&c.MaxPacket, defaultMaxPacket)
	orDefault(&c.MaxReceive, maxDatagram)
	orDefault(&c.MaxMembers, 100_000)
	orDefault(&c.MaxTombstones, 100_000)
	orDefault(&c.MaxNewMembers, 10_000)
	orDefault(&c.MaxRelays, 256)
	orDefault(&c.MaxBroadcasts, 1024)
	return c
}

// Validate reports the first field that is out of its range, as a
// [ConfigError]. Zero fields count as their defaults.
func (c Config) Validate() error {
	c = c.WithDefaults()
	const day = 24 * time.Hour
	for _, check := range []error{
		within("Period", c.Period, time.Millisecond, day),
		within("RoundTrip", c.RoundTrip, 100*time.Microsecond, c.Period/4*3),
		countOrOff("IndirectProbes", c.IndirectProbes, maxIndirect),
		periodic("Gossip", c.Gossip),
		periodic("Announce", c.Announce),
		periodic("AnnounceDown", c.AnnounceDown),
		within("SuspicionFactor", c.SuspicionFactor, 1, 1000),
		within("MaxSuspicion", c.MaxSuspicion, 1, 100),
		countOrOff("Confirmations", c.Confirmations, MaxAccusers-1),
		countOrOff("MaxHealth", c.MaxHealth, maxHealth),
		within("Transmissions.Factor", c.Transmissions.Factor, 1, MaxTransmissions),
		within("Transmissions.Base", c.Transmissions.Base, Base10, BaseE),
		within("Transmissions.Least", c.Transmissions.Least, 0, MaxTransmissions),
		within("Members", c.Members, 1, 1<<30),
		within("ForgetAfter", c.keepTime(), c.Period, maxKeepTime),
		within("LeaveTimeout", c.LeaveTimeout, time.Millisecond, day),
		within("MaxPacket", c.MaxPacket, 64, maxDatagram),
		within("MaxReceive", c.MaxReceive, 64, maxDatagram),
		within("MaxMembers", c.MaxMembers, 1, 1<<30),
		within("MaxTombstones", c.MaxTombstones, 1, 1<<30),
		within("MaxNewMembers", c.MaxNewMembers, 1, 1<<30),
		within("MaxRelays", c.MaxRelays, 1, 1<<16),
		within("MaxBroadcasts", c.MaxBroadcasts, 1, 1<<20),
	} {
		if check != nil {
			return check
		}
	}
	if err := timeOrOff("LongestPause", c.LongestPause, time.Millisecond); err != nil {
		return err
	}
	if err := timeOrOff("RestartGrace", c.RestartGrace, time.Nanosecond); err != nil {
		return err
	}
	if err := timeOrOff("StallLimit", c.StallLimit, 100*time.Microsecond); err != nil {
		return err
	}
	return timeOrOff("DeafLimit", c.DeafLimit, time.Millisecond)
}

func within[T int | time.Duration | LogBase](field string, value, least, most T) error {
	if value < least || value > most {
		return &ConfigError{field, fmt.Sprintf("from %v to %v, not %v", least, most, value)}
	}
	return nil
}

func timeOrOff(field string, value, least time.Duration) error {
	if value == Off {
		return nil
	}
	return within(field, value, least, 24*time.Hour)
}

func countOrOff(field string, value, most int) error {
	if value != Off && (value < 1 || value > most) {
		return &ConfigError{field, fmt.Sprintf("from 1 to %d, or Off, not %d", most, value)}
	}
	return nil
}

func periodic(field string, t Task) error {
	if t.Every == Off {
		return nil
	}
	if err := within(field+".Every", t.Every, time.Millisecond, 24*time.Hour); err != nil {
		return err
	}
	return within(field+".Num", t.Num, 1, 64)
}
