package simnet

import (
	"math"
	"time"
)

// These limits are the defaults of Linux, in bytes.
const (
	firstWindow   = 10 * SegmentSize
	leastWindow   = 2 * SegmentSize
	receiveBuffer = 4 << 20
	// sendBuffer is the least size of the send buffer, which grows to twice the window.
	sendBuffer = 64 << 10
	// longestBurst is how much travels as one event where no single segment can be delayed or lost.
	longestBurst = 64 << 10
)

const (
	// shortestTimeout is added to the round trip for the first retransmission timeout, which then
	// doubles.
	shortestTimeout = 200 * time.Millisecond
	longestTimeout  = 2 * time.Minute
	// maxTimeouts is after how many timeouts of one segment a connection is given up, which takes
	// about 15 minutes.
	maxTimeouts = 15
)

// A flow is one direction of a connection. The mutex of the network guards it.
type flow struct {
	source *conn

	unsent     []byte
	travelling []*segment // those that the other end cannot read yet, in order
	hasSentEnd bool
	isWaiting  bool // for its turn at the upload

	sent         int // bytes so far
	acknowledged int // bytes so far
	newestAcked  int // the highest offset of a segment that is acknowledged
	window       int // bounds the bytes that are sent and not acknowledged
	threshold    int // the window at which slow start ends
	recovered    int // segments before this offset have already caused a cut of the window

	lastSent time.Time
	handled  time.Time // until when the other host is busy with segments that have arrived
}

// A segment is some bytes of a flow, or its end if it has none.
type segment struct {
	offset     int
	data       []byte
	fillsPipe  bool // at least half of the window was in use when it left, so its acknowledgement opens the window
	timeouts   int
	hasArrived bool
}

func newFlow(source *conn) flow {
	return flow{source: source, window: firstWindow, threshold: math.MaxInt}
}

func (f *flow) hosts() (from, to *Host) { return f.source.host, f.source.peer.host }

func (f *flow) after(d time.Duration, run func()) { f.source.host.network.events.after(d, run) }

func (f *flow) latency() time.Duration { return f.source.host.network.latency(f.hosts()) }

func (f *flow) inFlight() int { return f.sent - f.acknowledged }

// room returns how many more bytes the send buffer takes.
func (f *flow) room() int { return max(sendBuffer, 2*f.window) - f.inFlight() - len(f.unsent) }

func (f *flow) write(b []byte) {
	if f.inFlight() == 0 && f.window > firstWindow {
		idleTimeouts := time.Since(f.lastSent) / f.timeout(0)
		f.window = max(f.window>>min(idleTimeouts, 30), firstWindow)
	}
	f.unsent = append(f.unsent, b...)
	f.resume()
}

func (f *flow) timeout(earlierTimeouts int) time.Duration {
	return min((shortestTimeout+2*f.latency())<<earlierTimeouts, longestTimeout)
}

// allowed returns how many bytes the windows of both ends allow to be sent now.
func (f *flow) allowed() int {
	return min(f.window, receiveBuffer-f.source.peer.unread.Len()) - f.inFlight()
}

func (f *flow) maySend() bool {
	if len(f.unsent) == 0 {
		return f.source.isClosed && !f.hasSentEnd && !f.source.isReset
	}
	return f.allowed() >= min(len(f.unsent), SegmentSize) && !f.source.isReset
}

// resume sends what the windows and the upload allow.
func (f *flow) resume() {
	f.queueUp()
	f.source.host.pump()
}

func (f *flow) queueUp() {
	if !f.isWaiting && f.maySend() {
		f.isWaiting = true
		f.source.host.waiting = append(f.source.host.waiting, f)
	}
}

// takeTurn sends the next segment, and gets in line again if there is more.
func (f *flow) takeTurn() {
	f.isWaiting = false
	if !f.maySend() {
		return
	}
	size := longestBurst
	from, to := f.hosts()
	if from.resources.Rate > 0 || to.resources.DownloadRate > 0 || from.network.conditions.SegmentLoss > 0 {
		size = SegmentSize
	}
	size = min(size, len(f.unsent), max(f.allowed(), 0))
	s := &segment{offset: f.sent, data: f.unsent[:size:size]}
	f.unsent, f.sent, f.hasSentEnd = f.unsent[size:], f.sent+size, size == 0
	s.fillsPipe = 2*(f.inFlight()+len(f.unsent)) >= f.window
	f.travelling = append(f.travelling, s)
	f.transmit(s)
	f.queueUp()
}

// transmit sends a segment, and plans its arrival or its retransmission.
func (f *flow) transmit(s *segment) {
	from, to := f.hosts()
	f.lastSent = time.Now()
	from.network.tracer.add(segmentPacket, from, to, s.data)
	delay := from.send(to, max((len(s.data)+SegmentSize-1)/SegmentSize, 1), len(s.data))
	arrives := !from.network.losesSegment(from, to) && !f.source.isCut()
	if arrives {
		delay, arrives = to.download(delay, len(s.data))
	}
	if arrives {
		f.after(delay, func() { f.arrive(s) })
		return
	}
	// Later segments show the loss a little more than a round trip later. Otherwise it takes a
	// timeout.
	noticed, newestAcked := delay+f.latency()*3/2, max(f.newestAcked, s.offset)
	f.after(noticed, func() {
		if f.newestAcked > newestAcked {
			f.retransmit(s)
			return
		}
		wait := max(f.timeout(s.timeouts)-noticed, 0)
		s.timeouts++
		f.after(wait, func() { f.retransmit(s) })
	})
}

func (f *flow) retransmit(s *segment) {
	if s.timeouts > maxTimeouts {
		f.source.reset()
		f.source.peer.reset()
	}
	if f.source.isReset {
		return
	}
	if s.offset >= f.recovered {
		f.window = max(f.window*7/10, leastWindow)
		f.threshold, f.recovered = f.window, f.sent
	}
	f.transmit(s)
}

// arrive takes a segment that has reached the other host.
func (f *flow) arrive(s *segment) {
	_, to := f.hosts()
	if sink := f.source.peer; sink.isReset || sink.isClosed && len(s.data) > 0 {
		f.after(f.latency(), f.source.reset)
		return
	}
	wait := max(time.Until(f.handled), time.Until(to.resumes), 0) + to.resources.Handling
	f.handled = time.Now().Add(wait)
	f.after(wait, func() { f.hand(s) })
	f.after(wait+f.latency(), func() { f.acknowledge(s) })
}

// hand lets the other end read a segment, as soon as it has all earlier ones.
func (f *flow) hand(s *segment) {
	sink := f.source.peer
	s.hasArrived = true
	for len(f.travelling) > 0 && f.travelling[0].hasArrived {
		data := f.travelling[0].data
		f.travelling = f.travelling[1:]
		if !sink.isClosed && !sink.isReset {
			sink.unread.Write(data)
			sink.hasEnded = len(data) == 0
		}
	}
	sink.notify()
}

func (f *flow) acknowledge(s *segment) {
	size := len(s.data)
	f.acknowledged, f.newestAcked = f.acknowledged+size, max(f.newestAcked, s.offset)
	switch {
	case !s.fillsPipe:
	case f.window < f.threshold:
		f.window = min(f.window+size, receiveBuffer)
	default:
		f.window = min(f.window+max(size*SegmentSize/f.window, 1), receiveBuffer)
	}
	f.source.notify()
	f.resume()
}
