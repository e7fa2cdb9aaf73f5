package tcp

import (
	"crypto/x509"
	"net/url"
	"strings"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/certtest"
	"github.com/selkie-go/selkie/transport/mem"
)

func TestAnyOfSeveralPeerNamesAdmitsAMember(t *testing.T) {
	peers := []string{certtest.Peer, "client.example.com", "dns-suffix:Nodes.example.com", "uri-prefix:spiffe://example.com/cache"}
	for name, isMember := range map[string]bool{
		"client.example.com": true, "a.nodes.example.com": true, "a.b.NODES.example.com": true, "spiffe://example.com/cache/a": true,

		"a.client.example.com": false, "nodes.example.com": false, "othernodes.example.com": false, "*.nodes.example.com": false,
		"a.nodes.example.com.example.org": false, "spiffe://example.com/cache2/a": false, "spiffe://example.com/cache/../db": false,
		"spiffe://example.com/cache/%2e%2e/db": false, "spiffe://a.nodes.example.com": false,
	} {
		inBubble(t, name, func(t *testing.T) {
			ca, network, template := certtest.NewCA("ca"), mem.NewNetwork(), certtest.Member()
			if template.DNSNames = []string{name}; strings.Contains(name, ":") {
				template.DNSNames, template.URIs = nil, []*url.URL{must(url.Parse(name))}
			}
			cert, key, cas := ca.Issue(certtest.Member()).Write(t.TempDir(), ca)
			a, b := inMemory(t, network, 1, Config{TLS: must(FilesForPeers(cert, key, cas, peers))}), inMemory(t, network, 2, lenient(ca.Issue(template)))
			if isMember {
				wantContact(t, a, b, 1)
			} else {
				wantApart(t, a, b, "wrong name")
			}
		})
	}
}

func TestPeerNamesThatWouldMatchAnythingAreErrors(t *testing.T) {
	ca := certtest.NewCA("ca")
	cert, key, cas := ca.Issue(certtest.Member()).Write(t.TempDir(), ca)
	for _, peers := range [][]string{nil, {certtest.Peer, ""}, {"dns-suffix:"}, {"dns-suffix:."}, {"dns-suffix:*.com"}, {"uri-prefix:"}, {"uri-prefix:spiffe://"}} {
		if _, err := FilesForPeers(cert, key, cas, peers); err == nil {
			t.Errorf("%q is accepted", peers)
		}
	}
}

func FuzzPeerNames(f *testing.F) {
	for _, peer := range []string{"dns-suffix:example.com", "uri-prefix:spiffe://example.com/a", "a://b#\nc"} {
		f.Add(peer)
	}
	other := &x509.Certificate{DNSNames: []string{"a.other"}, URIs: []*url.URL{must(url.Parse("spiffe://other/a"))}}
	f.Fuzz(func(t *testing.T, peer string) {
		if checkPeer(peer) == nil && (strings.Contains(peer, peerSeparator) || hasName(other, peer) && !strings.Contains(strings.ToLower(peer), "other")) {
			t.Errorf("%q admits more than it names", peer)
		}
	})
}
