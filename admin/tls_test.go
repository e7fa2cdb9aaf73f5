package admin_test

import (
	"crypto/tls"
	"encoding/json"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/admin"
	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/certtest"
	"github.com/selkie-go/selkie/transport/mem"
	"github.com/selkie-go/selkie/transport/tcp"
)

func TestProgramWithTLSAndNoKeyIsEncrypted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ca := certtest.NewCA("ca")
		cert := ca.Issue(certtest.Member())
		cfg := cert.Config(ca)
		conn, err := mem.NewNetwork().Listen(netip.MustParseAddrPort(here))
		assert.Must(t, err)
		transport, err := tcp.New(conn, tcp.Config{TLS: func() *tls.Config { return cfg }})
		assert.Must(t, err)
		node, err := selkie.Start(t.Context(), selkie.Config{Transport: transport})
		assert.Must(t, err)
		defer node.Close()
		body := serve(admin.New(node, admin.Options{Public: true}), http.MethodGet, "http://localhost/api/v1/self", "").Body
		var self client.Self
		assert.Must(t, json.Unmarshal(body.Bytes(), &self))
		if !self.Encrypted || self.Transport != "tcp" || !self.CertificateExpiry.Equal(cert.NotAfter) {
			t.Error(body)
		}

		other, _ := pair(t)
		body = serve(admin.New(other, admin.Options{Public: true}), http.MethodGet, "http://localhost/api/v1/self", "").Body
		if text := body.String(); !strings.Contains(text, `"encrypted":false`) || strings.Contains(text, "certificate") {
			t.Error(text)
		}
	})
}
