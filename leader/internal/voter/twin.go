package voter

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/leader/internal/roster"
	"github.com/selkie-go/selkie/leader/internal/wire"
)

// A twin is another process that may run on a copy of our directory. id is the identity that the
// process itself reports.
type twin struct {
	id wire.VoterID
	at selkie.ID
}

// askTwin asks a member that advertises our voter ID to confirm the ID. Its tag is no proof,
// because the tag may be left over from our own previous process at another address.
func (v *Voter) askTwin(ctx context.Context, view *roster.View) {
	id := v.directory.identity.ID
	twins := view.Active(func(p roster.Peer) bool { return p.Tag.ID == id && p.TakesPart() && !p.Member.Self })
	if v.isAskingTwin || len(twins) == 0 {
		return
	}
	v.isAskingTwin = true
	asked := twins[rand.IntN(len(twins))].Member.ID
	v.tasks.Go(func() {
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		reply, _ := wire.Ask(ctx, v.cfg.Node.Topic(wire.RequestTopic), asked, wire.Request{Op: wire.OpDescribe, Twin: id})
		if reply.Tag.ID != id {
			<-ctx.Done() // This limits the requests to one a second.
		}
		v.twins <- twin{id: reply.Tag.ID, at: asked}
	})
}

func (v *Voter) hearTwin(t twin) error {
	v.isAskingTwin = false
	return v.checkTwin(t)
}

// checkTwin returns errCopied if the twin has our voter ID. Both then discard their Raft state,
// because either may lack votes or entries that the other has acknowledged.
func (v *Voter) checkTwin(t twin) error {
	if t.id == 0 || t.id != v.directory.identity.ID {
		return nil
	}
	return fmt.Errorf("%w: the member at %v is the same voter", errCopied, t.at.Addr())
}
