package meta

import (
	"cmp"
	"strings"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

func (t *tx) getAccount(id string) (Account, bool) {
	return table.Get[Account](t, key(tableAccounts).str(id))
}

// mustGetOwner returns the account that a stored record names as its owner. A missing account means that the
// metadata is damaged.
func (t *tx) mustGetOwner(id string) Account {
	a, ok := t.getAccount(id)
	if !ok {
		table.AbortDamaged("no account %q", id)
	}
	return a
}

// requireLiveAccount returns the account that a command adds something to. It refuses the command if there is no such
// account, or if it is being deleted.
func (t *tx) requireLiveAccount(id string) Account {
	a, ok := t.getAccount(id)
	refuseMissingIf(!ok)
	a.requireNotDeleted()
	return a
}

func (t *tx) putAccount(a Account) { table.Put(t, key(tableAccounts).str(a.ID), a) }

// anonymous is the account id of content that was uploaded without an account. No [Account] record
// and no balance exist for it. Only the count and total size of its uploads are stored.
const anonymous = ""

// accountForQuota returns an account for quota accounting. Unlike t.getAccount, it also accepts the anonymous account.
// That account has no record, so the result then contains only its usage counters.
func (t *tx) accountForQuota(id string) (Account, bool) {
	if id != anonymous {
		return t.getAccount(id)
	}
	return readAnonymousAccount(t), true
}

func (t *tx) putQuotaAccount(a Account) {
	if a.ID != anonymous {
		t.putAccount(a)
		return
	}
	table.Put(t, singletonKey(singleUnpaid), a.UsedBytes)
	if t.level() < Level2 {
		return
	}
	table.Put(t, singletonKey(singleAnonymous), a.Free)
}

// requireOwnAccount refuses a command on an account if the client's key belongs to another
// account. This also keeps clients with a key from uploading to the anonymous account,
// where uploads are free.
func requireOwnAccount(h Header, account string) {
	refuseIf(h.Actor != (Actor{}) && h.Actor.Account != account, storage.KindForbidden, errcode.NotOwnAccount)
}

func emailKey(email string) []byte { return key(tableEmails).str(strings.ToLower(email)) }

func (t *tx) requireEmailFree(email, by string) {
	if owner, ok := table.Value(t, emailKey(email)); ok && string(owner) != by {
		table.AbortOnError(setRefusalOp(opEmailTaken, refusalError(storage.KindConflict, errcode.EmailTaken, nil)))
	}
}

// CreateAccount makes an account; applying it returns an [Account].
type CreateAccount struct {
	ID           string `cbor:"1,keyasint"`
	Email        string `cbor:"2,keyasint"`
	Name         string `cbor:"3,keyasint"`
	BalanceCents int64  `cbor:"4,keyasint,omitempty"` // opening balance; if it is above 0, it is recorded as a deposit
	EntryID      string `cbor:"5,keyasint,omitempty"`

	Numbered bool `cbor:"6,keyasint,omitempty"` // the account gets its Number at once; false in old commands, from before accounts had numbers
}

func (t *tx) createAccount(_ Header, c CreateAccount) Account {
	t.requireEmailFree(c.Email, "")
	t.requireAccountIDUnused(c.ID)
	refuseInvalidIf(c.BalanceCents < 0 || c.BalanceCents > BalanceMax, "balance_cents", "0 to 2^53-1")
	a := Account{ID: c.ID, Email: c.Email, Name: c.Name, Created: t.now.Date}
	if c.BalanceCents > 0 {
		e := Entry{
			ID: c.EntryID, Debit: ledgerCash, Credit: customerLedgerAccount(c.ID), Kind: kindDeposit, AmountCents: c.BalanceCents,
			Reference: "opening balance of " + c.ID,
		}
		t.postLedgerEntry(&a, e)
	}
	if c.Numbered {
		t.assignAccountNumber(&a)
	}
	t.addAccount(a)
	return a
}

// requireAccountIDUnused refuses an account id that is taken or malformed.
func (t *tx) requireAccountIDUnused(id string) {
	if _, taken := t.getAccount(id); taken || id == "" || strings.ContainsRune(id, 0) {
		refuse(storage.KindConflict, errcode.IDTaken, nil)
	}
}

// addAccount writes a new account. If the account has an e-mail address, addAccount
// also writes the row by which the account can be found by that address.
func (t *tx) addAccount(a Account) {
	t.counts.Accounts++
	if a.Email != "" {
		t.Set(emailKey(a.Email), []byte(a.ID))
	}
	t.putAccount(a)
}

// UpdateAccount changes the fields that are not nil; applying it returns an [Account].
type UpdateAccount struct {
	ID         string  `cbor:"1,keyasint"`
	Disabled   *bool   `cbor:"2,keyasint,omitempty"`
	Name       *string `cbor:"3,keyasint,omitempty"`
	Email      *string `cbor:"4,keyasint,omitempty"`
	QuotaBytes *int64  `cbor:"5,keyasint,omitempty"`
	Admin      *bool   `cbor:"6,keyasint,omitempty"`
}

func (t *tx) updateAccount(_ Header, c UpdateAccount) Account {
	a, ok := t.getAccount(c.ID)
	refuseMissingIf(!ok)
	if c.Disabled != nil || a.IsDeleted() {
		a.requireNotDeleted()
	}
	if c.Email != nil {
		t.requireEmailFree(*c.Email, c.ID)
		t.Del(emailKey(a.Email))
		t.Set(emailKey(*c.Email), []byte(c.ID))
		if lowerASCII(a.Email) != lowerASCII(*c.Email) { // the old address may have been another person's
			t.closeLinkSessions(a.ID)
		}
		a.Email = *c.Email
	}
	assignIfSet(&a.Name, c.Name)
	assignIfSet(&a.Disabled, c.Disabled)
	assignIfSet(&a.QuotaBytes, c.QuotaBytes)
	assignIfSet(&a.Admin, c.Admin)
	t.putAccount(a)
	return a
}

// The number of valid keys that an account may have in each API: by default, and with any setting.
const (
	keysMax     = 25
	keysCeiling = 5000
)

const dayMillis = 86_400_000

func accountKeysPrefix(account, api string) keyBuilder { return key(tableKeysOf).str(account).str(api) }

func apiKeyRowKey(id string) []byte { return key(tableKeys).str(id) }

var keys = declareTable(records[Key]{
	Table: table.Table[Key]{
		Name: "key", Letter: tableKeys, Key: apiKeyRowKey, ID: func(k Key) string { return k.ID },
		Rows: func(k Key) []table.Row {
			rows := []table.Row{{Key: key(tableKeyHashes).raw(k.Hash[:]), Value: []byte(k.ID)}, {Key: accountKeysPrefix(k.Account, k.API).str(k.ID)}}
			if k.CreatedWith != "" {
				rows = append(rows, table.Row{Key: createdKeysPrefix(k.CreatedWith).str(k.ID)})
			}
			return rows
		},
		Indexes: map[byte]string{
			tableKeyHashes: "key hashes", tableKeysOf: "keys by account", tableKeysCreated: "keys by the key that created them",
		},
	},
	count:      func(c *Counts) *int64 { return &c.Keys },
	removed:    func(t *tx, k Key) { t.removeSessions(k.ID) },
	extraCheck: func(c *check, k Key) { c.checkOwnerExists(k.Account, "key "+k.ID) },
})

// CreateKey adds a key; applying it returns a [Key].
type CreateKey struct {
	ID            string   `cbor:"1,keyasint"`
	Account       string   `cbor:"2,keyasint"`
	API           string   `cbor:"3,keyasint"`
	Name          string   `cbor:"4,keyasint"`
	Hash          [32]byte `cbor:"5,keyasint"`
	Days          int      `cbor:"6,keyasint"` // number of days until the key expires; 0: it never expires
	Scopes        []string `cbor:"7,keyasint,omitempty"`
	RatePerMinute int64    `cbor:"8,keyasint,omitempty"`
}

func (t *tx) createKey(h Header, c CreateKey) Key {
	refuseInvalidIf(c.Days < 0 || c.Days > daysAheadMax, "days", "0 to 36500")
	t.requireLiveAccount(c.Account)
	k := Key{
		ID: c.ID, Account: c.Account, API: c.API, Name: c.Name, Hash: c.Hash,
		Created: t.nowInWholeSeconds(), // API responses show whole seconds; Expires is computed from the same time
		Scopes:  c.Scopes, RatePerMinute: c.RatePerMinute, CreatedWith: t.creatorKeyID(h), Index: t.newKeyIndex(),
	}
	if c.Days > 0 {
		k.Expires = k.Created + int64(c.Days)*dayMillis
	}
	t.requireKeyUniqueAndWithinLimit(k)
	t.addKey(k)
	return k
}

// newKeyIndex returns the value of [Key].Index for a new key: the current Raft index. It returns 0 in logs below
// Level2, whose keys lack that field.
func (t *tx) newKeyIndex() uint64 {
	if t.level() < Level2 {
		return 0
	}
	return t.index
}

// requireKeyUniqueAndWithinLimit refuses a new key if another key has the same id or hash, or if the account
// has reached its limit in this API. The setting does not bind the operator's S3 keys, so that it cannot stop a migration.
func (t *tx) requireKeyUniqueAndWithinLimit(k Key) {
	t.requireRowAbsent(key(tableKeyHashes).raw(k.Hash[:]))
	t.requireRowAbsent(apiKeyRowKey(k.ID))
	active, limit := t.countActiveKeys(k.Account, k.API), cmp.Or(t.cache.settings.KeysMax, keysMax)
	if t.level() >= Level6 && k.API == APIS3 && t.actor == (Actor{}) {
		limit = keysCeiling
	}
	if active >= limit {
		refuse(storage.KindInvalid, errcode.KeyLimitReached, map[string]any{"limit": limit, "active": active})
	}
}

func (t *tx) countActiveKeys(account, api string) (active int64) {
	for _, k := range liveKeys(t, account, api, t.now.Date) {
		if k.Revoked == 0 {
			active++
		}
	}
	return active
}

// RevokeKey revokes a key; applying it returns a [Key]. Revoking it again changes
// nothing.
type RevokeKey struct {
	Account string `cbor:"1,keyasint"`
	ID      string `cbor:"2,keyasint"`
}

func (t *tx) revokeKey(_ Header, c RevokeKey) Key {
	k, ok := keys.Get(t, c.ID)
	refuseMissingIf(!ok || k.Account != c.Account || k.Revoked != 0 && k.Expires != 0 && k.Expires <= t.now.Date)
	return t.revokeKeyAndSessions(k)
}

// RenameKey changes the name of an unrevoked key of any API; applying it returns a [Key].
type RenameKey struct {
	Account string `cbor:"1,keyasint"`
	ID      string `cbor:"2,keyasint"`
	Name    string `cbor:"3,keyasint"`
}

func (t *tx) renameKey(_ Header, c RenameKey) Key {
	refuseInvalidIf(c.Name == "" || len(c.Name) > tokenNameMax, "name", "1 to 256 bytes")
	k, ok := keys.Get(t, c.ID)
	refuseMissingIf(!ok || k.Account != c.Account || k.Revoked != 0)
	k.Name = c.Name
	keys.put(t, k)
	return k
}

// revokeKeyAndSessions revokes a key and ends its sessions. It changes nothing if the key was
// revoked before.
func (t *tx) revokeKeyAndSessions(k Key) Key {
	if k.Revoked != 0 {
		return k
	}
	k.Revoked = t.now.Date
	if k.API == APIS3 {
		k.Sealed, k.Policy = nil, nil // nobody needs them any more
	}
	if k.API == APIIdentity {
		t.followRoles(k.Account, nil)
	}
	if k.Imported != nil {
		k.Imported = &ImportedKey{NoTemporary: true}
	}
	t.removeSessions(k.ID)
	keys.put(t, k)
	for _, child := range t.childrenOf(k) {
		t.revokeKeyAndSessions(child)
	}
	return k
}

// touchMax is the largest number of keys in one TouchKeys command, which records when
// keys were last used.
const touchMax = 1000

// TouchKeys records when keys were last used. Applying it returns nothing.
type TouchKeys struct {
	Used []KeyUse `cbor:"1,keyasint"`
}

// KeyUse is the time of the last use of a key or a login.
type KeyUse struct {
	ID   string `cbor:"1,keyasint"` // key id or, from the feature level Level2 on, [Session.ID]
	Time int64  `cbor:"2,keyasint"`
}

func (t *tx) touchKeys(_ Header, c TouchKeys) none {
	refuseInvalidIf(len(c.Used) > touchMax, "used", "at most 1000")
	t.recordKeyUses(c.Used)
	return none{}
}

func (t *tx) recordKeyUses(used []KeyUse) {
	for _, u := range used {
		if hash, ok := LoginHash(u.ID); ok {
			t.touchSession(hash, u.Time)
			continue
		}
		k, ok := keys.Get(t, u.ID)
		if !ok || u.Time <= k.LastUsed {
			continue
		}
		k.LastUsed = u.Time
		keys.put(t, k)
	}
}
