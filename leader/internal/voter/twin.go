package voter

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/leader/internal/roster"
	"github.com/selkie-go/selkie/leader/internal/wire"
)

// A twin is another process that has said itself which voter it is.
type twin struct {
	id wire.VoterID
	at selkie.ID
}

// askTwin asks a member whose tag has our identity whether that is true. The tag is no proof, because it may be that of
// our own predecessor at another address.
func (v *Voter) askTwin(ctx context.Context, view *roster.View) {
	id := v.directory.identity.ID
	var twins []selkie.Member
	for _, p := range view.Peers {
		if p.Tag.ID == id && p.TakesPart() && !p.Member.Self {
			twins = append(twins, p.Member)
		}
	}
	if v.isAskingTwin || len(twins) == 0 {
		return
	}
	v.isAskingTwin = true
	v.tasks.Go(func() {
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		found := twin{}
		question := wire.Encode(wire.Request{Op: wire.OpDescribe, Twin: id})
		for response := range v.cfg.Node.Topic(wire.RequestTopic).RequestAll(ctx, question, slices.Values(twins)) {
			var reply wire.Reply
			if json.Unmarshal(response.Payload, &reply) == nil && reply.Tag.ID == id {
				found = twin{id: id, at: response.Member.ID}
				break
			}
		}
		if found.id == 0 {
			<-ctx.Done() // ask at most once a second
		}
		v.twins <- found
	})
}

func (v *Voter) hearTwin(t twin) error {
	v.isAskingTwin = false
	return v.checkTwin(t)
}

// checkTwin retires the voter if the twin has its identity. Both retire, because either may lack the other's promises.
func (v *Voter) checkTwin(t twin) error {
	if t.id == 0 || t.id != v.directory.identity.ID {
		return nil
	}
	return fmt.Errorf("%w: the member at %v is the same voter", errCopied, t.at.Addr())
}
