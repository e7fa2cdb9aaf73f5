package delivery

import (
	"context"
	"time"

	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/swim"
)

// streamProbing is the part of a path that notices when only datagrams or only streams are blocked
// (rule Q7).
type streamProbing struct {
	lacksDatagrams bool // Streams are answered, and datagrams are not.
	lacksStreams   bool // Neither the stream of a call nor those of probes have got through.

	streamHeard        swim.Instant // The latest reply in a stream or a pipe arrived at this time.
	failedStreamProbes int          // This many have failed since streams last worked.
	isProbingStream    bool
	streamProbeDue     swim.Instant
}

// A stream that has not connected is given up after one failed probe, because little is lost. An
// open one may be far into a slow transfer.
const patienceOfUnconnected, patienceOfConnected = 1, 3

// streamProbePause is the shortest time between the starts of two probes over streams.
const streamProbePause = time.Second

// probeStream sends a probe over a stream in the background, unless it has just done so.
func (l *line) probeStream(now swim.Instant) {
	if l.isProbingStream || now < l.streamProbeDue {
		return
	}
	l.isProbingStream = true
	l.streamProbeDue = now.Add(streamProbePause)
	to := l.peer
	timeout := max(2*l.roundTrip(), 2*l.client.RoundTrips().StreamTime(to))
	question := link.Question{
		Head:    l.appendMessage(nil, frame{kind: link.KindAgain, number: l.lastProbe}),
		Opening: timeout, Silence: timeout,
	}
	l.cfg.Go(func(ctx context.Context) {
		err := l.client.Streams().Ask(ctx, to, question, func(link.Message) error { return nil })
		l.mu.Lock()
		defer l.unlock()
		l.isProbingStream = false
		switch {
		case l.peer != to:
		case err == nil:
			l.noteAnsweredStreamProbe(now)
		case l.streamHeard < now:
			l.noteFailedStreamProbe()
		}
	})
}

// noteAnsweredStreamProbe moves small calls to streams or a pipe, if no other reply has arrived
// since the probe began.
func (l *line) noteAnsweredStreamProbe(began swim.Instant) {
	l.noteStreamsWork()
	if l.isMissing && l.heard < began && l.client.HasSecondWay() {
		l.propose(byStream)
	}
}

func (l *line) noteStreamsWork() {
	l.lacksStreams = false
	l.failedStreamProbes = 0
}

// noteFailedStreamProbe looks for a detour if a call has waited long enough for its stream.
func (l *line) noteFailedStreamProbe() {
	l.failedStreamProbes++
	for _, c := range l.calls {
		if l.isOutOfPatience(c) {
			l.lacksStreams = true
			break
		}
	}
	if l.lacksStreams && l.detour == nil {
		l.searchDetour(l.env.Clock())
	}
}

func (l *line) isOutOfPatience(c *call) bool {
	return c.patience > 0 && l.failedStreamProbes >= c.patience
}

// noteStuck tests the streams, because that of a call is stuck. One lost packet or a full link can
// cause that too. It runs without the mutex.
func (l *line) noteStuck(number uint64, isConnected bool) {
	l.mu.Lock()
	defer l.unlock()
	c := l.calls[number]
	if c == nil {
		return
	}
	c.patience = patienceOfUnconnected
	if isConnected {
		c.patience = patienceOfConnected
	}
	l.probeStream(l.env.Clock())
}

// givesUpStream reports whether the stream of a call should give way to the detour.
func (l *line) givesUpStream(c *call) bool {
	if l.silentProbes >= hopelessProbes {
		return true
	}
	return l.lacksStreams && (!c.isOnStream || l.isOutOfPatience(c))
}
