package memberlist

import (
	"bytes"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/selkie-go/selkie/mlwire"
)

// receiveDatagrams handles datagrams one at a time, until a channel is closed.
func (m *Memberlist) receiveDatagrams(closed <-chan struct{}) {
	var (
		mu       sync.Mutex
		messages []mlwire.Message
	)
	receive := func(p *Packet) {
		mu.Lock()
		defer mu.Unlock()
		var err error
		if messages, err = m.config.layers().ParseDatagram(messages[:0], p.Buf); err != nil {
			m.log.printf("ERR", "Failed to read packet: %v %s", err, LogAddress(p.From))
		}
		m.handleDatagram(p, messages)
		clear(messages)
	}
	if t, isUDP := m.network.transport.(*NetTransport); isUDP {
		t.receiver.Store(&receive)
	}
	for packets := m.network.transport.PacketCh(); ; {
		select {
		case <-closed:
			return
		case p, open := <-packets:
			if !open {
				return
			}
			receive(p)
		}
	}
}

// handleDatagram handles the messages in their order, but acks and a ping last. So the ack of a member that
// leaves too does not count for our goodbye, and our ack refutes a suspicion that came with the ping.
// No member sends two pings in a datagram, so one is answered.
func (m *Memberlist) handleDatagram(p *Packet, messages []mlwire.Message) {
	var ping *mlwire.Message
	running := m.step(func() {
		var nack *mlwire.Message
		isDoubtful := slices.ContainsFunc(messages, m.bridge.isAckOfTheDead)
		for i := range messages {
			switch msg := &messages[i]; msg.Kind {
			case mlwire.Ping, mlwire.IndirectPing:
				ping = msg
			case mlwire.Nack:
				nack = msg
			case mlwire.Alive:
				if isDoubtful {
					m.bridge.keepRefutation(&msg.Member)
				} else {
					m.handleAlive(&msg.Member, p.From)
				}
			case mlwire.Suspect, mlwire.Dead:
				m.bridge.handleAccusation(msg, countAccusers(messages[:i+1]))
			case mlwire.User:
				m.handleUser(bytes.Clone(msg.Payload), p.From)
			}
		}
		for i := range messages {
			if messages[i].Kind == mlwire.Ack {
				m.handleAck(&messages[i], p.Timestamp)
			}
		}
		if nack != nil {
			m.bridge.handleNack(nack, messages)
		}
	})
	if running && ping != nil {
		m.handlePing(ping, p.From)
	}
}

// countAccusers returns how many members accuse the suspect of the last message, in it and right before it.
func countAccusers(messages []mlwire.Message) int {
	last, accusers := &messages[len(messages)-1], map[string]bool{}
	for _, m := range messages[max(0, len(messages)-minWitnesses):] {
		if m.Kind == mlwire.Suspect && m.Name == last.Name && m.Incarnation == last.Incarnation {
			accusers[m.From] = true
		}
	}
	return len(accusers)
}

func (m *Memberlist) handleUser(payload []byte, from net.Addr) {
	if d := m.config.Delegate; d != nil && !m.notifier.offer(&m.notifier.messages, func() { d.NotifyMsg(payload) }) {
		m.log.printf("WARN", "handler queue full, dropping message %s", LogAddress(from))
	}
}

// handleAlive merges an alive message. A refutation does not wait for the AliveDelegate.
func (m *Memberlist) handleAlive(member *mlwire.Member, from net.Addr) {
	if m.config.IPMustBeChecked() {
		host, _, err := net.SplitHostPort(addrText(from))
		if err == nil && m.ignores(member, m.config.IPAllowed(net.ParseIP(host))) {
			return
		}
	}
	if m.ignores(member, m.config.admit(member)) {
		return
	}
	if m.config.Alive == nil || m.bridge.isKnown(member) {
		m.bridge.handleAlive(member)
		return
	}
	kept := cloneMember(member)
	if !m.admissions.add(max(m.config.HandoffQueueDepth, 1), func() {
		if isWelcome, _ := m.isWelcome(m.ctx, &kept, 0); isWelcome { // The only error is Shutdown.
			m.step(func() { m.bridge.handleAlive(&kept) })
		}
	}) {
		m.log.printf("WARN", "handler queue full, dropping message %s", LogAddress(from))
	}
}

func (m *Memberlist) handlePing(ping *mlwire.Message, from net.Addr) {
	source := target{Address: Address{Name: ping.SourceNode}}
	if isIP(ping.SourceAddr) && ping.SourcePort != 0 {
		source.Addr = hostPort(ping.SourceAddr, ping.SourcePort)
	} else {
		source.Addr = addrText(from)
	}
	if ping.Kind == mlwire.IndirectPing {
		m.step(func() { m.relay(*ping, source) })
	} else if m.isForUs(ping, from) {
		kept := *ping
		kept.SourceAddr = bytes.Clone(ping.SourceAddr)
		m.withAckPayload(func(payload []byte) { m.step(func() { m.bridge.handlePing(&kept, source, payload) }) })
	}
}

func (m *Memberlist) isForUs(ping *mlwire.Message, from net.Addr) bool {
	if ping.Name != "" && ping.Name != m.config.Name {
		m.log.printf("WARN", "Got ping for unexpected node %.200q %s", ping.Name, LogAddress(from))
		return false
	}
	return true
}

// maxAckPayloads is how many acks may wait for the PingDelegate. More are sent without a payload.
const maxAckPayloads = 32

// withAckPayload calls answer once, with the payload of the PingDelegate if that comes in time. It does not wait.
func (m *Memberlist) withAckPayload(answer func(payload []byte)) {
	d := m.config.Ping
	if d == nil {
		answer(nil)
		return
	}
	wait := max(m.config.ProbeTimeout/4, time.Millisecond)
	due, late := time.Now().Add(wait), time.AfterFunc(wait, func() { answer(nil) })
	if !m.ackPayloads.add(maxAckPayloads, func() {
		if time.Now().Before(due) {
			if payload := d.AckPayload(); late.Stop() {
				answer(payload)
			}
		}
	}) {
		late.Reset(0)
	}
}

// relay pings a member for another one, also if the core does not know them.
func (m *Memberlist) relay(request mlwire.Message, asker target) {
	request.Port = m.config.portOf(&request.Member)
	if !isIP(request.Addr) || m.bridge.handleIndirectPing(&request) {
		return
	}
	to := Address{Name: request.Name, Addr: hostPort(request.Addr, request.Port)}
	m.errands.try(func() {
		answer := mlwire.Message{Kind: mlwire.Ack, SeqNo: request.SeqNo}
		if _, err := m.ping(to, m.config.nackAfter()); err != nil {
			answer.Kind = mlwire.Nack
		}
		if answer.Kind == mlwire.Ack || request.WantsNack {
			m.step(func() { m.send(asker, answer.Append(nil)) })
		}
	})
}

func (m *Memberlist) handleAck(ack *mlwire.Message, arrived time.Time) {
	switch waiter := m.acks[ack.SeqNo]; {
	case waiter != nil:
		close(waiter)
		delete(m.acks, ack.SeqNo)
	case arrived.IsZero():
		m.bridge.handleAck(ack, 0)
	default:
		m.bridge.handleAck(ack, time.Since(arrived))
	}
}

// A NoPingResponseError says that [Memberlist.Ping] got no ack.
type NoPingResponseError struct{ node string }

// Error names the member.
func (e NoPingResponseError) Error() string { return "No response from node " + e.node }

// Ping pings the member with a name at an address, and returns the round trip. ProbeTimeout after the
// ping was written it returns a [NoPingResponseError], and also if the write takes longer than a probe.
func (m *Memberlist) Ping(node string, addr net.Addr) (time.Duration, error) {
	return m.ping(Address{Name: node, Addr: addr.String()}, m.config.ProbeTimeout)
}

func (m *Memberlist) ping(to Address, timeout time.Duration) (time.Duration, error) {
	var ping *mlwire.Message
	acked := make(chan struct{})
	if !m.step(func() {
		ping = m.bridge.self.ping(to.Name, m.bridge.pings.nextSeq())
		m.acks[ping.SeqNo] = acked
	}) {
		return 0, errShutDown
	}
	defer m.step(func() { delete(m.acks, ping.SeqNo) })
	sent, written := time.Now(), make(chan error, 1)
	m.outbox.send(m.ctx, target{Address: to}, ping.Append(nil), func(err error) { written <- err })
	for timer := time.NewTimer(max(timeout, m.config.ProbeInterval)); ; {
		select {
		case err := <-written:
			if err != nil {
				return 0, err
			}
			timer.Reset(timeout)
		case <-acked:
			return time.Since(sent), nil
		case <-m.ctx.Done():
			return 0, errShutDown
		case <-timer.C:
			return 0, NoPingResponseError{to.Name}
		}
	}
}
