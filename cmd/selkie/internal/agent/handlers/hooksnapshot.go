package handlers

import (
	"slices"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/api/describe"
	"github.com/selkie-go/selkie/internal/api/server"
	"github.com/selkie-go/selkie/internal/escape"
	"github.com/selkie-go/selkie/internal/insight"
	"github.com/selkie-go/selkie/internal/status"
)

// aloneTime is how long an agent must have been alone before it tells its handlers so. The first
// member of a cluster has no seeds, so after a restart it has to wait until the others contact it.
const aloneTime = 5 * time.Second

// A snapshotSource returns an event that lists all members. ok is false while the members are
// unknown.
type snapshotSource func() (_ server.Event, ok bool)

// mayActOn reports whether a handler may act on the member list of a node: the node knows its
// cluster and is not cut off, and the other members have had time to contact it.
func mayActOn(known status.Status, contact insight.Contact, started time.Time) bool {
	awaitsContact := contact.Heard.IsZero() && time.Since(started) < max(aloneTime, 3*contact.Period)
	return known.Members.IsComplete() && !known.IsCutOff() && !awaitsContact
}

func snapshotsOf(node *selkie.Node) snapshotSource {
	started := time.Now()
	internals := insight.Of(node)
	return func() (server.Event, bool) {
		// These are read first, so that the list of members is at least as recent.
		contact, known := internals.Contact(), internals.Status()
		if !mayActOn(known, contact, started) {
			return server.Event{}, false
		}
		members := describe.SelfFirst(node.Members())
		isAlone := !slices.ContainsFunc(members[1:], func(m selkie.Member) bool { return m.State.Active() })
		// A member that was just heard is not listed until its name and tags have arrived.
		if isAlone && time.Since(contact.Heard) < max(aloneTime, 3*contact.Period) {
			return server.Event{}, false
		}
		data, err := escape.Marshal(selkie.Event{Time: time.Now(), Kind: selkie.EventSnapshot, Member: members[0], Members: members})
		self := describe.Ref(members[0])
		return server.Event{Kind: selkie.EventSnapshot.String(), Addr: self.Addr, Name: self.Name, Data: data}, err == nil
	}
}
