package differ

import (
	"encoding/binary"
	"slices"
	"strings"
	"time"
)

// A method is a part of a delegate that may be slow.
type method string

const (
	notifyMsg        method = "NotifyMsg"
	getBroadcasts    method = "GetBroadcasts"
	nodeMeta         method = "NodeMeta"
	localState       method = "LocalState"
	mergeRemoteState method = "MergeRemoteState"
	notifyMerge      method = "NotifyMerge"
	ackPayload       method = "AckPayload"
	notifyPing       method = "NotifyPingComplete"

	// The original calls these two under a mutex. Virtual time stands still while a goroutine waits
	// for a mutex, so a sleep would never end. They are slow for ours only, which favours the
	// original.
	notifyEvent method = "EventDelegate"
	notifyAlive method = "NotifyAlive"
)

var methods = []method{notifyMsg, getBroadcasts, nodeMeta, localState, mergeRemoteState, notifyMerge, ackPayload, notifyPing, notifyEvent, notifyAlive}

// The beginning of a user message says what its receiver does.
const (
	rumour = "rumour " // passes it on, if the plan says so
	chore  = "chore "  // works for a twentieth of a probe interval
)

// A meta is the metadata of a process.
type meta struct{ process, version uint32 }

func (m meta) bytes() []byte {
	return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(nil, m.process), m.version)
}

func parseMeta(b []byte) meta {
	return meta{binary.BigEndian.Uint32(b), binary.BigEndian.Uint32(b[4:])}
}

func (p plan) isSlow(m method) bool {
	return slices.ContainsFunc(p.slow, func(s slowness) bool { return s.method == m })
}

// dawdle spends the time that the plan gives a method.
func (p *process) dawdle(m method) {
	if !p.isOurs && (m == notifyEvent || m == notifyAlive) {
		return
	}
	for _, s := range p.plan.slow {
		if s.method == m && (s.all || p.index == 0) {
			pass(s.takes)
		}
	}
}

// A delegate is all delegates of a process, for a library whose nodes are of type N.
type delegate[N any] struct {
	*process
	queued func(overhead, limit int) [][]byte
	read   func(N) (name string, meta []byte)
}

func (d delegate[N]) NodeMeta(int) (b []byte) {
	d.dawdle(nodeMeta)
	d.locked(func() { b = d.meta.bytes() })
	return b
}

func (d delegate[N]) NotifyMsg(b []byte) {
	message, isNew := string(b), false
	if strings.HasPrefix(message, chore) {
		d.locked(func() { d.handling++ })
		defer d.locked(func() { d.handling-- })
		pass(d.pace.probe / 20)
	}
	d.dawdle(notifyMsg)
	d.locked(func() { isNew, d.got[message] = !d.got[message] && d.api != nil, true })
	if isNew && d.plan.relay && strings.HasPrefix(message, rumour) {
		d.broadcast(message)
	}
}

func (d delegate[N]) GetBroadcasts(overhead, limit int) [][]byte {
	d.dawdle(getBroadcasts)
	if d.plan.chatter && limit > overhead {
		return append(d.queued(overhead, limit-overhead-1), []byte{'.'})
	}
	return d.queued(overhead, limit)
}

func (d delegate[N]) LocalState(bool) []byte                      { d.dawdle(localState); return []byte{1} }
func (d delegate[N]) MergeRemoteState([]byte, bool)               { d.dawdle(mergeRemoteState) }
func (d delegate[N]) NotifyMerge([]N) error                       { d.dawdle(notifyMerge); return nil }
func (d delegate[N]) NotifyAlive(N) error                         { d.dawdle(notifyAlive); return nil }
func (d delegate[N]) AckPayload() []byte                          { d.dawdle(ackPayload); return []byte{1} }
func (d delegate[N]) NotifyPingComplete(N, time.Duration, []byte) { d.dawdle(notifyPing) }
func (d delegate[N]) NotifyJoin(n N)                              { d.NotifyUpdate(n) }

func (d delegate[N]) NotifyUpdate(n N) {
	d.dawdle(notifyEvent)
	name, b := d.read(n)
	d.locked(func() {
		d.view[name] = parseMeta(b)
		d.trace("%s sees %s %v", d.name, name, d.view[name])
	})
}

func (d delegate[N]) NotifyLeave(n N) {
	d.dawdle(notifyEvent)
	name, b := d.read(n)
	d.locked(func() {
		delete(d.view, name)
		d.trace("%s misses %s %v", d.name, name, parseMeta(b))
		gone := d.processes[parseMeta(b).process]
		switch {
		case !d.isMember() || d.wasPaused || !gone.isMember() || d.wasCutOff != gone.wasCutOff:
		case gone.wasSilent || d.wasSilent:
			d.round.tally[silentDeaths]++
		default:
			d.round.tally[falseDeaths]++
		}
	})
}
