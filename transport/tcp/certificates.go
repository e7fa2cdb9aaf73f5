package tcp

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/selkie-go/selkie/internal/concern"
	"github.com/selkie-go/selkie/internal/pemfile"
	"github.com/selkie-go/selkie/internal/tcplink"
)

// certificates makes the handshakes of TLS, and knows what is wrong with them. Its methods may be
// called concurrently.
type certificates struct {
	source func() *tls.Config
	faults faults
	offers offers

	mu      sync.Mutex
	latest  *settings     // that were valid
	invalid error         // of the result of source since then
	asked   chan struct{} // closed when the running call of source has ended; nil if none runs
}

// sourceTime is how long anybody waits for [Config.TLS]. Its disk may hang.
const sourceTime = 250 * time.Millisecond

var errWebServer = tcplink.Refusal(concern.FailedHandshake.With("is a TLS server without a member, such as a web server or a proxy that ends TLS"))

var errProtocol = errors.New("tcp: the other side does not speak our protocol")

func newCertificates(source func() *tls.Config) (*certificates, error) {
	c := &certificates{source: source}
	c.latest, c.invalid = c.ask(nil)
	return c, c.invalid
}

// ask returns the settings of the source, which may be the old ones.
func (c *certificates) ask(old *settings) (*settings, error) {
	cfg := c.source()
	switch own, err := ownCertificate(cfg); {
	case err != nil:
		return nil, err
	case old != nil && old.cfg == cfg && isSameChain(old.given.certificate, *own):
		return old, nil
	default:
		return newSettings(cfg, own, old)
	}
}

// refresh returns the settings. The ones before stay in use if the source is slow, or its result is
// not valid.
func (c *certificates) refresh() *settings {
	late := time.NewTimer(sourceTime)
	defer late.Stop()
	select {
	case <-c.beginAsking():
	case <-late.C:
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if s := c.latest; s.needsReview() {
		c.latest, _ = newSettings(s.cfg, &s.given.certificate, s) // it was possible before
	}
	return c.latest
}

// current returns the settings without asking the source.
func (c *certificates) current() *settings {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.latest
}

func (c *certificates) beginAsking() <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	if old := c.latest; c.asked == nil {
		c.asked = make(chan struct{})
		go func() { // Close does not wait for it
			s, err := c.ask(old)
			c.mu.Lock()
			defer c.mu.Unlock()
			if c.invalid = err; err == nil && s != old {
				c.latest = s
			}
			close(c.asked)
			c.asked = nil
		}()
	}
	return c.asked
}

// call makes the handshake of a connection that we have dialled. The other side is verified right
// after it, before any data is exchanged. Thus it has seen our certificate, and can be told why its
// own is refused.
func (c *certificates) call(to *conn, protocol string) error {
	s := c.refresh()
	own := s.credential
	if !to.isRenewal {
		own = c.offers.choose(s, to.remote.Addr(), protocol == streamProtocol)
	}
	cfg := s.forHandshake(own, protocol)
	cfg.InsecureSkipVerify = true
	cfg.VerifyConnection = nil
	cfg.VerifyPeerCertificate = nil
	secure := tls.Client(to.gather(to.Conn), cfg)
	switch err := secure.Handshake(); {
	case alertOf(err) == "tls: no application protocol":
		return errWebServer
	case err != nil:
		return explainHandshake(err)
	}
	state := secure.ConnectionState()
	if state.NegotiatedProtocol != protocol {
		return errWebServer
	}
	if err := s.verify(&state, to.remote); err != nil {
		_ = secure.SetWriteDeadline(time.Now().Add(lastWords))
		_, _ = secure.Write([]byte{byte(causeOf(err))}) // it may have refused us, too
		c.offers.noteRefusal(s, to.remote.Addr(), own)
		return c.faults.addTheirs(to.remote, err, s.now())
	}
	s.admit(to, secure, own, state)
	return nil
}

// answer makes the handshake of a caller, and returns its protocol.
func (c *certificates) answer(from *conn, socket net.Conn) (protocol string, err error) {
	var s *settings
	var own *credential
	secure := tls.Server(from.gather(socket), &tls.Config{MinVersion: tls.VersionTLS13, GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		if !isMemberHello(hello) {
			return nil, errProtocol
		}
		s = c.refresh()
		own = c.offers.choose(s, from.remote.Addr(), slices.Contains(hello.SupportedProtos, streamProtocol))
		cfg := s.forHandshake(own, packetsProtocol, streamProtocol)
		cfg.VerifyPeerCertificate = nil
		cfg.VerifyConnection = func(state tls.ConnectionState) error {
			if err := s.verifyRest(state); err != nil {
				return &tls.CertificateVerificationError{Err: err}
			}
			return nil
		}
		return cfg, nil
	}})
	err = secure.Handshake()
	if refused, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return "", c.faults.addTheirs(from.remote, refused.Err, s.now())
	}
	if err != nil {
		return "", err
	}
	state := secure.ConnectionState()
	s.admit(from, secure, own, state)
	return state.NegotiatedProtocol, nil
}

func isMemberHello(hello *tls.ClientHelloInfo) bool {
	return slices.Contains(hello.SupportedProtos, packetsProtocol) || slices.Contains(hello.SupportedProtos, streamProtocol)
}

// admit makes a connection use TLS, whose other side is verified.
func (s *settings) admit(c *conn, secure *tls.Conn, own *credential, verified tls.ConnectionState) {
	c.Conn = secure
	c.pass.Store(&pass{s, own, verified.PeerCertificates[0], s.limitOf(verified)})
}

// readVerdict returns an error unless a caller accepts our certificate.
func (c *certificates) readVerdict(from *conn) error {
	verdict := make([]byte, 1)
	if _, err := io.ReadFull(from, verdict); err != nil || cause(verdict[0]) == noCause {
		return err
	}
	why := cause(verdict[0])
	if why >= numCauses {
		why = otherCause
	}
	return c.noteRefusal(from, why)
}

// noteRefusal records that the verified other side of a connection refuses our certificate, and
// returns the error.
func (c *certificates) noteRefusal(by *conn, why cause) error {
	p := by.pass.Load()
	mayBeRevoked := why == revoked || why == otherCause // an older certificate must not undo a revocation
	if !mayBeRevoked {
		c.offers.noteRefusal(p.by, by.remote.Addr(), p.own)
	}
	if mayBeRevoked && !by.isRenewal || p.own != p.by.credential || len(p.by.previous) == 0 {
		return c.faults.addOurs(by.remote, why)
	}
	return c.faults.add(by.remote, tcplink.Refusal(concern.RefusedRenewal.With("does not accept our new certificate, and is offered the previous one until "+
		stamp(p.by.previous[0].limit.NotAfter)+": "+why.concern().Text)))
}

// noteSuccess records that both sides have accepted a connection.
func (c *certificates) noteSuccess(with *conn) {
	c.faults.noteSuccess(with.remote.Addr())
	if p := with.pass.Load(); p.own == p.by.credential {
		c.offers.forget(with.remote.Addr())
	}
}

// whyUnusable says why our certificate is of no use, or returns "".
func (c *certificates) whyUnusable() string {
	c.mu.Lock()
	s := c.latest
	c.mu.Unlock()
	return s.whyUnusable()
}

func (s *settings) whyUnusable() string {
	if s.unusable == nil {
		return ""
	}
	return "this member has a certificate " + describe(s.unusable, s.now()).Text
}

// report adds to a status when our certificate expires, why it is of no use, and all that is wrong.
func (c *certificates) report(to *tcplink.Status) {
	c.mu.Lock()
	s, invalid := c.latest, c.invalid
	c.mu.Unlock()
	to.Expiry, to.IsOverdue = s.limit.NotAfter, pemfile.IsExpiring(s.limit, s.now())
	var concerns []concern.Concern
	switch {
	case s.unusable != nil:
		why := describe(s.unusable, s.now())
		to.Unusable = s.whyUnusable()
		concerns = append(concerns, concern.OwnCertificate(why.Kind).With(to.Unusable))
	case to.IsOverdue:
		concerns = append(concerns, prefixed("this member has a certificate ", expiring(s.limit)))
	}
	if text := irregularity(s.leaf, s.cfg.ServerName); text != "" && s.unusable == nil {
		concerns = append(concerns, concern.IrregularCertificate.With("this member has a certificate "+text))
	}
	if s.given != s.credential {
		concerns = append(concerns, concern.InvalidRenewal.With("the previous certificate stays in use, because Config.TLS returns one "+describe(s.given.unusable, s.now()).Text))
	}
	if invalid != nil {
		concerns = append(concerns, concern.InvalidFiles.With(olderFiles+invalid.Error()))
	}
	to.Certificate = slices.Concat(concerns, annexOf(s.cfg).concerns(), c.faults.concerns())
}
