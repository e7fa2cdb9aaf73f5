package pathcheck

import (
	"context"
	"encoding/binary"
	"errors"
	"net/netip"
	"sync"
	"syscall"
	"time"

	"github.com/selkie-go/selkie/internal/chans"
	"github.com/selkie-go/selkie/internal/inspect"
	"github.com/selkie-go/selkie/internal/node/identity"
	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/internal/node/pathcheck/reach"
	"github.com/selkie-go/selkie/internal/node/peer"
	"github.com/selkie-go/selkie/swim"
)

// tester tries the paths between this node and another one, for either of them. Its methods wait,
// and may be called concurrently, unless they say that the loop calls them.
type tester struct {
	env         *loop.Env
	core        loop.Records
	requests    *peer.Client
	features    *peer.Features
	apart       link.Refuser  // apart sends from another port. It is nil if the transport cannot.
	timeout     time.Duration // timeout limits one test of a short path.
	streamTries int
	wasOurs     func(generation uint64) bool // wasOurs may be called only on the loop.
	suspect     func(swim.ID)                // suspect asks for a check with a member, and may be called only on the loop.

	serving []swim.ID // serving has the members that we are testing at their request. The loop owns it.
}

const (
	// trialTime is the shortest timeout. It lets TCP repeat a lost segment.
	trialTime = 2 * time.Second
	// handshakeTrialTime replaces trialTime on a TCP-only transport. A stream is tried only once
	// there, because more handshakes would overload the members in a mass join.
	handshakeTrialTime = 5 * time.Second
	// A path is tried several times within the timeout, so that loss does not look like a firewall.
	datagramTries, streamTries = 8, 5
)

func (t *tester) timeoutFor(member swim.ID) time.Duration {
	return max(t.timeout, t.requests.RoundTrips().StreamTime(member)*3/2)
}

// connectTime returns how long a connection may take to open. It needs one of the three round trips
// of a stream, unless it includes the handshake of the transport.
func (t *tester) connectTime(member swim.ID) time.Duration {
	if !t.requests.HasSecondWay() {
		return t.timeoutFor(member)
	}
	return max(t.timeout, 2*t.requests.RoundTrips().RetryAfter(member))
}

// A block is a sign of a firewall for TCP. In a trial, it is a connection that does not open
// although a datagram is answered promptly. Both take one round trip, so neither a full link nor a
// busy machine explains that.
type block uint8

const (
	noBlock       block = iota
	incomingBlock       // Connections from other members are blocked.
	outgoingBlock       // Our connections are blocked, and perhaps incoming connections too.
)

// blockOf returns the block that a trial shows, if its datagram was answered promptly.
func blockOf(t reach.Trial) block {
	didNotOpen := func(p reach.Path) bool { return t.Outcomes[p] == reach.Silent || t.Outcomes[p] == reach.Refused }
	switch {
	case didNotOpen(reach.Dial):
		return outgoingBlock
	case didNotOpen(reach.DialIn):
		return incomingBlock
	}
	return noBlock
}

// run tries all paths with a witness. If our stream is not expected to open, the witness is asked
// without waiting for it.
func (t *tester) run(self swim.ID, w reach.Witness, expected block) (trial reach.Trial, found block) {
	trial.Witness = w
	isPrompt := false
	if w.ID.Addr() == self.Addr() { // The witness advertises the same address as we do.
		trial.Outcomes[reach.Echo] = reach.Misled
		trial.Outcomes[reach.Dial] = reach.Misled
	} else {
		contacts := make(chan contact, 2)
		dialled := make(chan struct{})
		t.env.Go(func() {
			c := t.echo(w.ID)
			if expected != outgoingBlock {
				t.awaitDial(w.ID, dialled)
			}
			contacts <- c
		})
		t.env.Go(func() {
			contacts <- t.dial(self, w.ID.Addr().AddrPort(), w.ID)
			close(dialled)
		})
		for range cap(contacts) { // The first path that works carries the question, and the second path is the fallback.
			c := <-contacts
			trial.Outcomes[c.path] = c.outcome
			isPrompt = isPrompt || c.isPrompt
			t.askBack(self, c, &trial)
		}
	}
	if !trial.HasAnswered && w.Seed.IsValid() {
		t.askBack(self, t.dial(self, w.Seed, swim.ID{}), &trial)
		if trial.ID.Addr() != w.ID.Addr() { // A load balancer has chosen another member.
			trial.Outcomes[reach.Echo] = reach.Untried
			trial.Outcomes[reach.Dial] = reach.Untried
		}
	}
	if isPrompt {
		found = blockOf(trial)
	}
	return trial, found
}

// awaitDial gives a stream the time to open, so that it carries the question. A witness ignores a
// question in a datagram unless it has reached us, which few members of a large cluster have just
// after we joined.
func (t *tester) awaitDial(witness swim.ID, dialled <-chan struct{}) {
	select {
	case <-dialled:
	case <-time.After(t.requests.RoundTrips().StreamTime(witness)):
	}
}

// survey tests a stream and a maximum-size datagram to a member. A failed stream schedules a
// connectivity check.
func (t *tester) survey(to swim.ID) (p inspect.Paths) {
	r := t.requests
	var self swim.ID
	var size int
	err := t.env.Do(func() {
		self = t.core.Self().ID
		size = t.core.Config().MaxPacket
	})
	if err != nil {
		return p
	}
	var all sync.WaitGroup
	all.Go(func() {
		_, ok := t.repeat(link.KindPing, to, t.timeoutFor(to), func(number uint64) []byte {
			body := r.AppendRequest(nil, to, number, t.features.AppendOurs(nil))
			return append(body, make([]byte, max(0, size-len(link.AppendMessage(nil, link.KindPing, self, to))-len(body)))...)
		})
		if !ok {
			p.Large = size + r.Datagrams().Overhead()
		}
	})
	outcome := t.dial(self, to.Addr().AddrPort(), to).outcome
	if p.IsStreamUntried = outcome == reach.Untried; outcome.Fails() {
		p.Stream = outcome.String()
		t.env.DoIfOpen(func() { t.suspect(to) })
	}
	all.Wait()
	return p
}

// A contact is the result of asking who is at an address.
type contact struct {
	path     reach.Path // path is Echo or Dial.
	outcome  reach.Outcome
	member   swim.ID
	stream   netip.AddrPort // stream is the address that was dialled.
	isPrompt bool           // A datagram was answered in half of the least time that a connection has to open.
}

// echo asks in datagrams who is at the address of a member.
func (t *tester) echo(id swim.ID) contact {
	to, _ := identity.At(id.Addr().AddrPort(), 0) // Generation 0 also matches a member that has restarted.
	began := time.Now()
	answer, ok := t.repeat(link.KindWho, to, t.timeoutFor(to), func(number uint64) []byte { return binary.BigEndian.AppendUint64(nil, number) })
	switch {
	case !ok:
		return contact{path: reach.Echo, outcome: reach.Silent}
	case answer.From.Addr() != id.Addr():
		return contact{path: reach.Echo, outcome: reach.Misled}
	}
	isPrompt := t.requests.HasSecondWay() && time.Since(began) <= t.timeout/2
	return contact{path: reach.Echo, outcome: reach.Works, member: answer.From, isPrompt: isPrompt}
}

// repeat sends a message until it is answered, or the time is over.
func (t *tester) repeat(kind link.Kind, to swim.ID, most time.Duration, body func(number uint64) []byte) (answer peer.Reply, ok bool) {
	tries := min(datagramTries, max(1, int(most/t.requests.RoundTrips().RetryAfter(to))))
	answer, err := t.requests.Repeat(t.env.Context(), to, peer.Evenly(tries, most), func(number uint64) error {
		t.requests.Send(kind, to, body(number))
		return nil
	})
	return answer, err == nil
}

// dial asks over new streams who is at an address. Any other member will do if want is zero.
func (t *tester) dial(self swim.ID, at netip.AddrPort, want swim.ID) contact {
	if t.requests.Streams() == nil {
		return contact{path: reach.Dial}
	}
	to, _ := identity.At(at, 0)
	timeout := t.timeoutFor(to)
	pause := max(timeout/time.Duration(t.streamTries), t.requests.RoundTrips().StreamTime(to))
	ctx, cancel := context.WithTimeout(t.env.Context(), timeout)
	defer cancel()
	connecting, stop := context.WithTimeout(ctx, t.connectTime(to))
	defer stop()
	results := make([]contact, t.streamTries)
	var all sync.WaitGroup
	for i := 0; i < t.streamTries && connecting.Err() == nil; i++ {
		all.Go(func() {
			if results[i] = t.dialOnce(ctx, connecting, self, at, want); results[i].outcome == reach.Works {
				cancel()
			}
		})
		if i == t.streamTries-1 {
			break
		}
		_ = chans.Sleep(connecting, pause) // The loop ends with the context.
	}
	all.Wait()
	best := contact{path: reach.Dial}
	for _, c := range results {
		if c.outcome == reach.Works {
			return c
		}
		best.outcome = max(best.outcome, c.outcome) // The highest outcome belongs to the try that got furthest.
	}
	return best
}

// dialOnce asks over one stream, whose connection has to open before connecting ends.
func (t *tester) dialOnce(ctx, connecting context.Context, self swim.ID, at netip.AddrPort, want swim.ID) contact {
	c := contact{path: reach.Dial, outcome: reach.Unanswered, stream: at}
	to, _ := identity.At(at, 0)
	question := t.features.AppendOurs(link.AppendMessage(nil, link.KindWho, self, to))
	err := t.requests.Streams().AskAddressWithin(ctx, connecting, at, question, func(m link.Message) error {
		c.outcome = reach.Works
		c.member = m.From
		if m.From == self || (want != (swim.ID{}) && m.From.Addr() != want.Addr()) {
			c.outcome = reach.Misled
		}
		return nil
	})
	switch _, isUnconnected := errors.AsType[*link.DialError](err); {
	case !isUnconnected:
		return c // The outcome in c covers any other error.
	case errors.Is(err, syscall.ECONNREFUSED):
		return contact{outcome: reach.Refused}
	}
	return contact{outcome: reach.Silent}
}

// askBack asks a member that has answered to test the paths back to us, unless it already has. It
// asks over the path of c.
func (t *tester) askBack(self swim.ID, c contact, trial *reach.Trial) {
	if c.outcome != reach.Works || trial.Outcomes[reach.DatagramsIn] != reach.Untried {
		return
	}
	r := t.requests
	trial.ID = c.member
	trial.HasAnswered = true
	timeout := t.timeoutFor(c.member)
	ctx, cancel := context.WithTimeout(t.env.Context(), 2*timeout)
	defer cancel()
	if c.path == reach.Echo {
		err := t.features.Greet(ctx, c.member)
		if err != nil {
			return
		}
	}
	arrived := make(chan peer.Reply, 1)
	question := reach.Question{Token: r.Expect(c.member, arrived), Dial: r.Streams() != nil, Complains: trial.HasFailed}
	defer r.Forget(question.Token)
	late := time.After(timeout)
	answer, ok := reach.ReadAnswer(t.ask(ctx, self, c, question))
	if !ok {
		return
	}
	if answer.Dial == reach.Works {
		t.env.DoIfOpen(func() {
			if !t.wasOurs(answer.Generation) {
				answer.Dial = reach.Misled
			}
		})
	}
	trial.Outcomes[reach.DatagramsIn] = reach.Works
	trial.Outcomes[reach.DialIn] = answer.Dial
	trial.Seen = answer.Seen
	if len(arrived) > 0 {
		return
	}
	select {
	case <-arrived:
	case <-late:
		trial.Outcomes[reach.DatagramsIn] = reach.Silent
	case <-t.env.Context().Done():
	}
}

// ask returns the answer to a question, without its number. It is empty if none came.
func (t *tester) ask(ctx context.Context, self swim.ID, c contact, q reach.Question) (answer []byte) {
	if c.path == reach.Echo {
		reply, _ := t.repeat(link.KindTrial, c.member, 2*t.timeoutFor(c.member), func(number uint64) []byte {
			q.Number = number
			return q.Append(nil)
		})
		return reply.Body
	}
	question := q.Append(link.AppendMessage(nil, link.KindTrial, self, c.member))
	err := t.requests.Streams().AskAddress(ctx, c.stream, question, func(m link.Message) error {
		if m.From == c.member && len(m.Body) >= 8 {
			answer = m.Body[8:]
		}
		return nil
	})
	t.env.LogDropped(err)
	return answer
}
