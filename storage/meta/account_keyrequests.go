package meta

import (
	"cmp"
	"math"
	"strings"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

// KeyRequest is a one-time link that waits to be redeemed with its token, for a key or for a session.
type KeyRequest struct {
	Email   string   `cbor:"1,keyasint"`
	Name    string   `cbor:"2,keyasint"`
	Token   [32]byte `cbor:"3,keyasint"` // SHA-256
	Created int64    `cbor:"4,keyasint"`
	Expires int64    `cbor:"5,keyasint"`

	// The fields below are stored from Level7 on.

	Purpose  linkPurpose `cbor:"6,keyasint,omitempty"`
	Account  string      `cbor:"7,keyasint,omitempty"` // the only account that a login link opens; "": a new one
	Epoch    uint64      `cbor:"8,keyasint,omitempty"` // a login link works only in this epoch, so a restore cannot revive it
	Unmailed bool        `cbor:"9,keyasint,omitempty"` // see [RequestKey]

	// Bound means that Account and Epoch apply to a key link as to a login link. It is set from Level8 on.
	Bound bool `cbor:"10,keyasint,omitempty"`

	// Place is not 0 while the link waits for [SettleLink], and is then greater than that of the earlier links in
	// its slot. It is set from Level8 on.
	Place uint64 `cbor:"11,keyasint,omitempty"`
}

// linkPurpose says what a [KeyRequest] gives. A request replaces only one with the same purpose.
type linkPurpose string

const (
	forKey        linkPurpose = ""
	forLogin      linkPurpose = "login" // or sign-up
	forInvitation linkPurpose = "invitation"
)

// RequestKey stores a request for a key, in place of an earlier one for the same
// e-mail address. Applying it returns nothing.
type RequestKey struct {
	Email   string   `cbor:"1,keyasint"`
	Name    string   `cbor:"2,keyasint"`
	Token   [32]byte `cbor:"3,keyasint"` // SHA-256
	Expires int64    `cbor:"4,keyasint"`
	// Unmailed is set if the link goes to the node's log, so that redeeming it does not verify the address.
	Unmailed bool `cbor:"5,keyasint,omitempty"`
	// Tentative keeps the earlier requests until [SettleLink].
	Tentative bool `cbor:"6,keyasint,omitempty"`
}

func (c RequestKey) requiredLevel() Level {
	if c.Tentative {
		return Level8
	}
	if c.Unmailed {
		return Level7
	}
	return LevelReleased
}

// SettleLink records whether the mail with a tentative link was sent. If so, the link replaces its predecessors, and
// otherwise it is removed. A link that is never settled works beside them, because its mail may have been sent.
// Applying it returns nothing.
type SettleLink struct {
	Token [32]byte `cbor:"1,keyasint"` // SHA-256
	Sent  bool     `cbor:"2,keyasint"`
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
	PendingLinksMax = 100_000       // number of requests that may wait for confirmation at the same time
	pendingAheadMax = 7 * dayMillis // how long a request may wait, in milliseconds
)

func pendingRequestsPrefix(email string) []byte {
	return key(tablePendingOf).str(strings.ToLower(email))
}

// slot returns the index row that a request takes from its predecessor. Those of login links begin with an empty
// string, which is no address.
func (r KeyRequest) slot() []byte {
	if r.Purpose == forKey {
		return pendingRequestsPrefix(r.Email)
	}
	prefix := key(tablePendingOf).str("").str(string(r.Purpose))
	if r.Purpose == forInvitation {
		return prefix.str(r.Account)
	}
	return prefix.str(lowerASCII(r.Email))
}

// indexRow returns the request's slot, or for a tentative one a row below it. So the rows of a slot sort by age.
func (r KeyRequest) indexRow() []byte {
	if r.Place == 0 {
		return r.slot()
	}
	return keyBuilder(r.slot()).u64(r.Place)
}

var keyRequests = declareTable(records[KeyRequest]{
	Table: table.Table[KeyRequest]{
		Name: "key request", Letter: tablePending, Key: func(token string) []byte { return key(tablePending).raw([]byte(token)) },
		ID: func(r KeyRequest) string { return string(r.Token[:]) },
		Rows: func(r KeyRequest) []table.Row {
			return []table.Row{{Key: r.indexRow(), Value: r.Token[:]}}
		},
		Indexes: map[byte]string{tablePendingOf: "key requests by address"},
	},
	count:   func(c *Counts) *int64 { return &c.KeyRequests },
	removal: dueKeyRequest, expiry: func(r KeyRequest) int64 { return r.Expires },
})

func (t *tx) requestKey(_ Header, c RequestKey) none {
	r := KeyRequest{Email: c.Email, Name: c.Name, Token: c.Token, Expires: c.Expires, Unmailed: c.Unmailed}
	if t.level() >= Level8 {
		r.Bound, r.Epoch = true, t.cache.epoch.Number
		r.Account, _ = readString(t, emailKey(c.Email))
	}
	t.storeKeyRequest(r, c.Tentative)
	return none{}
}

// storeKeyRequest stores a request in place of its predecessors, or a tentative one after them. Invitations are
// limited by the number of accounts instead of PendingLinksMax, so that strangers cannot block them.
func (t *tx) storeKeyRequest(r KeyRequest, tentative bool) {
	byVisitor := r.Purpose != forInvitation
	refuseInvalidIf(r.Expires <= t.now.Date || r.Expires > t.now.Date+pendingAheadMax, "expires", "within 7 days")
	refuseInvalidIf(byVisitor && r.Email == "" || strings.ContainsRune(r.Email, 0), "email", "an address")

	if tentative {
		r.Place = t.lastPlaceInSlot(r) + 1
	} else {
		t.removeLinksUpTo(r, math.MaxUint64)
	}

	_, taken := keyRequests.Get(t, string(r.Token[:]))
	refuseIf(taken, storage.KindConflict, errcode.IDTaken)
	if byVisitor {
		t.requireRoomForLink()
	}

	r.Created = t.nowInWholeSeconds()
	keyRequests.put(t, r)
}

func (t *tx) requireRoomForLink() {
	if t.counts.KeyRequests < PendingLinksMax {
		return
	}

	var details map[string]any
	if t.level() >= Level8 { // a refusal is stored, so that of an earlier level cannot change
		details = map[string]any{"max_pending_links": int64(PendingLinksMax)}
	}
	refuse(storage.KindRateLimited, errcode.RateLimited, details)
}

// linksInSlot returns the stored links with the address and purpose of r, the oldest first.
func (t *tx) linksInSlot(r KeyRequest) []KeyRequest {
	var links []KeyRequest
	for _, row := range table.Keys(t, r.slot(), table.PrefixEnd(r.slot()), PendingLinksMax) {
		token, _ := table.Value(t, row)
		links = append(links, keyRequests.MustGet(t, string(token)))
	}
	return links
}

func (t *tx) lastPlaceInSlot(r KeyRequest) uint64 {
	links := t.linksInSlot(r)
	if len(links) == 0 {
		return 0
	}
	return links[len(links)-1].Place
}

// removeLinksUpTo removes the links in the slot of r whose Place is at most `place`.
func (t *tx) removeLinksUpTo(r KeyRequest, place uint64) {
	for _, link := range t.linksInSlot(r) {
		if link.Place <= place {
			keyRequests.remove(t, string(link.Token[:]))
		}
	}
}

// removeLinkAndPredecessors removes a stored link whose mail was sent, and the earlier links that it replaces.
func (t *tx) removeLinkAndPredecessors(token [32]byte) {
	link := keyRequests.MustGet(t, string(token[:]))
	t.removeLinksUpTo(link, link.Place)
}

func (t *tx) settleLink(_ Header, c SettleLink) none {
	link, found := keyRequests.Get(t, string(c.Token[:]))
	if !found || link.Place == 0 { // used, replaced or settled
		return none{}
	}
	if !c.Sent {
		keyRequests.remove(t, string(c.Token[:]))
		return none{}
	}

	t.removeLinkAndPredecessors(c.Token)
	link.Place = 0
	keyRequests.put(t, link)
	return none{}
}

func (t *tx) redeemToken(_ Header, c RedeemToken) Redeemed {
	r, ok := keyRequests.Get(t, string(c.Token[:]))
	refuseMissingIf(!ok || r.Purpose != forKey || r.Expires <= t.now.Date)

	a, joins := t.accountByEmail(r.Email)
	if t.level() >= Level8 {
		requireKeyLinkWorks(t, t.cache, r)
	} else {
		refuseMissingIf(t.cache.settings.Paste69.KeysMode == keysModeOff)
		refuseIf(a.Disabled, storage.KindUnauthenticated, errcode.AccountDisabled)
		refuseIf(a.NoKeyLinks, storage.KindUnauthenticated, errcode.AccountUsesSSO)
	}

	if !joins {
		t.requireAccountIDUnused(c.Account)
		a = Account{ID: c.Account, Email: r.Email, Name: r.Name, Created: t.now.Date, QuotaBytes: t.quotaOfVisitor()}
		if r.Unmailed {
			a.UnverifiedEmail = r.Email
		}
	}

	k := Key{ID: c.KeyID, Account: a.ID, API: c.API, Name: r.Name, Hash: c.KeyHash, Created: t.nowInWholeSeconds(), Index: t.newKeyIndex()}
	t.requireKeyUniqueAndWithinLimit(k)
	if !joins {
		t.addAccount(a)
	}
	t.removeLinkAndPredecessors(c.Token)
	t.addKey(k)
	return Redeemed{Key: k, Account: a}
}

// requireKeyLinkWorks refuses unless a link may open the account with its address, or create that account.
func requireKeyLinkWorks(r table.Reader, c *cached, link KeyRequest) {
	mode := c.settings.Paste69.KeysMode
	refuseMissingIf(mode != KeysModeMail && mode != KeysModeLog)

	owner, exists := readString(r, emailKey(link.Email))
	isOutdated := link.Bound && (link.Epoch != c.epoch.Number || link.Account != owner)
	refuseMissingIf(isOutdated)
	if !exists {
		return
	}

	a, _ := table.Get[Account](r, key(tableAccounts).str(owner))
	if link.Unmailed && a.UnverifiedEmail == a.Email {
		a.UnverifiedEmail = "" // the operator hands out this link, like the one that created the account
	}
	requireOpensByLink(r, a, link.Email)

	first, _ := table.Get[initRecord](r, singletonKey(singleInit))
	isPrivileged := a.Admin || a.ID == first.Account
	refuseIf(isPrivileged && !c.settings.EmailLogin.IsOn(), storage.KindForbidden, errcode.AccountPrivileged)
}

// quotaOfVisitor returns the own quota of an account that a visitor creates, or 0. On a server where neither a quota
// nor a price limits accounts, as after "ringbin init", it is the free quota of a new cluster.
func (t *tx) quotaOfVisitor() int64 {
	s := &t.cache.settings
	isUnlimited := s.QuotaBytes == 0 && s.FreeQuotaBytes == 0 && s.PriceCentsPerGiB == 0
	if t.level() < Level8 || !isUnlimited {
		return 0
	}
	shareOfDisk := cmp.Or(s.AnonymousQuotaBytes, freeQuotaMax)
	return min(shareOfDisk, freeQuotaMax)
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
	a := Account{ID: c.Account, Name: c.Name, UnverifiedEmail: c.Email, Created: t.now.Date, QuotaBytes: t.quotaOfVisitor()}
	t.addAccount(a)
	keys.put(t, k)
	return k
}

// PendingKey finds a key request by the SHA-256 of its token. It does not find a request that has
// expired at `now` (Unix milliseconds).
func (f *FSM) PendingKey(token [32]byte, now int64) (k KeyRequest, found bool, err error) {
	err = f.view("PendingKey", func(r table.Reader) {
		k, found = keyRequests.Get(r, string(token[:]))
		if found = found && k.Purpose == forKey && k.Expires > now; !found {
			k = KeyRequest{}
		}
	})
	return k, found, err
}

// CheckKeyLink returns the refusal of [RedeemToken] for a pending request, or nil. It applies the rules of Level8 at
// any level.
func (f *FSM) CheckKeyLink(link KeyRequest) error {
	return f.viewSnapshot("CheckKeyLink", func(r table.Reader) { requireKeyLinkWorks(r, &f.state.Load().cached, link) })
}
