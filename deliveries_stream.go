package selkie

import "time"

// This file sends a quick answer over the stream of its question. Otherwise a datagram announces the
// answer, and the caller has to fetch it.

// quickAnswer is how long the stream of a question waits for its answer.
const quickAnswer = 50 * time.Millisecond

// expectAnswer returns the request of a message if the stream is to wait for its answer, and nil if not. A
// repeated question does not wait. The loop calls it.
func (d *deliveries) expectAnswer(m message) *request {
	number, _, _, ok := readRequest(m.body)
	p := d.history.past[messageNumber{m.from.Addr(), number}]
	if !ok || m.kind != messageTimed || p == nil || p.request == nil || p.request.toStream != nil {
		return nil
	}
	p.request.isAwaited, p.request.toStream = true, make(chan []byte, 1)
	return p.request
}

// awaitAnswer returns the outcome of a request that is answered quickly, and otherwise nil. The request
// may be nil.
func (r *request) awaitAnswer() (outcome []byte) {
	if r == nil {
		return nil
	}
	late := time.NewTimer(quickAnswer)
	defer late.Stop()
	select {
	case outcome = <-r.toStream:
	case <-late.C:
		r.report(func() {
			if r.isAwaited = false; len(r.toStream) > 0 {
				outcome = <-r.toStream
			}
		})
	case <-r.ctx.Done():
	}
	return outcome
}
