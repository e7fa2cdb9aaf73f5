package absence

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/internal/node/peer"
	"github.com/selkie-go/selkie/swim"
)

// A rig runs a checker on a loop that the test drives. Its core sends no probes, so only the
// checker changes the members. They are called a, b, c and so on.
type rig struct {
	*Checker
	t   *testing.T
	tap *parttest.Tap
	ids map[rune]swim.ID

	hasList   bool
	wallAhead time.Duration
	// fates has what each witness says about the members. One that is not listed does not answer.
	fates map[rune]map[rune]fate

	asked     string // These witnesses were asked, in this order.
	unlisted  map[swim.ID]bool
	disowned  map[swim.ID]bool
	seedCalls int
}

// withRig runs a test with a node that knows some members, and has the member list.
func withRig(t *testing.T, members string, test func(*rig)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		l := parttest.IdleLoop(t)
		parttest.StopAtEnd(t, l)
		r := &rig{
			t: t, tap: &parttest.Tap{Loop: l}, ids: make(map[rune]swim.ID), hasList: true,
			fates: make(map[rune]map[rune]fate), unlisted: make(map[swim.ID]bool), disowned: make(map[swim.ID]bool),
		}
		datagrams := link.NewDatagrams(r.tap, link.Plain(), l.Log())
		client := peer.NewClient(peer.Config{Loop: l, Datagrams: datagrams, Streams: parttest.NewStreams(l, r.tap)})
		began := time.Now()
		r.Checker = NewChecker(Config{
			Loop: l, Client: client, Call: r.call,
			Now:      func() time.Time { return time.Now().Add(r.wallAhead) },
			HasList:  func() bool { return r.hasList },
			Since:    func(at swim.Addr) (time.Time, bool) { return began, l.IsKnown(at) },
			Unlist:   func(ids []swim.ID) { mark(r.unlisted, ids) },
			Disown:   func(ids []swim.ID) { mark(r.disowned, ids) },
			AskSeeds: func() { r.seedCalls++ },
		})
		for _, name := range members {
			r.ids[name] = idOf(t, name, began.Add(-time.Hour))
			parttest.Learn(t, l, parttest.Alive(r.ids[name]))
		}
		l.Outbox().Reset()
		test(r)
	})
}

func mark(set map[swim.ID]bool, ids []swim.ID) {
	for _, id := range ids {
		set[id] = true
	}
}

func idOf(t *testing.T, name rune, started time.Time) swim.ID {
	return parttest.WithGeneration(parttest.NumberedID(t, int(name)), loop.Compact.Generation(started))
}

func (r *rig) nameOf(id swim.ID) rune {
	for name, known := range r.ids {
		if known.Addr() == id.Addr() {
			return name
		}
	}
	return '?'
}

func (r *rig) call(_ context.Context, to swim.ID, call []byte, _ int) (answer []byte, err error) {
	r.asked += string(r.nameOf(to))
	fates, answers := r.fates[r.nameOf(to)]
	if !answers {
		return nil, errors.New("no answer")
	}
	q, err := readQuestion(call)
	for _, id := range q.ids {
		answer = fateReport{fate: fates[r.nameOf(id)]}.append(answer)
	}
	return answer, err
}

// hear lets members send a packet, which confirms them and makes them witnesses.
func (r *rig) hear(names string) {
	for _, name := range names {
		parttest.Learn(r.t, r.loop, parttest.Alive(r.ids[name]))
		r.Heard(r.ids[name])
	}
	r.loop.WakeWaiters()
}

// restart replaces members by processes that have just started, as after a power cut.
func (r *rig) restart(names string) {
	for _, name := range names {
		r.ids[name] = idOf(r.t, name, time.Now())
	}
	r.hear(names)
}

// run lets time pass, and wakes the checker as a loop would.
func (r *rig) run(d time.Duration) {
	const step = 100 * time.Millisecond
	for ; d > 0; d -= step {
		parttest.RunCalls(r.loop, step)
		r.Wake()
		r.loop.WakeWaiters()
	}
}

// freeze lets time pass without waking the checker.
func (r *rig) freeze(d time.Duration) { time.Sleep(d) }

// want checks the states of the members, such as "a:alive b:doubted c:down". A member that has left
// is "left" if it stays listed, and "forgotten" otherwise.
func (r *rig) want(states string) {
	r.t.Helper()
	doubted := make(map[swim.ID]bool)
	for m := range r.core.Doubted() {
		doubted[m.ID] = true
	}
	var got []string
	for state := range strings.FieldsSeq(states) {
		name := rune(state[0])
		m, _ := r.core.Member(r.ids[name].Addr())
		word := m.State.String()
		switch {
		case doubted[m.ID]:
			word = "doubted"
		case r.unlisted[m.ID]:
			word = "forgotten"
		}
		got = append(got, fmt.Sprintf("%c:%s", name, word))
	}
	assert.Equal(r.t, "the members", strings.Join(got, " "), states)
}

func (r *rig) wantOver(want bool) {
	r.t.Helper()
	assert.Equal(r.t, "the inquiry is over", r.inquiry == nil, want)
}

func (r *rig) wantPending(want bool) {
	r.t.Helper()
	assert.Equal(r.t, "the node waits for the inquiry", r.IsPending(), want)
}
