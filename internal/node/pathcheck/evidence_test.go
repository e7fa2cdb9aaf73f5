package pathcheck

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/swim"
)

// A newcomer describes what a node has seen since it joined.
type newcomer struct {
	members, introductions int
	hasAck, holdsStreams   bool
	hasSymptom             bool
}

// checker returns the checker of the node, with the check after the join scheduled.
func (n newcomer) checker(t *testing.T) *Checker {
	client, tap := parttest.IdleClient(t)
	c := checkerOf(client, tap)
	c.evidence.holdsStreams = func() bool { return n.holdsStreams }
	for i := range n.members {
		parttest.Learn(t, tap.Loop, parttest.Alive(parttest.ScatteredID(i)))
	}
	receive := func(kind swim.Message, from swim.ID) {
		c.NoteDatagram(link.ReadPacket(parttest.Packet(kind, from, parttest.Me)))
	}
	for i := range n.introductions {
		receive(swim.MessageAnnounce, parttest.NumberedID(t, 100+i))
		receive(swim.MessageAnnounce, parttest.NumberedID(t, 100+i)) // a repetition proves no more
	}
	if n.hasAck {
		receive(swim.MessageAck, parttest.Ann)
	}
	c.Joined()
	if n.hasSymptom {
		c.Suspect()
	}
	return c
}

func TestOnlyCompleteEvidenceReplacesTheCheckAfterAJoin(t *testing.T) {
	const skipped, delayed, atOnce = "skipped", "delayed", "at once"
	const small, large = minMembers / 2, minMembers + 10
	for name, test := range map[string]struct {
		newcomer
		want string
	}{
		"complete":          {newcomer{large, minStrangers, true, true, false}, skipped},
		"small cluster":     {newcomer{small, minStrangers, true, true, false}, atOnce},
		"few introductions": {newcomer{large, minStrangers - 1, true, true, false}, delayed},
		"no answer":         {newcomer{large, minStrangers, false, true, false}, delayed},
		"no streams":        {newcomer{large, minStrangers, true, false, false}, delayed},
		"symptom":           {newcomer{large, minStrangers, true, true, true}, atOnce},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := test.checker(t)
			time.Sleep(c.Due().Sub(c.env.Clock()))
			got := atOnce
			if c.reliesOnEvidence() {
				got = delayed
			}
			if c.Due() == loop.Never {
				got = skipped
			}
			assert.Equal(t, name, got, test.want)
			if got == delayed {
				assert.Equal(t, name+": delayed again", c.reliesOnEvidence(), false)
			}
		})
	}
}
