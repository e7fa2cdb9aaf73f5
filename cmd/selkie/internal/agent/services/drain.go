package services

import (
	"errors"
	"fmt"
	"log/slog"
	"sync"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/api/server"
	"github.com/selkie-go/selkie/internal/servicetag"
)

// A drainable is the subset of a node's methods that a drainer uses.
type drainable interface {
	Drain(reason string) error
	Resume() error
	Self() selkie.Member
}

// A drainer drains and resumes an agent, and saves that state in the drain file.
type drainer struct {
	node    drainable
	file    *drainFile // file is nil without --data-dir.
	recheck func()     // recheck makes the services fail until they pass their checks again.
	log     *slog.Logger

	requests     sync.Mutex // requests serialises Drain and Resume, and is held while they wait for the disk.
	mu           sync.Mutex // mu is never held during a write, because the disk must not delay the shutdown.
	isEnding     bool
	isFinalDrain bool // The node was drained by the shutdown, not by an API request.
}

// Drain implements [server.Drainer]. It drains even if the disk fails.
func (d *drainer) Drain(reason string) (isSaved bool, err error) {
	d.requests.Lock()
	defer d.requests.Unlock()
	reason = servicetag.Cut(reason)
	if err := d.node.Drain(reason); err != nil {
		return false, err
	}
	d.log.Info("drained", "reason", reason)
	if d.file == nil {
		return false, nil
	}
	if err := d.file.save(reason); err != nil {
		d.log.Error("drain not saved", "error", err)
		return false, fmt.Errorf("drained, but not saved, so a restart may end the drain: %w", err)
	}
	return true, nil
}

// Resume implements [server.Drainer]. After an error the agent stays drained.
func (d *drainer) Resume() error {
	d.requests.Lock()
	defer d.requests.Unlock()
	if err := d.unlessEnding(func() error { return nil }); err != nil {
		return err
	}
	if d.file != nil {
		if err := d.file.remove(); err != nil {
			d.log.Error("saved drain not removed", "error", err)
			return fmt.Errorf("not resumed, because the saved drain cannot be removed: %w", err)
		}
	}
	if _, isDrained := d.node.Self().Drained(); isDrained {
		d.recheck() // A service may have restarted since it last passed its health check.
	}
	if err := d.unlessEnding(d.node.Resume); err != nil {
		return err
	}
	d.log.Info("resumed")
	return nil
}

func (d *drainer) unlessEnding(f func() error) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.isEnding || d.node.Self().State == selkie.Left {
		return server.Conflict(errors.New("the agent is shutting down, and stays drained"))
	}
	return f()
}

// isDrained reports whether the agent was drained on request. The automatic drain at shutdown does
// not count, because a job keeps its lease through a restart of the agent.
func (d *drainer) isDrained() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	_, isDrained := d.node.Self().Drained()
	return isDrained && !d.isFinalDrain
}

// drainToEnd drains until the process ends, without saving that. An earlier drain keeps its reason.
func (d *drainer) drainToEnd() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.isEnding = true
	if _, isDrained := d.node.Self().Drained(); isDrained {
		return nil
	}
	d.isFinalDrain = true
	return d.node.Drain("shutting down")
}
