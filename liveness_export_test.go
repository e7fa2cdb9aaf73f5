package selkie

import (
	"context"

	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/swim"
)

// These give the tests of running nodes access to the monitor's state.

const (
	dialLimit   = maxDials
	streamLimit = maxTaken
)

var dialStreamForTest = dialStream

func (m *monitor) RunningDials() int { return m.dialler.running }

func (m *monitor) PortCheck(to ID) func(context.Context) swim.Dialled { return m.dialler.way(to) }

func (m *monitor) OpenStreams() (open []*link.Held) {
	for _, s := range m.holder.open {
		open = append(open, s.Held)
	}
	return open
}
