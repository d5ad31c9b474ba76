package meta

import (
	"strings"

	"ringbin/storage"
	"ringbin/storage/table"
)

// KeyRequest is a request for a key that waits for confirmation. The requester confirms
// it with the token that was sent to the e-mail address.
type KeyRequest struct {
	Email   string   `cbor:"1,keyasint"`
	Name    string   `cbor:"2,keyasint"`
	Token   [32]byte `cbor:"3,keyasint"` // SHA-256
	Created int64    `cbor:"4,keyasint"`
	Expires int64    `cbor:"5,keyasint"`
}

// RequestKey stores a request for a key, in place of an earlier one for the same
// e-mail address. Applying it returns nothing.
type RequestKey struct {
	Email   string   `cbor:"1,keyasint"`
	Name    string   `cbor:"2,keyasint"`
	Token   [32]byte `cbor:"3,keyasint"` // SHA-256
	Expires int64    `cbor:"4,keyasint"`
}

// RedeemToken consumes the e-mailed confirmation token of a [KeyRequest], and creates the requested
// key. The key belongs to the account with the e-mail address of the request. If no account has
// that address, Apply makes a new one. Applying it returns a [Redeemed].
type RedeemToken struct {
	Token   [32]byte `cbor:"1,keyasint"` // SHA-256
	Account string   `cbor:"2,keyasint"` // id for a new account
	KeyID   string   `cbor:"3,keyasint"`
	KeyHash [32]byte `cbor:"4,keyasint"`
	API     string   `cbor:"5,keyasint"`
}

// Redeemed is the result of RedeemToken.
type Redeemed struct {
	Key     Key     `cbor:"1,keyasint"`
	Account Account `cbor:"2,keyasint"`
}

// OpenKey creates a new account and an API key for it, without verifying the e-mail address.
// Applying it returns a [Key].
type OpenKey struct {
	Account string   `cbor:"1,keyasint"`
	KeyID   string   `cbor:"2,keyasint"`
	KeyHash [32]byte `cbor:"3,keyasint"`
	API     string   `cbor:"4,keyasint"`
	Email   string   `cbor:"5,keyasint"`
	Name    string   `cbor:"6,keyasint"`
}

// Limits of key requests.
const (
	pendingMax      = 100_000       // number of requests that may wait for confirmation at the same time
	pendingAheadMax = 7 * dayMillis // how long a request may wait, in milliseconds
)

func pendingRequestsPrefix(email string) []byte {
	return key(tablePendingOf).str(strings.ToLower(email))
}

var keyRequests = declareTable(records[KeyRequest]{
	Table: table.Table[KeyRequest]{
		Name: "key request", Letter: tablePending, Key: func(token string) []byte { return key(tablePending).raw([]byte(token)) },
		ID: func(r KeyRequest) string { return string(r.Token[:]) },
		Rows: func(r KeyRequest) []table.Row {
			return []table.Row{{Key: pendingRequestsPrefix(r.Email), Value: r.Token[:]}}
		},
		Indexes: map[byte]string{tablePendingOf: "key requests by address"},
	},
	count:   func(c *Counts) *int64 { return &c.KeyRequests },
	removal: dueKeyRequest, expiry: func(r KeyRequest) int64 { return r.Expires },
})

func (t *tx) requestKey(_ Header, c RequestKey) none {
	refuseInvalidIf(c.Expires <= t.now.Date || c.Expires > t.now.Date+pendingAheadMax, "expires", "within 7 days")
	refuseInvalidIf(c.Email == "" || strings.ContainsRune(c.Email, 0), "email", "an address")
	if old, waits := table.Value(t, pendingRequestsPrefix(c.Email)); waits {
		keyRequests.remove(t, string(old))
	}
	_, taken := keyRequests.Get(t, string(c.Token[:]))
	refuseIf(taken, storage.KindConflict, "id_taken")
	refuseIf(t.counts.KeyRequests >= pendingMax, storage.KindRateLimited, "rate_limited")
	keyRequests.put(t, KeyRequest{Email: c.Email, Name: c.Name, Token: c.Token, Created: t.nowInWholeSeconds(), Expires: c.Expires})
	return none{}
}

func (t *tx) redeemToken(_ Header, c RedeemToken) Redeemed {
	r, ok := keyRequests.Get(t, string(c.Token[:]))
	refuseMissingIf(!ok || r.Expires <= t.now.Date)
	a, joins := t.accountByEmail(r.Email)
	switch {
	case a.Disabled:
		refuse(storage.KindUnauthenticated, "account_disabled", nil)
	case !joins:
		t.requireAccountIDUnused(c.Account)
		a = Account{ID: c.Account, Email: r.Email, Name: r.Name, Created: t.now.Date}
	}
	k := Key{ID: c.KeyID, Account: a.ID, API: c.API, Name: r.Name, Hash: c.KeyHash, Created: t.nowInWholeSeconds(), Index: t.newKeyIndex()}
	t.requireKeyUniqueAndWithinLimit(k)
	if !joins {
		t.addAccount(a)
	}
	keyRequests.remove(t, string(c.Token[:]))
	t.addKey(k)
	return Redeemed{Key: k, Account: a}
}

// accountByEmail returns the account that has this e-mail address.
func (t *tx) accountByEmail(email string) (a Account, found bool) {
	id, ok := table.Value(t, emailKey(email))
	if !ok {
		return a, false
	}
	return t.mustGetOwner(string(id)), true
}

func (t *tx) openKey(_ Header, c OpenKey) Key {
	t.requireAccountIDUnused(c.Account)
	k := Key{ID: c.KeyID, Account: c.Account, API: c.API, Name: c.Name, Hash: c.KeyHash, Created: t.nowInWholeSeconds(), Index: t.newKeyIndex()}
	t.requireKeyUniqueAndWithinLimit(k)
	a := Account{ID: c.Account, Name: c.Name, UnverifiedEmail: c.Email, Created: t.now.Date}
	t.addAccount(a)
	keys.put(t, k)
	return k
}

// PendingKey finds a key request by the SHA-256 of its token. It does not find a request that has
// expired at `now` (Unix milliseconds).
func (f *FSM) PendingKey(token [32]byte, now int64) (k KeyRequest, found bool, err error) {
	err = f.view("PendingKey", func(r table.Reader) {
		k, found = keyRequests.Get(r, string(token[:]))
		if found = found && k.Expires > now; !found {
			k = KeyRequest{}
		}
	})
	return k, found, err
}
