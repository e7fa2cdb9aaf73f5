package main

import (
	"context"
	"encoding/json"
	"net/url"
	"strings"
	"sync"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/presence"
)

const keptMessages = 50

// A chat has all rooms as one process sees them. The key of a user is "ROOM/NAME".
type chat struct {
	online *presence.Table
	topic  *selkie.Topic

	mu          sync.Mutex
	connections map[string]int // how many pages each user has open on this process
	messages    []message
	changed     chan struct{} // is closed and replaced when the pages are outdated
}

type message struct {
	Room string `json:"room"`
	Name string `json:"name"`
	Text string `json:"text"`
}

// A user is online on one or more processes.
type user struct {
	Name    string   `json:"name"`
	Servers []string `json:"servers"`
}

// A state is what a page shows.
type state struct {
	Users      []user    `json:"users"`
	Incomplete string    `json:"incomplete"` // why users may be missing
	Messages   []message `json:"messages"`
}

func openChat(ctx context.Context, node *selkie.Node) (*chat, error) {
	online, err := presence.Open(node, "online")
	if err != nil {
		return nil, err
	}
	c := &chat{online: online, topic: node.Topic("chat"), connections: make(map[string]int), changed: make(chan struct{})}
	go func() {
		for range online.Watch(ctx) {
			c.notify()
		}
	}()
	go func() {
		for received := range c.topic.Receive(ctx) {
			var m message
			if json.Unmarshal(received.Payload, &m) == nil {
				c.show(m)
			}
		}
	}()
	return c, nil
}

// enter counts a new page of a user, who stays online until the last one has called exit.
func (c *chat) enter(key string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	err := c.online.Set(key, nil)
	if err != nil {
		return err
	}
	c.connections[key]++
	return nil
}

func (c *chat) exit(key string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.connections[key]--
	if c.connections[key] == 0 {
		delete(c.connections, key)
		c.online.Delete(key)
	}
}

// say sends a message to the pages of all processes.
func (c *chat) say(m message) error {
	payload, err := json.Marshal(m)
	if err != nil {
		return err
	}
	err = c.topic.Broadcast(payload)
	if err != nil {
		return err
	}
	c.show(m) // A broadcast goes only to the other members.
	return nil
}

func (c *chat) show(m message) {
	c.mu.Lock()
	c.messages = append(c.messages[max(0, len(c.messages)+1-keptMessages):], m)
	c.mu.Unlock()
	c.notify()
}

func (c *chat) notify() {
	c.mu.Lock()
	defer c.mu.Unlock()
	close(c.changed)
	c.changed = make(chan struct{})
}

// prefixOf returns how the keys of a room begin. The room's name may itself contain a slash.
func prefixOf(room string) string { return url.PathEscape(room) + "/" }

// read returns the state of a room, and a channel that is closed when it may have changed.
func (c *chat) read(room string) (state, <-chan struct{}) {
	s := state{Users: []user{}, Messages: []message{}}
	c.mu.Lock()
	changed := c.changed
	for _, m := range c.messages {
		if m.Room == room {
			s.Messages = append(s.Messages, m)
		}
	}
	c.mu.Unlock()
	err := c.online.Ready()
	if err != nil {
		s.Incomplete = err.Error()
	}
	prefix := prefixOf(room)
	for entry := range c.online.WithPrefix(prefix) { // The entries of one user come together, because they are sorted by key.
		name := strings.TrimPrefix(entry.Key, prefix)
		if len(s.Users) == 0 || s.Users[len(s.Users)-1].Name != name {
			s.Users = append(s.Users, user{Name: name})
		}
		last := &s.Users[len(s.Users)-1]
		last.Servers = append(last.Servers, entry.Member.Name())
	}
	return s, changed
}
