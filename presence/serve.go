package presence

import (
	"errors"

	"github.com/selkie-go/selkie"
)

// maxWaitingRequests is how many requests can be queued before they block the handling of incoming
// broadcasts.
const maxWaitingRequests = 1024

// receive handles the messages of the topic, until the node is closed. Requests have a goroutine of
// their own, because answering can wait for the network.
func (t *Table) receive() {
	requests := make(chan selkie.Message, maxWaitingRequests)
	defer close(requests)
	go func() {
		for m := range requests {
			t.serve(m)
		}
	}()
	for m := range t.topic.Receive(t.ctx) {
		if m.Kind == selkie.KindRequest {
			requests <- m
			continue
		}
		d, err := decodeDelta(m.Payload)
		t.mu.Lock()
		t.pacer.count(len(t.replicas))
		if err != nil || m.Kind != selkie.KindBroadcast {
			t.counters.Malformed++
		} else if r := t.replicas[m.From.Addr().AddrPort()]; r != nil { // Otherwise the event about this member starts a fetch.
			t.takeBroadcast(r, d)
		}
		t.mu.Unlock()
	}
}

// serve answers a request. If the answer does not arrive, the other member asks again.
func (t *Table) serve(m selkie.Message) {
	if fetch, err := decodeFetchRequest(m.Payload); err == nil {
		t.hear(sighting{m.From.Addr().AddrPort(), fetch.sender})
		respond(m, fetch.limit, func(limit int) []byte {
			t.mu.RLock()
			defer t.mu.RUnlock()
			return t.journal.page(fetch.cursor, limit, t.own).encode()
		})
		return
	}
	if comparison, err := decodeComparison(m.Payload); err == nil {
		t.hear(sighting{m.From.Addr().AddrPort(), comparison.sender})
		known := t.sightings()
		if digest(known) == comparison.digest {
			known = nil
		}
		respond(m, largePage, func(limit int) []byte { return encodeSightings(known, limit) })
		return
	}
	t.mu.Lock()
	t.counters.Malformed++
	t.mu.Unlock()
	_ = m.Refuse(errMalformed.Error())
}

// respond sends an answer of about limit bytes, or a smaller one if the node has a lower limit. If
// none is small enough, the node refuses the request.
func respond(m selkie.Message, limit int, encode func(limit int) []byte) {
	for limit > 0 {
		answer := encode(limit)
		err := m.Respond(answer)
		if !errors.Is(err, selkie.ErrTooBig) {
			return
		}
		limit = min(limit, len(answer)) / 2
	}
}
