package cluster

import (
	"context"
	"crypto/ed25519"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"math/big"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"ringbin/cluster/internal/admission"
	"ringbin/storage"
)

// Sizes and limits of secrets.
const (
	secretBytes = 32
	secretsMax  = 16 // lines of a secret file
)

// Prefixes of the tokens that are derived from the cluster secret.
const (
	AdminTokenPrefix  = "rb_admin_"
	BackupTokenPrefix = "rb_backup_"
)

// The HKDF labels with which keys are derived from the cluster secret. Each key serves one purpose,
// and the meaning of a label never changes.
const (
	labelGossip = "ringbin gossip key v1"
	labelCA     = "ringbin ca seed v1"
	labelAdmin  = "ringbin admin token v1"
	labelBackup = "ringbin backup token v1"
	labelUnlock = "ringbin pastewizard unlock v1"
	labelMark   = "ringbin secret mark v1"
)

// SealInfo names a kind of encrypted secret. Each kind has its own encryption key.
type SealInfo string

// The kinds of encrypted secrets.
const (
	SealAccessKeys SealInfo = "ringbin/jsonbin/access-key/v1" // the access keys of JSONBin
	SealNotes      SealInfo = "ringbin/pastewizard/burn/v1"   // the keys of PasteWizard's notes that burn after reading
	SealS3Keys     SealInfo = "ringbin/s3/secret/v1"          // the secrets of S3 access keys
	SealTemporary  SealInfo = "ringbin/s3/session-token/v1"   // the tokens of temporary credentials, which only clients keep
	SealWebhooks   SealInfo = "ringbin/s3/event-token/v1"     // the tokens of S3 event targets
	SealMasterKeys SealInfo = "ringbin/s3/master-key/v1"      // the master keys of encrypted objects
)

// Trust holds the keys that are derived from the cluster secret. These are the gossip key, the
// cluster's certificate authority, the operator's token, and the keys that encrypt stored secrets.
// Anyone who has the cluster secret controls the cluster.
type Trust struct {
	epochs []epoch // one for each cluster secret; the first is used for new certificates and tokens, all are accepted
}

type epoch struct {
	number                                  uint64
	secret                                  []byte
	gossip, ca, admin, backup, unlock, mark []byte
}

// NewSecret returns a new line for a secret file: the epoch number 1, a colon, and 32 random bytes in base64url.
func NewSecret() string {
	b := make([]byte, secretBytes)
	_, _ = rand.Read(b) // never fails: crypto/rand ends the process instead
	return "1:" + base64.RawURLEncoding.EncodeToString(b)
}

// ParseTrust parses a secret file, whose lines have the form epoch:secret. The first secret is used
// for new certificates and tokens; all are accepted. So a secret can be changed node by node. Blank
// lines and lines that begin with # are skipped. If the file is malformed, the error is
// KindInvalid. It names the line and never quotes it.
func ParseTrust(file []byte) (*Trust, error) {
	t := &Trust{}
	for i, line := range strings.Split(string(file), "\n") {
		line = strings.TrimSpace(line)
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		e, err := parseEpoch(line)
		if err == nil && t.hasEpoch(e.number) {
			err = fmt.Errorf("the file has epoch %d twice", e.number)
		}
		if err == nil && len(t.epochs) == secretsMax {
			err = fmt.Errorf("more than %d secrets", secretsMax)
		}
		if err != nil {
			return nil, badSecretError(fmt.Sprintf("line %d: %v", i+1, err))
		}
		t.epochs = append(t.epochs, e)
	}
	if len(t.epochs) == 0 {
		return nil, badSecretError("the file has no secret")
	}
	return t, nil
}

func badSecretError(why string) error {
	return &storage.Error{Op: "cluster.ParseTrust", Kind: storage.KindInvalid, Field: "cluster-secret-file", Text: "cluster secret: " + why}
}

func (t *Trust) hasEpoch(number uint64) bool {
	return slices.ContainsFunc(t.epochs, func(e epoch) bool { return e.number == number })
}

func parseEpoch(line string) (epoch, error) {
	number, secret, ok := strings.Cut(line, ":")
	if !ok {
		return epoch{}, errors.New(`want epoch:secret; copy the file from another node, or run "ringbin secret" for a new cluster`)
	}
	n, err := strconv.ParseUint(number, 10, 32)
	if err != nil {
		return epoch{}, errors.New("the epoch is not a number")
	}
	b, err := base64.RawURLEncoding.DecodeString(strings.TrimSpace(secret))
	if err != nil || len(b) != secretBytes {
		return epoch{}, fmt.Errorf("the secret is not %d bytes in base64url", secretBytes)
	}
	e := epoch{number: n, secret: b}
	for label, key := range map[string]*[]byte{labelGossip: &e.gossip, labelCA: &e.ca, labelAdmin: &e.admin, labelBackup: &e.backup, labelUnlock: &e.unlock, labelMark: &e.mark} {
		if *key, err = hkdf.Key(sha256.New, b, nil, label, secretBytes); err != nil {
			return epoch{}, fmt.Errorf("derive keys: %w", err)
		}
	}
	return e, nil
}

// AdminToken returns the operator's API token. It is derived from the first secret in the cluster's secret file.
func (t *Trust) AdminToken() string { return t.epochs[0].adminToken() }

func (e epoch) adminToken() string { return AdminTokenPrefix + hex.EncodeToString(e.admin) }

// CheckAdminToken compares a token with the operator's tokens of all cluster secrets, in constant
// time.
func (t *Trust) CheckAdminToken(token string) bool { return t.matchesToken(token, epoch.adminToken) }

// BackupToken returns the API token that only permits taking backups. It is derived from the first secret in the
// cluster's secret file.
func (t *Trust) BackupToken() string { return t.epochs[0].backupToken() }

func (e epoch) backupToken() string { return BackupTokenPrefix + hex.EncodeToString(e.backup) }

// CheckBackupToken compares a token with the backup tokens of all cluster secrets, in constant time.
func (t *Trust) CheckBackupToken(token string) bool { return t.matchesToken(token, epoch.backupToken) }

func (t *Trust) matchesToken(token string, of func(epoch) string) bool {
	good := 0
	for _, e := range t.epochs {
		good |= subtle.ConstantTimeCompare([]byte(token), []byte(of(e)))
	}
	return good == 1
}

// GossipKeys returns the keys for memberlist. The first one encrypts, all decrypt.
func (t *Trust) GossipKeys() [][]byte {
	keys := make([][]byte, len(t.epochs))
	for i, e := range t.epochs {
		keys[i] = e.gossip
	}
	return keys
}

// Fingerprints returns a hexadecimal fingerprint of each cluster secret. A node stores them to detect
// later that it was given another secret. A fingerprint does not reveal the secret.
func (t *Trust) Fingerprints() []string {
	marks := make([]string, len(t.epochs))
	for i, e := range t.epochs {
		marks[i] = hex.EncodeToString(e.mark)
	}
	return marks
}

// RetiredNumbers returns the numbers of the cluster secrets that follow the first one and are lower than its number.
func (t *Trust) RetiredNumbers() (numbers []uint64) {
	for _, e := range t.epochs {
		if e.number < t.epochs[0].number {
			numbers = append(numbers, e.number)
		}
	}
	return numbers
}

// UnlockKeys returns the signing keys for password-protected PasteWizard notes. A reader who enters the
// password gets a signed proof, which the other nodes accept, too. The first key signs, all verify.
func (t *Trust) UnlockKeys() [][]byte {
	keys := make([][]byte, len(t.epochs))
	for i, e := range t.epochs {
		keys[i] = e.unlock
	}
	return keys
}

// SealKey encrypts stored secrets that must be readable again later. Epoch is the number of the
// cluster secret from which the key is derived.
type SealKey struct {
	Epoch uint32
	Key   []byte // 32 bytes
}

// SealKeys returns a cluster's keys for one kind of secret. The first one encrypts, all decrypt.
func (t *Trust) SealKeys(clusterID string, info SealInfo) ([]SealKey, error) {
	keys := make([]SealKey, len(t.epochs))
	for i, e := range t.epochs {
		key, err := hkdf.Key(sha256.New, e.secret, []byte(clusterID), string(info), secretBytes)
		if err != nil {
			return nil, storage.E("cluster.SealKeys", storage.KindInternal, err)
		}
		keys[i] = SealKey{Epoch: uint32(e.number), Key: key}
	}
	return keys, nil
}

// Certificates are valid from 1999 to 2099. Trust rests on the cluster secret, so they need not
// expire. They start in 1999 because the clock in simulated tests starts in 2000.
var (
	validFrom  = time.Date(1999, 1, 1, 0, 0, 0, 0, time.UTC)
	validUntil = time.Date(2099, 1, 1, 0, 0, 0, 0, time.UTC)
)

// newCACertificate creates the CA certificate for one cluster secret. The CA's key is derived from the
// secret, so every node creates the same authority.
func (e epoch) newCACertificate() (*x509.Certificate, ed25519.PrivateKey, error) {
	key := ed25519.NewKeyFromSeed(e.ca)
	template := &x509.Certificate{
		SerialNumber: new(big.Int).SetUint64(e.number + 1),
		Subject:      pkix.Name{CommonName: "ringbin cluster, epoch " + strconv.FormatUint(e.number, 10)},
		NotBefore:    validFrom, NotAfter: validUntil,
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return nil, nil, fmt.Errorf("make authority: %w", err)
	}
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		return nil, nil, fmt.Errorf("make authority: %w", err)
	}
	return cert, key, nil
}

// Identity is a node's certificate and the authorities that the node accepts.
type Identity struct {
	id    storage.NodeID
	cert  tls.Certificate
	pool  *x509.CertPool
	hosts admission.Hosts
}

// Hosts returns the set of known IP addresses of members. Each TLS handshake with a member adds its address.
func (i *Identity) Hosts() *admission.Hosts { return &i.hosts }

// IssueIdentity creates a node's certificate. The only name in it is the node's id.
func (t *Trust) IssueIdentity(id storage.NodeID) (*Identity, error) {
	const op = "cluster.IssueIdentity"
	pool := x509.NewCertPool()
	for _, e := range t.epochs {
		ca, _, err := e.newCACertificate()
		if err != nil {
			return nil, storage.E(op, storage.KindInternal, err)
		}
		pool.AddCert(ca)
	}
	ca, caKey, err := t.epochs[0].newCACertificate()
	if err != nil {
		return nil, storage.E(op, storage.KindInternal, err)
	}
	public, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		return nil, storage.E(op, storage.KindInternal, err)
	}
	serial, err := rand.Int(rand.Reader, new(big.Int).Lsh(big.NewInt(1), 120))
	if err != nil {
		return nil, storage.E(op, storage.KindInternal, err)
	}
	template := &x509.Certificate{
		SerialNumber: serial, Subject: pkix.Name{CommonName: string(id)}, DNSNames: []string{string(id)},
		NotBefore: validFrom, NotAfter: validUntil, KeyUsage: x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	der, err := x509.CreateCertificate(rand.Reader, template, ca, public, caKey)
	if err != nil {
		return nil, storage.E(op, storage.KindInternal, err)
	}
	return &Identity{id: id, cert: tls.Certificate{Certificate: [][]byte{der}, PrivateKey: private}, pool: pool}, nil
}

// ServerTLS returns the TLS configuration for accepting connections. The client must be a member.
func (i *Identity) ServerTLS(alpn ...string) *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{i.cert}, NextProtos: alpn,
		ClientAuth: tls.RequireAndVerifyClientCert, ClientCAs: i.pool, DynamicRecordSizingDisabled: true,
	}
}

// ClientTLS returns the TLS configuration for dialing. The server must be the node whose id is
// `peer`. If `peer` is "", any member is accepted.
func (i *Identity) ClientTLS(peer storage.NodeID, alpn string) *tls.Config {
	c := &tls.Config{
		MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{i.cert}, NextProtos: []string{alpn},
		RootCAs: i.pool, ServerName: string(peer), DynamicRecordSizingDisabled: true,
	}
	if peer != "" {
		return c
	}
	// crypto/tls can't verify a certificate without a name, so VerifyConnection verifies it.
	c.InsecureSkipVerify = true
	c.VerifyConnection = func(cs tls.ConnectionState) error {
		if len(cs.PeerCertificates) == 0 {
			return errors.New("the peer has no certificate")
		}
		_, err := cs.PeerCertificates[0].Verify(x509.VerifyOptions{Roots: i.pool, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}})
		return err
	}
	return c
}

// IsSecretMismatch reports whether a connection failed because the peer's certificate was derived
// from another cluster secret. If a specific node was dialed, true also means that the certificate
// named that node. A different node at the same address causes another error.
func IsSecretMismatch(err error) bool {
	_, ok := errors.AsType[x509.UnknownAuthorityError](err)
	return ok
}

// ProbeNodeID dials an RPC address and returns the node id in the server's certificate. It works without
// the cluster secret, so the id is not verified.
func ProbeNodeID(ctx context.Context, dial func(ctx context.Context, network, addr string) (net.Conn, error), addr string) (storage.NodeID, error) {
	const op = "cluster.ProbeNodeID"
	raw, err := dial(ctx, "tcp", addr)
	if err != nil {
		return "", storage.E(op, storage.KindUnavailable, err)
	}
	defer func() { _ = raw.Close() }() // nothing was sent
	c := &tls.Config{MinVersion: tls.VersionTLS13, NextProtos: []string{ALPNPeer}}
	c.InsecureSkipVerify = true // see above
	conn := tls.Client(raw, c)
	if err := conn.HandshakeContext(ctx); err != nil {
		return "", storage.E(op, storage.KindUnavailable, err)
	}
	id, ok := PeerID(conn.ConnectionState())
	if !ok {
		return "", storage.E(op, storage.KindInvalid, errors.New("the certificate is not a node certificate"))
	}
	return id, nil
}

// WrongSecretError returns an error reporting that this node's cluster secret differs from the secret of the
// nodes at addrs.
func WrongSecretError(op string, addrs []string) error {
	return &storage.Error{
		Op: op, Kind: storage.KindInvalid, Field: "cluster-secret-file",
		Text: "the cluster secret does not match that of the nodes at " + strings.Join(addrs, ", ") + ": copy the secret file of one of them to this machine, and restart this node",
	}
}

// PeerID returns the node id in the verified certificate of the other side.
func PeerID(cs tls.ConnectionState) (storage.NodeID, bool) {
	if !cs.HandshakeComplete || len(cs.PeerCertificates) == 0 || len(cs.PeerCertificates[0].DNSNames) != 1 {
		return "", false
	}
	return storage.NodeID(cs.PeerCertificates[0].DNSNames[0]), true
}
