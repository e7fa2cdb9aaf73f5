package tcp

import (
	"crypto/x509"
	"fmt"
	"net"
	"net/url"
	"path"
	"slices"
	"strings"
)

// These begin a peer name that stands for many.
const dnsSuffix, uriPrefix = "dns-suffix:", "uri-prefix:"

// checkPeer returns an error unless a peer name has one of the forms of [FilesForPeers].
func checkPeer(peer string) error {
	domain, isSuffix := strings.CutPrefix(peer, dnsSuffix)
	prefix, isPrefix := strings.CutPrefix(peer, uriPrefix)
	uri, err := url.Parse(prefix)
	hasHost := err == nil && uri.Scheme != "" && uri.Host != ""
	switch {
	case isSuffix && (!isDNSName(domain) || strings.Contains(domain, "*")):
		return fmt.Errorf("the peer %q needs a domain without a wildcard, as in %snodes.example.com", peer, dnsSuffix)
	case isPrefix && (!hasHost || strings.ContainsAny(prefix, "*?# ")):
		return fmt.Errorf("the peer %q needs a URI without a wildcard or a query, as in %sspiffe://example.com/nodes", peer, uriPrefix)
	case strings.Contains(peer, peerSeparator):
	case isSuffix, hasHost, err == nil && uri.Scheme == "urn", isDNSName(peer):
		return nil
	}
	return fmt.Errorf("the peer %q is neither a DNS name nor a URI", peer)
}

func isDNSName(name string) bool {
	const allowed = "abcdefghijklmnopqrstuvwxyz0123456789-_.*"
	return strings.Trim(name, "0123456789.") != "" && strings.Trim(strings.ToLower(name), allowed) == ""
}

// peerSeparator stands between the peer names in a ServerName. No valid name contains it.
const peerSeparator = "\n"

// hasName reports whether an alternative name of a certificate matches one of the peer names in a
// ServerName.
func hasName(c *x509.Certificate, serverName string) bool {
	return slices.ContainsFunc(strings.Split(serverName, peerSeparator), func(peer string) bool { return matchesPeer(c, peer) })
}

// matchesPeer is hasName for one peer name. A wildcard stands only for itself.
func matchesPeer(c *x509.Certificate, peer string) bool {
	if domain, ok := strings.CutPrefix(peer, dnsSuffix); ok {
		suffix := "." + strings.ToLower(strings.Trim(domain, "."))
		return slices.ContainsFunc(c.DNSNames, func(n string) bool { return strings.HasSuffix(strings.ToLower(n), suffix) && !strings.Contains(n, "*") })
	}
	if prefix, ok := strings.CutPrefix(peer, uriPrefix); ok {
		prefix = strings.TrimSuffix(prefix, "/") + "/"
		return slices.ContainsFunc(c.URIs, func(u *url.URL) bool { return strings.HasPrefix(u.String(), prefix) && path.Clean(u.Path) == u.Path })
	}
	return slices.ContainsFunc(c.DNSNames, func(n string) bool { return strings.EqualFold(n, strings.TrimSuffix(peer, ".")) }) ||
		slices.ContainsFunc(c.URIs, func(u *url.URL) bool { return u.String() == peer }) ||
		slices.ContainsFunc(c.IPAddresses, func(ip net.IP) bool { return ip.String() == peer })
}
