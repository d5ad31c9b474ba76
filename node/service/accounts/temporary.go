package accounts

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"strings"
	"time"

	"ringbin/cluster"
	"ringbin/node/internal/ids"
	"ringbin/storage"
	"ringbin/storage/access"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
	"ringbin/storage/table"
)

// Temporary credentials are stored nowhere. Their token holds all that a node needs, sealed with the cluster secret and
// bound to their id. Every request checks the key that they came from, so they end with it.

// temporaryIDPrefix begins with one of reservedPrefixes, so no permanent key has it.
const temporaryIDPrefix = "key_temp_"

// Limits of temporary credentials.
const (
	TemporaryLifeShortest = 15 * time.Minute
	TemporaryLifeMax      = 7 * 24 * time.Hour

	sessionPolicyMax = 4 << 10 // see [access.Policy.Size]; the token must fit into a proxy's limit for one header
	tokenMax         = 8 << 10
)

// sessionToken is the content of a token.
type sessionToken struct {
	Key     string         `cbor:"1,keyasint"`
	Secret  string         `cbor:"2,keyasint"`
	Expires int64          `cbor:"3,keyasint"`
	Name    string         `cbor:"4,keyasint"`
	Limits  meta.Temporary `cbor:"5,keyasint"`
}

// S3Credentials sign requests. Token is empty for a permanent key.
type S3Credentials struct {
	ID, Secret, Token string
	Expires           int64 // Unix milliseconds
}

// TemporaryName returns the name of the caller's temporary credentials, or "" if it has others.
func (c Caller) TemporaryName() string {
	if c.temporary == nil {
		return ""
	}
	return c.temporary.Name
}

// ForPolicies returns what Apply needs to know about the caller besides its key.
func (c Caller) ForPolicies() (*meta.Temporary, access.Facts) {
	if c.temporary == nil {
		return nil, c.Facts
	}
	return &c.temporary.Limits, c.Facts
}

// IssueTemporary returns S3 credentials with the rights of the caller's key, narrowed by a policy unless that is nil.
// `name` appears in the audit log.
func (s *Service) IssueTemporary(ctx context.Context, c Caller, name string, life time.Duration, p access.Policy) (none S3Credentials, err error) {
	const op = "accounts.IssueTemporary"
	if c.objects == nil || c.temporary != nil {
		return none, &storage.Error{Op: op, Kind: storage.KindForbidden, Code: errcode.AccessDenied, Text: "Only a permanent key with access to buckets can obtain temporary credentials"}
	}
	if c.imported != nil && c.imported.NoTemporary {
		return none, &storage.Error{Op: op, Kind: storage.KindForbidden, Code: errcode.AccessDenied, Text: "This imported key could not obtain temporary credentials at its source either. Use another key"}
	}
	p = p.ForKey(c.Key)
	if err := p.CheckLimits(sessionPolicyMax); err != nil {
		return none, err
	}
	key, _, err := s.findSigningKey(ctx, c.Key, func(k meta.Key) bool { return k.Account == c.Account && k.Index == c.keyIndex })
	if err != nil {
		return none, err
	}
	t := sessionToken{
		Key: key.ID, Secret: ids.Random(s3SecretSymbols), Expires: s.state.Now() + min(life, TemporaryLifeMax).Milliseconds(), Name: name,
		Limits: meta.Temporary{KeyIndex: key.Index, Policy: p},
	}
	if key.Expires != 0 {
		t.Expires = min(t.Expires, key.Expires)
	}
	s.CountUse(c)
	return s.sealToken(t)
}

func (s *Service) sealToken(t sessionToken) (S3Credentials, error) {
	sealer, err := s.sealers(cluster.SealTemporary)
	if err != nil {
		return S3Credentials{}, err
	}
	plain, err := table.Marshal(t)
	id := temporaryIDPrefix + rand.Text()[:s3IDSymbols]
	return S3Credentials{id, t.Secret, base64.RawURLEncoding.EncodeToString(sealer.Seal(plain, []byte(id))), t.Expires}, err
}

func (s *Service) openToken(id, token string) (*sessionToken, error) {
	const op = "accounts.openToken"
	sealer, err := s.sealers(cluster.SealTemporary)
	if err != nil {
		return nil, err
	}
	t := new(sessionToken)
	data, err := base64.RawURLEncoding.DecodeString(token[:min(len(token), tokenMax)])
	if err == nil {
		data, _, err = sealer.Open(data, []byte(id))
	}
	switch {
	case err != nil || table.Unmarshal(data, t) != nil:
		return nil, UnauthenticatedError(op, errcode.SessionTokenInvalid)
	case t.Expires <= s.state.Now():
		return nil, UnauthenticatedError(op, errcode.SessionTokenExpired)
	}
	return t, nil
}

// Signer is like [Service.Key], and also accepts temporary credentials. It ignores a token that comes with a permanent
// key, because clients pick up stray ones from their environment.
func (s *Service) Signer(ctx context.Context, id, token string) (c Caller, secret string, err error) {
	if !strings.HasPrefix(id, temporaryIDPrefix) {
		return s.Key(ctx, id)
	}
	t, err := s.openToken(id, token)
	if err != nil {
		return Caller{}, "", err
	}
	key, account, err := s.findSigningKey(ctx, t.Key, func(k meta.Key) bool { return k.Index == t.Limits.KeyIndex })
	if err != nil {
		return Caller{}, "", err
	}
	parent := s.callerForKey(key, account, key.API != meta.APIS3)
	return Caller{
		Account: key.Account, Key: key.ID, Rate: key.RatePerMinute, temporary: t,
		objects: parent.objects, policy: parent.policy, imported: parent.imported, groups: parent.groups, minioRoot: parent.minioRoot,
	}, t.Secret, nil
}

// LinkCredentials returns the credentials that sign one link to a file. Their secret never leaves the node, so they open
// nothing but that link.
func (s *Service) LinkCredentials(ctx context.Context, c Caller, life time.Duration) (S3Credentials, error) {
	return s.IssueTemporary(ctx, c, "link", life, meta.ScopePolicy(meta.S3Read))
}
