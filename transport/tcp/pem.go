package tcp

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"os"
	"slices"
	"strings"
)

// maxFile bounds the bytes of a PEM file. The bundle of all public CAs has a quarter of a MiB.
const maxFile = 4 << 20

// readBlocks returns the blocks of a PEM file. They may be indented, or follow other text on their line.
func readBlocks(path string) (blocks []*pem.Block, err error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	const begin, end = "-----BEGIN ", "-----END "
	for i, part := range bytes.Split(text, []byte(begin))[1:] {
		part = bytes.Replace(part, []byte(end), []byte("\n"+end), 1)
		block, _ := pem.Decode(slices.Concat([]byte(begin), bytes.ReplaceAll(part, []byte("\ufeff"), nil)))
		if block == nil {
			return nil, fmt.Errorf("%s: block %d is damaged or cut off", path, i+1)
		}
		blocks = append(blocks, block)
	}
	return blocks, nil
}

// readCertificates returns the certificates of a file, which has one at least.
func readCertificates(path string) (all []*x509.Certificate, err error) {
	blocks, err := readBlocks(path)
	if err != nil {
		return nil, err
	}
	for i, block := range blocks {
		if block.Type != "CERTIFICATE" {
			continue
		}
		c, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, fmt.Errorf("%s: block %d: %w", path, i+1, err)
		}
		all = append(all, c)
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("%s has no certificate in PEM format", path)
	}
	return all, nil
}

// readKeyPair returns a certificate with its key. The chain may be in any order.
func readKeyPair(certPath, keyPath string) (pair tls.Certificate, err error) {
	chain, err := readCertificates(certPath)
	if err != nil {
		return pair, err
	}
	blocks, err := readBlocks(keyPath)
	if err != nil {
		return pair, err
	}
	i := slices.IndexFunc(blocks, func(b *pem.Block) bool { return strings.HasSuffix(b.Type, "PRIVATE KEY") })
	switch {
	case i < 0:
		return pair, fmt.Errorf("%s has no private key in PEM format", keyPath)
	case blocks[i].Type == "ENCRYPTED PRIVATE KEY" || blocks[i].Headers["Proc-Type"] != "":
		return pair, fmt.Errorf("the key in %s has a passphrase: remove it with 'openssl pkey'", keyPath)
	}
	var mismatch error
	for k, leaf := range chain {
		pair, err = tls.X509KeyPair(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: leaf.Raw}), pem.EncodeToMemory(blocks[i]))
		if err == nil {
			for _, c := range slices.Delete(chain, k, k+1) {
				pair.Certificate = append(pair.Certificate, c.Raw)
			}
			return pair, nil
		}
		mismatch = cmp.Or(mismatch, err)
	}
	return pair, fmt.Errorf("the key in %s does not match the certificate in %s: %w", keyPath, certPath, mismatch)
}
