package delivery

import (
	"slices"

	"github.com/selkie-go/selkie/internal/node/link"
)

// HandleDatagram handles a copy of a call, an outcome or a receipt. It reports false for an outcome
// whose number is not that of a call. The loop calls it.
func (d *Service) HandleDatagram(m link.Message) (isOurs bool, err error) {
	f, ok := frameOfMessage(m)
	if !ok {
		return true, link.ErrMessage
	}
	l := d.lines.find(m.From.Addr())
	if isCall(m.Kind) {
		var result outcome
		l, result, err = d.meet(m)
		if l == nil && err == nil {
			d.client.Send(link.KindDone, m.From, encodeOutcome(f.number, result))
		}
	}
	if l == nil {
		return m.Kind != link.KindDone, err
	}
	l.mu.Lock()
	defer l.mu.Unlock() // The loop cannot call unlock, which may wait for it.
	by := l.arrive(&l.datagrams)
	isOurs = true
	if f.kind == link.KindDone {
		isOurs = l.takeReply(f, &by)
		l.repeatDelayed(by.now)
	} else {
		err = l.take(f, &by)
	}
	l.sendDatagrams()
	if pipe := l.pipes.route; pipe != nil && len(pipe.queue) > 0 || l.detour != nil && len(l.detour.queue) > 0 {
		l.wakeBy(by.now) // The timer unlocks the line, which sends these frames.
	}
	l.wakeBy(l.path.Due())
	return isOurs, err
}

// startDatagrams has the loop send the datagrams that wait, unless it is about to. It releases the
// mutex meanwhile. The frames of a node for itself are handled at once.
func (l *line) startDatagrams() {
	r := &l.datagrams
	if l.isSelf() {
		by := l.arrive(r)
		l.drain(r, anyRoom, func(f frame) {
			f.rest = slices.Concat(f.head, f.rest)
			_ = l.take(f, &by) // Our own frames are well formed.
		})
		return
	}
	if r.senders > 0 || len(r.queue) == 0 {
		return
	}
	r.senders++
	l.mu.Unlock()
	_ = l.env.DoQuietly(func() error { // This fails only after Close.
		l.mu.Lock()
		defer l.mu.Unlock()
		r.senders--
		l.sendDatagrams()
		return nil
	})
	l.mu.Lock()
}

// sendDatagrams sends the datagrams that wait. The loop calls it.
func (l *line) sendDatagrams() {
	l.drain(&l.datagrams, anyRoom, func(f frame) {
		l.datagram = append(l.appendMessage(l.datagram[:0], f), f.rest...)
		l.client.Datagrams().Send(l.peer, link.ChannelMessages, l.datagram)
	})
}
