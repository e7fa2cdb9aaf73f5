package paths

import (
	"time"

	"github.com/selkie-go/selkie/swim"
)

// This file finds out whether a path drops large datagrams, as a tunnel does that passes no
// fragments (rule Q10).

type sizes struct {
	lost    int // Datagrams of this size or more are dropped, unless it is 0.
	suspect int // This size is being tested, unless it is 0. It is never above lost.
	misses  int // This many small probes were answered since a padded one was.
	// isOpen says that no small probe has been answered since the latest padded one left.
	isOpen bool
	due    swim.Instant
}

const (
	// safeSize is the size of a frame that every path carries.
	safeSize = 512
	// maxMisses is how many padded probes must be lost beside small ones that are answered.
	maxMisses = 3
	// sizePause is the time between two tests of a size whose fate is known.
	sizePause = time.Second
)

// Room returns how large a datagram may be on this path, given the transport's limit.
func (p *Path) Room(most int) int {
	if p.sizes.lost == 0 {
		return most
	}
	return min(most, p.sizes.lost-1)
}

// NoteLoss notes that a datagram of some size seems to be lost. Its repeat has a pause to get
// through before the size is tested.
func (p *Path) NoteLoss(size int, now swim.Instant) {
	s := &p.sizes
	if size <= safeSize || !p.hasSecondWay || (s.suspect != 0 && s.suspect <= size && s.due != Never) {
		return
	}
	if s.suspect == 0 || size < s.suspect {
		s.suspect = size
	}
	s.due = min(s.due, now.Add(p.pause))
}

// NoteUse notes that a call has begun or arrived, so that a limit on the size is tested again. An
// old detour ends first, because that test would renew it.
func (p *Path) NoteUse(now swim.Instant) {
	p.forgetUnconfirmed(now)
	if s := &p.sizes; s.lost != 0 && s.due == Never {
		s.due = now.Add(sizePause)
	}
}

func (p *Path) notePassed(size int, now swim.Instant) {
	s := &p.sizes
	if size < s.suspect {
		return
	}
	if size >= s.lost {
		s.lost = 0
	}
	s.suspect = s.lost
	s.misses = 0
	s.isOpen = false
	s.due = Never
	p.NoteUse(now)
}

// noteSmallProbePassed counts a miss if the padded probe before it has had no reply. A full link
// drops large datagrams first, so it proves nothing.
func (p *Path) noteSmallProbePassed(now swim.Instant) {
	s := &p.sizes
	if !s.isOpen || p.isCongested(now) {
		return
	}
	s.isOpen = false
	s.misses++
	if s.misses >= maxMisses && s.lost != s.suspect {
		s.lost = s.suspect
		s.misses = 0
		p.pending.HasMoved = true
	}
}

// probeSize tests the suspect size. It rests if the member is silent, or has not answered the latest
// test yet, because large probes would add to its queue.
func (p *Path) probeSize(now swim.Instant) {
	s := &p.sizes
	if s.suspect == 0 {
		return
	}
	if s.isOpen || p.usual != Direct || p.probing.unanswered > 1 || p.isCongested(now) {
		s.isOpen = false
		s.due = now.Add(max(p.pause, sizePause))
		return
	}
	p.pending.PaddedProbe = s.suspect
	p.pending.Probe = true
	p.tested = now
	s.isOpen = true
	s.due = now.Add(p.pause)
	if s.suspect == s.lost {
		s.misses = 0
		s.due = now.Add(max(p.pause, sizePause))
	}
}
