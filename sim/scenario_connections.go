package sim

import (
	"time"

	"github.com/selkie-go/selkie/swim"
)

// A cluster that is too large for a full mesh runs over TLS. Each member talks to only a few
// others, and still failures must be found, and partitions must heal. Rules 12.1, 12.2, 12.3, 12.4
// and 12.5.
var fewConnections = script{
	name:    "few-connections",
	text:    "A hundred members need a handshake for each connection. They make few (L20), accuse nobody for a slow one (L21), find hung members, and heal partitions (L22).",
	profile: LAN.with(func(c *swim.Config) { c.HoldStreams = true }),
	steps: func(w *scenarioWorld) {
		size := 100 * w.size
		w.useConnections(fastHandshake)
		w.form(size)
		w.Run(30 * time.Second)
		w.check("L20", w.connections.handshakes <= 12*size, "%d handshakes for the join of %d members", w.connections.handshakes, size)
		w.slowDownHandshakes()
		w.hangNewcomers()
		for _, minority := range []int{size / 2, size / 10, 1} {
			w.splitAndHeal(nodeRange(size-minority, size))
		}
	},
}

const fastHandshake = 20 * time.Millisecond

// slowDownHandshakes lets the partners rotate for a minute, while each handshake outlasts a probe.
func (w *scenarioWorld) slowDownHandshakes() {
	c, size := w.connections, len(w.nodes)
	before := c.handshakes
	c.handshake = 4 * time.Second
	w.Run(time.Minute)
	c.handshake = fastHandshake
	for _, n := range w.nodes {
		w.check("L21", n.core.Self().Incarnation == 0, "%d had to refute a suspicion", n.number)
	}
	made := c.handshakes - before
	w.check("L20", made >= size/3 && made <= 2*size, "%d handshakes among %d members in a quiet minute", made, size)
}

// hangNewcomers pauses members that hardly anybody has chosen as a partner yet.
func (w *scenarioWorld) hangNewcomers() {
	old, hung := nodeRange(0, len(w.nodes)), nodeRange(len(w.nodes), len(w.nodes)+3)
	w.form(len(hung))
	w.Run(10 * time.Second)
	heard := w.countNotifications(nil, old)
	w.each(hung, (*Node).Pause)
	w.mustDeclareDown("L22", old, hung, 20*time.Second)
	w.each(hung, (*Node).Resume)
	w.mustAgree("L22", time.Minute)
	w.check("L22", heard.downs == 0, "%d downs of members that did not hang, the last: %s", heard.downs, heard.last)
}

// splitAndHeal cuts some nodes off for two minutes.
func (w *scenarioWorld) splitAndHeal(minority Set) {
	majority, end := w.others(minority), w.now.Add(2*time.Minute)
	heard := w.countNotifications(majority, majority)
	cut := w.Partition(majority, minority)
	w.mustDeclareDown("L22", majority, minority, 45*time.Second)
	w.Run(end.Sub(w.now))
	cut.End()
	w.mustAgree("L22", time.Minute)
	w.check("L22", heard.downs == 0, "%d downs between connected members, the last: %s", heard.downs, heard.last)
}

// mustDeclareDown runs the world until no observer holds any of the lost nodes active.
func (w *scenarioWorld) mustDeclareDown(invariant string, observers, lost Set, within time.Duration) {
	w.check(invariant, w.RunUntil(within, func() bool {
		for _, observer := range observers {
			for _, n := range lost {
				if w.Node(n).activeAt(w.Node(observer)) {
					return false
				}
			}
		}
		return true
	}), "some of %v are still active after %v", lost, within)
}
