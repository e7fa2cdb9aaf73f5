package delivery

import (
	"time"

	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/node/peer"
)

// A Download is a stream that carries the outcome of a request. The caller does not poll during a
// download, but counts as waiting. A quick answer returns over the stream that brought the request.
// Otherwise a datagram announces the answer, and the caller fetches it.
type Download struct {
	*Service
	past    *pastMessage
	began   time.Time
	awaited *Request // The request is nil unless the stream waits for its answer.
}

// quickAnswer is how long the stream that brought a request waits for the handler's answer.
const quickAnswer = 50 * time.Millisecond

// BeginDownload returns nil unless a message is about a known request. Only the first copy of a
// question may wait for its answer. The loop calls it.
func (d *Service) BeginDownload(m link.Message, mayWait bool) *Download {
	number, _, _, ok := peer.ReadRequest(m.Body)
	p := d.history.past[messageNumber{m.From.Addr(), number}]
	if !ok || p == nil || (m.Kind != link.KindTimed && m.Kind != link.KindAgain && m.Kind != link.KindTopic) {
		return nil
	}
	p.downloads.Add(1)
	d.history.downloads.Add(1)
	w := &Download{Service: d, past: p, began: time.Now()}
	if r := p.request; mayWait && m.Kind != link.KindAgain && r != nil && r.toStream == nil {
		r.isAwaited = true
		r.toStream = make(chan []byte, 1)
		w.awaited = r
	}
	return w
}

// AwaitAnswer returns the outcome of a request that is answered quickly, and otherwise nil.
func (w *Download) AwaitAnswer() (outcome []byte) {
	if w == nil || w.awaited == nil {
		return nil
	}
	r, late := w.awaited, time.NewTimer(quickAnswer)
	defer late.Stop()
	select {
	case outcome = <-r.toStream:
	case <-late.C:
		w.env.DoIfOpen(func() {
			r.isAwaited = false
			if len(r.toStream) > 0 {
				outcome = <-r.toStream
			}
		})
	case <-w.env.Context().Done():
	}
	return outcome
}

// End ends a download, which may be nil. After a long download, it notes that the caller still
// wants the answer.
func (w *Download) End() {
	if w == nil {
		return
	}
	if time.Since(w.began) > quickAnswer {
		w.env.DoIfOpen(func() { w.history.find(w.past.messageNumber) })
	}
	w.past.downloads.Add(-1)
	w.history.downloads.Add(-1)
	w.history.settled.Notify()
}
