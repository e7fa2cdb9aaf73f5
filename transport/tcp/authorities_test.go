package tcp

import (
	"crypto/ecdh"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/concern"
	"github.com/selkie-go/selkie/internal/dev/certtest"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/pemfile"
	"github.com/selkie-go/selkie/transport/mem"
)

// A fileEnd is an end that reads its certificates from a directory.
type fileEnd struct {
	*end
	dir string
}

func withFiles(t *testing.T, network *mem.Network, n int, own *certtest.Cert, cas ...*certtest.Cert) fileEnd {
	dir := t.TempDir()
	cert, key, ca := own.Write(dir, cas...)
	return fileEnd{inMemory(t, network, n, Config{TLS: must(Files(cert, key, ca, certtest.Peer))}), dir}
}

// overwrite changes a file in place, and gives it a fixed size and modification time.
func (e fileEnd) overwrite(name string, parts ...[]byte) {
	path := filepath.Join(e.dir, name)
	must(0, os.WriteFile(path, fmt.Appendf(nil, "%-4000s", slices.Concat(parts...)), 0o600))
	must(0, os.Chtimes(path, time.Unix(1e9, 0), time.Unix(1e9, 0)))
}

func (e *end) wantProblem(t *testing.T, pattern string) {
	t.Helper()
	if text := concern.Join(e.Status().Certificate); !regexp.MustCompile(pattern).MatchString(text) {
		t.Errorf("%v has the problem %q, want %s", e.LocalAddr(), text, pattern)
	}
	for _, cause := range e.Status().Certificate {
		wantKindOfRelease05(t, cause)
	}
}

// inBubble runs a subtest in virtual time.
func inBubble(t *testing.T, name string, test func(*testing.T)) {
	t.Run(name, func(t *testing.T) { synctest.Test(t, test) })
}

func TestRemovedCALosesAccessWhateverElseIsWrong(t *testing.T) {
	for name, spoil := range map[string]func(fileEnd, *certtest.Cert){
		"same size and time": func(fileEnd, *certtest.Cert) {},
		"mismatched key":     func(e fileEnd, ca *certtest.Cert) { e.overwrite("tls.key", ca.KeyPEM()) },
		"missing key":        func(e fileEnd, _ *certtest.Cert) { must(0, os.Remove(filepath.Join(e.dir, "tls.key"))) },
		"empty certificate":  func(e fileEnd, _ *certtest.Cert) { e.overwrite("tls.crt") },
		"unparsable CA":      func(e fileEnd, ca *certtest.Cert) { e.overwrite("ca.crt", block("CERTIFICATE", []byte{1}), ca.PEM()) },
		"truncated CA":       func(e fileEnd, ca *certtest.Cert) { e.overwrite("ca.crt", ca.PEM(), ca.PEM()[:100]) },
	} {
		inBubble(t, name, func(t *testing.T) {
			ca, old, network := certtest.NewCA("ca"), certtest.NewCA("old"), mem.NewNetwork()
			a, b := withFiles(t, network, 1, ca.Issue(certtest.Member()), ca), inMemory(t, network, 2, lenient(old.Issue(certtest.Member())))
			a.overwrite("ca.crt", ca.PEM(), old.PEM())
			time.Sleep(2 * time.Second)
			b.reaches(t, a.end, []byte{1})
			a.overwrite("ca.crt", ca.PEM())
			spoil(a, ca)
			time.Sleep(5 * time.Second)
			wantApart(t, a.end, b, "unknown CA")
		})
	}
}

func TestUnusableCAFileLeavesTheCAsInUseAndDelaysNoRenewal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ca, network := certtest.NewCA("ca"), mem.NewNetwork()
		a, b := withFiles(t, network, 1, ca.Issue(certtest.Member()), ca), inMemory(t, network, 2, member(ca))
		for _, text := range [][]byte{nil, append(certtest.NewCA("other").PEM(), ca.PEM()[:100]...)} {
			next := ca.Issue(certtest.Member())
			next.Write(a.dir)
			a.overwrite("ca.crt", text)
			time.Sleep(10 * time.Second)
			a.wantProblem(t, "stay in use.*ca.crt")
			if b.reaches(t, a.end, []byte{1}); !a.Status().Expiry.Equal(next.NotAfter) {
				t.Error("the certificate was not renewed")
			}
		}
	})
}

func TestBlocksThatAreNotHonouredAreReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ca, network := certtest.NewCA("ca"), mem.NewNetwork()
		own := ca.Issue(certtest.Member())
		a := withFiles(t, network, 1, own, ca)
		for want, text := range map[string][]byte{
			"block 1 is ignored: x509":        block("CERTIFICATE", []byte{1}),
			"block 1 is ignored.*TRUSTED":     block("TRUSTED CERTIFICATE", ca.Raw),
			"block 1 is ignored.*PRIVATE KEY": ca.KeyPEM(),
			"block 1 is ignored.*CRL":         block("X509 CRL", []byte{1}),
			"CRL .* is not signed by":         certtest.NewCA("ca").Revoke(own),
			"DER format is ignored":           ca.Raw,
			"without BEGIN and END":           append(base64.StdEncoding.AppendEncode(nil, ca.Raw), '\n'),
			"^$":                              ca.Revoke(),
		} {
			a.overwrite("ca.crt", text, ca.PEM())
			time.Sleep(5 * time.Second)
			a.wantProblem(t, want)
			if s, err := load(t, own.PEM(), own.KeyPEM(), slices.Concat(text, ca.PEM()), certtest.Peer); err != nil || s.unusable != nil {
				t.Errorf("%s: the start fails: %v", want, err)
			}
		}
		a.overwrite("tls.crt", own.PEM(), ca.Revoke())
		time.Sleep(5 * time.Second)
		a.wantProblem(t, "tls.crt: block 2 is ignored.*CRL")
	})
}

func TestRevocationClosesOpenConnectionsOfThatMemberOnly(t *testing.T) {
	long.Only(t)
	for name, lists := range map[string]func(root, middle, leaf *certtest.Cert) []byte{
		"leaf":                 func(_, middle, leaf *certtest.Cert) []byte { return middle.Revoke(leaf) },
		"two lists":            func(_, middle, leaf *certtest.Cert) []byte { return append(middle.Revoke(), middle.Revoke(leaf)...) },
		"intermediate":         func(root, middle, _ *certtest.Cert) []byte { return root.Revoke(middle) },
		"trusted intermediate": func(root, middle, _ *certtest.Cert) []byte { return append(middle.PEM(), root.Revoke(middle)...) },
	} {
		inBubble(t, name, func(t *testing.T) {
			root, network, twin := certtest.NewCA("root"), mem.NewNetwork(), certtest.Member()
			middle := root.Issue(certtest.CA("middle"))
			leaf := middle.Issue(certtest.Member())
			twin.SerialNumber = leaf.SerialNumber // a serial number is unique only within one CA
			a, b := withFiles(t, network, 1, root.Issue(certtest.Member()), root), withFiles(t, network, 2, leaf, root)
			b.reaches(t, a.end, []byte{1})
			if peers := a.Peers(); len(peers) != 1 || peers[0].Serial != serialOf(leaf.Certificate) || peers[0].Subject != "CN=member" {
				t.Errorf("the peers are %v", peers)
			}
			crl := lists(root, middle, leaf)
			a.overwrite("ca.crt", root.PEM(), crl)
			time.Sleep(2 * time.Second)
			wantApart(t, a.end, b.end, "revoked")
			b.wantProblem(t, "revoked")
			withFiles(t, network, 3, root.Issue(twin), root).reaches(t, a.end, []byte{3})

			der, _ := pem.Decode(middle.Revoke(leaf))
			bare := base64.StdEncoding.AppendEncode(nil, der.Bytes) // as cfssl prints it
			for _, damaged := range [][]byte{crl[:100], block("X509 CRL", []byte{1}), der.Bytes, bare, nil} {
				a.overwrite("ca.crt", root.PEM(), damaged)
				time.Sleep(10 * time.Second)
				wantApart(t, a.end, b.end, "revoked")
			}
			a.overwrite("ca.crt", root.PEM(), root.Revoke(), middle.Revoke(), middle.PEM())
			b.reaches(t, a.end, []byte{1})
		})
	}
}

func TestStaleCRLStillAppliesAndWarns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ca, network := certtest.NewCA("ca"), mem.NewNetwork()
		revoked := ca.Issue(certtest.Member())
		crl := ca.Revoke(revoked)
		time.Sleep(48 * time.Hour)
		a := withFiles(t, network, 1, ca.Issue(certtest.Member()), ca)
		a.overwrite("ca.crt", crl, ca.PEM())
		time.Sleep(2 * time.Second)
		a.wantProblem(t, "CRL.*due for an update")
		wantApart(t, a.end, inMemory(t, network, 2, lenient(revoked)), "revoked")
		inMemory(t, network, 3, member(ca)).reaches(t, a.end, []byte{1})
	})
}

func TestUnsupportedAlgorithmsAreNamed(t *testing.T) {
	ca, template := certtest.NewCA("ca"), certtest.Member()
	template.SignatureAlgorithm = x509.ECDSAWithSHA1
	own := ca.Issue(template)
	s := must(load(t, own.PEM(), own.KeyPEM(), ca.PEM(), certtest.Peer))
	if text := describe(s.unusable, time.Now()).Text; !strings.Contains(text, "SHA1") || strings.Contains(text, "unknown CA") {
		t.Errorf("the certificate is described as %q", text)
	}
	rsaPSS := must(asn1.Marshal(struct {
		Version   int
		Algorithm pkix.AlgorithmIdentifier
		Key       []byte
	}{Algorithm: pkix.AlgorithmIdentifier{Algorithm: asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 1, 10}}}))
	for _, key := range [][]byte{rsaPSS, must(x509.MarshalPKCS8PrivateKey(must(ecdh.X25519().GenerateKey(rand.Reader))))} {
		if _, err := load(t, own.PEM(), block("PRIVATE KEY", key), ca.PEM(), certtest.Peer); !strings.Contains(fmt.Sprint(err), "unsupported") {
			t.Errorf("the error is %v", err)
		}
	}
}

func FuzzPEMFiles(f *testing.F) {
	ca := certtest.NewCA("ca")
	own := ca.Issue(certtest.Member())
	list, _ := pem.Decode(ca.Revoke(own))
	f.Add(slices.Concat(own.PEM(), own.KeyPEM(), ca.PEM()), list.Bytes)
	f.Fuzz(func(t *testing.T, text, der []byte) {
		file := pemfile.Parse("file", append(block(pemfile.CRLBlock, der), text...))
		pair, _, _ := pemfile.KeyPair(file, file)
		trusted, _ := readAuthorities(file, pair, authorities{})
		trusted.doubtfulCRLs()
		if err := checkLists(trusted.crls, ca.Certificate, ca.Certificate); err != nil {
			t.Errorf("a forged list counts: %v", err)
		}
		if again, _ := readAuthorities(file, pair, trusted); len(again.kept) > 0 {
			t.Errorf("an unchanged file has lost a list: %v", again.lostCRLs())
		}
	})
}
