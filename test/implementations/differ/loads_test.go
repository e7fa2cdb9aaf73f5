package differ

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// A load is what programs do during a step. Only what survivors tell each other has to arrive, and
// the last broadcast of a member that leaves.
type load string

const (
	idle       load = "no calls"
	updates    load = "overlapping calls of UpdateNode"
	messages   load = "messages"
	broadcasts load = "broadcasts"
	backlog    load = "a backlog of slow messages"
	joins      load = "calls of Join"
)

var loads = []load{idle, updates, messages, broadcasts, backlog, joins}

// mostUpdaters is how many members call UpdateNode. All but the last call of each are replaced, and
// succeed.
const mostUpdaters = 3

// The load of broadcasts has so many senders at most, and so many broadcasts of each.
const mostSpreaders, rumoursOfEach = 3, 10

func (r *round) work() {
	last := r.survivors[len(r.survivors)-1]
	switch r.load {
	case idle:
	case updates:
		r.eachOf(r.survivors[:min(mostUpdaters, len(r.survivors))], r.update)
	case messages:
		r.eachOf(r.survivors, r.write)
	case broadcasts:
		r.eachOf(r.survivors[:min(mostSpreaders, len(r.survivors))], r.spread)
	case backlog:
		r.do(func() { r.swamp(r.survivors[0], r.victims[0]) })
		r.swamp(last, r.survivors[0])
	case joins:
		r.eachOf(r.survivors[1:], r.enter)
	}
}

func (r *round) update(p *process) {
	var version uint32
	for range 6 {
		r.locked(func() { p.meta.version++; version = p.meta.version })
		r.do(func() { r.call(r.timeout, func() error { return p.UpdateNode(r.timeout) }) })
		pass(r.pace.gossip / 2)
	}
	for _, other := range without(r.survivors, p) {
		r.expect(lostMetadata, lateMetadata, time.Now(), func() bool { return other.view[p.name].version == version })
	}
}

// word returns a message that no other step or sender has.
func (r *round) word(prefix string, from *process, n int) string {
	return fmt.Sprintf("%s%p %s %d", prefix, r, from.name, n)
}

func (r *round) expectAt(to *process, message string, lost, late measure) {
	r.expect(lost, late, time.Now(), func() bool { return to.got[message] })
}

// write sends datagrams and streams in turn.
func (r *round) write(p *process) {
	to := r.survivors[(p.index+1)%len(r.survivors)]
	for n := range 10 {
		message, send := r.word("", p, n), p.send
		if n%2 == 1 {
			send = p.sendReliable
		}
		r.expectAt(to, message, lostMessages, lateMessage)
		r.do(func() { r.call(0, func() error { return send(to, []byte(message)) }) })
		pass(r.pace.gossip)
	}
}

func (r *round) spread(p *process) {
	all := make([]string, rumoursOfEach)
	for n := range all {
		all[n] = r.word(rumour, p, n) + strings.Repeat(".", 12*n)
	}
	for _, to := range without(r.survivors, p) {
		r.expect(leftOut, lateBroadcast, time.Now(), func() bool { return slices.ContainsFunc(all, func(m string) bool { return to.got[m] }) })
	}
	for _, message := range all {
		for _, to := range without(r.survivors, p) {
			r.expectAt(to, message, lostBroadcasts, lateBroadcast)
		}
		r.locked(func() { p.got[message] = true })
		p.broadcast(message)
		pass(r.pace.gossip / 4)
	}
}

// swamp gives a member work for 20 probe intervals, or what the transport carries in two.
func (r *round) swamp(from, to *process) {
	count := min(400, int(2*r.pace.probe/max(r.plan.link.write, 1)))
	for n := range count {
		message := r.word(chore, from, n)
		if to == r.survivors[0] {
			r.expectAt(to, message, lostMessages, lateMessage)
		}
		from.send(to, []byte(message))
	}
}
