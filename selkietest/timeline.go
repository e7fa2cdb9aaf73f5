package selkietest

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/selkie-go/selkie"
)

// This file records what has happened in a test, for the reader of a failure.

const (
	maxLines = 60
	// sameSighting is for how long further members join the line of one that has seen the same.
	sameSighting = time.Second
)

// A timeline has the latest faults, notes and sightings. Any goroutine may use it.
type timeline struct {
	mu      sync.Mutex
	began   time.Time
	seeds   []uint64
	lines   []line
	dropped int
}

// A line is a fault or a note, or what some members have seen.
type line struct {
	at        time.Time
	text      string
	observers []string // It is empty for a fault or a note.
}

// reset forgets how the cluster has formed.
func (t *timeline) reset() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.began = time.Now()
	t.lines = nil
	t.dropped = 0
}

func (t *timeline) noteSeed(seed uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.seeds = append(t.seeds, seed)
}

func (t *timeline) add(text string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.push(line{at: time.Now(), text: text})
}

// push appends a line. The mutex is held.
func (t *timeline) push(l line) {
	if len(t.lines) == maxLines {
		t.lines = slices.Delete(t.lines, 0, 1)
		t.dropped++
	}
	t.lines = append(t.lines, l)
}

// follow records the changes of state that a node sees, until the context ends.
func (t *timeline) follow(ctx context.Context, observer string, node *selkie.Node, isAlive func() bool) {
	for e := range node.Watch(ctx) {
		isChange := e.Kind != selkie.EventSnapshot && e.Kind != selkie.EventUpdated
		if isChange && !e.Member.Self && isAlive() {
			t.addSighting(observer, fmt.Sprintf("%s %v", nameOf(e.Member), e.Member.State))
		}
	}
}

// nameOf returns the name that the cluster has given to a member, whatever its program calls it.
func nameOf(m selkie.Member) string {
	address := m.Addr().Addr().AsSlice()
	return fmt.Sprint("m", address[len(address)-1])
}

func (t *timeline) addSighting(observer, text string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	subject, _, _ := strings.Cut(text, " ")
	for i, earlier := range slices.Backward(t.lines) {
		isOfObserver := slices.Contains(earlier.observers, observer)
		if len(earlier.observers) == 0 || time.Since(earlier.at) > sameSighting {
			break
		}
		if earlier.text == text {
			if !isOfObserver {
				t.lines[i].observers = append(t.lines[i].observers, observer)
			}
			return
		}
		if isOfObserver && strings.HasPrefix(earlier.text, subject+" ") {
			break // The sightings of one observer stay in their order.
		}
	}
	t.push(line{at: time.Now(), text: text, observers: []string{observer}})
}

// String returns the seeds and the lines.
func (t *timeline) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	var b strings.Builder
	for _, seed := range t.seeds {
		fmt.Fprintf(&b, "selkietest: the seed %d repeats the faults, but not the order of goroutines and packets\n", seed)
	}
	b.WriteString("selkietest: what has happened, in seconds of virtual time:\n")
	if t.dropped > 0 {
		fmt.Fprintf(&b, "%9s  (%d earlier lines)\n", "", t.dropped)
	}
	for _, l := range t.lines {
		fmt.Fprintf(&b, "%9.3f  %s\n", l.at.Sub(t.began).Seconds(), l)
	}
	return b.String()
}

// String returns a line without its time.
func (l line) String() string {
	switch len(l.observers) {
	case 0:
		return l.text
	case 1:
		return fmt.Sprintf("  %s sees %s", l.observers[0], l.text)
	}
	return fmt.Sprintf("  %s see %s", strings.Join(slices.Sorted(slices.Values(l.observers)), ", "), l.text)
}
