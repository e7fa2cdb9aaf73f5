package liveness

import (
	"context"

	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/swim"
)

// These give the tests of running nodes access to the monitor's state.

const (
	DialLimit   = maxDials
	StreamLimit = maxTaken
)

var DialStreamForTest = dialStream

func (m *Monitor) RunningDials() int { return m.ports.running }

func (m *Monitor) PortCheck(to swim.ID) func(context.Context) swim.Dialled { return m.ports.way(to) }

func (m *Monitor) OpenStreams() (open []*link.Held) {
	for _, s := range m.watcher.open {
		open = append(open, s.Held)
	}
	return open
}
