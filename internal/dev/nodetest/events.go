package nodetest

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/selkie-go/selkie"
)

// A Recorder keeps the events of a node.
type Recorder struct {
	end    context.CancelFunc
	Events chan selkie.Event
}

// Kinds returns the kinds of events about the member at an address, but for suspicions and
// refutations.
func (r *Recorder) Kinds(at string) string {
	var kinds []string
	for _, e := range r.About(at) {
		if e.Kind != selkie.EventSuspect && e.Kind != selkie.EventRefuted {
			kinds = append(kinds, e.Kind.String())
		}
	}
	return strings.Join(kinds, " ")
}

func (r *Recorder) About(at string) []selkie.Event {
	synctest.Wait()
	var about []selkie.Event
	for {
		select {
		case e := <-r.Events:
			if e.Member.Addr().String() == at {
				about = append(about, e)
			}
		default:
			return about
		}
	}
}

// Record starts to keep the events of a node; the snapshot is passed over.
func Record(t *testing.T, n *selkie.Node) *Recorder {
	ctx, end := context.WithCancel(t.Context())
	t.Cleanup(end)
	r := &Recorder{end: end, Events: make(chan selkie.Event, 10_000)}
	go func() {
		for e := range n.Watch(ctx) {
			if e.Kind != selkie.EventSnapshot {
				r.Events <- e
			}
		}
	}()
	synctest.Wait()
	return r
}
