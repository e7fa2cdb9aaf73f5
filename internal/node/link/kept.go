package link

import (
	"slices"
	"sync"
	"time"

	"github.com/selkie-go/selkie/swim"
)

const (
	// maxKept is how many streams each side keeps open between messages: half of a listener's
	// connection limit.
	maxKept = 128
	// keptTime is how long the dialler keeps an idle stream. The other side waits twice as long.
	keptTime = 20 * time.Second
	// keptBriefly replaces keptTime after a question for metadata, because a new member asks its
	// seed only once.
	keptBriefly = time.Second
)

func (q Question) keptTime() time.Duration {
	if Kind(q.Head[0]) == KindEntries {
		return keptBriefly
	}
	return keptTime
}

// keptStreams are streams that we dialled, and that wait for their next message.
type keptStreams struct {
	mu   sync.Mutex
	idle []keptStream // The most recently used stream comes last.
}

type keptStream struct {
	*Stream
	to     swim.ID
	expiry *time.Timer
}

// put keeps a stream for some time, or closes it if there is no room or the node is closed.
func (k *keptStreams) put(to swim.ID, s *Stream, d time.Duration, closed func() error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if len(k.idle) == maxKept || closed() != nil {
		_ = s.conn.Close()
		return
	}
	k.idle = append(k.idle, keptStream{s, to, time.AfterFunc(d, func() {
		if k.take(func(o keptStream) bool { return o.Stream == s }) != nil {
			_ = s.conn.Close()
		}
	})})
}

// take removes the latest stream that matches, or returns nil.
func (k *keptStreams) take(matches func(keptStream) bool) *Stream {
	k.mu.Lock()
	defer k.mu.Unlock()
	for i, s := range slices.Backward(k.idle) {
		if matches(s) {
			s.expiry.Stop()
			k.idle = slices.Delete(k.idle, i, i+1)
			return s.Stream
		}
	}
	return nil
}

func (k *keptStreams) closeAll() {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, s := range k.idle {
		s.expiry.Stop()
		_ = s.conn.Close()
	}
	k.idle = nil
}
