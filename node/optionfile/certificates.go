package optionfile

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/asn1"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"
	"strings"
)

var errNoCertificate = errors.New("there is no certificate in PEM format")

// ReadRoots returns the system's certificate authorities, plus those in a PEM file. A self-signed certificate is its own
// authority. Errors begin with the file's name.
func ReadRoots(path string) (*x509.CertPool, error) {
	blocks, err := readPEM(path)
	if err != nil {
		return nil, err
	}
	certs, err := selectCertificates(blocks)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	roots, err := x509.SystemCertPool()
	if err != nil {
		roots = x509.NewCertPool() // a system without certificates
	}
	if !roots.AppendCertsFromPEM(encodePEM(certs...)) {
		_, why := x509.ParseCertificate(certs[0].Bytes)
		return nil, fmt.Errorf("%s: %w", path, certs[0].errorf("is not supported (%w): issue a new certificate", why))
	}
	return roots, nil
}

// ReadKeyPair returns a certificate chain with its private key. Both may be in the same file.
func ReadKeyPair(certFile, keyFile string) (none tls.Certificate, err error) {
	certBlocks, err := readPEM(certFile)
	if err != nil {
		return none, err
	}
	keyBlocks, err := readPEM(keyFile)
	if err != nil {
		return none, err
	}
	chain, err := selectCertificates(certBlocks)
	if errors.Is(err, errNoCertificate) && slices.ContainsFunc(certBlocks, isPrivateKey) && slices.ContainsFunc(keyBlocks, isCertificate) {
		return none, fmt.Errorf("%s has the private key and %s has the certificate: swap the two files", certFile, keyFile)
	}
	if err != nil {
		return none, fmt.Errorf("%s: %w", certFile, err)
	}
	key, err := selectPrivateKey(keyBlocks)
	if err != nil {
		return none, fmt.Errorf("%s: %w", keyFile, err)
	}
	pair, err := tls.X509KeyPair(encodePEM(chain...), encodePEM(key))
	if err == nil {
		return pair, nil
	}
	for _, b := range chain[1:] {
		if _, err := tls.X509KeyPair(encodePEM(b), encodePEM(key)); err == nil {
			return none, fmt.Errorf("%s: %w", certFile, b.errorf("is the certificate for the key in %s: move it to the start of the chain", keyFile))
		}
	}
	return none, fmt.Errorf("%s is not a usable key for the certificate in %s: %w", keyFile, certFile, err)
}

func isCertificate(b block) bool { return b.Type == "CERTIFICATE" }

// isComplete reports whether a block has the three parts of a certificate and nothing else. Bundles contain intact roots
// with which Go does not verify, for example because of a negative serial number or a Brainpool curve.
func isComplete(b block) bool {
	var parts struct {
		Signed, Algorithm asn1.RawValue
		Signature         asn1.BitString
	}
	rest, err := asn1.Unmarshal(b.Bytes, &parts)
	return err == nil && len(rest) == 0
}

func isPrivateKey(b block) bool { return strings.HasSuffix(b.Type, "PRIVATE KEY") }

// selectCertificates returns the certificates among some blocks. It skips keys, parameters and the like, but returns an
// error for a damaged certificate, or if there is none.
func selectCertificates(blocks []block) (certs []block, err error) {
	for _, b := range blocks {
		switch {
		case isCertificate(b):
			if _, err := x509.ParseCertificate(b.Bytes); err != nil && !isComplete(b) {
				return nil, b.errorf("is not a valid certificate (%w): copy it again", err)
			}
			certs = append(certs, b)
		case strings.HasSuffix(b.Type, "CERTIFICATE"):
			return nil, b.errorf(`has the unsupported type %q: convert it with "openssl x509 -in FILE"`, b.Type)
		case strings.HasPrefix(b.Type, "PKCS") || b.Type == "CMS":
			return nil, b.errorf(`is a PKCS#7 bundle: convert it with "openssl pkcs7 -print_certs -in FILE"`)
		}
	}
	switch {
	case len(certs) > 0:
		return certs, nil
	case len(blocks) > 0:
		return nil, fmt.Errorf("%w, only a block of type %q", errNoCertificate, blocks[0].Type)
	}
	return nil, errNoCertificate
}

// selectPrivateKey returns the first private key among some blocks.
func selectPrivateKey(blocks []block) (block, error) {
	i := slices.IndexFunc(blocks, isPrivateKey)
	switch {
	case len(blocks) == 0:
		return block{}, errors.New("there is no private key in PEM format")
	case i < 0:
		return block{}, fmt.Errorf("there is no private key in PEM format, only a block of type %q", blocks[0].Type)
	case strings.Contains(blocks[i].Type+blocks[i].Headers["Proc-Type"], "ENCRYPTED"):
		return block{}, errors.New(`the private key is encrypted, and a node cannot ask for its passphrase: decrypt it with "openssl pkey -in FILE -out NEW-FILE"`)
	case blocks[i].Type == "OPENSSH PRIVATE KEY":
		return block{}, errors.New("this is an SSH key: use the key with which the certificate was requested")
	}
	return blocks[i], nil
}

// encodePEM encodes blocks without their headers, because a certificate pool skips blocks that have any.
func encodePEM(blocks ...block) (text []byte) {
	for _, b := range blocks {
		text = append(text, pem.EncodeToMemory(&pem.Block{Type: b.Type, Bytes: b.Bytes})...)
	}
	return text
}
