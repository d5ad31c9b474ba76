package accounts

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"ringbin/cluster"
	"ringbin/node/internal/ids"
	"ringbin/node/mailbox"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// FirstEmail is the default email address of a cluster's first account.
const FirstEmail = "admin@localhost"

// firstKeyName is the name of the first account's keys.
const firstKeyName = "init"

// firstKeyDays is the lifetime of the first full-access key. HashBin's API reports an expiry date for every key, but the
// only login of a private server must not expire after the usual year.
const firstKeyDays = 100 * 365

// FirstAccount describes the first account of a cluster. The caller supplies the secrets, so that a lost response
// cannot lose them, and so that repeating the request is safe.
type FirstAccount struct {
	Email             string // "": FirstEmail
	Key               string // the full-access key; "": the account gets none
	AccessKey, Secret string // the S3 key
	Buckets           []string
	Public            bool // the cluster becomes a public service
}

// WithRandomKeys returns a copy of a with a new full-access key and a new S3 key.
func (a FirstAccount) WithRandomKeys() FirstAccount {
	a.Key, a.AccessKey, a.Secret = secretForms[APIHashBin].generate(), s3IDPrefix+rand.Text()[:s3IDSymbols], ids.Random(s3SecretSymbols)
	return a
}

// Validate returns KindInvalid for the first field that is not valid. The error contains no secret.
func (a FirstAccount) Validate() error {
	const op = "accounts.Validate"
	invalid := func(field, want string) error { return storage.Invalid(op, errcode.InvalidParameter, field, want) }
	switch {
	case a.AccessKey == "":
		return invalid("access_key", "required")
	case a.Secret == "":
		return invalid("secret", "required")
	case a.Key != "" && !secretForms[APIHashBin].matches(a.Key):
		return invalid("key", "hb_live_ followed by 32 random letters and digits")
	case len(a.Buckets) > meta.InitBucketsMax:
		return invalid("buckets", fmt.Sprintf("at most %d", meta.InitBucketsMax))
	}
	for _, name := range a.Buckets {
		if !meta.IsBucketName(name) {
			return invalid("buckets", fmt.Sprintf("%.70q is not a bucket name: use 3 to 63 lowercase letters, digits, dots and hyphens, with a letter or digit at each end", name))
		}
	}
	if err := checkEmail(op, a.Normalized().Email); err != nil {
		return err
	}
	if _, err := parseEmail(op, a.Normalized().Email); err != nil {
		return err
	}
	return a.s3Key().checkS3Fields(op)
}

func (a FirstAccount) s3Key() NewKey {
	return NewKey{API: meta.APIS3, Name: firstKeyName, AccessKey: a.AccessKey, Secret: a.Secret}
}

// Normalized returns a copy of a with its bare email address, and with its buckets sorted and listed once.
func (a FirstAccount) Normalized() FirstAccount {
	a.Email = mailbox.Address(cmp.Or(a.Email, FirstEmail))
	a.Buckets = slices.Compact(slices.Sorted(slices.Values(a.Buckets)))
	return a
}

// Init creates the first account of a new cluster and applies the settings, atomically. The account's S3 key
// has `scopes` in addition to read and write.
// Repeating a request that took effect changes nothing, and sets Repeated in the result. Any other request to a cluster
// that has or had accounts returns KindConflict (already_initialized).
func (s *Service) Init(ctx context.Context, c Caller, a FirstAccount, settings meta.SettingsPatch, scopes []string) (meta.InitResult, error) {
	const op = "accounts.Init"
	if err := RequireOperator(op, c); err != nil {
		return meta.InitResult{}, err
	}
	if err := a.Validate(); err != nil {
		return meta.InitResult{}, err
	}
	a = a.Normalized()
	fingerprint := sha256.Sum256(fmt.Appendf(nil, "%q %q %q %q %q %t", a.Email, a.Key, a.AccessKey, a.Secret, a.Buckets, a.Public))
	// A cluster never becomes new again, so even outdated metadata can prove that it is not. This check needs no quorum.
	known, err := s.state.Applied.InitState()
	switch {
	case err != nil:
		return meta.InitResult{}, err
	case known.Fingerprint == fingerprint:
		return meta.InitResult{Account: known.Account, Repeated: true}, nil
	case !known.New:
		return meta.InitResult{}, &storage.Error{Op: op, Kind: storage.KindConflict, Code: errcode.AlreadyInitialized}
	}
	// The leader stores the default settings before the first ring, and only if no settings are stored yet.
	if ring, _ := s.state.Applied.Ring(); ring == nil {
		return meta.InitResult{}, state.NoLeaderError(op, nil)
	}
	name, _, _ := strings.Cut(a.Email, "@")
	cmd := meta.InitCluster{
		Fingerprint: fingerprint, Buckets: a.Buckets, Settings: settings,
		Account: meta.CreateAccount{ID: ids.New("user"), Email: a.Email, Name: fmt.Sprintf("%.*s", accountNameMax, name), Numbered: true},
	}
	if a.Key != "" {
		cmd.Key = &meta.CreateKey{
			ID: ids.New("key"), Account: cmd.Account.ID, API: APIHashBin, Name: firstKeyName, Hash: sha256.Sum256([]byte(a.Key)), Days: firstKeyDays,
		}
	}
	sealer, err := s.sealers(cluster.SealS3Keys)
	if err != nil {
		return meta.InitResult{}, err
	}
	hash := hashChosenKey(a.AccessKey, a.Secret)
	cmd.S3Key = meta.CreateS3Key{
		ID: a.AccessKey, Account: cmd.Account.ID, Name: firstKeyName, Scopes: append([]string{meta.S3Read, meta.S3Write}, scopes...), Chosen: true,
		Hash: hash, Sealed: EncryptKey(sealer, cmd.Account.ID, hash, a.Secret),
	}
	result, err := state.Submit[meta.InitResult](ctx, s.state, c, cmd) // a restored cluster can be new, and know revoked secrets
	return result, state.Explain(err, revokedSecretTexts)
}

// IsPrivateServer reports whether visitors can neither store anything nor get an account, as after "ringbin init".
func (s *Service) IsPrivateServer() bool {
	return !s.state.Settings().Paste69.AnonymousUploads && s.KeysMode() == meta.KeysModeClosed
}
