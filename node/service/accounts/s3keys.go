package accounts

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"ringbin/cluster"
	"ringbin/node/audit"
	"ringbin/node/internal/ids"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/access"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// The format of random S3 keys. An access key id is s3IDPrefix followed by base32 characters.
// A secret has only letters and digits, because slashes break URLs and shells.
const (
	s3IDPrefix      = "RB"
	s3IDSymbols     = 18 // random characters: 90 bits
	s3SecretSymbols = 40
)

// Limits for an S3 access key id and secret that the user supplies, instead of having them generated.
const (
	s3IDMin      = 3
	s3IDMax      = 128
	s3IDAlphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._@-"
	s3SecretMin  = 8   // characters
	s3SecretMax  = 128 // characters
)

// reservedPrefixes are the prefixes that an S3 access key id must not have. They are already used
// by other APIs' keys, the operator's tokens, key ids and login ids.
var reservedPrefixes = []string{
	secretForms[APIHashBin].prefix, secretForms[APIPaste69].prefix, secretForms[APIPasteWizard].prefix,
	cluster.AdminTokenPrefix, cluster.BackupTokenPrefix, "key_", "login_",
}

// isAccessKeyID reports whether a text can be an access key id.
func isAccessKeyID(id string) bool {
	return len(id) >= s3IDMin && len(id) <= s3IDMax && strings.Trim(id, s3IDAlphabet) == "" &&
		!slices.ContainsFunc(reservedPrefixes, func(prefix string) bool { return strings.HasPrefix(id, prefix) })
}

// Objects returns what the caller may do with the buckets of its account.
func (c Caller) Objects() meta.ObjectRights {
	if c.objects == nil {
		return meta.ObjectRights{}
	}
	return *c.objects
}

// Client returns the caller as [meta.Client.Decide] sees it.
func (c Caller) Client() meta.Client {
	client := meta.Client{
		Principal: access.Principal{Account: c.Account, Facts: c.Facts}, Key: c.Key, Rights: c.Objects(), KeyPolicy: c.policy.Parsed(), InPerson: c.keys,
		Imported: c.imported, Groups: c.groups,
	}
	if c.temporary != nil {
		client.SessionPolicy = c.temporary.Limits.Policy
	}
	return client
}

// checkS3Fields checks the fields that only keys of S3 have.
func (k NewKey) checkS3Fields(op string) error {
	invalid := func(field, want string) error { return storage.Invalid(op, errcode.InvalidParameter, field, want) }
	for i, scope := range k.Scopes {
		if meta.ActionsForScope(scope) == 0 || slices.Contains(k.Scopes[:i], scope) {
			return invalid("scopes", strings.Join((^meta.ActionBackdate).Scopes(), ", ")+"; each at most once")
		}
	}
	if k.RatePerMinute != nil && *k.RatePerMinute != 0 {
		return invalid("rate_limit_per_minute", "none: an S3 key has no rate limit of its own")
	}
	if k.AccessKey != "" && (!isAccessKeyID(k.AccessKey) || k.AccessKey[0] == '-') { // commands would take it for a flag
		return invalid("access_key", "3 to 128 letters, digits, dots, hyphens and the characters _ and @; not beginning with a hyphen or "+strings.Join(reservedPrefixes, ", "))
	}
	if slices.Contains([]string{audit.AdminToken, audit.BackupToken, audit.AdminSession}, k.AccessKey) {
		return invalid("access_key", "another id, because the logs use this one for the operator")
	}
	n := utf8.RuneCountInString(k.Secret)
	unprintable := func(r rune) bool { return r == ' ' || r == utf8.RuneError || !unicode.IsPrint(r) }
	if k.Secret != "" && (n < s3SecretMin || n > s3SecretMax || strings.ContainsFunc(k.Secret, unprintable)) {
		return invalid("secret", "8 to 128 printable characters without spaces")
	}
	if len(k.Buckets) > meta.S3BucketScopesMax {
		return invalid("buckets", "at most 20")
	}
	for _, bucketScope := range k.Buckets {
		bucket, prefix, _ := strings.Cut(bucketScope, "/")
		if !meta.IsBucketName(bucket) || !utf8.ValidString(prefix) || strings.Contains(prefix, "\x00") {
			return invalid("buckets", strconv.Quote(bucketScope)+" is not of the form BUCKET or BUCKET/PREFIX")
		}
	}
	return nil
}

// newS3Key checks k, and returns the command that makes it.
func (s *Service) newS3Key(c Caller, account string, k NewKey) (cmd meta.CreateS3Key, secret string, err error) {
	const op = "accounts.newS3Key"
	days, err := k.lifetimeDays(op)
	if err != nil {
		return cmd, "", err
	}
	name, err := ValidateText(op, "name", k.Name, keyNameMax)
	if err != nil {
		return cmd, "", err
	}
	if err := k.checkS3Fields(op); err != nil {
		return cmd, "", err
	}
	if slices.Contains(k.Scopes, meta.S3Backdate) && !c.Operator {
		return cmd, "", storage.Invalid(op, errcode.InvalidParameter, "scopes", "without backdate, which only the operator can give to a key")
	}
	sealer, err := s.sealers(cluster.SealS3Keys)
	if err != nil {
		return cmd, "", err
	}
	cmd = meta.CreateS3Key{
		ID: k.AccessKey, Account: account, Name: name, Scopes: k.Scopes, Days: days, Buckets: k.Buckets, Chosen: k.AccessKey != "" || k.Secret != "",
	}
	if len(cmd.Scopes) == 0 && k.Policy == nil {
		cmd.Scopes = []string{meta.S3Read, meta.S3Write}
	}
	cmd.Reassign = c.Operator && k.AccessKey != ""
	if cmd.ID == "" {
		cmd.ID = s3IDPrefix + rand.Text()[:s3IDSymbols]
	}
	if cmd.Policy, err = policyForKey(k.Policy, cmd.ID); err != nil {
		return cmd, "", err
	}
	secret = cmp.Or(k.Secret, ids.Random(s3SecretSymbols))
	cmd.Hash = sha256.Sum256([]byte(secret))
	if cmd.Chosen {
		cmd.Hash = hashChosenKey(cmd.ID, secret)
	}
	cmd.Sealed = EncryptKey(sealer, account, cmd.Hash, secret)
	return cmd, secret, nil
}

// createS3Key creates a key for S3. Its id is the access key id. Anybody who can create keys can choose an unused id.
// The operator can also choose the id of a revoked key, so that no user can block an id.
func (s *Service) createS3Key(ctx context.Context, c Caller, account string, k NewKey) (meta.Key, string, error) {
	const op = "accounts.createS3Key"
	cmd, secret, err := s.newS3Key(c, account, k)
	if err != nil {
		return meta.Key{}, "", err
	}
	if k.Secret != "" {
		if err := s.CheckChosenSecret(ctx, account, cmd.ID, secret); err != nil {
			return meta.Key{}, "", err
		}
	}

	key, err := state.Submit[meta.Key](ctx, s.state, c, cmd)
	if k.AccessKey != "" && storage.CodeOf(err) == errcode.IDTaken {
		err = &storage.Error{
			Op: op, Kind: storage.KindConflict, Code: errcode.IDTaken, Field: "access_key",
			Text: "Another key has or had this access key id. Choose another id; only the operator can reassign the id of a revoked key",
		}
	}
	return key, secret, state.Explain(explainKeyPolicyError(err), revokedSecretTexts)
}

// GrantScopes adds the scope lock, publish or both to an S3 key of an account. The key keeps its secret.
func (s *Service) GrantScopes(ctx context.Context, c Caller, account, id string, scopes []string) (Credential, error) {
	const op = "accounts.GrantScopes"
	if err := requireKeyManager(op, c, account); err != nil {
		return Credential{}, err
	}
	if err := meta.CheckGrantable(scopes); err != nil {
		return Credential{}, err
	}
	k, err := state.Submit[meta.Key](ctx, s.state, c, meta.GrantScopes{Account: account, ID: id, Scopes: scopes})
	if err != nil {
		return Credential{}, err
	}
	return s.credentialOf(k), nil
}

// Key looks up an S3 key by its access key id, and returns its Caller and its secret. The request
// is not authenticated until its signature has been verified with that secret. Key returns
// KindUnauthenticated (invalid_access_key) if there is no such key, or if it is no longer valid. It
// returns KindUnavailable (no_leader) if the key is missing from this node's metadata, and the node
// can't confirm that this metadata is up to date.
func (s *Service) Key(ctx context.Context, id string) (c Caller, secret string, err error) {
	const op = "accounts.Key"
	if !isAccessKeyID(id) {
		return Caller{}, "", ExplainWrongKind(UnauthenticatedError(op, errcode.InvalidAccessKey), "Invalid access key ID", KindS3Key, id)
	}
	key, account, err := s.findSigningKey(ctx, id, func(k meta.Key) bool { return k.API == meta.APIS3 })
	if err != nil {
		return Caller{}, "", err
	}
	sealer, err := s.sealers(cluster.SealS3Keys)
	if err != nil {
		return Caller{}, "", err
	}
	if secret, _, err = DecryptKey(sealer, key.Account, key.Hash, key.Sealed); err != nil {
		return Caller{}, "", err
	}
	return s.callerForKey(key, account, false), secret, nil
}

// findSigningKey returns the valid key with an id if it fits, with the errors of [Service.Key].
func (s *Service) findSigningKey(ctx context.Context, id string, fits func(meta.Key) bool) (key meta.Key, account meta.Account, err error) {
	const op = "accounts.Key"
	if err := s.waitFresh(ctx, op); err != nil {
		return key, account, err
	}
	key, found, err := state.LookUp(ctx, s.state, func() (meta.Key, bool, error) {
		k, found, err := s.state.Applied.Key(id)
		return k, found && fits(k), err
	})
	if err != nil {
		return key, account, err
	}
	if !found {
		return key, account, UnauthenticatedError(op, errcode.InvalidAccessKey)
	}
	account, err = s.accountOfUsableKey(op, key)
	who := keyIdentity(key, err)
	who.Failure = cmp.Or(who.Failure, audit.Unverified) // until the S3 API has verified the signature
	audit.From(ctx).Presume(who)
	if storage.KindOf(err) == storage.KindUnauthenticated {
		err = UnauthenticatedError(op, errcode.InvalidAccessKey)
	}
	return key, account, err
}

// CountUse updates the last-used time of an S3 key. Call it after verifying the request's signature.
// Other APIs update that time when they look up the key. But an S3 access key id is not secret (it is in
// every signed URL), so a lookup does not prove that the key's owner sent the request.
func (s *Service) CountUse(c Caller) {
	if key, found, err := s.state.Applied.Key(c.Key); err == nil && found {
		s.counts.Use(key.ID, key.LastUsed, s.state.Now())
	}
}

// hashChosenKey returns the hash of an S3 key that a user chose. It covers the id, because a collision of two accounts'
// equal secrets would reveal them.
func hashChosenKey(id, secret string) [sha256.Size]byte {
	return sha256.Sum256([]byte(id + "\x00" + secret))
}
