package roster

import (
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/leader/internal/wire"
)

func TestASeatKeepsTheLevelThatWasSeenLast(t *testing.T) {
	seats := []wire.Seat{{ID: 1}}
	seenAt := func(level wire.Level) []Peer { return []Peer{{Tag: wire.Tag{ID: 1, Level: level}}} }
	var levels seatLevels
	for _, step := range []struct {
		what   string
		peers  []Peer
		isAble bool
	}{
		{"never seen", nil, false},
		{"listed", seenAt(wire.LevelMemory), true},
		{"forgotten", nil, true},
		{"rolled back", seenAt(0), false},
		{"forgotten after the rollback", nil, false},
	} {
		levels = levels.next(seats, step.peers)
		view := View{Seats: seats, levels: levels}
		assert.Equal(t, step.what, view.HaveAllLevel(wire.LevelMemory), step.isAble)
	}
	assert.Equal(t, "after a replacement", levels.next([]wire.Seat{{ID: 2}}, nil), seatLevels{2: 0})
}
