package socket

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"sync/atomic"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/certtest"
)

func TestFailedHandshakesNeitherKeepClientsOutNorFloodTheLog(t *testing.T) {
	ca := certtest.NewCA("ca")
	own := ca.Issue(certtest.Member())
	l, err := net.Listen("tcp", "127.0.0.1:0")
	assert.Must(t, err)
	var lines lineCounter
	log := slog.New(slog.NewTextHandler(&lines, &slog.HandlerOptions{Level: slog.LevelDebug}))
	certificate := &tls.Certificate{Certificate: [][]byte{own.Raw}, PrivateKey: own.Key}
	stop := Serve(l, func() *tls.Certificate { return certificate }, http.NotFoundHandler(), log)
	defer stop()
	for i := range 40 {
		conn, err := net.Dial("tcp", l.Addr().String())
		assert.Must(t, err)
		defer conn.Close()
		if i%2 == 0 {
			fmt.Fprint(conn, "garbage")
			io.Copy(io.Discard, conn)
		}
	}
	roots := x509.NewCertPool()
	roots.AddCert(ca.Certificate)
	transport := &http.Transport{ForceAttemptHTTP2: true, TLSClientConfig: &tls.Config{RootCAs: roots, ServerName: certtest.Peer}}
	answer, err := (&http.Client{Transport: transport}).Get("https://" + l.Addr().String())
	assert.Must(t, err)
	defer answer.Body.Close()
	assert.Equal(t, "the protocol", answer.Proto, "HTTP/1.1")
	assert.AtMost(t, "log lines", int(lines.Load()), 2)
}

type lineCounter struct{ atomic.Int64 }

func (c *lineCounter) Write(line []byte) (int, error) {
	c.Add(1)
	return len(line), nil
}
