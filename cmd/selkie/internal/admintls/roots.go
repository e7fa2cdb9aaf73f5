package admintls

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"net"
	"sync/atomic"
	"time"

	"github.com/selkie-go/selkie/cmd/selkie/internal/safefile"
	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/pemfile"
)

const (
	// rereadTime is how long a new connection waits for the file of the CAs. The renewal of a lease
	// must not depend on the disk.
	rereadTime = 200 * time.Millisecond
	// handshakeTime ends a handshake for which no request waits any more.
	handshakeTime = time.Minute
)

// Roots are the CAs in a file. Any goroutine may use them.
type Roots struct {
	path      string
	lastGood  atomic.Pointer[x509.CertPool]
	isReading atomic.Bool
}

// LoadRoots reads a file of CAs.
func LoadRoots(path string) (*Roots, error) {
	r := &Roots{path: path}
	if err := r.read(); err != nil {
		return nil, err
	}
	return r, nil
}

func (r *Roots) read() error {
	text, _, err := safefile.Read(r.path, pemfile.MaxSize)
	if err != nil {
		return err
	}
	file := pemfile.Parse(r.path, text)
	cas, _, err := file.Certificates()
	if err := cmp.Or(file.Err, err); err != nil {
		return err
	}
	pool := x509.NewCertPool()
	for _, ca := range cas {
		pool.AddCert(ca)
	}
	r.lastGood.Store(pool)
	return nil
}

// reread reads the file again, unless an earlier read is still running.
func (r *Roots) reread() {
	wasReading := r.isReading.Swap(true)
	if wasReading {
		return
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer r.isReading.Store(false)
		if !safefile.IsStream(r.path) { // A pipe gives its content only once.
			_ = r.read() // After an error, the last good CAs stay.
		}
	}()
	select {
	case <-done:
	case <-time.After(rereadTime):
	}
}

// Dial opens a TLS connection that trusts only the CAs which the file has now, or had last.
func (r *Roots) Dial(ctx context.Context, network, addr string) (net.Conn, error) {
	r.reread()
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, err
	}
	dialer := net.Dialer{Timeout: api.DialTime}
	plain, err := dialer.DialContext(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, handshakeTime)
	defer cancel()
	conn := tls.Client(plain, &tls.Config{ServerName: host, RootCAs: r.lastGood.Load()})
	if err := conn.HandshakeContext(ctx); err != nil {
		plain.Close()
		return nil, err
	}
	return conn, nil
}
