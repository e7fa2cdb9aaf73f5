package selkietest

import (
	"context"
	"errors"
	"io"
	"sync/atomic"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/node/testhook"
)

// This file starts and ends one process of the program.

const zoneTag = "zone"

// A process is one run of the program on a member's machine.
type process[P any] struct {
	machine *Machine
	ctx     context.Context //nolint:containedctx // It is the lifetime of the process.
	cancel  context.CancelFunc

	// These fields are set before started is closed.
	started chan struct{}
	program P
	err     error
	node    *selkie.Node
	loop    nodeLoop

	isStopping atomic.Bool
	isKilled   atomic.Bool
	thaws      atomic.Pointer[time.Time] // The latest freeze ends then. It is nil before the first.
}

// A nodeLoop runs functions on the goroutine that drives a node.
type nodeLoop interface{ DoIfOpen(f func()) }

var (
	errNoNode = errors.New("it has not passed its context to selkie.Start")
	errKilled = errors.New("the process has been killed")
)

// boot begins to start a new process of the member.
func (m *Member[P]) boot() {
	c := m.cluster
	p := &process[P]{machine: c.network.boot(m.ip, m.zone), started: make(chan struct{})}
	p.ctx, p.cancel = context.WithCancel(context.WithValue(context.Background(), machineKey{}, p.machine))
	cfg := m.config(p.machine)
	m.process.Store(p)
	c.workers.Go(func() {
		p.start(c.start, cfg)
		switch {
		case p.err == nil:
			c.timeline.follow(p.ctx, m.name, p.node, p.isAlive)
		case p.isAlive():
			c.t.Errorf("selkietest: %s does not start: %v", m.name, p.err)
		}
	})
}

// config returns the Config for a new process. All members are seeds.
func (m *Member[P]) config(machine *Machine) selkie.Config {
	cfg := selkie.Config{Name: m.name, DataDir: m.dir, Transport: machine.open(nodePort), Tags: make(map[string]string)}
	if m.zone != "" {
		cfg.Tags[zoneTag] = m.zone
	}
	for _, seed := range m.cluster.machines() {
		cfg.Seeds = append(cfg.Seeds, seed.nodeAddr().String())
	}
	return cfg
}

func (p *process[P]) start(start func(context.Context, selkie.Config) (P, error), cfg selkie.Config) {
	defer close(p.started)
	p.err = errors.New("its start function has ended its goroutine")
	hooks := testhook.Hooks{
		Built: p.findNode,
		Write: p.admitWrite,
		// Without a table of mounts, a directory counts as lasting wherever the test runs.
		Mounts: func() ([]byte, error) { return nil, errors.ErrUnsupported },
	}
	p.program, p.err = start(testhook.With(p.ctx, hooks), cfg)
	if p.err == nil && p.node == nil {
		p.err = errNoNode
	}
}

func (p *process[P]) findNode(parts ...any) {
	for _, part := range parts {
		switch part := part.(type) {
		case *selkie.Node:
			p.node = part
		case nodeLoop:
			p.loop = part
		}
	}
}

// admitWrite keeps a killed node from confirming a write that the next process will not find.
func (p *process[P]) admitWrite(size int) (int, error) {
	if p.isKilled.Load() {
		return 0, errKilled
	}
	return size, nil
}

// isAlive reports whether the test has neither stopped nor killed the process.
func (p *process[P]) isAlive() bool { return p != nil && !p.isStopping.Load() && !p.isKilled.Load() }

func (p *process[P]) hasStarted() bool {
	select {
	case <-p.started:
		return true
	default:
		return false
	}
}

func (p *process[P]) hasFailed() bool { return p.isAlive() && p.hasStarted() && p.err != nil }

func (p *process[P]) isRunning() bool {
	return p.isAlive() && p.hasStarted() && p.err == nil && p.frozenFor() <= 0
}

func (p *process[P]) frozenFor() time.Duration {
	thaws := p.thaws.Load()
	if thaws == nil {
		return 0
	}
	return time.Until(*thaws)
}

// holdLoop keeps the node from running while the process is frozen.
func (p *process[P]) holdLoop() {
	if p.err != nil {
		return
	}
	p.loop.DoIfOpen(func() {
		select {
		case <-time.After(p.frozenFor()):
		case <-p.ctx.Done():
		}
	})
}

func (p *process[P]) shutDown(ctx context.Context) error {
	if p.err != nil {
		return p.err
	}
	if program, ok := any(p.program).(interface{ Shutdown(context.Context) error }); ok {
		return program.Shutdown(ctx)
	}
	return p.node.Leave(ctx)
}

// close frees what the program has started. Its errors are no news after a kill.
func (p *process[P]) close() {
	if p.node != nil {
		_ = p.node.Close()
	}
	if program, ok := any(p.program).(io.Closer); ok && p.err == nil {
		_ = program.Close()
	}
}
