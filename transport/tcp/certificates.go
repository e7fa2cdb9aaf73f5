package tcp

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"time"
)

// certificates makes the handshakes of TLS, and knows what is wrong with them. Its methods may be called
// concurrently.
type certificates struct {
	source func() *tls.Config
	faults faults

	mu      sync.Mutex
	latest  *settings // that were valid
	invalid error     // of the result of source since then
}

var errProtocol = errors.New("tcp: the other side does not speak our protocol")

func newCertificates(source func() *tls.Config) (*certificates, error) {
	c := &certificates{source: source}
	c.refresh()
	return c, c.invalid
}

// refresh asks for the settings. If they are not valid, the ones before stay in use.
func (c *certificates) refresh() *settings {
	cfg := c.source()
	own, err := ownCertificate(cfg)
	c.mu.Lock()
	s := c.latest
	c.mu.Unlock()
	switch {
	case err != nil && s != nil && s.now().After(s.review):
		s, _ = newSettings(s.cfg, &s.certificate) // it was possible before
	case err != nil:
	case s == nil || s.cfg != cfg || !bytes.Equal(s.chain[0].Raw, own.Certificate[0]) || s.now().After(s.review):
		s, err = newSettings(cfg, own)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.invalid = err; s != nil {
		c.latest = s
	}
	return c.latest
}

// call makes the handshake of a connection that we have dialled. The other side is verified right after it, before
// any data is exchanged. Thus it has seen our certificate, and can be told why its own is refused.
func (c *certificates) call(to *conn, protocol string) error {
	s := c.refresh()
	cfg := s.forHandshake(protocol)
	cfg.InsecureSkipVerify, cfg.VerifyConnection, cfg.VerifyPeerCertificate = true, nil, nil
	secure := tls.Client(to.Conn, cfg)
	if err := secure.Handshake(); err != nil {
		return err
	}
	state := secure.ConnectionState()
	if err := s.verify(state, to.remote); err != nil {
		_ = secure.SetWriteDeadline(time.Now().Add(lastWords))
		_, _ = secure.Write([]byte{byte(causeOf(err))}) // it may have refused us, too
		return c.faults.addTheirs(to.remote, err, s.now())
	}
	if state.NegotiatedProtocol != protocol {
		return errProtocol
	}
	s.admit(to, secure)
	return nil
}

// answer makes the handshake of a caller, and returns its protocol.
func (c *certificates) answer(from *conn, socket net.Conn) (protocol string, err error) {
	var s *settings
	secure := tls.Server(socket, &tls.Config{MinVersion: tls.VersionTLS13, GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		if !isMemberHello(hello) {
			return nil, errProtocol
		}
		s = c.refresh()
		cfg := s.forHandshake(packetsProtocol, streamProtocol)
		if check := cfg.VerifyConnection; check != nil {
			cfg.VerifyConnection = func(state tls.ConnectionState) error { return asVerdict(check(state)) }
		}
		if check := cfg.VerifyPeerCertificate; check != nil {
			cfg.VerifyPeerCertificate = func(raw [][]byte, chains [][]*x509.Certificate) error { return asVerdict(check(raw, chains)) }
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
	s.admit(from, secure)
	return secure.ConnectionState().NegotiatedProtocol, nil
}

// asVerdict marks the error of a callback as one about a certificate.
func asVerdict(err error) error {
	if err == nil {
		return nil
	}
	return &tls.CertificateVerificationError{Err: err}
}

func isMemberHello(hello *tls.ClientHelloInfo) bool {
	return slices.Contains(hello.SupportedProtos, packetsProtocol) || slices.Contains(hello.SupportedProtos, streamProtocol)
}

// admit makes a connection use TLS, whose other side is verified.
func (s *settings) admit(c *conn, secure *tls.Conn) {
	c.Conn = secure
	c.pass.Store(s.newPass(s.chain[0], secure.ConnectionState().PeerCertificates))
}

// readVerdict returns an error unless a caller accepts our certificate.
func (c *certificates) readVerdict(from *conn) error {
	verdict := make([]byte, 1)
	if _, err := io.ReadFull(from, verdict); err != nil || cause(verdict[0]) == noCause {
		return err
	}
	return c.faults.addOurs(from.remote, min(cause(verdict[0]), otherCause))
}

// status returns when our certificate expires, why it is of no use, and all that is wrong.
func (c *certificates) status() (expiry time.Time, unusable, all string) {
	c.mu.Lock()
	s, invalid := c.latest, c.invalid
	c.mu.Unlock()
	var texts []string
	switch {
	case s.unusable != nil:
		unusable = "this member has a certificate " + describe(s.unusable, s.now())
		texts = append(texts, unusable)
	case isExpiring(s.chain[0].NotBefore, s.expiry, s.now()):
		texts = append(texts, "this member has a certificate "+expiring(s.expiry))
	}
	if invalid == nil {
		invalid = unreadFiles(s.cfg)
	}
	if invalid != nil {
		texts = append(texts, "older files stay in use, because the new ones are not valid: "+invalid.Error())
	}
	return s.expiry, unusable, strings.Join(append(texts, c.faults.texts()...), "; ")
}
