package foca_test

import (
	"encoding/binary"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/selkie-go/selkie/foca"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/swim/swimtest"
)

// These tests drive cores as the programs do that are ported from foca.

func inBothFormats(t *testing.T, test func(w *world)) {
	t.Helper()
	t.Run("own", func(t *testing.T) { test(&world{t: t, codec: ownFormat}) })
	t.Run("foca", func(t *testing.T) { test(&world{t: t, codec: focaFormat}) })
}

func (w *world) wantActive(want int, hosts ...byte) {
	w.t.Helper()
	for _, host := range hosts {
		assert.Equal(w.t, fmt.Sprint("the peers of host ", host), w.members[host].NumActive(), want)
	}
}

// Rule 1.9.
func TestReplacementWhoseIdentityTiesJoinsAndHarmsNobody(t *testing.T) {
	for _, pause := range []time.Duration{0, 30 * time.Second} {
		inBothFormats(t, func(w *world) {
			w.cluster(5, 0)
			w.members[5] = nil
			w.run(pause)
			w.start(peer{5, 'b', 0}, 1)
			w.run(3 * time.Second)
			w.wantActive(4, 1, 5)
			w.run(2 * time.Minute)
			for host := byte(1); host <= 4; host++ {
				assert.Equal(w.t, "renewals of a healthy member", w.members[host].count(swim.NotifyRejoin, host), 0)
				w.wantActive(4, host)
			}
		})
	}
	swimtest.Identity(t, peer{5, 'a', 0}, peer{5, 'b', 0})
}

// Rule 1.9.
func TestIdentityThatTiesAndCannotRenewLearnsWhy(t *testing.T) {
	w := &world{t: t, codec: ownFormat}
	w.cluster(3, 0)
	m := w.start(peer{3, fixedName, 0}, 1)
	w.run(time.Minute)
	assert.Equal(t, "notifications", len(m.told), 2)
	assert.Equal(t, "the first", m.told[0].Kind, swim.NotifyConflict)
	assert.Equal(t, "its cause", m.told[0].Old, peer{3, 'a', 0})
	assert.Equal(t, "the second", m.told[1].Kind, swim.NotifyDefunct)
	assert.Equal(t, "the conflicts", m.Stats().Conflicts, 1)
}

// Rule 2.4.
func TestEachReplacementKeepsItsOwnName(t *testing.T) {
	inBothFormats(t, func(w *world) {
		w.cluster(3, 0)
		for _, name := range []byte("bcd") {
			w.start(peer{3, name, 0}, 1)
			w.run(time.Minute)
			known, _ := w.members[2].Member(3)
			assert.Equal(w.t, "the name", known.ID.name, name)
			w.wantActive(2, 2, 3)
		}
	})
}

// Rule 6.9.
func TestRestartedSeedIsFoundAfterAnnounce(t *testing.T) {
	for _, test := range []struct {
		leaves bool
		pause  time.Duration
		next   peer
	}{
		{false, 0, peer{1, 'a', 2000}},
		{false, time.Minute, peer{1, 'a', 0}},
		{false, time.Minute, peer{1, 'b', 1000}},
		{true, time.Minute, peer{1, 'a', 2000}},
	} {
		inBothFormats(t, func(w *world) {
			w.cluster(5, 1000)
			if test.leaves {
				w.must(w.members[1].Leave(w.members[1].out))
				w.run(2 * time.Second)
			}
			w.members[1] = nil
			w.run(test.pause)
			w.start(test.next, 0)
			w.start(peer{6, 'a', 0}, 1)
			w.run(2 * time.Minute)
			w.wantActive(5, 1, 2, 6)
		})
	}
}

// Rule 6.9.
func TestSeveralSeedsAreFoundAfterARestart(t *testing.T) {
	for name, restart := range map[string]func(*world){
		"together": func(w *world) {
			w.start(peer{1, 'a', 2000}, 2)
			w.start(peer{2, 'a', 2000}, 1)
			w.run(2 * time.Minute)
			w.wantActive(5, 1, 2, 6)
		},
		"while the other is dead": func(w *world) {
			w.members[2] = nil
			w.start(peer{1, 'a', 2000}, 2)
			w.run(2 * time.Minute)
			w.wantActive(4, 1, 6)
		},
	} {
		t.Run(name, func(t *testing.T) {
			inBothFormats(t, func(w *world) {
				w.cluster(6, 1000)
				for host := byte(1); host <= 6; host++ {
					if m := w.members[host]; host != 2 {
						w.must(m.Announce(peer{host: 2}, m.out))
					}
				}
				restart(w)
			})
		})
	}
}

// Rule 6.9.
func TestAnnouncedSeedCountsAlthoughItWasKnown(t *testing.T) {
	inBothFormats(t, func(w *world) {
		w.start(peer{1, 'a', 1000}, 0)
		m := w.start(peer{2, 'a', 1000}, 0)
		w.must(m.Apply(w.members[1].State(), false, m.out))
		w.must(m.Announce(peer{1, 0, 0}, m.out))
		w.run(time.Minute)
		w.start(peer{1, 'b', 2000}, 9)
		w.run(2 * time.Minute)
		w.wantActive(1, 1, 2)
	})
}

// Rules 6.4 and 6.9.
func TestAnotherClusterMayReuseAnAddress(t *testing.T) {
	for name, reuse := range map[string]func(*world){
		"a founder takes that of a member": func(w *world) { w.start(peer{3, 'x', 1000}, 0) },
		"a founder takes that of the seed, and the owners set their seeds": func(w *world) {
			for _, m := range w.members[2:4] {
				w.must(m.SetSeeds(nil, m.out))
			}
			w.start(peer{1, 'x', 2000}, 0)
		},
		"a founder takes that of a forgotten seed": func(w *world) {
			for _, m := range w.members[2:4] {
				cfg := m.Config()
				cfg.ForgetAfter = 2 * time.Minute
				w.must(m.Configure(cfg, m.out))
			}
			w.members[1] = nil
			w.run(5 * time.Minute)
			w.start(peer{1, 'x', 2000}, 0)
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := &world{t: t, codec: ownFormat}
			w.cluster(3, 1000)
			reuse(w)
			w.run(5 * time.Minute)
			w.wantActive(1, 2)
		})
	}
}

// Rule 13.2.
func TestDoubtedDeadMemberIsNoNews(t *testing.T) {
	for seed := range long.Pick[uint64](2, 20) {
		inBothFormats(t, func(w *world) {
			w.seed = seed
			w.cluster(5, 1000)
			saved := w.members[5].save()
			w.members[5] = nil
			w.run(time.Minute)
			w.members[4] = nil
			w.run(time.Minute)
			recent := w.start(peer{6, 'a', 1000}, 1)
			w.run(time.Minute)
			m := w.start(peer{5, 'a', 2000}, 1)
			w.must(m.Apply(slices.Values(saved), false, m.out))
			m.Doubt(m.out)
			w.run(time.Minute)
			assert.Equal(w.t, "reports of the dead member", recent.count(swim.NotifyUp, 4), 0)
		})
	}
}

// Rule 5.5.
func TestPayloadThatTheHandlerCallsNewIsSpread(t *testing.T) {
	inBothFormats(t, func(w *world) {
		w.cluster(5, 1000)
		m := w.members[2]
		for value := byte(1); value <= 2; value++ {
			_, err := m.AddBroadcast([]byte{'k', value}, m.out)
			w.must(err)
			w.run(500 * time.Millisecond)
		}
		w.run(time.Minute)
		assert.Equal(w.t, "the value at another member", w.members[4].values['k'], 2)
	})
}

// A peer is an identity as public users of foca write it: an address, a name, and a counter that
// alone decides which of two is the later one.
type peer struct {
	host  byte
	name  byte
	count uint32
}

func (p peer) Addr() byte               { return p.host }
func (p peer) Supersedes(old peer) bool { return p.count > old.count }
func (p peer) Renew() (peer, bool) {
	p.count++
	return p, p.name != fixedName
}

// fixedName is the name of a peer that cannot renew.
const fixedName = 'f'

func appendPeer(b []byte, p peer) []byte {
	return binary.BigEndian.AppendUint32(append(b, p.host, p.name), p.count)
}

func parsePeer(b []byte) (peer, int, error) {
	if len(b) < 6 {
		return peer{}, 0, io.ErrUnexpectedEOF
	}
	return peer{b[0], b[1], binary.BigEndian.Uint32(b[2:])}, 6, nil
}

var (
	ownFormat  = swim.Plain(appendPeer, parsePeer, 6)
	focaFormat = foca.Codec(appendPeer, parsePeer, 6, foca.FormatPostcard)
)

// A world runs cores in virtual time, in steps of 5 ms. A packet takes one step.
type world struct {
	t       *testing.T
	codec   swim.Codec[peer]
	seed    uint64
	now     swim.Instant
	members [16]*member // by host; nil if nothing runs there
}

// A member is also the handler of its payloads, which have a key, a serial number and nothing else.
type member struct {
	*swim.Core[peer, byte]
	out    *swim.Outbox[peer]
	told   []swim.Notification[peer]
	values map[byte]byte
}

// Receive passes on each value that is newer than ours. Its key has no version: a payload is to
// replace the queued one of the same name.
func (m *member) Receive(item []byte, _ peer) (swim.Key, bool, error) {
	isNew := item[1] > m.values[item[0]]
	if isNew {
		m.values[item[0]] = item[1]
	}
	return swim.Key{Name: string(item[:1])}, isNew, nil
}

func (m *member) Wants(swim.Member[peer]) bool { return true }

func (w *world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

// start starts a process. Unless seed is 0, it announces itself to whoever runs at that host.
func (w *world) start(id peer, seed byte) *member {
	m := &member{out: swim.NewOutbox[peer](func() swim.Instant { return w.now }), values: map[byte]byte{}}
	var err error
	m.Core, err = swim.NewWithHandler(id, swim.LAN(6), w.codec, rand.New(rand.NewPCG(w.seed, uint64(w.now)+uint64(id.host))), m)
	w.must(err)
	w.members[id.host] = m
	if seed != 0 {
		w.must(m.Announce(peer{host: seed}, m.out))
	}
	return m
}

// cluster starts the hosts 1 to n with the same counter. The first is the seed of the others.
func (w *world) cluster(n byte, count uint32) {
	w.start(peer{1, 'a', count}, 0)
	for host := byte(2); host <= n; host++ {
		w.start(peer{host, 'a', count}, 1)
		w.run(100 * time.Millisecond)
	}
	w.run(20 * time.Second)
	if got := w.members[n].NumActive(); got != int(n)-1 {
		w.t.Fatalf("set-up: %d others are active", got)
	}
}

func (w *world) run(d time.Duration) {
	for end := w.now.Add(d); w.now < end; {
		w.now = w.now.Add(5 * time.Millisecond)
		var packets []swim.Datagram[peer]
		for _, m := range w.members {
			if m != nil {
				for _, p := range m.out.Packets {
					packets = append(packets, swim.Datagram[peer]{To: p.To, Data: slices.Clone(p.Data)})
				}
				m.told = append(m.told, m.out.Notifications...)
				m.out.Reset()
			}
		}
		for _, p := range packets {
			if m := w.members[p.To.host]; m != nil {
				_ = m.HandleData(p.Data, m.out)
			}
		}
		for _, m := range w.members {
			if m != nil {
				for event := range m.out.Due() {
					_ = m.HandleTimer(event, m.out)
				}
			}
		}
	}
}

// count returns how many notifications of a kind the member has had about a host.
func (m *member) count(kind swim.NotificationKind, host byte) (n int) {
	for _, note := range m.told {
		if note.Kind == kind && note.Member.ID.host == host {
			n++
		}
	}
	return n
}

// save returns what the member would write to its disk.
func (m *member) save() (saved []swim.Update[peer]) {
	for u := range m.State() {
		u.By = slices.Clone(u.By)
		saved = append(saved, u)
	}
	return saved
}
