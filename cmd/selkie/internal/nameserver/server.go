// Package nameserver answers DNS questions about the services of a cluster, over UDP and TCP. It
// never forwards.
package nameserver

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/miekg/dns"
	"github.com/selkie-go/selkie/cmd/selkie/internal/socket"
	"golang.org/x/net/netutil"
)

const (
	// maxAnswering bounds the questions that are being answered. Others are dropped.
	maxAnswering = 1024
	// patience is how long a TCP client may take to ask, and to take an answer.
	patience = 2 * time.Second
	// acceptPause is the time between failed attempts to accept a connection.
	acceptPause = 100 * time.Millisecond
	// startWait is how long after the start a query may wait for the node to join. Some clients,
	// such as nginx, fail a request at the first SERVFAIL, and a restarted agent usually knows its
	// cluster within milliseconds.
	startWait = time.Second
	// truncationLogInterval is long because most clients retry over TCP, and then nothing is wrong.
	truncationLogInterval = time.Hour
)

// A Server answers questions until it is closed.
type Server struct {
	addr      netip.AddrPort
	responder *responder
	udp, tcp  *dns.Server
	stop      context.CancelFunc
	closing   sync.Once
	workers   sync.WaitGroup
	started   <-chan struct{} // closed when the node has joined, or after startWait
	log       *slog.Logger

	answering          atomic.Int32
	answers            [dns.RcodeBadVers + 1]atomic.Uint64
	malformed, dropped atomic.Uint64
	truncated, stale   occurrence
}

// Stats are the counters of a [Server].
type Stats struct {
	// Answers counts the answers to well-formed questions by their code, such as NOERROR.
	Answers map[string]uint64
	// Malformed counts the packets that were no question. Dropped counts the questions that came
	// while too many were being answered, or whose answer could not be sent.
	Malformed, Dropped uint64
	// Truncated counts the answers that lacked some endpoints because they did not fit. Stale
	// counts those with the last known endpoints of members that are down.
	Truncated, Stale uint64
}

// Listen answers questions about a domain at an address. With port 0 the system chooses one.
func Listen(at netip.AddrPort, domain string, node Node, log *slog.Logger) (*Server, error) {
	if err := CheckDomain(domain); err != nil {
		return nil, err
	}
	packets, streams, err := listenBoth(at)
	if err != nil {
		return nil, err
	}
	ctx, stop := context.WithCancel(context.Background())
	known := &directory{node: node}
	s := &Server{addr: packets.LocalAddr().(*net.UDPAddr).AddrPort(), responder: newResponder(domain, known), stop: stop, log: log}
	s.responder.ip = at.Addr()
	s.responder.onStale = s.noteStale
	s.workers.Go(func() { known.follow(ctx) })
	starting, endStart := context.WithTimeout(ctx, startWait)
	s.started = starting.Done()
	s.workers.Go(func() {
		defer endStart()
		known.awaitCluster(starting)
	})
	s.udp = &dns.Server{PacketConn: packets, UDPSize: maxDatagram}
	s.tcp = &dns.Server{ // Connections beyond the limit wait in the backlog of the system.
		Listener: impatientListener{netutil.LimitListener(streams, socket.MaxConnections())}, ReadTimeout: patience,
		MaxTCPQueries: -1, // closing a connection loses the queries that the client has already sent (RFC 7766)
	}
	s.serve(s.udp)
	s.serve(s.tcp)
	return s, nil
}

// listenBoth opens one port for UDP and TCP.
func listenBoth(at netip.AddrPort) (*net.UDPConn, *net.TCPListener, error) {
	// The port that the system chooses for UDP may be taken for TCP, on Windows hundreds in a row.
	const tries = 2048
	family := ""
	if at.Addr().Is4() {
		family = "4" // else 0.0.0.0 would mean IPv6 as well
	}
	for try := 1; ; try++ {
		packets, err := net.ListenUDP("udp"+family, net.UDPAddrFromAddrPort(at))
		if err != nil {
			return nil, nil, err
		}
		streams, err := net.ListenTCP("tcp"+family, net.TCPAddrFromAddrPort(packets.LocalAddr().(*net.UDPAddr).AddrPort()))
		if err == nil {
			return packets, streams, nil
		}
		if err = errors.Join(err, packets.Close()); at.Port() != 0 || try == tries {
			return nil, nil, err
		}
	}
}

// serve returns when a server has started, because it cannot be shut down earlier.
func (s *Server) serve(server *dns.Server) {
	started := make(chan struct{})
	server.NotifyStartedFunc = sync.OnceFunc(func() { close(started) })
	server.Handler = dns.HandlerFunc(func(w dns.ResponseWriter, question *dns.Msg) { s.handle(w, question, server == s.tcp) })
	server.MsgInvalidFunc = func([]byte, error) { s.malformed.Add(1) }
	server.MsgAcceptFunc = func(h dns.Header) dns.MsgAcceptAction {
		action := dns.DefaultMsgAcceptFunc(h)
		if action != dns.MsgAccept {
			s.malformed.Add(1)
		}
		return action
	}
	s.workers.Go(func() {
		defer server.NotifyStartedFunc()
		if err := server.ActivateAndServe(); err != nil {
			s.log.Error("DNS has stopped", "dns", s.addr, "error", err)
		}
	})
	<-started
}

func (s *Server) handle(w dns.ResponseWriter, question *dns.Msg, isStream bool) {
	defer s.answering.Add(-1)
	if s.answering.Add(1) > maxAnswering {
		s.dropped.Add(1)
		return
	}
	<-s.started
	answer := s.responder.answer(question, isStream)
	if answer.Rcode == dns.RcodeFormatError {
		s.malformed.Add(1)
	} else {
		s.answers[answer.Rcode].Add(1)
	}
	if answer.Truncated {
		s.noteTruncation(answer, w.RemoteAddr())
	}
	if w.WriteMsg(answer) != nil {
		s.dropped.Add(1)
		_ = w.Close() // a stream may have a part of the answer
	}
}

// An occurrence counts how often something happens, and limits how often it is logged.
type occurrence struct {
	count  atomic.Uint64
	logged atomic.Pointer[time.Time]
}

// add counts one, and reports whether to log it. That is so at most once in an interval.
func (o *occurrence) add(interval time.Duration) bool {
	o.count.Add(1)
	last := o.logged.Load()
	return (last == nil || time.Since(*last) >= interval) && o.logged.CompareAndSwap(last, new(time.Now()))
}

func (s *Server) noteTruncation(answer *dns.Msg, client net.Addr) {
	if s.truncated.add(truncationLogInterval) {
		s.log.Warn("a DNS response was truncated: a client that does not retry over TCP, such as HAProxy, sees a changing part of the endpoints",
			"name", answer.Question[0].Name, "client", client.String(), "records", len(answer.Answer))
	}
}

func (s *Server) noteStale(why string) {
	if s.stale.add(time.Minute) {
		s.log.Warn(why)
	}
}

// Addr returns the address of the server.
func (s *Server) Addr() netip.AddrPort { return s.addr }

// Stats returns the counters. Each code that the server can answer with has one.
func (s *Server) Stats() Stats {
	stats := Stats{Answers: map[string]uint64{"BADVERS": s.answers[dns.RcodeBadVers].Load()}, Malformed: s.malformed.Load(), Dropped: s.dropped.Load()}
	stats.Truncated, stats.Stale = s.truncated.count.Load(), s.stale.count.Load()
	for _, code := range []int{dns.RcodeSuccess, dns.RcodeServerFailure, dns.RcodeNameError, dns.RcodeNotImplemented, dns.RcodeRefused} {
		stats.Answers[dns.RcodeToString[code]] = s.answers[code].Load()
	}
	return stats
}

// Close stops the server, and waits for the answers that have begun. Further calls do nothing.
func (s *Server) Close() (err error) {
	s.closing.Do(func() {
		s.stop()
		err = errors.Join(s.udp.Shutdown(), s.tcp.Shutdown())
		s.workers.Wait()
	})
	return err
}

// An impatientListener has connections whose writes end, so that a client that does not read gives
// up its place.
type impatientListener struct{ net.Listener }

func (l impatientListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil && !errors.Is(err, net.ErrClosed) {
		time.Sleep(acceptPause) // Package dns tries again at once, as when no file descriptor is free.
	}
	if err != nil {
		return nil, err
	}
	return impatientConn{conn}, nil
}

type impatientConn struct{ net.Conn }

func (c impatientConn) Write(b []byte) (int, error) {
	if err := c.SetWriteDeadline(time.Now().Add(patience)); err != nil {
		return 0, err
	}
	return c.Conn.Write(b)
}
