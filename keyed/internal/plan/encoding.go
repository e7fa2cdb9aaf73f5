package plan

import (
	"slices"

	"github.com/selkie-go/selkie/keyed/internal/wire"
)

// This file writes and reads plans. A place names its hosts by their positions in the plan, and its
// term by its position in a list of all terms.

// MaxHosts is the most hosts that a plan can have.
const MaxHosts = 4096

// Append appends a ballot.
func (b Ballot) Append(to wire.Buffer) wire.Buffer { return to.Number(b.Round).Number(uint64(b.By)) }

// ReadBallot reads what [Ballot.Append] has written.
func ReadBallot(r *wire.Reader) Ballot { return Ballot{Round: r.Number(), By: Process(r.Number())} }

// Append appends a version.
func (v Version) Append(to wire.Buffer) wire.Buffer { return v.Ballot.Append(to).Number(v.Number) }

// ReadVersion reads what [Version.Append] has written.
func ReadVersion(r *wire.Reader) Version { return Version{Ballot: ReadBallot(r), Number: r.Number()} }

// Append appends a loss.
func (l Loss) Append(to wire.Buffer) wire.Buffer {
	to = to.Number(uint64(l.Term)).Count(len(l.Holders))
	for _, host := range l.Holders {
		to = to.Number(uint64(host))
	}
	return to
}

// ReadLoss reads what [Loss.Append] has written.
func ReadLoss(r *wire.Reader) Loss {
	l := Loss{Term: Term(r.Number())}
	for range r.Count() {
		l.Holders = append(l.Holders, Process(r.Number()))
	}
	return l
}

// Append appends a plan, which may be nil.
func (p *Plan) Append(to wire.Buffer) wire.Buffer {
	to = to.Flag(p != nil)
	if p == nil {
		return to
	}
	to = p.Version.Append(to).Number(uint64(p.Origin)).Flag(p.IsEstablished).Number(uint64(p.Doubt))
	positions := make(map[Process]int, len(p.Hosts))
	to = to.Count(len(p.Hosts))
	for i, h := range p.Hosts {
		positions[h.Process] = i
		to = to.Number(uint64(h.Process)).Text(h.ID.String()).Count(int(h.Seat)).Number(uint64(h.Admission))
	}

	var terms []Term
	for i := range p.Places {
		place := &p.Places[i]
		position := slices.Index(terms, place.Term)
		to = to.Count(position + 1) // Zero announces a term that is not in the list yet.
		if position < 0 {
			terms = append(terms, place.Term)
			to = to.Number(uint64(place.Term))
		}
		to = to.Count(int(place.Start))
		to = appendHosts(appendHosts(to, place.Holders, positions), place.Wanted, positions)
		if place.Start == AfterLoss {
			to = place.Lost.Append(to)
		}
	}
	return to
}

func appendHosts(to wire.Buffer, hosts []Process, positions map[Process]int) wire.Buffer {
	to = to.Count(len(hosts))
	for _, host := range hosts {
		to = to.Count(positions[host])
	}
	return to
}

// Read reads what [Plan.Append] has written. It returns nil if the reader has failed.
func Read(r *wire.Reader) *Plan {
	if !r.Flag() {
		return nil
	}
	p := &Plan{Version: ReadVersion(r), Origin: Process(r.Number()), IsEstablished: r.Flag(), Doubt: Term(r.Number())}
	p.readHosts(r)
	var terms []Term
	for i := 0; i < Parts && r.Err() == nil; i++ {
		position := r.Below(len(terms)+1) - 1
		if position < 0 {
			position = len(terms)
			terms = append(terms, Term(r.Number()))
		}
		p.Places[i] = p.readPlace(r, terms[position])
	}
	if r.Err() != nil {
		return nil
	}
	return p
}

func (p *Plan) readHosts(r *wire.Reader) {
	for count := r.Below(MaxHosts + 1); len(p.Hosts) < count && r.Err() == nil; {
		h := Host{Process: Process(r.Number())}
		isInOrder := len(p.Hosts) == 0 || p.Hosts[len(p.Hosts)-1].Process < h.Process
		if h.ID.UnmarshalText(r.Bytes()) != nil || !isInOrder {
			r.Fail()
		}
		h.Seat = Seat(r.Below(int(Unseated) + 1))
		h.Admission = Term(r.Number())
		p.Hosts = append(p.Hosts, h)
	}
}

func (p *Plan) readPlace(r *wire.Reader, term Term) Place {
	place := Place{Term: term, Start: Start(r.Below(int(AfterLoss) + 1))}
	place.Holders = p.readPositions(r)
	place.Wanted = p.readPositions(r)
	if place.Start == AfterLoss {
		place.Lost = ReadLoss(r)
	}
	if len(place.Holders) == 0 {
		r.Fail()
	}
	return place
}

func (p *Plan) readPositions(r *wire.Reader) (hosts []Process) {
	for range r.Count() {
		position := r.Below(len(p.Hosts))
		if r.Err() != nil {
			return nil
		}
		hosts = append(hosts, p.Hosts[position].Process)
	}
	return hosts
}
