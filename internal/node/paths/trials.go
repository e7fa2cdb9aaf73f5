package paths

import "github.com/selkie-go/selkie/swim"

// This file serves callers that send no probes, and try the ways of each call in turn.

// A Trial describes such a call.
type Trial struct {
	Size int // The larger of the question and its answer has this many bytes.
	Room int // The transport's datagrams have this many. A larger call takes several.
}

func (t Trial) isLarge() bool { return t.Size > t.Room }

// UsualWay returns the way for the call while all ways work.
func (t Trial) UsualWay() Way {
	if t.isLarge() {
		return Stream
	}
	return Datagram
}

// firstWay returns the way to try first, and the relay if calls need it or have lately needed it.
// What nobody has tested lately does not count, so the usual way is tried again then.
func (p *Path) firstWay(t Trial, now swim.Instant) (Way, swim.ID) {
	if p.tested == 0 || now.Sub(p.tested) > p.memory {
		return t.UsualWay(), swim.ID{}
	}
	fits := min(t.Size, t.Room) <= p.Room(t.Room)
	way := p.Way(fits && !t.isLarge())
	switch failed := p.streams.trialFailed; {
	case !t.isLarge() || p.state == Through:
	case failed == 0 || now.Sub(failed) > p.memory:
		// A block that only probes have found may be a full link. Pieces would then hold up all other
		// datagrams, and a comparison would pass although streams are slow.
		way = Stream
	case fits && p.usual == Direct:
		way = Datagram // Pieces cost a third member nothing.
	}
	if way == Detour || (p.relays.left != 0 && now.Sub(p.relays.left) <= p.memory) {
		return way, p.relays.via
	}
	return way, swim.ID{}
}

// noteAnswer notes the way on which a call was answered. hasMoved says that another was tried first.
func (p *Path) noteAnswer(t Trial, way Way, via swim.ID, hasMoved bool, now swim.Instant) {
	switch way {
	case Datagram:
		p.NoteDatagram(min(t.Size, t.Room), now)
	case Stream:
		p.NoteStream(now)
	case Detour:
		p.relays.via = via
	}
	if hasMoved && way != t.UsualWay() {
		p.avoidOtherWays(t, way, now)
	}
}

// avoidOtherWays notes what the failures before an answer have shown.
func (p *Path) avoidOtherWays(t Trial, way Way, now swim.Instant) {
	p.tested = now
	switch {
	case t.isLarge():
		p.streams.trialFailed = now
		if way == Detour {
			p.avoidSize(t.Room)
		}
	case way == Detour:
		p.state = Through
	case t.Size > safeSize:
		p.avoidSize(t.Size)
	default:
		p.usual = ByStream
		p.endSilence(now)
	}
}

// forgetUnconfirmed ends a detour that nobody has tested lately, unless a probe has confirmed it. A
// trial also ends on a detour if a partition heals between two of its attempts.
//
// TODO: Keep a time for each fact. Datagrams, sizes and streams share [Path.tested], so a probe of
// the size prolongs an unconfirmed detour. That costs traffic, and loses nothing.
func (p *Path) forgetUnconfirmed(now swim.Instant) {
	if now.Sub(max(p.tested, p.streams.probed)) <= p.memory {
		return
	}
	p.streams.trialFailed = 0
	if p.state == Through && !p.IsSilent() {
		p.state = p.usual
	}
}

func (p *Path) avoidSize(size int) {
	p.sizes.lost = p.Room(size-1) + 1
	p.sizes.suspect = p.sizes.lost
}
