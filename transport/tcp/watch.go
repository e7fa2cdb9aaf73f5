package tcp

import (
	"time"
)

// watchEvery is how often open connections are compared with the clock, the certificates and our
// address.
const watchEvery = 1500 * time.Millisecond

// watch closes the connections that are idle or would not be admitted any more, and replaces those
// that have outdated facts about us. It reports no fault: the member may have a newer certificate,
// and the next handshake shows that.
func (t *Transport) watch() {
	for ticks := time.Tick(watchEvery); ; {
		select {
		case <-ticks:
		case <-t.ctx.Done():
			return
		}
		t.peers.retireIdle()
		self := t.node.Load().Addr()
		t.peers.retireSome(func(p *packets) bool { return p.isDialled() && p.self != self })
		if t.certs == nil {
			continue
		}
		ours := t.certs.refresh()
		for _, c := range t.open.all() {
			if !ours.stillAdmits(c) {
				c.close()
			}
		}
		for _, p := range t.peers.renewSome(func(p *packets) bool { return !p.pass.Load().own.equals(ours.credential) }) {
			t.certs.offers.forget(p.remote.Addr())
		}
		t.certs.faults.noteDoubtful(t.peers.all())
	}
}
