package voting

import (
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/keyed/internal/plan"
)

func FuzzMessages(f *testing.F) {
	f.Add((&Poll{Shape: "int", Grant: Grant{To: 1}}).Encode([]byte{0}))
	f.Add((&Vote{Filled: []plan.Filled{{Part: 1, Host: 2}}}).Encode())
	f.Fuzz(func(t *testing.T, message []byte) {
		if p, err := ReadPoll(message); err == nil {
			again, _ := ReadPoll(p.Encode(p.Proposal.Append(nil)))
			assert.Equal(t, "the poll", again, p)
		}
		if v, err := ReadVote(message); err == nil {
			again, _ := ReadVote(v.Encode())
			assert.Equal(t, "the vote", again, v)
		}
	})
}
