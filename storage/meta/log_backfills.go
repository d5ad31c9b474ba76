package meta

import (
	"maps"
	"slices"
	"strings"

	"ringbin/storage/table"
)

// A backfill derives what a level adds from the records that were written below it. [RaiseLevel] runs each one once: when
// the data of a release before that level is opened, and when a log that contains the raise is replayed.

// backfillAdminRoles makes every account that has a token with the scope "admin" an administrator. Below the feature
// level Level2 such tokens worked without that role, and they must keep working. backfillAdminRoles reads all tokens,
// but runs only once: when the cluster reaches that level.
func (t *tx) backfillAdminRoles() {
	accounts := map[string]bool{}
	r := t
	table.Scan(r, []byte{tableTokens}, func(_, id []byte) bool {
		k, ok := keys.Get(r, string(id))
		if ok && k.Revoked == 0 && slices.Contains(k.Scopes, TokenAdmin) {
			accounts[k.Account] = true
		}
		return true
	})
	for _, id := range slices.Sorted(maps.Keys(accounts)) {
		t.grantAdminRole(id)
	}
}

// backfillDepositTotals backfills Account.DepositedCents with the sum of each account's deposits. It reads
// all deposits, but runs only once: when the cluster reaches the feature level Level2.
func (t *tx) backfillDepositTotals() {
	totals := map[string]int64{}
	r := t
	table.Scan(r, key(tableDeposits).str(kindDeposit), func(_, id []byte) bool {
		e, ok := table.Get[Entry](r, key(tableEntries).str(string(id)))
		abortDamagedIf(!ok, "the index of deposits names an entry that does not exist: "+string(id))
		totals[strings.TrimPrefix(e.Credit, customerLedgerAccount(""))] += e.AmountCents
		return true
	})
	for _, id := range slices.Sorted(maps.Keys(totals)) {
		a, ok := t.getAccount(id)
		abortDamagedIf(!ok, "deposit of account "+id+", which is not there")
		a.DepositedCents = totals[id]
		t.putAccount(a)
	}
}

// backfillGuests indexes the policies from before Level6.
func (t *tx) backfillGuests() {
	var names []string
	table.Scan(t, key(tableBuckets), func(k, v []byte) bool {
		if b := table.Decode[Bucket](k, v); b.IsShared() {
			names = append(names, b.Name)
		}
		return true
	})
	for _, name := range names {
		b := buckets.MustGet(t, name)
		b.GuestsIndexed = true
		buckets.put(t, b)
	}
}
