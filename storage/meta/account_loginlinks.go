package meta

import (
	"cmp"
	"slices"
	"strings"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

// APILoginLink is the value of [Key].API for the placeholder key of the sessions that one-time links open. Like the key
// of an [Identity], it has no secret. An account has at most one that is valid.
const APILoginLink = "link"

const loginLinkKeyName = "Login links"

// RequestLogin stores a [KeyRequest] whose link opens a session. With Account, it is the operator's invitation.
// Without, anyone may have asked, so the result does not depend on the accounts. Applying it returns nothing.
type RequestLogin struct {
	Email   string   `cbor:"1,keyasint"` // empty only for an invitation to an account without an address
	Account string   `cbor:"2,keyasint,omitempty"`
	Token   [32]byte `cbor:"3,keyasint"` // SHA-256
	Expires int64    `cbor:"4,keyasint"`

	// Tentative keeps the earlier links until [SettleLink].
	Tentative bool `cbor:"5,keyasint,omitempty"`
}

func (c RequestLogin) requiredLevel() Level {
	if c.Tentative {
		return Level8
	}
	return Level7
}

// RedeemLogin consumes the token of a [RequestLogin], and opens a session with full access. For a sign-up, it also
// creates the account. Applying it returns a [Session].
type RedeemLogin struct {
	Token   [32]byte `cbor:"1,keyasint"` // SHA-256
	Session [32]byte `cbor:"2,keyasint"` // SHA-256 of the cookie's secret
	Expires int64    `cbor:"3,keyasint"` // of the session

	NewAccount string   `cbor:"4,keyasint"` // id for a new account
	Name       string   `cbor:"5,keyasint"` // of a new account
	KeyID      string   `cbor:"6,keyasint"` // id for a new placeholder key
	KeyHash    [32]byte `cbor:"7,keyasint"` // random, so that no secret matches the key
}

func (t *tx) requestLogin(_ Header, c RequestLogin) none {
	r := KeyRequest{Email: c.Email, Account: c.Account, Token: c.Token, Expires: c.Expires, Epoch: t.cache.epoch.Number}
	if c.Account != "" {
		r.Purpose = forInvitation
		requireOpensByLink(t, t.requireLiveAccount(c.Account), c.Email)
	} else {
		refuseIf(!t.cache.settings.EmailLogin.IsOn(), storage.KindForbidden, errcode.EmailLoginOff)
		r.Purpose = forLogin
		r.Account, _ = readString(t, emailKey(c.Email))
	}
	t.storeKeyRequest(r, c.Tentative)
	return none{}
}

func (t *tx) redeemLogin(_ Header, c RedeemLogin) Session {
	a := accountOfLink(t, t.cache, c.Token, t.now.Date)
	if a.ID == "" {
		t.requireAccountIDUnused(c.NewAccount)
		a = Account{ID: c.NewAccount, Email: a.Email, Name: c.Name, Created: t.now.Date, QuotaBytes: t.quotaOfVisitor()}
		t.assignAccountNumber(&a)
		t.addAccount(a)
	}
	t.removeLinkAndPredecessors(c.Token)

	k := t.ensureLoginLinkKey(a.ID, c)
	t.makeRoomForSession(k.ID)
	return t.openSession(Header{}, OpenSession{Hash: c.Session, Key: k.ID, Created: t.now.Date, Expires: c.Expires})
}

// accountOfLink returns the account that a token opens now, or refuses. For a sign-up, the account has only its Email.
func accountOfLink(r table.Reader, c *cached, token [32]byte, now int64) Account {
	link, found := keyRequests.Get(r, string(token[:]))
	isPending := found && link.Purpose != forKey && link.Expires > now
	refuseIf(!isPending || link.Epoch != c.epoch.Number, storage.KindNotFound, errcode.LoginLinkInvalid)
	if link.Purpose == forLogin {
		refuseIf(!c.settings.EmailLogin.IsOn(), storage.KindForbidden, errcode.EmailLoginOff)
	}

	if link.Email != "" {
		owner, _ := readString(r, emailKey(link.Email))
		refuseIf(owner != link.Account, storage.KindNotFound, errcode.LoginLinkInvalid)
	}
	if link.Account == "" {
		refuseIf(c.settings.EmailLogin != EmailLoginSignUp, storage.KindForbidden, errcode.SignupOff)
		return Account{Email: link.Email}
	}

	a, found := table.Get[Account](r, key(tableAccounts).str(link.Account))
	gotAddress := link.Email == "" && a.Email != ""
	refuseIf(!found || gotAddress, storage.KindNotFound, errcode.LoginLinkInvalid)
	requireOpensByLink(r, a, link.Email)
	return a
}

// requireOpensByLink refuses unless a link for the address `email` may open the account.
func requireOpensByLink(r table.Reader, a Account, email string) {
	// An account that is being deleted is disabled too.
	refuseIf(a.Disabled, storage.KindForbidden, errcode.AccountDisabled)

	// Revoked and barred identities count, or a link would readmit a person who was locked out.
	refuseIf(firstIdentityKey(r, a.ID) != "", storage.KindConflict, errcode.AccountUsesSSO)

	// The stranger who created the account may still have a key, whatever address it has been given since.
	refuseIf(a.UnverifiedEmail != "", storage.KindConflict, errcode.EmailUnverified)
	refuseIf(lowerASCII(a.Email) != lowerASCII(email), storage.KindConflict, errcode.EmailAmbiguous)
}

// firstIdentityKey returns the id of a key that shows that an account has or had an [Identity], or "". Unlike the
// identity, which can move to another account once it is revoked, that key's record stays.
func firstIdentityKey(r table.Reader, account string) string {
	prefix := accountKeysPrefix(account, APIIdentity)
	rows := table.Keys(r, prefix, table.PrefixEnd(prefix), 1)
	if len(rows) == 0 {
		return ""
	}
	return lastKeyString(rows[0][len(prefix):])
}

// lowerASCII folds only A to Z. The index of addresses folds all letters, which joins different mailboxes: the Kelvin
// sign becomes "k".
func lowerASCII(text string) string {
	return strings.Map(func(r rune) rune {
		if 'A' <= r && r <= 'Z' {
			return r - 'A' + 'a'
		}
		return r
	}, text)
}

// ensureLoginLinkKey returns the account's placeholder key. It creates one at the first login, and after a revocation.
func (t *tx) ensureLoginLinkKey(account string, c RedeemLogin) Key {
	if live := liveKeys(t, account, APILoginLink, t.now.Date); len(live) > 0 {
		return live[0]
	}
	k := Key{
		ID: c.KeyID, Account: account, API: APILoginLink, Name: loginLinkKeyName, Hash: c.KeyHash,
		Created: t.nowInWholeSeconds(), Index: t.newKeyIndex(),
	}
	t.requireKeyUniqueAndWithinLimit(k)
	t.addKey(k)
	return k
}

// closeLinkSessions closes the sessions that links have opened. There are none below Level7.
func (t *tx) closeLinkSessions(account string) {
	for _, k := range liveKeys(t, account, APILoginLink, t.now.Date) {
		t.removeSessions(k.ID)
	}
}

// makeRoomForSession closes the oldest session of a key that is at its limit. A user who needs a link has no other
// way to close one.
func (t *tx) makeRoomForSession(keyID string) {
	prefix := keySessionsPrefix(keyID)
	rows := table.Keys(t, prefix, table.PrefixEnd(prefix), sessionsMax)
	if len(rows) < sessionsMax {
		return
	}

	var open []Session
	for _, row := range rows {
		open = append(open, sessions.MustGet(t, string(row[len(prefix):])))
	}
	oldest := slices.MinFunc(open, func(a, b Session) int { return cmp.Compare(a.Created, b.Created) })
	sessions.remove(t, string(oldest.Hash[:]))
}

// PendingLogin returns the account that [RedeemLogin] would open at `now` (Unix milliseconds), or its refusal. For a
// sign-up, the account has only its Email.
func (f *FSM) PendingLogin(token [32]byte, now int64) (a Account, err error) {
	err = f.viewSnapshot("PendingLogin", func(r table.Reader) { a = accountOfLink(r, &f.state.Load().cached, token, now) })
	return a, err
}
