package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"time"

	"github.com/selkie-go/selkie"
)

// An event is a line that a member process prints, as JSON.
type event struct {
	Kind string
	Time time.Time
	Addr string // the member that the event is about

	observer int // the index of the process that printed it
}

const (
	eventStarted = "started" // The process listens at Addr.
	eventReady   = "ready"   // The process knows all names.
	eventGone    = "gone"    // The process of another member is proven gone.
	eventDown    = "down"    // Another member is down.
	eventExited  = "exited"  // The output of the process has ended. The parent adds this event.
)

// startMember starts a process that calls runMember, and forwards its events.
func startMember(cfg config, index int, events chan<- event) (*exec.Cmd, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	cmd := exec.Command(self, "-members", fmt.Sprint(cfg.members), "-limit", cfg.limit.String(), "-seed", cfg.seed, "member")
	cmd.Stderr = os.Stderr
	_, err = cmd.StdinPipe() // The member exits when this pipe closes, at the latest with this process.
	if err != nil {
		return nil, err
	}
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	err = cmd.Start()
	if err != nil {
		return nil, err
	}
	go func() {
		decoder := json.NewDecoder(stdout)
		for {
			e := event{observer: index}
			err := decoder.Decode(&e)
			if err != nil {
				events <- event{Kind: eventExited, observer: index}
				return
			}
			events <- e
		}
	}()
	return cmd, nil
}

// runMember runs one member and prints its events. It returns only with an error.
func runMember(cfg config) error {
	node, err := startNode(fmt.Sprint("cache-", os.Getpid()), cfg.seed)
	if err != nil {
		return err
	}
	encoder := json.NewEncoder(os.Stdout)
	emit := func(kind string, m selkie.Member) {
		encoder.Encode(event{Kind: kind, Time: time.Now(), Addr: m.Addr().String()})
	}
	emit(eventStarted, node.Self())
	if !awaitNames(node, cfg.members, time.Now().Add(cfg.limit)) {
		return errNotConverged(cfg)
	}
	for e := range node.Watch(context.Background()) {
		switch {
		case e.Kind == selkie.EventSnapshot:
			emit(eventReady, node.Self())
		case e.Kind == selkie.EventDown:
			emit(eventDown, e.Member)
		case e.Kind == selkie.EventSuspect && e.Member.Gone():
			emit(eventGone, e.Member)
		}
	}
	return errors.New("the node has stopped")
}
