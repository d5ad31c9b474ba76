package accounts

import (
	"context"

	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// KeyKind is the type of an account's credential, such as a HashBin key or a JSONBin master key.
type KeyKind string

// The kinds of secrets, as API responses name them.
const (
	KindHashBinKey KeyKind = "hashbin_key"
	KindUploadKey  KeyKind = "hashbin_upload_key"
	KindPaste69Key KeyKind = "paste69_key"
	KindMasterKey  KeyKind = "jsonbin_master_key"
	KindAccessKey  KeyKind = "jsonbin_access_key"
	KindToken      KeyKind = "pastewizard_token"
	KindS3Key      KeyKind = "s3_key"
	KindIdentity   KeyKind = "identity"   // a person at the OpenID Connect provider
	KindLoginLink  KeyKind = "login_link" // the placeholder key of the sessions that one-time links open
	KindLogin      KeyKind = "login"
)

func keyKindOf(k meta.Key) KeyKind {
	switch {
	case k.API == meta.APIUpload:
		return KindUploadKey
	case k.API == APIPaste69:
		return KindPaste69Key
	case k.API == APIJSONBin && isMaster(k):
		return KindMasterKey
	case k.API == APIJSONBin:
		return KindAccessKey
	case k.API == APIPasteWizard:
		return KindToken
	case k.API == meta.APIS3:
		return KindS3Key
	case k.API == meta.APIIdentity:
		return KindIdentity
	case k.API == meta.APILoginLink:
		return KindLoginLink
	}
	return KindHashBinKey
}

// grant lists what a caller may do with an account, besides using the HTTP API to which
// its key belongs.
type grant struct {
	scopes  TokenScopes // in PasteWizard
	keys    bool        // list, create and revoke the keys of all APIs, and end logins
	money   bool        // in a login: manage paid uploads and see the balance (see Spend)
	bins    bool        // in a login: what the master key of JSONBin may do
	buckets bool        // full access to the account's buckets, except lifting object locks
}

// Permission is a permission of a login session, such as viewing or changing pastes. Among API keys, it applies only
// to restricted ones: each API decides what its other keys may do.
type Permission uint8

// The classes of actions that a login session may be allowed.
const (
	See        Permission = iota // see pastes, notes and short links of the account, also private ones
	Change                       // create, change and delete them
	Spend                        // extend and delete paid content; see uploads, balance and ledger
	UseBins                      // everything that the master key of JSONBin may do
	UseBuckets                   // everything that a key of S3 may do
	Upload                       // add paid content
)

// May reports whether the caller's login session allows a class of actions. It is always true for
// callers without a session, such as those that send an API key, unless that key is restricted.
func (c Caller) May(a Permission) bool {
	if c.IsRestricted() {
		return a == Upload && c.uploadsOnly
	}
	if !c.session {
		return true
	}
	switch a {
	case See:
		return c.Can(meta.TokenRead)
	case Change:
		return c.Can(meta.TokenWrite)
	case Spend, Upload:
		return c.money
	case UseBins:
		return c.Master
	case UseBuckets:
		return c.objects != nil
	}
	return false
}

// MayUndo reports whether the caller may list, restore and forget the deleted items of a kind. Only a login or a
// full-access key may, so that a key in a program's configuration cannot make its deletions final.
func (c Caller) MayUndo(kind meta.PlaceKind) bool {
	if !c.session && !c.keys {
		return false
	}
	switch kind {
	case meta.InBucket, meta.InBuckets:
		return c.May(UseBuckets)
	case meta.InUploads:
		return c.May(Spend)
	case meta.InPastes, meta.InNotes:
		return c.May(See) && c.May(Change)
	case meta.InBins:
		return c.May(UseBins)
	}
	return false
}

// RequirePermission returns KindForbidden (scope_missing) if the caller's login session does not allow the action a.
func RequirePermission(op string, c Caller, a Permission) error {
	if !c.May(a) {
		return ScopeMissingError(op)
	}
	return nil
}

// RequireViewPermission returns an error unless the caller has an account and may view its pastes, notes and short
// links.
func RequireViewPermission(op string, c Caller) error {
	if err := RequireAccount(op, c); err != nil {
		return err
	}
	return RequirePermission(op, c, See)
}

// grants lists what each kind of key allows: in requests that carry the key, and in a
// login that was opened with it. Every API and every page takes the rights of its
// callers from here.
//
//   - Programs keep keys in configuration files. So a login with a key has only a user's
//     rights, even if its account is an administrator. The only key that administers
//     others is a PasteWizard token with the scope admin.
//   - Owners hand out access keys of JSONBin. These keys allow nothing outside JSONBin.
//   - Upload-only keys lie in CI jobs and web pages. They allow nothing but [Upload].
//   - Keys of S3 lie in the configuration of backup programs. They allow nothing outside S3.
//   - A key of HashBin spends the account's money. It is the only key that does so in
//     a login, and that manages the keys of all APIs.
//   - An OpenID Connect identity is the account's owner in person, and has the rights of a
//     HashBin key. It administers others only if the provider gave it the admin role.
//   - A login link has the rights of a HashBin key, so a mailbox never administers others.
var grants = map[KeyKind]struct{ request, login grant }{
	KindHashBinKey: {request: grant{keys: true, buckets: true}, login: grant{
		scopes: scopeRead | scopeWrite, keys: true, money: true, bins: true, buckets: true,
	}},
	KindPaste69Key: {login: grant{scopes: scopeRead | scopeWrite}},
	KindMasterKey:  {login: grant{scopes: scopeRead | scopeWrite, bins: true}},
	KindLoginLink:  {login: grant{scopes: scopeRead | scopeWrite, keys: true, money: true, bins: true, buckets: true}},
	KindAccessKey:  {},
	KindUploadKey:  {},
	KindS3Key:      {},
	// For the next two kinds, the scopes are only a maximum. callerForKey drops those that the key's own record lacks.
	KindIdentity: {login: grant{scopes: scopeRead | scopeWrite | scopeAdmin, keys: true, money: true, bins: true, buckets: true}},
	KindToken:    {request: grant{scopes: scopeRead | scopeWrite | scopeAdmin}, login: grant{scopes: scopeRead | scopeWrite | scopeAdmin}},
}

// callerForKey returns the caller that a valid key identifies. login reports whether the
// request uses a login session instead of the key itself. callerForKey is called for each
// request, so a change of the key or its account takes effect at once.
func (s *Service) callerForKey(k meta.Key, a meta.Account, login bool) Caller {
	allowed := grants[keyKindOf(k)].request
	if login {
		allowed = grants[keyKindOf(k)].login
	}
	if k.API == APIPasteWizard || k.API == meta.APIIdentity {
		allowed.scopes &= TokenScopesOf(k.Scopes)
	}
	// Only an administrator's account may use the admin scope.
	if !a.Admin {
		allowed.scopes &^= scopeAdmin
	}
	c := Caller{Account: k.Account, Key: k.ID, Scopes: allowed.scopes, keys: allowed.keys, session: login}
	c.uploadsOnly, c.collection = k.API == meta.APIUpload, k.Collection
	if allowed.buckets {
		c.objects, c.keyIndex, c.groups = &meta.OwnerRights, k.Index, s.state.Applied
	}
	if login {
		c.money, c.Master = allowed.money, allowed.bins
		return c
	}
	c.Rate, c.Token = k.RatePerMinute, k.Number
	if k.API == APIJSONBin {
		c.Master, c.rights = isMaster(k), rightsFromScopes(k.Scopes)
	}
	if k.API == meta.APIS3 {
		c.objects, c.keyIndex, c.policy = new(s.state.Applied.KeyRights(k)), k.Index, k.Policy
		c.imported, c.groups = k.Imported, s.state.Applied
		c.minioRoot = s.isMinIORoot(k)
	}
	return c
}

// asLogin returns the caller with the rights that its holder has in the dashboard. It changes only a caller with a
// HashBin key, whose holder can open such a login at any time.
func (c Caller) asLogin() Caller {
	if !c.keys || c.session {
		return c
	}
	allowed := grants[KindHashBinKey].login
	c.Scopes, c.money, c.Master, c.session = allowed.scopes, allowed.money, allowed.bins, true
	return c
}

// AuthenticateOwner checks a HashBin key for a request to another API, and returns a caller with the rights of a login
// with that key. The errors are those of [Service.Authenticate].
func (s *Service) AuthenticateOwner(ctx context.Context, secret string) (Caller, error) {
	c, err := s.Authenticate(ctx, APIHashBin, secret)
	return c.asLogin(), err
}

// ManagesKeys reports whether the caller may list, create and revoke the keys of an
// account, and end its logins.
func (c Caller) ManagesKeys(account string) bool {
	return c.Operator || c.keys && c.Account == account
}

// requireKeyManager returns KindUnauthenticated (auth_invalid) unless the caller manages the
// keys of an account.
func requireKeyManager(op string, c Caller, account string) error {
	if !c.ManagesKeys(account) {
		return UnauthenticatedError(op, errcode.AuthInvalid)
	}
	return nil
}
