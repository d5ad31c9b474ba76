package meta

import (
	"cmp"
	"slices"
	"strings"

	"ringbin/storage/table"
)

// The records of revoked and expired keys are kept, so that their clients learn why they are rejected. From Level4 on
// their number has a cap. They count toward no quota, because a full account must still be able to replace a leaked key.
const (
	keyRecordsKept = 500 // records of one account that a cleanup leaves
	keysPerCleanup = 100 // new keys between two cleanups, so that few commands read the records
)

// addKey stores a new key, and now and then removes the account's keys that ended earliest.
func (t *tx) addKey(k Key) {
	keys.put(t, k)
	if t.level() < Level4 {
		return
	}
	a := t.mustGetOwner(k.Account)
	a.NewKeys = (a.NewKeys + 1) % keysPerCleanup
	t.putAccount(a)
	if a.NewKeys == 0 {
		t.pruneRevokedAndExpiredKeys(a.ID)
	}
}

// revokedOrExpiresAt returns when the key was revoked or expires, or `never`.
func (k Key) revokedOrExpiresAt() int64 {
	return min(cmp.Or(k.Revoked, never), cmp.Or(k.Expires, never))
}

// pruneRevokedAndExpiredKeys removes revoked and expired keys of an account that has more than keyRecordsKept records.
// An account from before Level4 can have any number, and reaches the cap only over several cleanups.
func (t *tx) pruneRevokedAndExpiredKeys(account string) {
	prefix, kept := key(tableKeysOf).str(account), keyRecordsKept
	if t.level() >= Level6 { // valid keys alone can exceed the cap
		kept = max(kept, countLiveKeys(t, account, t.now.Date)+keysPerCleanup)
	}
	rows := table.Keys(t, prefix, table.PrefixEnd(prefix), kept+2*keysPerCleanup)
	if len(rows) <= kept {
		return
	}
	linked := identities.ListByIndex(t, accountIdentitiesPrefix(account)) // a revoked identity needs its key to stay revoked
	var ended []Key
	for _, row := range rows {
		_, id, _ := strings.Cut(string(row[len(prefix):len(row)-1]), "\x00") // after the API
		k := keys.MustGet(t, id)
		if k.revokedOrExpiresAt() <= t.now.Date && !slices.ContainsFunc(linked, func(i Identity) bool { return i.Key == k.ID }) {
			ended = append(ended, k)
		}
	}
	if t.level() >= Level7 {
		barsLinks := firstIdentityKey(t, account)
		ended = slices.DeleteFunc(ended, func(k Key) bool { return k.ID == barsLinks })
	}
	slices.SortStableFunc(ended, func(a, b Key) int { return cmp.Compare(a.revokedOrExpiresAt(), b.revokedOrExpiresAt()) })
	ended = ended[:min(len(ended), len(rows)-kept)]
	// Creators go first, so that removeKeyRecord does not pass the same keys up a chain many times.
	slices.SortStableFunc(ended, func(a, b Key) int { return cmp.Or(cmp.Compare(a.Created, b.Created), cmp.Compare(a.Index, b.Index)) })
	for _, k := range ended {
		t.removeKeyRecord(k.ID)
	}
}

// removeKeyRecord removes the record of a key. The keys that it created pass to its own creator. Otherwise the thief of
// a key could hide the keys made with it, by creating them through a key that is then forgotten.
func (t *tx) removeKeyRecord(id string) {
	k := keys.MustGet(t, id)
	if k.CreatedWith != "" {
		for _, created := range keys.ListByIndex(t, createdKeysPrefix(id)) {
			created.CreatedWith = k.CreatedWith
			keys.put(t, created)
		}
	}
	if k.Number != 0 {
		t.Del(tokenKey(k.Number))
	}
	t.barSecrets(k.revokedSecrets()...)
	keys.remove(t, id)
}
