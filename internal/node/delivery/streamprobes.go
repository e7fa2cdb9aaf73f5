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
	raceAfter          int          // The next race begins after so many of them, or after firstRace.
	hasLostRace        bool         // A detour has carried streams promptly while those probes failed.
	isProbingStream    bool
	streamProbeDue     swim.Instant
}

// A jam says how the stream of a call has been stuck.
type jam uint8

const (
	noJam jam = iota
	// jamAtDial means that the stream has not connected, so little is lost if it is given up.
	jamAtDial
	// jamUnderWay means that it was open, and may be far into a slow transfer.
	jamUnderWay
)

// firstRace is the number of failed probes after which the streams that are stuck under way are
// first compared with a detour. That number then doubles.
const firstRace = 3

// Probes over streams begin at least streamProbePause apart. After the first race the pause is
// longStreamProbePause, because they may be adding to a full link.
const streamProbePause, longStreamProbePause = time.Second, 5 * time.Second

// probeStream sends a probe over a stream in the background, unless it has just done so.
//
// TODO: Probes and searches compete with large calls for a full link. At 256 kbit/s they make the
// calls up to a quarter slower. On such a link a transfer is also sometimes sent twice, which the
// simulated network does not reproduce.
func (l *line) probeStream(now swim.Instant) {
	if l.isProbingStream || now < l.streamProbeDue {
		return
	}
	l.isProbingStream = true
	l.streamProbeDue = now.Add(streamProbePause)
	if l.raceAfter > 0 {
		l.streamProbeDue = now.Add(longStreamProbePause)
	}
	to := l.peer
	timeout := max(2*l.client.RoundTrip(), 2*l.client.RoundTrips().StreamTime(to))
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
//
// TODO: A member with a long queue of datagrams looks the same. Each waiting call then opens a
// stream, although one pipe could carry them all.
func (l *line) noteAnsweredStreamProbe(began swim.Instant) {
	l.noteStreamsWork()
	if l.isMissing && l.heard < began && l.client.HasSecondWay() {
		l.propose(byStream)
	}
}

func (l *line) noteStreamsWork() {
	l.lacksStreams = false
	l.failedStreamProbes = 0
	l.raceAfter = 0
	l.hasLostRace = false
}

// noteFailedStreamProbe looks for a detour if the stream of a call is stuck.
func (l *line) noteFailedStreamProbe() {
	l.failedStreamProbes++
	l.lacksStreams = l.lacksStreams || l.hasJam(jamAtDial)
	if l.lacksStreams && l.detour == nil {
		l.searchDetour(l.env.Clock())
	}
	isDue := l.failedStreamProbes >= max(l.raceAfter, firstRace)
	if isDue && !l.isSearching && l.hasJam(jamUnderWay) {
		l.raceAfter = 2 * l.failedStreamProbes
		l.race()
	}
}

// race finds out whether streams through a third member are prompt. If they are not, the direct
// ones are probably slow because our link is full, and a detour would only add to that.
func (l *line) race() {
	l.search(8*l.pause, true, func(via swim.ID) {
		if l.failedStreamProbes > 0 {
			l.lacksStreams = true
			l.hasLostRace = true
			l.useDetour(via)
		}
	})
}

func (l *line) hasJam(kind jam) bool {
	for _, c := range l.calls {
		if c.jam == kind && (c.isOnStream || kind == jamAtDial) {
			return true
		}
	}
	return false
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
	c.jam = jamAtDial
	if isConnected {
		c.jam = jamUnderWay
	}
	l.probeStream(l.env.Clock())
}

// givesUpStream reports whether the stream of a call should give way to the detour.
func (l *line) givesUpStream(c *call, now swim.Instant) bool {
	if l.silentProbes >= hopelessProbes && !l.mayBeMerelySlow(c, now) {
		return true
	}
	return l.lacksStreams && (!c.isOnStream || c.jam == jamAtDial || c.jam == jamUnderWay && l.hasLostRace)
}

// mayBeMerelySlow reports whether a full link can explain the silence beside the stream of a call.
// Without UDP, one lost segment holds up all probes for seconds, so the stream must be stuck too.
func (l *line) mayBeMerelySlow(c *call, now swim.Instant) bool {
	if !l.client.OnlyTCP() || !c.isOnStream || c.jam == jamAtDial {
		return false
	}
	return c.jam == noJam || now.Sub(l.heard) < hopelessSilence
}
