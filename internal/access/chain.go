package access

import (
	"bytes"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/selkie-go/selkie/internal/input"
	"github.com/selkie-go/selkie/internal/inspect"
)

// ParseChain takes one certificate and the CAs above it from a PEM file, in any order. That
// certificate comes first in the result. Other blocks, such as a private key, are left out.
func ParseChain(text []byte) ([]*x509.Certificate, error) {
	all, err := certificatesIn(text)
	if err != nil {
		return nil, err
	}
	lowest := slices.DeleteFunc(slices.Clone(all), func(ca *x509.Certificate) bool {
		return slices.ContainsFunc(all, func(c *x509.Certificate) bool { return c != ca && hasIssued(ca, c) })
	})
	switch {
	case len(all) == 0:
		return nil, errors.New("there is no certificate in PEM format")
	case len(lowest) != 1:
		return nil, errors.New("the certificates are not one chain: give only the one that must be refused, and the CAs above it")
	}
	return append(lowest, slices.DeleteFunc(all, lowest[0].Equal)...), nil
}

func certificatesIn(saved []byte) (all []*x509.Certificate, err error) {
	text, err := input.Text(saved)
	if err != nil {
		return nil, err
	}
	const begin = "-----BEGIN CERTIFICATE-----"
	size := 0
	for _, part := range strings.Split(string(text), begin)[1:] {
		encoded, _, isWhole := strings.Cut(part, "-----END ")
		der, err := base64.StdEncoding.DecodeString(strings.Join(strings.Fields(encoded), ""))
		if err != nil || !isWhole {
			return nil, errors.New("a certificate is damaged or cut off")
		}
		size += len(der)
		if size > inspect.MaxChain {
			return nil, fmt.Errorf("the certificates have more than %d bytes", inspect.MaxChain)
		}
		c, err := x509.ParseCertificate(der)
		if err != nil {
			return nil, err
		}
		if !slices.ContainsFunc(all, c.Equal) {
			all = append(all, c)
		}
	}
	return all, nil
}

// hasIssued goes by names and key IDs. The members verify the signatures.
func hasIssued(ca, c *x509.Certificate) bool {
	hasOtherKey := len(c.AuthorityKeyId) > 0 && len(ca.SubjectKeyId) > 0 && !bytes.Equal(c.AuthorityKeyId, ca.SubjectKeyId)
	return (ca.IsCA || ca.Version < 3) && bytes.Equal(c.RawIssuer, ca.RawSubject) && !hasOtherKey
}
