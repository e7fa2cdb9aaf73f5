package voter

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/leader/internal/wire"
)

type request struct {
	wire.Request
	*envelope
	position int
	evicted  []uint64 // evicted has the tokens that the leader has refused to renew.
	token    uint64   // token is set if an OpAcquire renews its lease in memory.
	proposed instant  // proposed is when the request's command was proposed to Raft.
}

// An envelope collects the replies to the requests of one message.
type envelope struct {
	message selkie.Message
	replies []wire.Reply
	missing int
}

// reply answers the request. If the answer is lost, the sender asks again.
func (r request) reply(reply wire.Reply) {
	r.replies[r.position] = reply
	r.missing--
	if r.missing == 0 {
		_ = r.message.Respond(wire.Encode(r.replies))
	}
}

func (r request) decline(outcome wire.Outcome, reason string) {
	r.reply(wire.Reply{Outcome: outcome, Reason: reason})
}

// receiveBatches never waits for the voter. Raft copes with lost messages, and gains nothing from
// old ones.
func (v *Voter) receiveBatches(ctx context.Context) {
	for m := range v.cfg.Node.Topic(wire.RaftTopic).Receive(ctx) {
		b, err := decodeBatch(m.Payload)
		if err != nil {
			v.dropped.Add(1)
			continue
		}
		select {
		case v.batches <- b:
		default:
			v.dropped.Add(1)
		}
	}
}

// receiveRequests blocks while the voter is busy, so that the node applies backpressure to the
// senders.
func (v *Voter) receiveRequests(ctx context.Context) {
	for m := range v.cfg.Node.Topic(wire.RequestTopic).Receive(ctx) {
		requests, err := requestsIn(m)
		if err != nil {
			v.dropped.Add(1)
			_ = m.Refuse(fmt.Sprintf("malformed requests: %.200v", err))
			continue
		}
		select {
		case v.requests <- requests:
		case <-ctx.Done():
		}
	}
}

// requestsIn returns the requests of a message, which share one envelope.
func requestsIn(m selkie.Message) ([]request, error) {
	decoded, err := wire.DecodeRequests(m.Payload)
	if err != nil {
		return nil, err
	}
	e := &envelope{message: m, replies: make([]wire.Reply, len(decoded)), missing: len(decoded)}
	requests := make([]request, len(decoded))
	for i, r := range decoded {
		requests[i] = request{Request: r, envelope: e, position: i}
	}
	return requests, nil
}

// step passes a batch to Raft. A member without a group joins the first one that addresses it by
// its identity.
func (v *Voter) step(b batch) error {
	self := v.directory.identity
	isOurs := v.directory.store != nil && b.to() == self.ID
	if isOurs && self.Group == 0 {
		if members := v.cfg.Roster.View().InGroup(b.group); len(members) > 0 {
			if err := v.join(b.group, members[0].Tag.Replaces, nil); err != nil {
				return err
			}
		}
	}
	if !isOurs || b.group != v.directory.identity.Group {
		v.dropped.Add(1)
		return nil
	}
	for _, m := range b.messages {
		if err := v.replica.step(m); err != nil {
			return err
		}
	}
	return nil
}

func (v *Voter) handleAll(requests []request) error {
	for _, r := range requests {
		if err := v.handle(r); err != nil {
			return err
		}
	}
	return nil
}

func (v *Voter) handle(r request) error {
	deadline, hasDeadline := r.message.Deadline()
	switch err := r.Check(); {
	case err != nil:
		v.dropped.Add(1)
		r.decline(wire.Refused, err.Error())
	case hasDeadline && time.Now().After(deadline):
		r.decline(wire.Retry, "the voter is overloaded")
	case r.Op == wire.OpDescribe:
		r.reply(wire.Reply{Outcome: wire.OK, Tag: v.tag()})
		if r.Twin != 0 && r.message.From.Addr() != v.cfg.Node.Self().ID.Addr() {
			return v.checkTwin(twin{id: r.Twin, at: r.message.From})
		}
	case r.Op == wire.OpFound:
		return v.found(r)
	case !v.replica.leads() || r.Group != v.directory.identity.Group:
		r.decline(wire.Retry, "Raft's leader is changing")
	default:
		v.replica.service.handle(r)
	}
	return nil
}

func (v *Voter) found(r request) error {
	self, group := v.directory.identity, r.Charter.Group()
	switch {
	case v.tag().State != wire.Running:
		r.decline(wire.Refused, "it is closing, or cannot use its directory")
	case !slices.ContainsFunc(r.Charter.Seats, func(s wire.Seat) bool { return s.ID == self.ID }):
		r.decline(wire.Refused, "its directory has changed")
	case self.Group == group:
		r.reply(wire.Reply{Outcome: wire.OK})
	case self.Group != 0 && !slices.Contains(r.Charter.Replaces, self.Group):
		r.decline(wire.Refused, "it belongs to another group")
	default:
		if err := v.join(group, r.Charter.Replaces, r.Charter.Seats); err != nil {
			r.decline(wire.Refused, err.Error())
			return err
		}
		v.cfg.Logger.Info("this member is a voter of a new group", "first_grant_in", newGroupWait)
		_ = v.publish() // The founder may look at the tag next.
		r.reply(wire.Reply{Outcome: wire.OK})
	}
	return nil
}
