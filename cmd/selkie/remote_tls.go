package main

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"slices"
	"time"

	"github.com/selkie-go/selkie/cmd/selkie/internal/admintls"
	"github.com/selkie-go/selkie/cmd/selkie/internal/cli"
	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
	"github.com/selkie-go/selkie/cmd/selkie/internal/safefile"
	"github.com/selkie-go/selkie/internal/escape"
	"github.com/selkie-go/selkie/internal/input"
)

// caVariable names the file of CAs if --admin-tls-ca does not.
const caVariable = "SELKIE_ADMIN_TLS_CA"

func isHTTPS(endpoint string) bool {
	u, err := url.Parse(endpoint)
	return err == nil && u.Scheme == "https"
}

// loadRoots reads the file of CAs if one is named, and an endpoint needs it for the first time.
func (a *app) loadRoots(endpoint string) error {
	source, path := "--admin-tls-ca", a.caFile
	if path == "" {
		source = caVariable
		path, _ = input.Unquote(input.Trim(os.Getenv(caVariable)))
	}
	if path == "" || a.roots != nil || !isHTTPS(endpoint) {
		return nil
	}
	roots, err := admintls.LoadRoots(safefile.Expand(path))
	if err != nil {
		return exit.Errorf(exit.Usage, "%s: %w", source, err)
	}
	a.roots = roots
	return nil
}

// whyNoTLS returns the cause and the remedy of a failed handshake, as the rest of a sentence about
// the agent. It returns "" for any other error.
func whyNoTLS(endpoint string, err error) string {
	if errors.Is(err, http.ErrSchemeMismatch) || errors.As(err, new(tls.RecordHeaderError)) {
		return "does not speak HTTPS: write http:// in --admin, or start it with --admin https://"
	}
	if u, _ := url.Parse(endpoint); isHTTPS(endpoint) && u.Hostname() == "" {
		return "cannot be verified without a host: put a name of its certificate into --admin"
	}
	refused, ok := errors.AsType[*tls.CertificateVerificationError](err)
	if !ok {
		return ""
	}
	if wrong, ok := errors.AsType[x509.HostnameError](err); ok {
		return fmt.Sprintf("has a certificate for %s, not for %s: use one of its names in --admin, or issue it for this one",
			namesIn(wrong.Certificate), wrong.Host)
	}
	if invalid, ok := errors.AsType[x509.CertificateInvalidError](err); ok && invalid.Reason == x509.Expired {
		if begins := invalid.Cert.NotBefore; time.Now().Before(begins) {
			return fmt.Sprintf("has a certificate that is not valid before %s: correct the clock of this machine or of the CA", begins.Format(time.RFC3339))
		}
		return fmt.Sprintf("has a certificate that expired at %s: renew the files of its --admin-tls-cert, and use its socket meanwhile",
			invalid.Cert.NotAfter.Format(time.RFC3339))
	}
	const remedy = "name the file of its CA with --admin-tls-ca or " + caVariable + ", and check that its --admin-tls-cert has the whole chain"
	if errors.As(err, new(x509.UnknownAuthorityError)) {
		return "has a certificate from an unknown CA: " + remedy
	}
	return fmt.Sprintf("has a certificate that is not accepted (%s): %s", escape.Line(refused.Err.Error()), remedy)
}

func namesIn(c *x509.Certificate) string {
	names := slices.Concat(c.DNSNames, cli.Names(c.IPAddresses, net.IP.String))
	if len(names) == 0 {
		return "no name"
	}
	return cli.ListSome(names, escape.Short)
}
