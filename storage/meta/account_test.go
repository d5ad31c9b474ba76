package meta

import (
	"fmt"
	"testing"

	"ringbin/storage"
	"ringbin/storage/errcode"
)

func TestAccounts(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	ann := w.account("ann")
	equal(t, "account", ann, Account{ID: "ann", Email: "ann@example.org", Name: "Ann", BalanceCents: 1000, Created: testStart})
	none := Header{}
	w.refused(none, CreateAccount{ID: "bob", Email: "ANN@Example.ORG"}, storage.KindConflict, "email_taken")
	w.refused(none, CreateAccount{ID: "ann", Email: "other@example.org"}, storage.KindConflict, "id_taken")
	w.refused(none, CreateAccount{ID: "", Email: "other@example.org"}, storage.KindConflict, "id_taken")
	w.refused(none, CreateAccount{ID: "a\x00b", Email: "other@example.org"}, storage.KindConflict, "id_taken")
	w.refused(none, CreateAccount{ID: "bob", Email: "bob@example.org", BalanceCents: -1}, storage.KindInvalid, "invalid_parameter")
	w.refused(none, CreateAccount{ID: "bob", Email: "bob@example.org", BalanceCents: 1 << 53}, storage.KindInvalid, "invalid_parameter")
	w.must(CreateAccount{ID: "bob", Email: "Bob@example.org"})
	w.refused(none, UpdateAccount{ID: "bob", Email: new("Ann@example.org")}, storage.KindConflict, "email_taken")
	w.refused(none, UpdateAccount{ID: "eve", Name: new("Eve")}, storage.KindNotFound, "not_found")

	w.must(UpdateAccount{ID: "bob", Email: new("BOB@example.org")}) // the account's own address in another case
	w.must(UpdateAccount{ID: "ann", Email: new("ann@example.net"), Name: new("Anna"), QuotaBytes: new(int64(7))})
	ann = w.account("ann")
	equal(t, "account", ann, Account{
		ID: "ann", Email: "ann@example.net", Name: "Anna", BalanceCents: 1000, Created: testStart, QuotaBytes: 7,
	})
	w.must(CreateAccount{ID: "carol", Email: "ann@example.org"}) // an address that another account has given up
	if a, found, err := w.f.AccountByEmail("ANN@example.NET"); err != nil || !found || a.ID != "ann" {
		t.Errorf("ann@example.net is %+v, %t, %v", a, found, err)
	}
	equal(t, "accounts", w.f.RecordCounts().Accounts, int64(3))
}

func testKey(id string, n byte) CreateKey {
	return CreateKey{ID: id, Account: "ann", API: "hashbin", Name: id, Hash: [32]byte{n}, Days: 30}
}

func TestKeyLimit(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	none := Header{}
	for i := range 25 {
		w.must(testKey(fmt.Sprintf("key-%d", i), byte(i)))
	}
	details := w.refused(none, testKey("key-25", 25), storage.KindInvalid, "key_limit_reached")
	equal(t, "details", details, map[string]any{"limit": int64(25), "active": int64(25)})
	other := testKey("key-256t", 99)
	other.API = "256t"
	w.must(other) // each dialect has its own limit
	w.must(RevokeKey{Account: "ann", ID: "key-3"})
	w.must(testKey("key-25", 25)) // a revoked key does not count
	w.refused(none, testKey("key-26", 26), storage.KindInvalid, "key_limit_reached")
	w.now += 30 * dayMillis
	w.must(testKey("key-26", 26)) // an expired key does not count
	keys, err := w.f.Keys("ann", "hashbin")
	if err != nil || len(keys) != 27 || keys[0].ID != "key-26" {
		t.Errorf("%d keys, first %+v, %v", len(keys), keys[0], err)
	}
}

func TestCreateKeyRefuses(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	w.must(testKey("key", 1))
	for name, c := range map[string]struct {
		change func(*CreateKey)
		kind   storage.Kind
		code   string
	}{
		"id taken":       {func(c *CreateKey) { c.ID = "key" }, storage.KindConflict, "id_taken"},
		"hash taken":     {func(c *CreateKey) { c.Hash = [32]byte{1} }, storage.KindConflict, "id_taken"},
		"no account":     {func(c *CreateKey) { c.Account = "eve" }, storage.KindNotFound, "not_found"},
		"days below 0":   {func(c *CreateKey) { c.Days = -1 }, storage.KindInvalid, "invalid_parameter"},
		"days overflows": {func(c *CreateKey) { c.Days = 1 << 40 }, storage.KindInvalid, "invalid_parameter"},
	} {
		k := testKey("new", 2)
		c.change(&k)
		t.Log(name)
		w.refused(Header{}, k, c.kind, c.code)
	}
}

// TestActorIsCheckedInTheLog checks that a revoked or expired key and a disabled
// account are refused from that log index on, whatever the proposer has checked.
func TestActorIsCheckedInTheLog(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	w.now += 999 // the lifetime of a key begins at a whole second
	w.must(testKey("key", 1))
	w.must(testKey("short", 2))
	w.must(CreateKey{ID: "forever", Account: "ann", API: "hashbin", Hash: [32]byte{3}})
	act := func(key string) Header { return Header{Actor: Actor{Account: "ann", Key: key}} }
	up := func(n byte) CommitUpload { return w.upload("ann", sized(10, n), 1) }
	for _, key := range []string{"key", "short", "forever"} {
		w.mustAs(act(key), up('a'))
	}
	w.refused(act("unknown"), up('b'), storage.KindUnauthenticated, "auth_invalid")
	w.refused(Header{Actor: Actor{Account: "bob", Key: "key"}}, up('b'), storage.KindUnauthenticated, "auth_invalid")

	w.must(RevokeKey{Account: "ann", ID: "key"})
	w.refused(act("key"), up('b'), storage.KindUnauthenticated, "auth_revoked")
	w.now = testStart + 30*dayMillis - 1
	w.mustAs(act("short"), up('b'))
	w.now++
	w.refused(act("short"), up('c'), storage.KindUnauthenticated, "auth_expired")
	w.mustAs(act("forever"), up('c'))
	w.must(UpdateAccount{ID: "ann", Disabled: new(true)})
	w.refused(act("forever"), up('d'), storage.KindUnauthenticated, "account_disabled")
	w.must(UpdateAccount{ID: "ann", Disabled: new(false)})
	w.mustAs(act("forever"), up('d'))

	// A command sees the effects of earlier ones in the same entry.
	revoke := w.encoded(&Header{}, RevokeKey{Account: "ann", ID: "forever"})
	h := act("forever")
	late := w.encoded(&h, up('e'))
	p := w.f.ExpectResult(h.ID)
	if err := w.f.Apply(w.append(revoke, late)); err != nil {
		t.Fatal(err)
	}
	equal(t, "code", storage.CodeOf((<-p.Done()).Err), "auth_revoked")
}

func TestRevokeKey(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	w.must(testKey("key", 1))
	w.refused(Header{}, RevokeKey{Account: "bob", ID: "key"}, storage.KindNotFound, "not_found")
	w.refused(Header{}, RevokeKey{Account: "ann", ID: "other"}, storage.KindNotFound, "not_found")
	w.now += minute
	first := w.must(RevokeKey{Account: "ann", ID: "key"})
	w.now += minute
	equal(t, "revoked again", w.must(RevokeKey{Account: "ann", ID: "key"}), first)
	k, found, err := w.f.KeyByHash([32]byte{1})
	if err != nil || !found || k.Revoked != testStart+minute {
		t.Errorf("key %+v, %t, %v", k, found, err)
	}
}

func TestRenameKey(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	w.must(testKey("key", 1))
	w.refused(Header{}, RenameKey{Account: "ann", ID: "key", Name: "desk"}, storage.KindUnavailable, errcode.UpgradeUnfinished)
	w.must(w.raise(Level2))
	w.refused(Header{}, RenameKey{Account: "bob", ID: "key", Name: "desk"}, storage.KindNotFound, "not_found")
	w.refused(Header{}, RenameKey{Account: "ann", ID: "key"}, storage.KindInvalid, "invalid_parameter")
	w.must(RenameKey{Account: "ann", ID: "key", Name: "desk"})
	k, found, err := w.f.KeyByHash([32]byte{1})
	if err != nil || !found || k.Name != "desk" {
		t.Errorf("key %+v, %t, %v", k, found, err)
	}
	w.must(RevokeKey{Account: "ann", ID: "key"})
	w.refused(Header{}, RenameKey{Account: "ann", ID: "key", Name: "shelf"}, storage.KindNotFound, "not_found")
}

func TestTouchKeys(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	w.must(testKey("key", 1))
	w.must(TouchKeys{Used: []KeyUse{{ID: "key", Time: 20}, {ID: "gone", Time: 30}, {ID: "key", Time: 10}}})
	k, _, err := w.f.KeyByHash([32]byte{1})
	if err != nil || k.LastUsed != 20 {
		t.Errorf("last used at %d, %v", k.LastUsed, err)
	}
	w.refused(Header{}, TouchKeys{Used: make([]KeyUse, 1001)}, storage.KindInvalid, "invalid_parameter")
}

// TestDeposit checks that the reference of a deposit has one effect for ever,
// under any number of request ids.
func TestDeposit(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	w.must(CreateAccount{ID: "bob", Email: "bob@example.org"})
	first := w.must(Deposit{EntryID: "e1", Account: "ann", AmountCents: 500, Reference: "wire 1"})
	equal(t, "value", first, DepositResult{
		EntryID: "e1", Account: "ann", AmountCents: 500, BalanceAfterCents: 1500, Reference: "wire 1", Created: testStart,
	})
	w.must(Deposit{EntryID: "e2", Account: "ann", AmountCents: 1, Reference: "wire 2"})
	w.now += 1000 * dayMillis
	equal(t, "again", w.must(Deposit{EntryID: "e3", Account: "ann", AmountCents: 500, Reference: "wire 1"}), first)
	equal(t, "balance", w.account("ann").BalanceCents, int64(1501))

	none := Header{}
	w.refused(none, Deposit{EntryID: "e4", Account: "bob", AmountCents: 500, Reference: "wire 1"}, storage.KindMismatch, "idempotency_conflict")
	w.refused(none, Deposit{EntryID: "e4", Account: "ann", AmountCents: 501, Reference: "wire 1"}, storage.KindMismatch, "idempotency_conflict")
	w.refused(none, Deposit{EntryID: "e4", Account: "ann", AmountCents: 0, Reference: "wire 3"}, storage.KindInvalid, "invalid_parameter")
	w.refused(none, Deposit{EntryID: "e4", Account: "eve", AmountCents: 1, Reference: "wire 3"}, storage.KindNotFound, "not_found")
	w.refused(none, Deposit{EntryID: "e4", Account: "ann", AmountCents: BalanceMax, Reference: "wire 3"}, storage.KindInvalid, "invalid_parameter")
	w.refused(none, Deposit{EntryID: "e1", Account: "ann", AmountCents: 1, Reference: "wire 3"}, storage.KindConflict, "id_taken")
	equal(t, "entries", w.f.RecordCounts().Entries, int64(3))
	if _, err := w.f.Audit(t.Context()); err != nil {
		t.Error(err)
	}
}

// TestTakenEntryIDsAreRefused checks that a command with taken ids is refused. If
// it halted the node, one odd deposit would stop the whole cluster.
func TestTakenEntryIDsAreRefused(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	none := Header{}
	w.must(Deposit{EntryID: "e1", Account: "ann", AmountCents: 5, Reference: "opening balance of bob"})
	w.refused(none, CreateAccount{ID: "bob", Email: "b@example.org", BalanceCents: 5, EntryID: "e2"}, storage.KindConflict, "id_taken")
	w.refused(none, CreateAccount{ID: "carol", Email: "c@example.org", BalanceCents: 5, EntryID: "e1"}, storage.KindConflict, "id_taken")
	c := w.upload("ann", sized(gib, 1), 30)
	c.EntryID = "e1"
	w.refused(none, c, storage.KindConflict, "id_taken")
	held := w.upload("ann", sized(gib, 1), 30)
	w.must(held)
	w.refused(none, Extend{Account: "ann", CID: held.CID, Days: 30, EntryID: held.EntryID}, storage.KindConflict, "id_taken")
}

// TestNewestFirst checks the order of keys and uploads that were created within one
// second, and of uploads beyond the 1000 that a second can order.
func TestNewestFirst(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	w.must(testKey("old", 9))
	w.must(w.upload("ann", sized(9, 9), 30))
	w.must(w.raise(Level2))
	w.now += 1500
	keys, uploads := []string{"old"}, []string{sized(9, 9).String()}
	for i, id := range []string{"b", "d", "a", "c"} {
		w.must(testKey(id, byte(i)))
		cid := sized(10, id[0])
		w.must(w.upload("ann", cid, 30))
		w.must(w.upload("ann", cid, 60)) // an upload of the same content keeps its place
		keys, uploads = append([]string{id}, keys...), append([]string{cid.String()}, uploads...)
	}
	var got []string
	all, err := w.f.Keys("ann", "hashbin")
	if err != nil {
		t.Fatal(err)
	}
	for _, k := range all {
		got = append(got, k.ID)
	}
	equal(t, "keys", got, keys)
	got = nil
	for cursor := ""; ; {
		page, next, err := w.f.References("ann", cursor, 2, w.now)
		if err != nil {
			t.Fatal(err)
		}
		for _, r := range page {
			got = append(got, r.CID.String())
			if r.Uploaded > w.now || r.Expires%1000 != 0 {
				t.Errorf("%s was uploaded at %d and expires at %d", r.CID, r.Uploaded, r.Expires)
			}
		}
		if cursor = next; cursor == "" {
			break
		}
	}
	equal(t, "uploads", got, uploads)
	for i := range 1100 {
		w.must(w.upload("ann", storage.SumCID(fmt.Appendf(nil, "%d", i)), 30))
	}
	equal(t, "the last time of the second", w.account("ann").LastUpload, testStart+1999)
}

// TestCursorsOfLists checks that lists refuse cursors which no answer contained.
func TestCursorsOfLists(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	w.must(w.raise(Level2))
	w.must(CreateAccount{ID: "bob", Email: "bob@example.org"})
	w.must(testKey("key1", 1))
	w.must(testKey("key2", 2))
	for n := range byte(3) {
		w.must(w.upload("ann", sized(gib, n), 30))
		w.must(BlockContent{CID: sized(70, n), Block: true, Reason: "r"})
		w.must(AddReport{Item: Item{Kind: ItemContent, ID: sized(gib, n).String()}, From: [16]byte{n}, Reason: "r"})
	}
	lists := map[string]func(cursor string) (int, string, error){
		"accounts": func(cursor string) (int, string, error) {
			page, next, err := w.f.Accounts(cursor, 1)
			return len(page), next, err
		},
		"references": func(cursor string) (int, string, error) {
			page, next, err := w.f.References("ann", cursor, 1, w.now)
			return len(page), next, err
		},
		"history": func(cursor string) (int, string, error) {
			page, next, err := w.f.LedgerHistory("ann", cursor, 1)
			return len(page), next, err
		},
		"takedowns": func(cursor string) (int, string, error) {
			page, next, err := w.f.Takedowns(cursor, 1)
			return len(page), next, err
		},
		"reports": func(cursor string) (int, string, error) {
			page, next, err := w.f.Reports(cursor, 1, w.now)
			return len(page), next, err
		},
		"credentials": func(cursor string) (int, string, error) {
			page, next, err := w.f.Credentials("ann", cursor, 1, w.now)
			return len(page), next, err
		},
	}
	cursors := map[string]string{}
	for name, list := range lists {
		n, next, err := list("")
		if n != 1 || next == "" || err != nil {
			t.Fatalf("%s: %d items, next %q, %v", name, n, next, err)
		}
		cursors[name] = next
		if n, _, err := list(next); n != 1 || err != nil {
			t.Errorf("%s: the next page has %d items, %v", name, n, err)
		}
	}
	zeros := encodeCursor(make([]byte, 8+len(mustBinary(t, sized(gib, 1)))))
	for name, list := range lists {
		wrong := []string{
			"1", "50", "abc", "x", "_____w", "AAAA", "AAAAAAAAAAAAAAAAAAAAAA", zeros, cursors[name] + "\n", cursors[name] + "A", "=" + cursors[name],
		}
		for other, cursor := range cursors {
			if other != name {
				wrong = append(wrong, cursor)
			}
		}
		for _, cursor := range wrong {
			if n, _, err := list(cursor); storage.KindOf(err) != storage.KindInvalid {
				t.Errorf("%s after %q: %d items, %v", name, cursor, n, err)
			}
		}
	}
}

func mustBinary(t *testing.T, cid storage.CID) []byte {
	t.Helper()
	b, err := cid.AppendBinary(nil)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// TestDepositsAreCounted checks the total of deposits of accounts from before the level,
// and from then on.
func TestDepositsAreCounted(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	pay := func(reference string, cents int64) {
		w.must(Deposit{EntryID: reference, Account: "ann", AmountCents: cents, Reference: reference})
	}
	pay("one", 5)
	w.must(w.upload("ann", sized(gib, 1), 30))
	equal(t, "below the level", w.account("ann").DepositedCents, int64(0))
	w.must(w.raise(Level2))
	equal(t, "at the level", w.account("ann").DepositedCents, int64(1005))
	pay("two", 7)
	pay("two", 7)
	w.must(w.upload("ann", sized(gib, 2), 30))
	a := w.account("ann")
	equal(t, "deposited and balance", []int64{a.DepositedCents, a.BalanceCents}, []int64{1012, 1012 - 6})
	w.must(CreateAccount{ID: "dora", Email: "dora@example.org", BalanceCents: 3, EntryID: "three"})
	equal(t, "opening balance", w.account("dora").DepositedCents, int64(3))
	if _, err := w.f.Audit(t.Context()); err != nil {
		t.Error(err)
	}
	w.poke(func(x *tx) {
		a.DepositedCents++
		x.putAccount(a)
	})
	if _, err := w.f.Audit(t.Context()); storage.KindOf(err) != storage.KindCorrupt {
		t.Errorf("an account with a wrong total: %v", err)
	}
}
