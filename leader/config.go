package leader

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/selkie-go/selkie/leader/internal/store"
	"github.com/selkie-go/selkie/leader/internal/voter"
	"github.com/selkie-go/selkie/leader/internal/wire"
)

// Config has the settings of one member. The zero value is a member that can hold leases and never
// votes.
type Config struct {
	// Dir is the directory in which a voter keeps Raft's log. It is created if it does not exist.
	// Never copy it or restore it from a backup; a voter that has lost it is replaced
	// automatically. A member without Dir never votes.
	Dir string

	// Voters are the names of the 1, 3 or 5 members that vote, as in [selkie.Config]. Each of them
	// needs the same list and a Dir. They create the group when all of them are present, and no
	// other member ever votes.
	//
	// If Voters is empty, somebody must call [Group.Found] once. After that, any member with a Dir
	// may replace a voter that is missing.
	Voters []string

	// TTL is how long the leases of this member outlive it, from 3 to 30 s. If zero, 5 s. A holder
	// keeps its lease through an interruption of up to 0.7 TTL, and an election among the voters
	// takes one to two seconds.
	TTL time.Duration

	// Logger receives the changes of the voters, the problems, and what happens to the leases of
	// [Group.Lead]. If nil, nothing is logged.
	Logger *slog.Logger
}

func (c Config) withDefaults() Config {
	c.TTL = cmp.Or(c.TTL, 5*time.Second)
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	return c
}

func (c Config) check(self string) error {
	if err := wire.CheckTTL(c.TTL); err != nil {
		return err
	}
	if len(c.Voters) == 0 {
		return nil
	}
	for i, name := range c.Voters {
		if name == "" || wire.Shorten(name) != name {
			return fmt.Errorf("the name of a voter must be 1 to %d bytes of UTF-8, unlike %.140q", wire.MaxName, name)
		}
		if slices.Contains(c.Voters[:i], name) {
			return fmt.Errorf("the list of voters has %q twice", name)
		}
	}
	if c.Dir == "" && slices.Contains(c.Voters, self) {
		return fmt.Errorf("this member, %q, is in the list of voters and needs a directory", self)
	}
	return wire.CheckSize(len(c.Voters))
}

// CheckDir returns the error with which [Start] would refuse the directory because it belongs to
// another listed voter. It reads a copy, so it works while the voter runs, and before the node has
// joined.
func (c Config) CheckDir(name string) error {
	id := store.Peek(c.Dir)
	if len(c.Voters) > 0 && id.Group != 0 && id.Name != wire.Shorten(name) {
		return fmt.Errorf("%s: %w", c.Dir, voter.ForeignError(id.Name))
	}
	return nil
}

func (c Config) mayVote(self string) bool {
	return c.Dir != "" && (len(c.Voters) == 0 || slices.Contains(c.Voters, self))
}

// A machine has the dependencies that tests replace: the clocks, the disk, [voter.Config.Horizon]
// and the voter itself.
type machine struct {
	now, wall func() time.Time
	disk      store.Disk
	horizon   time.Duration
	newVoter  func(voter.Config) (participant, error)
}

// A participant is a [voter.Voter] or, in the tests of upgrades, the voter of an earlier release.
type participant interface {
	Run(ctx context.Context)
	Report() voter.Report
	Leave(ctx context.Context)
}

func newVoter(cfg voter.Config) (participant, error) { return voter.New(cfg) }

var realMachine = machine{
	now:      time.Now,
	wall:     func() time.Time { return time.Now().Round(0) },
	disk:     store.Disk{BeforeWrite: func() error { return nil }},
	horizon:  10 * time.Minute,
	newVoter: newVoter,
}

// An instant is a reading of both clocks. The monotonic one may stop while the machine is
// suspended, and the wall clock may be set back, so a holder trusts whichever says that more time
// has passed.
type instant struct {
	monotonic, wall time.Time
}

func (m machine) instant() instant { return instant{m.now(), m.wall()} }

func (m machine) since(i instant) time.Duration {
	return max(m.now().Sub(i.monotonic), m.wall().Sub(i.wall))
}

// A timing derives the intervals of a holder from its TTL.
type timing struct {
	ttl time.Duration
}

// validity is how long a holder trusts a grant or renewal, from when it sent the request. The
// voters wait a full TTL from a later moment. The difference covers a holder's clock that is 10 %
// slow and a voter's that is 10 % fast.
func (t timing) validity() time.Duration { return t.ttl * 8 / 10 }

func (t timing) renewal() time.Duration { return t.ttl / 10 }

// spacing is how long an on-schedule renewal by TryAcquire may wait to be batched with other
// renewals.
func (t timing) spacing() time.Duration { return t.ttl / 25 }

// requestTimeout is how long one request may take. With slower answers a lease could not be kept
// anyway.
func (t timing) requestTimeout() time.Duration { return t.validity() / 2 }
