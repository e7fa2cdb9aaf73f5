package delivery

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/swim"
)

const (
	maxTopics    = 256
	maxTopicName = 255
)

// queues has the waiting messages of each topic. Any goroutine may call it.
type queues struct {
	plain *Inbox // This inbox serves the default topic, whose name is empty.

	mu    sync.Mutex
	named map[string]*Inbox
}

func newQueues(most int) *queues {
	return &queues{plain: newWaitingMessages(most), named: make(map[string]*Inbox)}
}

// find returns the queue of a topic, or nil if the application has not opened it.
func (q *queues) find(topic string) *Inbox {
	if topic == "" {
		return q.plain
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.named[topic]
}

// open returns the queue of a named topic, and creates it if necessary.
func (q *queues) open(topic string) (*Inbox, error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	switch {
	case q.named[topic] != nil:
		return q.named[topic], nil
	case len(topic) > maxTopicName:
		return nil, &link.SizeError{What: "the name of the topic has", Size: len(topic), Limit: maxTopicName}
	case len(q.named) == maxTopics:
		return nil, fmt.Errorf("selkie: topic %q: %w: a node has at most %d topics", topic, swim.ErrFull, maxTopics)
	}
	q.named[topic] = newWaitingMessages(q.plain.most)
	return q.named[topic], nil
}

func (q *queues) all() []*Inbox {
	q.mu.Lock()
	defer q.mu.Unlock()
	return slices.AppendSeq([]*Inbox{q.plain}, maps.Values(q.named))
}

func (q *queues) lost() (direct, broadcasts uint64) {
	for _, w := range q.all() {
		d, b := w.lost()
		direct += d
		broadcasts += b
	}
	return direct, broadcasts
}

func (q *queues) check() (err error) {
	for _, w := range q.all() {
		err = errors.Join(err, w.check())
	}
	return err
}
