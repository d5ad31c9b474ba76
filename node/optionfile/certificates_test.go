package optionfile

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"strings"
	"testing"
	"time"
)

func inPEM(kind string, der []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
}

// newCertificate returns a self-signed certificate with the serial number 0x7777, and its key, both in DER.
func newCertificate(t *testing.T, name string) (cert, key []byte) {
	t.Helper()
	public, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{SerialNumber: big.NewInt(0x7777), Subject: pkix.Name{CommonName: name}, NotAfter: time.Now().Add(time.Hour)}
	if cert, err = x509.CreateCertificate(rand.Reader, template, template, public, private); err == nil {
		key, err = x509.MarshalPKCS8PrivateKey(private)
	}
	if err != nil {
		t.Fatal(err)
	}
	return cert, key
}

func newCertificateOnP256(t *testing.T) []byte {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{SerialNumber: big.NewInt(1)}
	cert, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	return cert
}

func TestCertificatesAsPeopleSaveThem(t *testing.T) {
	t.Parallel()
	leafDER, keyDER := newCertificate(t, "leaf")
	caDER, _ := newCertificate(t, "authority")
	leaf, ca, key := inPEM("CERTIFICATE", leafDER), inPEM("CERTIFICATE", caDER), inPEM("PRIVATE KEY", keyDER)
	files := savedForms(leaf, ca, key)
	files["joined without a newline"] = strings.TrimSpace(leaf) + strings.TrimSpace(ca) + key
	files["indented"] = strings.ReplaceAll("\n"+leaf+ca+key, "\n", " \n    ")
	files["on one line"] = strings.ReplaceAll(leaf+ca+key, "\n", " ")
	files["with other text"] = "Bag Attributes\n  localKeyID: 01\n" + inPEM("EC PARAMETERS", []byte("curve")) + key + "---\n" + leaf + "subject=CN = authority\n" + ca
	files["with a comment"] = leaf + "# " + strings.ReplaceAll(leaf, "\n", "\n# ") + "\n" + ca + key
	authority, err := x509.ParseCertificate(caDER)
	if err != nil {
		t.Fatal(err)
	}
	for name, file := range files {
		path := fileWith(t, "all.pem", file)
		if pair, err := ReadKeyPair(path, path); err != nil || len(pair.Certificate) != 2 || !bytes.Equal(pair.Certificate[1], caDER) {
			t.Errorf("%s: a chain of %d: %v", name, len(pair.Certificate), err)
		}
		roots, err := ReadRoots(path)
		if err == nil {
			_, err = authority.Verify(x509.VerifyOptions{Roots: roots})
		}
		if err != nil {
			t.Errorf("%s, as authorities: %v", name, err)
		}
	}
	negative := inPEM("CERTIFICATE", bytes.Replace(caDER, []byte("\x02\x02\x77\x77"), []byte("\x02\x02\x87\x77"), 1))
	const p256, unknownCurve = "\x2a\x86\x48\xce\x3d\x03\x01\x07", "\x2a\x86\x48\xce\x3d\x03\x01\x06"
	curve := inPEM("CERTIFICATE", bytes.Replace(newCertificateOnP256(t), []byte(p256), []byte(unknownCurve), 1))
	for file, fault := range map[string]string{negative + ca: "", negative: "negative serial number", ca + curve: "", curve: "unsupported elliptic curve"} {
		if _, err := ReadRoots(fileWith(t, "ca.pem", file)); !hasFault(err, fault) {
			t.Errorf("a root that Go cannot use: got %v, want %q", err, fault)
		}
	}
}

func TestPartlyUnderstoodCertificates(t *testing.T) {
	t.Parallel()
	der, keyDER := newCertificate(t, "leaf")
	cert, key := inPEM("CERTIFICATE", der), fileWith(t, "key.pem", inPEM("PRIVATE KEY", keyDER))
	lines := strings.SplitAfter(cert, "\n")
	body := strings.Join(lines[1:len(lines)-2], "")
	for name, c := range map[string]struct{ second, fault string }{
		"cut off":          {cert[:100], "no matching END"},
		"cut, then more":   {cert[:100] + "\n" + cert, "no matching END"},
		"no BEGIN":         {strings.Join(lines[1:], ""), "missing BEGIN"},
		"typographic dash": {strings.ReplaceAll(cert, "-----", "—–"), "missing BEGIN"},
		"a lost line":      {strings.Replace(cert, lines[2], "", 1), "not a valid certificate"},
		"a stray sign":     {strings.Replace(cert, lines[2], "> "+lines[2], 1), "not valid base64"},
		"empty":            {strings.Replace(cert, body, "", 1), "copy it again"},
		"trust settings":   {inPEM("TRUSTED CERTIFICATE", der), "unsupported type"},
		"PKCS#7":           {inPEM("PKCS7", der), "openssl pkcs7"},
	} {
		path := fileWith(t, "chain.pem", cert+c.second)
		_, ofChain := ReadKeyPair(path, key)
		_, ofRoots := ReadRoots(path)
		for _, err := range []error{ofChain, ofRoots} {
			if !hasFault(err, c.fault) || !hasFault(err, "chain.pem: block 2 (line ") {
				t.Errorf("%s: got %v, want %q", name, err, c.fault)
			}
		}
	}
}

func TestWrongCertificateFiles(t *testing.T) {
	t.Parallel()
	certDER, keyDER := newCertificate(t, "leaf")
	otherDER, _ := newCertificate(t, "other")
	cert, key, other := inPEM("CERTIFICATE", certDER), inPEM("PRIVATE KEY", keyDER), inPEM("CERTIFICATE", otherDER)
	legacy := pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Headers: map[string]string{"Proc-Type": "4,ENCRYPTED"}, Bytes: keyDER})
	for _, c := range []struct{ cert, key, fault string }{
		{key, cert, "swap the two files"},
		{cert, cert, `key.pem: there is no private key in PEM format, only a block of type "CERTIFICATE"`},
		{inPEM("CERTIFICATE REQUEST", certDER), key, `only a block of type "CERTIFICATE REQUEST"`},
		{cert, "", "key.pem: there is no private key"},
		{cert, inPEM("ENCRYPTED PRIVATE KEY", keyDER), "key.pem: the private key is encrypted"},
		{cert, string(legacy), "key.pem: the private key is encrypted"},
		{cert, inPEM("OPENSSH PRIVATE KEY", keyDER), "SSH key"},
		{string(certDER), key, "cert.pem: the file is in binary DER format"},
		{cert, string(keyDER), "key.pem: the file is in binary DER format"},
		{"\x30\x82\x09\x00\x02\x01\x03\x30\x82", key, "PKCS#12"},
		{other + cert, key, "move it to the start of the chain"},
		{other, key, "does not match"},
		{cert + "\nMI" + strings.Repeat("A", 62), key, "missing BEGIN"},
	} {
		if _, err := ReadKeyPair(fileWith(t, "cert.pem", c.cert), fileWith(t, "key.pem", c.key)); !hasFault(err, c.fault) {
			t.Errorf("got %v, want %q", err, c.fault)
		}
	}
}
