package tcp

import (
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/selkie-go/selkie/internal/concern"
)

// A cause is why a certificate is refused. The numbers are on the wire.
type cause uint8

const (
	noCause cause = iota
	unknownCA
	wrongName
	outOfDate
	wrongUsage
	otherCause
	revoked
	numCauses
)

// concern describes the cause to the member whose certificate it is.
func (c cause) concern() concern.Concern {
	return [...]concern.Concern{
		unknownCA:  concern.UnknownCA.With("it is of an unknown CA there"),
		wrongName:  concern.WrongName.With("it has the wrong name for that member's peer setting"),
		outOfDate:  concern.Expired.With("it is expired by that member's clock, or not valid yet"),
		wrongUsage: concern.WrongUsage.With("it must allow both serverAuth and clientAuth"),
		otherCause: concern.UnexplainedRefusal.With("that member's problems say why, such as an unknown CA, a wrong name or a revocation"),
		revoked:    concern.Revoked.With("it is revoked by a CRL there"),
	}[c]
}

var errUnsupportedKey = errors.New("unsupported")

func causeOf(err error) cause {
	invalid, isInvalid := errors.AsType[x509.CertificateInvalidError](err)
	switch {
	case err == nil:
		return noCause
	case isInvalid && invalid.Reason == x509.Expired:
		return outOfDate
	case isInvalid && invalid.Reason == x509.IncompatibleUsage:
		return wrongUsage
	case is[x509.UnknownAuthorityError](err):
		return unknownCA
	case is[revokedError](err):
		return revoked
	case is[nameError](err), is[x509.HostnameError](err):
		return wrongName
	}
	return otherCause
}

func is[E error](err error) bool {
	_, ok := errors.AsType[E](err)
	return ok
}

// causeOfAlert returns the cause if the other side has refused our certificate in the handshake.
// Package tls has one alert for all that a callback finds.
func causeOfAlert(err error) cause {
	switch alertOf(err) {
	case "tls: unknown certificate authority":
		return unknownCA
	case "tls: expired certificate":
		return outOfDate
	case "tls: bad certificate":
		return otherCause
	}
	return noCause
}

// alertOf returns the alert of the other side in an error, or "". Package tls exports alerts only
// as text.
func alertOf(err error) string {
	if alert, ok := errors.AsType[*net.OpError](err); ok && alert.Op == "remote error" {
		return alert.Err.Error()
	}
	return ""
}

// describe continues "has a certificate". It quotes what the certificate says, which anybody may
// have written.
func describe(err error, now time.Time) concern.Concern {
	if e, ok := errors.AsType[x509.UnknownAuthorityError](err); ok && e.Cert != nil {
		return describeAuthority(e)
	}
	if e, ok := errors.AsType[revokedError](err); ok {
		return concern.Revoked.With("that a CRL rules out: " + e.Error())
	}
	if e, ok := errors.AsType[nameError](err); ok {
		return concern.WrongName.With(fmt.Sprintf("with a wrong name: it lacks %q", e.want))
	}
	if e, ok := errors.AsType[x509.HostnameError](err); ok {
		return concern.WrongName.With(fmt.Sprintf("with a wrong name: it lacks %q", e.Host))
	}
	switch e, _ := errors.AsType[x509.CertificateInvalidError](err); {
	case causeOf(err) == wrongUsage:
		return concern.WrongUsage.With("that does not allow both serverAuth and clientAuth")
	case errors.Is(err, errUnsupportedKey):
		return concern.UnsupportedAlgorithm.With(fmt.Sprintf("that is refused: %.200q", err))
	case causeOf(err) != outOfDate || e.Cert == nil:
		return concern.Certificate.With(fmt.Sprintf("that is refused: %.200q", err))
	case now.Before(e.Cert.NotBefore):
		return concern.NotYetValid.With("that is not valid before " + stamp(e.Cert.NotBefore) + ": compare the clocks")
	case e.Cert.IsCA:
		return concern.ExpiringCA.With("whose CA expired at " + stamp(e.Cert.NotAfter))
	default:
		return concern.Expired.With("that expired at " + stamp(e.Cert.NotAfter))
	}
}

// describeAuthority passes on why a CA with the right name did not count. Package x509 exports that
// only as text.
func describeAuthority(e x509.UnknownAuthorityError) concern.Concern {
	_, rest, _ := strings.Cut(e.Error(), "possibly because of ")
	quoted, _ := strconv.QuotedPrefix(rest)
	switch hint, _ := strconv.Unquote(quoted); {
	case hint == "":
		return concern.UnknownCA.With(fmt.Sprintf("of an unknown CA, %.80q", e.Cert.Issuer.String()))
	case strings.Contains(hint, "insecure"), strings.Contains(hint, "unimplemented"):
		return concern.UnsupportedAlgorithm.With(fmt.Sprintf("that is signed with an unsupported algorithm: %.200q", hint))
	default:
		return concern.UnknownCA.With(fmt.Sprintf("of an unknown CA, %.80q (a CA of that name was tried: %.200q)", e.Cert.Issuer.String(), hint))
	}
}

// expiring continues "has a certificate".
func expiring(limit *x509.Certificate) concern.Concern {
	if limit.IsCA {
		return concern.ExpiringCA.With("whose CA is about to expire, at " + stamp(limit.NotAfter))
	}
	return concern.Expiring.With("that is about to expire, at " + stamp(limit.NotAfter))
}

func stamp(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// prefixed returns a concern whose text continues a prefix.
func prefixed(prefix string, c concern.Concern) concern.Concern { return c.With(prefix + c.Text) }
