// Package pemfile reads certificates and keys in the forms in which people and tools save them.
package pemfile

import (
	"bytes"
	"cmp"
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
)

// MaxSize bounds the bytes of a PEM file. The bundle of all public CAs has a quarter of a MiB.
const MaxSize = 4 << 20

// These are types of PEM blocks.
const CertificateBlock, CRLBlock = "CERTIFICATE", "X509 CRL"

// A File is the content of a file at one time. It never changes.
type File struct {
	Path   string
	text   []byte
	Blocks []*pem.Block // a damaged block has no type
	Err    error        // why the file, or one of its blocks, cannot be read
	// hasDER says that a certificate or CRL lies outside of the blocks, in binary or in base64.
	hasDER bool
}

// Read reads a file, and returns the earlier result if the content is the same. Size and
// modification time would not tell, because some tools preserve both.
func Read(path string, earlier *File) *File {
	text, err := readRegular(path)
	switch {
	case err != nil:
		return &File{Path: path, Err: err}
	case earlier != nil && len(text) > 0 && bytes.Equal(text, earlier.text):
		return earlier
	}
	return Parse(path, text)
}

func readRegular(path string) ([]byte, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() || info.Size() > MaxSize {
		return nil, fmt.Errorf("%s is not a regular file of at most %d MiB", path, MaxSize>>20)
	}
	return os.ReadFile(path)
}

// derName begins an attribute of a name in DER.
const derName = "\x06\x03\x55\x04"

// base64DER matches the first line of a certificate or CRL in base64, which cfssl prints without
// the lines of PEM.
var base64DER = regexp.MustCompile(`(?m)(^|-----)\s*M[A-Za-z0-9+/]{63}`)

// Parse finds the blocks of a file. They may be indented, or follow other text on their line.
func Parse(path string, text []byte) *File {
	f := &File{Path: path, text: text}
	const begin, end = "-----BEGIN ", "-----END "
	// PEM is ASCII, so dropping the zero bytes also decodes UTF-16, which Windows PowerShell
	// writes.
	plain := strings.NewReplacer("\x00", "", "\ufeff", "", "\u00a0", " ", "\r\n", "\n", "\r", "\n").Replace(string(text))
	parts := strings.Split(plain, begin)
	f.hasDER = bytes.Contains(text, []byte(derName)) || base64DER.MatchString(parts[0])
	for i, part := range parts[1:] {
		_, after, _ := strings.Cut(part, end)
		f.hasDER = f.hasDER || base64DER.MatchString(after)
		block, _ := pem.Decode([]byte(begin + strings.Replace(part, end, "\n"+end, 1)))
		if block == nil {
			block = new(pem.Block)
			f.Err = cmp.Or(f.Err, fmt.Errorf("%s: block %d is damaged or cut off", path, i+1))
		}
		f.Blocks = append(f.Blocks, block)
	}
	return f
}

// Ignoring returns the warning about a block that is not used.
func (f *File) Ignoring(index int, why any) string {
	return fmt.Sprintf("%s: block %d is ignored: %v", f.Path, index+1, why)
}

// Certificates returns the certificates that parse, and warnings about the others. It is an error
// if there is none.
func (f *File) Certificates() (all []*x509.Certificate, warnings []string, err error) {
	var unparsed error
	for i, block := range f.Blocks {
		if block.Type != CertificateBlock {
			continue
		}
		if c, err := x509.ParseCertificate(block.Bytes); err != nil {
			warnings = append(warnings, f.Ignoring(i, err))
			unparsed = cmp.Or(unparsed, fmt.Errorf("%s: block %d: %w", f.Path, i+1, err))
		} else {
			all = append(all, c)
		}
	}
	if len(all) == 0 {
		return nil, nil, cmp.Or(f.Err, unparsed, fmt.Errorf("%s has no certificate in PEM format", f.Path))
	}
	return all, warnings, nil
}

// StrayBlocks returns warnings about blocks that are neither certificates nor of a type that the
// file may also hold.
func (f *File) StrayBlocks(mayHaveKey, mayHaveCRLs bool) (warnings []string) {
	if f.hasDER {
		warnings = append(warnings, f.Path+": a certificate or CRL without BEGIN and END lines or in DER format is ignored: convert it to PEM")
	}
	for i, b := range f.Blocks {
		switch {
		case b.Type == "":
			warnings = append(warnings, f.Ignoring(i, "it is damaged or cut off, which would stop the next start"))
		case b.Type == CertificateBlock, b.Type == CRLBlock && mayHaveCRLs, mayHaveKey && (isKey(b) || b.Type == "EC PARAMETERS"):
		default:
			warnings = append(warnings, f.Ignoring(i, fmt.Sprintf("the type %.40q is not supported in this file", b.Type)))
		}
	}
	return warnings
}

func isKey(b *pem.Block) bool { return strings.HasSuffix(b.Type, "PRIVATE KEY") }

// key returns the first private key of a file.
func (f *File) key() (*pem.Block, error) {
	switch i := slices.IndexFunc(f.Blocks, isKey); {
	case i < 0:
		return nil, fmt.Errorf("%s has no private key in PEM format", f.Path)
	case f.Blocks[i].Type == "ENCRYPTED PRIVATE KEY" || f.Blocks[i].Headers["Proc-Type"] != "":
		return nil, fmt.Errorf("the key in %s has a passphrase: remove it with 'openssl pkey'", f.Path)
	case !isSigningKey(f.Blocks[i].Bytes):
		return nil, fmt.Errorf("the key in %s is damaged or of an unsupported type: "+
			"use RSA (not RSA-PSS), Ed25519, or ECDSA with the named curve P-256, P-384 or P-521", f.Path)
	default:
		return f.Blocks[i], nil
	}
}

func isSigningKey(der []byte) bool {
	if key, err := x509.ParsePKCS8PrivateKey(der); err == nil {
		_, ok := key.(crypto.Signer)
		return ok
	}
	_, notRSA := x509.ParsePKCS1PrivateKey(der)
	_, notEC := x509.ParseECPrivateKey(der)
	return notRSA == nil || notEC == nil
}

// KeyPair returns a certificate with its key, and warnings about the rest of its chain, which may
// be in any order.
func KeyPair(certFile, keyFile *File) (pair tls.Certificate, warnings []string, err error) {
	chain, warnings, noChain := certFile.Certificates()
	key, noKey := keyFile.key()
	if err := cmp.Or(certFile.Err, noChain, keyFile.Err, noKey); err != nil {
		return pair, nil, err
	}
	var mismatch error
	for k, leaf := range chain {
		pair, err = tls.X509KeyPair(pem.EncodeToMemory(&pem.Block{Type: CertificateBlock, Bytes: leaf.Raw}), pem.EncodeToMemory(key))
		if err == nil {
			for _, c := range slices.Delete(chain, k, k+1) {
				pair.Certificate = append(pair.Certificate, c.Raw)
			}
			return pair, warnings, nil
		}
		mismatch = cmp.Or(mismatch, err)
	}
	if len(warnings) > 0 { // the key probably belongs to the certificate that does not parse
		return pair, nil, fmt.Errorf("there is no usable certificate for the key in %s: %s", keyFile.Path, warnings[0])
	}
	return pair, nil, fmt.Errorf("the key in %s does not match the certificate in %s: %w", keyFile.Path, certFile.Path, mismatch)
}
