package memberlist

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/bits"
	"net"
	"slices"
	"time"

	"github.com/selkie-go/selkie/mlwire"
)

const (
	// maxStreams limits the incoming push/pulls, and the outgoing streams of each kind.
	maxStreams = 256
	// maxUndelivered limits the bytes of the user messages from streams for which NotifyMsg has not returned.
	// Each also counts goroutineSize.
	maxUndelivered = 256 << 20
	goroutineSize  = 8 << 10
	// mergeWait is how long after a push/pull has come its answer may wait for the merge of the members.
	mergeWait = 50 * time.Millisecond
)

// acceptStreams serves streams. While the lobby is full of streams that move, more wait in the transport.
func (m *Memberlist) acceptStreams(closed <-chan struct{}) {
	serving := lobby{log: m.log, freed: make(chan struct{}, 1)}
	for streams := m.network.transport.StreamCh(); ; {
		select {
		case <-closed:
			return
		case conn, open := <-streams:
			if !open {
				return
			}
			if admitted := serving.admit(m.ctx, conn); admitted != nil {
				go m.serve(admitted)
			} else {
				conn.Close()
			}
		}
	}
}

func (m *Memberlist) serve(conn net.Conn) {
	defer bound(m.ctx, conn)()
	allow(conn, m.config.TCPTimeout)
	count(m.config.MetricLabels, 1, "tcp", "accept")
	if err := m.answer(conn); err != nil && !errors.Is(err, io.EOF) { // health checks connect and close
		m.log.printf("ERR", "Failed to serve stream: %v %s", err, LogConn(conn))
	}
}

func (m *Memberlist) answer(conn net.Conn) error {
	reply := func(answer *mlwire.Message) error {
		allow(conn, m.config.TCPTimeout)
		return m.network.writeStream(conn, m.config.layers().Answer, answer)
	}
	refuse := func(err error) error {
		return errors.Join(err, reply(&mlwire.Message{Kind: mlwire.Error, Payload: []byte(err.Error())}))
	}
	switch request, err := m.config.layers().ReadRequest(conn); {
	case errors.Is(err, mlwire.ErrKey), errors.Is(err, mlwire.ErrTooBig):
		return refuse(err)
	case err != nil:
		return err
	case request.Kind == mlwire.Ping:
		if m.isForUs(request, conn.RemoteAddr()) {
			return reply(&mlwire.Message{Kind: mlwire.Ack, SeqNo: request.SeqNo})
		}
	case request.Kind == mlwire.User:
		return m.deliverReliable(request.Payload)
	case request.Kind == mlwire.PushPull && m.declines(request):
		return reply(&mlwire.Message{Kind: mlwire.PushPull})
	case request.Kind == mlwire.PushPull:
		ours := make(chan *mlwire.Message, 1)
		from := LogConn(conn)
		if !m.merges.try(func() { m.servePushPull(request, ours, from) }) {
			return errors.New("too many pending push/pull requests")
		}
		select {
		case state := <-ours:
			if err = reply(state); errors.Is(err, mlwire.ErrTooBig) {
				return refuse(err)
			}
			return err
		case <-m.ctx.Done():
		}
	default:
		return fmt.Errorf("unexpected %v", request.Kind)
	}
	return nil
}

// deliverReliable hands a user message to the delegate, which then holds no stream.
func (m *Memberlist) deliverReliable(payload []byte) error {
	d, size := m.config.Delegate, int64(len(payload)+goroutineSize)
	if d == nil || len(payload) == 0 {
		return nil
	}
	if m.undelivered.Add(size) > maxUndelivered {
		m.undelivered.Add(-size)
		return errors.New("handler queue full, dropping message")
	}
	go func() {
		defer m.undelivered.Add(-size)
		d.NotifyMsg(payload)
	}()
	return nil
}

// servePushPull merges a request, and sends its answer to a channel. That has the list from before, where the
// other member may have to refute something. If the merge is quick, we know that member before its Join returns.
func (m *Memberlist) servePushPull(request *mlwire.Message, answer chan<- *mlwire.Message, from string) {
	wait := mergeWait
	if m.config.TCPTimeout > 0 {
		wait = min(wait, m.config.TCPTimeout/10)
	}
	began := time.Now()
	ours := m.localState(request.Join)
	if timeout := m.config.TCPTimeout; timeout > 0 && time.Since(began) > timeout {
		answer <- ours
		return // the other member has given up, and would be known without knowing anybody
	}
	late := time.AfterFunc(wait-time.Since(began), func() { answer <- ours })
	err := m.mergeMembers(request)
	if late.Stop() {
		answer <- ours
	}
	if err != nil {
		m.log.printf("ERR", "Failed push/pull merge: %v %s", err, from)
		return
	}
	m.mergeUserState(request)
}

func (m *Memberlist) localState(join bool) *mlwire.Message {
	state := &mlwire.Message{Kind: mlwire.PushPull, Join: join}
	if m.config.Delegate != nil {
		state.Payload = m.config.Delegate.LocalState(join)
	}
	m.step(func() { state.Members = m.bridge.listToSend() })
	m.step(m.bridge.reportState)
	return state
}

// mergeMembers merges the list of a push/pull, or returns why it has not merged all of it.
func (m *Memberlist) mergeMembers(state *mlwire.Message) error {
	var ours []mlwire.Member
	m.step(func() { ours = m.bridge.list() })
	if err := verifyVersions(append(ours, state.Members...)); err != nil {
		return err
	}
	if state.Join && m.config.Merge != nil {
		var nodes []*Node
		for i := range state.Members {
			nodes = append(nodes, nodeOf(&state.Members[i]))
		}
		if err := m.config.Merge.NotifyMerge(nodes); err != nil {
			return err
		}
	}
	for some := range slices.Chunk(state.Members, 256) { // pings are answered in between
		if err := m.mergeEntries(some); err != nil {
			return err
		}
	}
	m.awaitComebacks(state.Members)
	return context.Cause(m.ctx)
}

func (m *Memberlist) mergeEntries(entries []mlwire.Member) error {
	admitted, err := m.admitEntries(entries)
	m.step(func() {
		for _, e := range admitted {
			m.bridge.handleEntry(e)
		}
	})
	return err
}

// mergeUserState hands the program its state, after the events about the members that came with it.
func (m *Memberlist) mergeUserState(state *mlwire.Message) {
	ctx, cancel := m.within(m.config.TCPTimeout, "push/pull")
	defer cancel()
	m.notifier.events.wait(ctx)
	if m.config.Delegate != nil && len(state.Payload) > 0 && m.ctx.Err() == nil {
		m.config.Delegate.MergeRemoteState(state.Payload, state.Join)
	}
}

// pushPull exchanges all state with a member.
func (m *Memberlist) pushPull(with Address, join bool) error {
	defer measure(m.config.MetricLabels, time.Now(), "pushPullNode")
	theirs, err := m.network.exchange(m.ctx, with, m.config.TCPTimeout, func() *mlwire.Message { return m.localState(join) })
	if err != nil {
		return err
	}
	theirs.Join = join
	var isKnown bool
	answered := time.Now()
	m.step(func() { isKnown = m.bridge.isIntroduced(theirs.Members) })
	if err := m.mergeMembers(theirs); err != nil {
		return err
	}
	if join {
		m.step(func() { m.bridge.joined(isKnown, time.Since(answered)) })
		m.claimName(theirs.Members)
	}
	m.mergeUserState(theirs)
	return nil
}

// pushPullInterval grows by one PushPullInterval each time that a cluster of more than 32 doubles.
func (m *Memberlist) pushPullInterval() time.Duration {
	return m.config.PushPullInterval * time.Duration(1+bits.Len(uint(max(m.NumMembers()-1, 0)/32)))
}
