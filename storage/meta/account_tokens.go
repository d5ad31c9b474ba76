package meta

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

// Tokens are the keys of the PasteWizard API. They are in the same table as all other
// keys, with API set to APIPasteWizard. Each has a number, and scopes that limit what
// its user may do.
const (
	// APIPasteWizard is the value of [Key].API for tokens.
	APIPasteWizard = "pastewizard"

	TokenRead  = "read"
	TokenWrite = "write"
	TokenAdmin = "admin" // allows everything
)

var tokenScopes = []string{TokenRead, TokenWrite, TokenAdmin}

// Limits of a token.
const (
	// TokenRateMax is the highest limit of requests a minute that a token can have.
	TokenRateMax = 1_000_000

	tokenNameMax = 256 // bytes
)

// CreateToken makes a token; applying it returns a [Key]. If the account has no number
// yet, it gets one, too.
type CreateToken struct {
	ID            string   `cbor:"1,keyasint"`
	Account       string   `cbor:"2,keyasint"`
	Name          string   `cbor:"3,keyasint"`
	Hash          [32]byte `cbor:"4,keyasint"` // SHA-256 of the token
	Scopes        []string `cbor:"5,keyasint"`
	RatePerMinute int64    `cbor:"6,keyasint,omitempty"` // 0: no limit
}

// UpdateToken changes the fields that are not nil; applying it returns a [Key]. A
// revoked token counts as not found.
type UpdateToken struct {
	Number        int64     `cbor:"1,keyasint"`
	Name          *string   `cbor:"2,keyasint,omitempty"`
	Scopes        *[]string `cbor:"3,keyasint,omitempty"`
	RatePerMinute *int64    `cbor:"4,keyasint,omitempty"` // 0: no limit
	// IfScopes are the scopes from which the sender has derived Scopes. If it is not empty and the token has others by
	// now, the command is refused with [errcode.ScopesChanged], so that it restores no scope that was removed in between.
	IfScopes []string `cbor:"5,keyasint,omitempty"`
}

func (c UpdateToken) requiredLevel() Level {
	if len(c.IfScopes) > 0 {
		return Level8
	}
	return LevelReleased
}

// RevokeToken revokes a token; applying it returns a [Key]. Revoking it again changes
// nothing.
type RevokeToken struct {
	Number  int64  `cbor:"1,keyasint"`
	Account string `cbor:"2,keyasint,omitempty"` // refused if the token belongs to another account; empty: any account
}

func tokenKey(number int64) []byte { return key(tableTokens).u64(uint64(number)) }

// checkToken refuses the command if the token's name, scopes or rate limit are invalid.
func (k Key) checkToken() {
	refuseInvalidIf(k.Name == "" || len(k.Name) > tokenNameMax, "name", "1 to 256 bytes")
	refuseInvalidIf(len(k.Scopes) == 0, "scopes", "one or more")
	for i, s := range k.Scopes {
		refuseInvalidIf(!slices.Contains(tokenScopes, s) || slices.Contains(k.Scopes[:i], s), "scopes", "read, write and admin, each at most once")
	}
	refuseInvalidIf(k.RatePerMinute < 0 || k.RatePerMinute > TokenRateMax, "rate_limit_per_minute", "0 to 1000000")
}

func (t *tx) createToken(h Header, c CreateToken) Key {
	a := t.requireLiveAccount(c.Account)
	k := Key{
		ID: c.ID, Account: c.Account, API: APIPasteWizard, Name: c.Name, Hash: c.Hash, Created: t.nowInWholeSeconds(),
		Scopes: c.Scopes, RatePerMinute: c.RatePerMinute, CreatedWith: t.creatorKeyID(h),
	}
	k.checkToken()
	admin := slices.Contains(k.Scopes, TokenAdmin)
	if admin || h.Actor.Account != c.Account {
		t.requireAdmin(h)
	}
	t.requireKeyUniqueAndWithinLimit(k)
	k.Number = t.nextPublicNumber(singleTokenNumber)
	t.assignAccountNumber(&a)
	if admin && t.level() >= Level2 {
		a.Admin = true
	}
	t.putAccount(a)
	t.Set(tokenKey(k.Number), []byte(k.ID))
	t.addKey(k)
	return k
}

func (t *tx) updateToken(h Header, c UpdateToken) Key {
	t.requireAdmin(h)
	k, ok := readToken(t, c.Number)
	refuseMissingIf(!ok || k.Revoked != 0)
	refuseIf(len(c.IfScopes) > 0 && !slices.Equal(c.IfScopes, k.Scopes), storage.KindPrecondition, errcode.ScopesChanged)

	had := slices.Contains(k.Scopes, TokenAdmin)
	assignIfSet(&k.Name, c.Name)
	assignIfSet(&k.Scopes, c.Scopes)
	assignIfSet(&k.RatePerMinute, c.RatePerMinute)
	k.checkToken()
	if t.level() >= Level2 && !had && slices.Contains(k.Scopes, TokenAdmin) {
		t.grantAdminRole(k.Account)
	}
	keys.put(t, k)
	return k
}

func (t *tx) revokeToken(_ Header, c RevokeToken) Key {
	k, ok := readToken(t, c.Number)
	refuseMissingIf(!ok || c.Account != "" && k.Account != c.Account)
	return t.revokeKeyAndSessions(k)
}

// Once the cluster's feature level is Level2, the scope admin of a token has an effect only
// while its account has the role of an administrator ([Account.Admin]). When a token gets the
// scope, its account also gets the role. That is safe, because only the operator and administrators
// can grant the scope. Taking the role away disables the scope in all tokens of the account.

// requireAdmin refuses a command that manages tokens if its sender is no longer an administrator. The node that proposed
// the command has checked this too, but perhaps against stale state. Without this second check, a user who has just
// lost the role could create a token that gives it back.
func (t *tx) requireAdmin(h Header) {
	if h.Actor == (Actor{}) || t.level() < Level2 {
		return
	}
	k, _ := keys.Get(t, h.Actor.Key)
	a, _ := t.getAccount(h.Actor.Account)
	refuseIf(!a.Admin || !k.hasAdminScope(), storage.KindForbidden, errcode.ScopeMissing)
}

// hasAdminScope reports whether k has the scope admin, and is of a kind in which that scope has a meaning.
func (k Key) hasAdminScope() bool {
	hasTokenScopes := k.API == APIPasteWizard || k.API == APIIdentity
	return hasTokenScopes && slices.Contains(k.Scopes, TokenAdmin)
}

// grantAdminRole gives an account the role of an administrator.
func (t *tx) grantAdminRole(account string) {
	a := t.mustGetOwner(account)
	if a.Admin {
		return
	}
	a.Admin = true
	t.putAccount(a)
}

// readToken returns the token with this number, even if the token is revoked.
func readToken(r table.Reader, number int64) (Key, bool) {
	id, ok := readString(r, tokenKey(number))
	if !ok {
		return Key{}, false
	}
	k, ok := keys.Get(r, id)
	abortDamagedIf(!ok, fmt.Sprintf("number of token %s, which is not there", id))
	return k, true
}

// Token returns a token by its number, even a revoked one.
func (f *FSM) Token(number int64) (k Key, found bool, err error) {
	err = f.view("Token", func(r table.Reader) {
		k, found = readToken(r, number)
	})
	return k, found, err
}

// Tokens lists up to `limit` tokens whose number is greater than `after`, sorted by number. An
// empty account means all accounts. Revoked tokens are listed only if `revoked` is true. The result
// `more` reports whether further tokens follow.
func (f *FSM) Tokens(account string, revoked bool, after int64, limit int) (tokens []Key, more bool, err error) {
	err = f.viewSnapshot("Tokens", func(r table.Reader) {
		forEachToken(r, account, after, func(k Key) bool {
			if k.Revoked != 0 && !revoked {
				return true
			}
			if more = len(tokens) == limit; !more {
				tokens = append(tokens, k)
			}
			return !more
		})
	})
	return tokens, more, err
}

// CountTokens returns the number of tokens on all pages of [FSM.Tokens].
func (f *FSM) CountTokens(account string, revoked bool) (n int64, err error) {
	err = f.viewSnapshot("CountTokens", func(r table.Reader) {
		forEachToken(r, account, 0, func(k Key) bool {
			if k.Revoked == 0 || revoked {
				n++
			}
			return true
		})
	})
	return n, err
}

// forEachToken calls the callback for each of an account's tokens whose number is greater than
// `after`, in ascending order. An empty account means all accounts. It stops when the callback
// returns false.
func forEachToken(r table.Reader, account string, after int64, each func(Key) bool) {
	if account == "" {
		table.ScanRange(r, tokenKey(after+1), []byte{tableTokens + 1}, func(row, _ []byte) bool {
			k, _ := readToken(r, int64(binary.BigEndian.Uint64(row[1:])))
			return each(k)
		})
		return
	}
	var own []Key
	prefix := accountKeysPrefix(account, APIPasteWizard)
	table.Scan(r, prefix, func(row, _ []byte) bool {
		k, ok := keys.Get(r, string(row[len(prefix):len(row)-1]))
		if ok && k.Number > after {
			own = append(own, k)
		}
		return true
	})
	slices.SortFunc(own, func(a, b Key) int { return cmp.Compare(a.Number, b.Number) })
	for _, k := range own {
		if !each(k) {
			break
		}
	}
}

// checkTokens checks that no token has a number that was never issued, and that each token
// can be found by its number.
func (c *check) checkTokens() {
	last, _ := table.Get[int64](c.r, singletonKey(singleTokenNumber))
	var n int64
	forEachRecord(c, tableKeys, func(_ []byte, k Key) {
		if k.Number == 0 {
			return
		}
		n++
		if k.Number > last {
			c.reportProblem("token %s has number %d, the last one given is %d", k.ID, k.Number, last)
			return
		}
		c.expectRow(tokenKey(k.Number), []byte(k.ID), "the number of token %s", k.ID)
	})
	c.expectRowCount(tableTokens, n, "the index of tokens by number")
}

// incrementCounter increments the stored counter with this name and returns its new value. So
// it never returns a number twice.
func (t *tx) incrementCounter(name string) int64 {
	last, _ := table.Get[int64](t, singletonKey(name))
	table.Put(t, singletonKey(name), last+1)
	return last + 1
}
