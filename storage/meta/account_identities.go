package meta

import (
	"slices"
	"strings"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

// APIIdentity is the value of [Key].API for a placeholder key that represents an OpenID Connect
// [Identity]. The key has no secret, and no API accepts it. It lets sessions, credential lists and
// revocation handle an identity like any other key.
const APIIdentity = "oidc"

// identityTextMax is the size in bytes of the longest issuer or subject.
const identityTextMax = 255

// identitiesMax is how many identities an account can have from Level4 on, including revoked ones.
const identitiesMax = 100

// Identity links a user of an OpenID Connect provider to an account. The link is revoked by revoking its Key, but this
// record stays. Without the record, the user's next login would simply create the link again.
type Identity struct {
	Issuer  string `cbor:"1,keyasint"`
	Subject string `cbor:"2,keyasint"`
	Account string `cbor:"3,keyasint"`
	Key     string `cbor:"4,keyasint"` // id of the key that opens the person's logins
}

// AdmitIdentity is the command for a successful OpenID Connect login. It stores the user's role, and returns the [Key]
// that represents the user. A user who is not linked to an account yet is linked to the first of these that exists:
//
//  1. The account of the logged-in client that sent the command. This also renews a link that was revoked.
//  2. The account with the address Email. The command fails if another user of this issuer is linked to it.
//  3. A new account, if NewAccount is set.
type AdmitIdentity struct {
	Issuer  string `cbor:"1,keyasint"`
	Subject string `cbor:"2,keyasint"`
	Admin   bool   `cbor:"3,keyasint,omitempty"` // the provider gives the role of an administrator

	// The fields below are used only when this command links the OpenID Connect user to an
	// account, as at a first login.

	KeyID   string   `cbor:"4,keyasint"`
	KeyName string   `cbor:"5,keyasint"`
	KeyHash [32]byte `cbor:"6,keyasint"` // random, so that no secret matches the key

	Email           string `cbor:"7,keyasint,omitempty"` // verified by the provider
	UnverifiedEmail string `cbor:"8,keyasint,omitempty"`
	NewAccount      string `cbor:"9,keyasint,omitempty"`  // id for a new account
	Name            string `cbor:"10,keyasint,omitempty"` // of a new account

	// Roles are those of the person's roles that groups follow. RolesUnknown leaves the groups as they are.
	Roles        []string `cbor:"11,keyasint,omitempty"`
	RolesUnknown bool     `cbor:"12,keyasint,omitempty"`
}

func (c AdmitIdentity) requiredLevel() Level {
	if len(c.Roles) > 0 || c.RolesUnknown {
		return Level6
	}
	return LevelReleased
}

// BarIdentity ends the sessions of a person who may no longer log in. It also revokes the administrator role if the
// OpenID Connect provider granted it. Applying it returns nothing, and does nothing for an unknown identity.
type BarIdentity struct {
	Issuer  string `cbor:"1,keyasint"`
	Subject string `cbor:"2,keyasint"`
}

func identityID(issuer, subject string) string { return issuer + "\x00" + subject }

func accountIdentitiesPrefix(account string) keyBuilder { return key(tableIdentitiesOf).str(account) }

func issuerIdentitiesPrefix(account, issuer string) keyBuilder {
	return accountIdentitiesPrefix(account).str(issuer)
}

var identities = declareTable(records[Identity]{
	Table: table.Table[Identity]{
		Name: "identity", Letter: tableIdentities, Key: func(id string) []byte { return key(tableIdentities).str(id) },
		ID: func(i Identity) string { return identityID(i.Issuer, i.Subject) },
		Rows: func(i Identity) []table.Row {
			return []table.Row{{Key: issuerIdentitiesPrefix(i.Account, i.Issuer).str(i.Subject)}}
		},
		Indexes: map[byte]string{tableIdentitiesOf: "identities by account"},
	},
	extraCheck: func(c *check, i Identity) {
		if k, ok := table.Get[Key](c.r, apiKeyRowKey(i.Key)); !ok || k.API != APIIdentity || k.Account != i.Account {
			c.reportProblem("identity %q names %s, which is no key for an identity of account %s", i.Subject, i.Key, i.Account)
		}
	},
})

// findIdentityKey returns the key of an identity, even a revoked one.
func (t *tx) findIdentityKey(issuer, subject string) (k Key, known bool) {
	for _, field := range [][2]string{{"issuer", issuer}, {"subject", subject}} {
		text := field[1]
		refuseInvalidIf(text == "" || len(text) > identityTextMax || strings.ContainsRune(text, 0), field[0], "1 to 255 bytes, no zero byte")
	}
	i, known := identities.Get(t, identityID(issuer, subject))
	if !known {
		return Key{}, false
	}
	return keys.MustGet(t, i.Key), true
}

func (t *tx) admitIdentity(h Header, c AdmitIdentity) Key {
	k, known := t.findIdentityKey(c.Issuer, c.Subject)
	own := h.Actor.Account
	switch {
	case known && k.Revoked == 0:
		refuseIf(own != "" && own != k.Account, storage.KindConflict, errcode.IdentityTaken)
	case own != "":
		k = t.connectIdentity(h, c, own)
	case known:
		refuse(storage.KindForbidden, errcode.IdentityRevoked, nil)
	default:
		k = t.connectIdentity(h, c, t.accountForIdentity(c))
	}
	refuseIf(t.mustGetOwner(k.Account).Disabled, storage.KindUnauthenticated, errcode.AccountDisabled)
	if !c.RolesUnknown {
		t.followRoles(k.Account, c.Roles)
	}
	return t.setIdentityRole(k, c.Admin)
}

// accountForIdentity returns the id of the account for a person's first login.
func (t *tx) accountForIdentity(c AdmitIdentity) string {
	if a, found := t.accountByEmail(c.Email); found && c.Email != "" {
		// A provider may reassign an email address to another person, who has a different subject.
		// That person must not get the account.
		others := issuerIdentitiesPrefix(a.ID, c.Issuer)
		refuseIf(len(table.Keys(t, others, table.PrefixEnd(others), 1)) > 0, storage.KindConflict, errcode.IdentityOther)
		return a.ID
	}
	refuseIf(c.NewAccount == "", storage.KindForbidden, errcode.IdentityUnknown)
	t.requireAccountIDUnused(c.NewAccount)
	a := Account{ID: c.NewAccount, Email: c.Email, UnverifiedEmail: c.UnverifiedEmail, Name: c.Name, Created: t.now.Date}
	t.assignAccountNumber(&a)
	t.addAccount(a)
	return a.ID
}

func (t *tx) connectIdentity(h Header, c AdmitIdentity, account string) Key {
	if old, _ := identities.Get(t, identityID(c.Issuer, c.Subject)); t.level() >= Level4 && old.Account != account {
		own := accountIdentitiesPrefix(account)
		requireBelowLimit(int64(len(table.Keys(t, own, table.PrefixEnd(own), identitiesMax))), identitiesMax)
	}
	k := Key{
		ID: c.KeyID, Account: account, API: APIIdentity, Name: c.KeyName, Hash: c.KeyHash, Created: t.nowInWholeSeconds(),
		Scopes: []string{TokenRead, TokenWrite}, CreatedWith: t.creatorKeyID(h), Index: t.newKeyIndex(),
	}
	t.requireKeyUniqueAndWithinLimit(k)
	t.addKey(k)
	identities.put(t, Identity{Issuer: c.Issuer, Subject: c.Subject, Account: account, Key: k.ID})
	if t.level() >= Level7 {
		t.endAccessByMail(account)
	}
	return k
}

// endAccessByMail keeps whoever reads an account's mail from bypassing its provider.
func (t *tx) endAccessByMail(account string) {
	if t.level() == Level7 {
		a := t.mustGetOwner(account)
		a.NoKeyLinks = true
		t.putAccount(a)
	}
	t.closeLinkSessions(account)
}

// setIdentityRole grants or revokes the administrator role as the OpenID Connect provider reports it. It updates both
// the user's key k and the account. It revokes the role only if the provider had granted it, which the key's admin
// scope records. So an account keeps a role that it got in another way.
func (t *tx) setIdentityRole(k Key, admin bool) Key {
	if !admin && !slices.Contains(k.Scopes, TokenAdmin) {
		return k
	}
	k.Scopes = []string{TokenRead, TokenWrite}
	if admin {
		k.Scopes = append(k.Scopes, TokenAdmin)
	}
	keys.put(t, k)
	a := t.mustGetOwner(k.Account)
	a.Admin = admin
	t.putAccount(a)
	return k
}

func (t *tx) barIdentity(_ Header, c BarIdentity) none {
	if k, known := t.findIdentityKey(c.Issuer, c.Subject); known {
		t.setIdentityRole(k, false)
		t.followRoles(k.Account, nil)
		t.removeSessions(k.ID)
	}
	return none{}
}
