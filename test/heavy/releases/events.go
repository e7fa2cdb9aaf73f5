package releases

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"slices"
	"sync"
)

// An Event is an event of an agent. Member is its subject, or the sender of the payload.
type Event struct {
	Member
	Kind    string
	Payload []byte
	Members []Member // of a snapshot
	JSON    []byte   `json:"-"` // as the agent sent it
}

// Events returns the events of all processes of the agent so far. Those of each begin with a
// snapshot.
func (a *Agent) Events() []Event {
	a.events.mu.Lock()
	defer a.events.mu.Unlock()
	if a.events.err != nil {
		a.t.Errorf("events of %s: %v", a.Name, a.events.err)
		a.events.err = nil
	}
	return slices.Clone(a.events.all)
}

// A recorder keeps the events of streams.
type recorder struct {
	reading sync.WaitGroup

	mu  sync.Mutex
	all []Event
	err error // of events that could not be decoded
}

// follow reads a stream in the background, until it ends.
func (r *recorder) follow(stream io.ReadCloser) {
	r.reading.Go(func() {
		defer stream.Close()
		lines := bufio.NewReader(stream)
		for {
			line, err := lines.ReadBytes('\n')
			if err != nil {
				return
			}
			if data, ok := bytes.CutPrefix(line, []byte("data: ")); ok {
				r.add(data)
			}
		}
	})
}

func (r *recorder) add(data []byte) {
	e := Event{JSON: data}
	err := json.Unmarshal(data, &e)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.all, r.err = append(r.all, e), errors.Join(r.err, err)
}
