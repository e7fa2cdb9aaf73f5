package sockowner

import (
	"os"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/socktable"
)

func TestTheTokenOfAProcessNamesItsUser(t *testing.T) {
	self, err := currentUser()
	assert.Must(t, err)
	ours := socktable.Socket{Process: uint32(os.Getpid())}
	owner, err := self.ownerOf(ours)
	assert.Must(t, err)
	assert.Equal(t, "the owner for ourselves", owner, thisUser)

	nobody := user{sid: "S-1-0-0"}
	owner, err = nobody.ownerOf(ours)
	assert.Must(t, err)
	assert.Equal(t, "the owner for somebody else", owner, otherUser)

	_, err = self.ownerOf(socktable.Socket{Process: 0})
	assert.WantError(t, "a closed connection", err, ErrNoSocket)
}
