package meta

import (
	"fmt"
	"reflect"
	"slices"
	"strconv"

	"ringbin/storage/table"
)

// This file keeps the later restrictions of accounts and their credentials. The newest state suffices for a credential,
// because one that it lacks has ended.

func (a *amendment) laterAccount(id string) (Account, bool) {
	return table.Get[Account](a.later, key(tableAccounts).str(id))
}

func (a *amendment) keepAccounts() {
	for _, was := range readRecords[Account](a, key(tableAccounts)) {
		later, known := a.laterAccount(was.ID)
		if !known || was.IsDeleted() {
			continue
		}
		if later.Disabled && !was.Disabled {
			a.updateAccount(Header{}, UpdateAccount{ID: was.ID, Disabled: new(true)})
			a.changed("account", was.ID, "disabled, because it was disabled or deleted later")
		}
		if was.Admin && !later.Admin {
			a.updateAccount(Header{}, UpdateAccount{ID: was.ID, Admin: new(false)})
			a.changed("account", was.ID, "no longer an administrator")
		}
		if address, isChanged := a.restrictions.addresses[was.ID]; isChanged {
			a.removeAddress(was.ID)
			a.changed("account", was.ID, fmt.Sprintf("without an email address, because %q was changed to %q later", was.Email, address))
		}
	}
}

// removeAddress keeps both the earlier and the later mailbox from opening an account, by a link or by single sign-on.
func (a *amendment) removeAddress(id string) {
	account := a.mustGetOwner(id)
	a.Del(emailKey(account.Email))
	account.Email = ""
	a.putAccount(account)
	a.closeLinkSessions(id)
}

// keepIdentities handles the accounts that were connected to single sign-on later. A revoked key bars links, and an
// identity with such a key bars its person, whom the next login would otherwise connect again.
func (a *amendment) keepIdentities() {
	for _, account := range readRecords[Account](a, key(tableAccounts)) {
		if account.IsDeleted() {
			continue
		}
		if id := firstIdentityKey(a.later, account.ID); id != "" && firstIdentityKey(a, account.ID) == "" {
			a.addRevokedKey(id)
			a.endAccessByMail(account.ID)
			a.changed("account", account.ID, "no link opens it, because it was connected to single sign-on later")
		}

		for _, i := range identities.ListByIndex(a.later, accountIdentitiesPrefix(account.ID)) {
			_, known := identities.Get(a, identities.ID(i))
			if !known && keys.MustGet(a.later, i.Key).Revoked != 0 {
				a.addRevokedKey(i.Key)
				identities.put(a.tx, i)
				a.changed("account", account.ID, fmt.Sprintf("the identity %q stays revoked", i.Subject))
			}
		}
	}
}

// addRevokedKey copies the key of an identity from the later state.
func (a *amendment) addRevokedKey(id string) {
	k := keys.MustGet(a.later, id)
	k.Revoked, k.CreatedWith, k.Index = a.now.Date, "", 0
	keys.put(a.tx, k)
}

func (a *amendment) keepKeys() {
	for _, k := range selectRecords(a, tableKeys, func(k Key) bool { return k.Revoked == 0 }) {
		if _, known := a.laterAccount(k.Account); known { // otherwise the histories forked before it was created
			a.keepKey(keys.MustGet(a, k.ID)) // revoking its parent may have changed it
		}
	}
}

func (a *amendment) keepKey(k Key) {
	later, _ := keys.Get(a.later, k.ID)
	owner := fmt.Sprintf(" (%q of account %s)", k.Name, k.Account)
	if a.level() >= Level7 && later.isRotationOf(k) { // below that, only a revocation bars the old secret from an import
		k.RevokedImports = later.RevokedImports
		k = a.withSecret(k, later.Hash, later.Sealed)
		keys.put(a.tx, k)
		a.changed("key", k.ID, "given its later secret"+owner)
	}

	scopes := keptMembers(k.Scopes, later.Scopes)
	isNarrower := len(scopes) < len(k.Scopes)
	if k.Revoked != 0 || !later.continues(k) || isNarrower && len(scopes) == 0 {
		a.revokeKeyAndSessions(k)
		a.changed("key", k.ID, "revoked"+owner)
		return
	}

	if isShorter := later.revokedOrExpiresAt() < k.revokedOrExpiresAt(); isNarrower || isShorter {
		k.Scopes = scopes
		if isShorter {
			k.Expires = later.Expires
		}
		keys.put(a.tx, k)
		a.changed("key", k.ID, "restricted to its later scopes and expiry"+owner)
	}

	if restricted, isSuspended := k.withPoliciesOf(later); !reflect.DeepEqual(restricted, k) {
		keys.put(a.tx, restricted)
		text := "restricted by its later policy"
		if isSuspended {
			text = `suspended until "ringbin key policy" sets a policy, because it got a different one later`
		}
		a.changed("key", k.ID, text+owner)
	}
}

// continues reports whether k is the key `earlier`, and has not been revoked since. A key that was revoked and created
// again with the same id and secret has another date, or other limits that never change.
func (k Key) continues(earlier Key) bool {
	isSameKey := k.Hash == earlier.Hash && k.Account == earlier.Account && k.Created == earlier.Created
	hasSameLimits := slices.Equal(k.Buckets, earlier.Buckets) && (k.Imported == nil) == (earlier.Imported == nil)
	return isSameKey && hasSameLimits && k.Revoked == 0
}

// withPoliciesOf returns k with policies that allow only what those of both keys allow.
func (k Key) withPoliciesOf(later Key) (restricted Key, isSuspended bool) {
	var ownSuspends, parentSuspends bool
	k.Policy, ownSuspends = k.Policy.restrictedBy(later.Policy)
	if k.Imported != nil {
		imported := ImportedKey{NoTemporary: k.Imported.NoTemporary || later.Imported.NoTemporary}
		imported.Inherited, parentSuspends = k.Imported.Inherited.restrictedBy(later.Imported.Inherited)
		k.Imported = &imported
	}
	return k, ownSuspends || parentSuspends
}

// keptMembers returns the members of a list that the later list has too.
func keptMembers[T comparable](was, later []T) []T {
	return slices.DeleteFunc(slices.Clone(was), func(v T) bool { return !slices.Contains(later, v) })
}

func (a *amendment) keepPaymentTokens() {
	for _, token := range readPaymentTokens(a) {
		if _, valid := findPaymentToken(a.later, token.Hash); !valid {
			a.revokePaymentToken(Header{}, RevokePaymentToken{Name: token.Name})
			a.changed("token", token.Name, "payment token revoked")
		}
	}
}

// removeEnded removes the records that the later state lacks.
func removeEnded[T any](a *amendment, d *records[T]) []T {
	ended := selectRecords(a, d.Letter, func(v T) bool { return !table.Has(a.later, d.Key(d.ID(v))) })
	for _, v := range ended {
		d.remove(a.tx, d.ID(v))
	}
	return ended
}

func (a *amendment) keepLogouts() {
	if ended := len(removeEnded(a, sessions)) + len(removeEnded(a, keyRequests)); ended > 0 {
		a.changed("logins", strconv.Itoa(ended), "ended, including links to new keys")
	}
}

func (a *amendment) keepGroups() {
	for _, m := range removeEnded(a, memberships) {
		a.changed("group", m.Group, "without account "+m.Account)
	}
}
