package meta

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"ringbin/storage/errcode"
)

func TestKeepProtections(t *testing.T) {
	t.Parallel()
	w, _ := newTeam(t)
	narrowed, deleted := mustBe[Key](w, w.newAccessKey(1)), mustBe[Key](w, w.newAccessKey(2))
	note := w.burning("blocked", "ann", sized(100, 'n'))
	for _, c := range []Command{
		note, w.newToken("ann", 3), w.newSession("token3", 4),
		CreateGroup{Group{Name: "staff"}},
		ChangeGroup{Name: "staff", Add: []string{"bob"}},
		SetMembers{"one", []Member{{Account: "bob", Role: Writer}, {Account: "eve", Role: Reader}}},
		UpdateAccount{ID: "eve", Admin: new(true)},
		UpdateBucket{Name: "one", Public: new(true)},
		UpdateAccount{ID: "bob", Disabled: new(true)},
	} {
		w.must(c)
	}
	past := newWorld(t)
	if err := restore(past.f, snapshotOf(t, w.f)); err != nil {
		t.Fatal(err)
	}
	for _, c := range []Command{
		UpdateAccessKey{Account: "ann", ID: narrowed.ID, Scopes: &[]string{ScopeRead, ScopeDelete}},
		DeleteAccessKey{"ann", deleted.ID},
		CloseSession{secret(4)},
		BurnNote{"blocked", 1},
		BlockContent{CID: note.CID, Block: true},
		BlockContent{CID: sized(200, 'a'), Block: true},
		BlockContent{CID: sized(200, 'a')},
		BlockDestination{Destination: "https://bad.example", Block: true},
		ChangeGroup{Name: "staff", Remove: []string{"bob"}},
		SetMembers{"one", []Member{{Account: "bob", Role: Reader}, {Account: "eve"}}},
		UpdateAccount{ID: "eve", Admin: new(false)},
		UpdateBucket{Name: "one", Public: new(false)},
		Deposit{EntryID: "e1", Account: "ann", AmountCents: 500, Reference: "r1"},
		UpdateAccount{ID: "bob", Disabled: new(false), Admin: new(true)},
	} {
		w.must(c)
	}
	keep := func() (texts []string) {
		found, err := past.f.KeepProtections(w.f)
		if err != nil {
			t.Fatal(err)
		}
		for _, c := range found {
			texts = append(texts, fmt.Sprintf("%s %.20s", c.Kind, c.Text))
		}
		return texts
	}
	want := []string{
		"bucket private", "bucket only readable for bo", "bucket no longer shared wit", "account its balance lacks 50", "account no longer an adminis",
		"key restricted to its la", `key revoked ("k2" of acc`, "logins ended, including lin", "group without account bob", "note burned",
		"content taken down", "destination taken down",
	}
	if got := keep(); !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
	if again := keep(); len(again) != 1 {
		t.Errorf("only the lost deposit must remain: %q", again)
	}
	past.sound(t)
	if k, _, _ := past.f.Key(narrowed.ID); !slices.Equal(k.Scopes, []string{ScopeRead}) || past.account("bob").Admin || !past.account("bob").Disabled {
		t.Errorf("the later state has granted something: %q, %+v", k.Scopes, past.account("bob"))
	}
}

func TestPastKeyGetsItsRotatedSecret(t *testing.T) {
	t.Parallel()
	w := newUndoWorld(t)
	imported := func(id string, n byte) ImportS3Key {
		reads := &KeyPolicy{Statements: ScopePolicy(S3Read)}
		return ImportS3Key{Key: CreateS3Key{ID: id, Account: "ann", Hash: secret(n), Sealed: []byte{n}, Reassign: true, Policy: reads}}
	}
	w.must(imported("rotated", 50))
	w.must(imported("changed", 51))
	past := newWorld(t)
	if err := restore(past.f, snapshotOf(t, w.f)); err != nil {
		t.Fatal(err)
	}
	w.must(RotateImportedKey{"ann", "rotated", secret(52), []byte{52}})
	w.must(imported("changed", 53))

	if _, err := past.f.KeepProtections(w.f); err != nil {
		t.Fatal(err)
	}
	past.sound(t)
	got, _, _ := past.f.Key("rotated")
	want, _, _ := w.f.Key("rotated")
	want.Index = got.Index
	equal(t, "the rotated key", got, want)
	changed, _, _ := past.f.Key("changed")
	equal(t, "a key with another secret from an import is revoked", changed.Revoked != 0, true)
}

func TestPastKeyBelowLevel7IsRevokedAfterARotation(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	w.must(w.raise(Level6))
	reads := &KeyPolicy{Statements: ScopePolicy(S3Read)}
	imported := ImportS3Key{Key: CreateS3Key{ID: "rotated", Account: "ann", Hash: secret(50), Sealed: []byte{50}, Reassign: true, Policy: reads}}
	w.must(imported)
	past := newWorld(t)
	if err := restore(past.f, snapshotOf(t, w.f)); err != nil {
		t.Fatal(err)
	}
	w.must(w.raise(Level7))
	w.must(RotateImportedKey{"ann", "rotated", secret(52), []byte{52}})

	if _, err := past.f.KeepProtections(w.f); err != nil {
		t.Fatal(err)
	}
	past.sound(t)
	got, _, _ := past.f.Key("rotated")
	equal(t, "revoked", got.Revoked != 0, true)
	equal(t, "hashes that version 1.3.0 would drop", len(got.RevokedImports), 0)
	equal(t, "an import of the old secret", imported.Conflict(got, Key{}), errcode.KeyRevoked)
}

func TestRevivedRenewalsOfTwoHistories(t *testing.T) {
	t.Parallel()
	past := withAllRenewalStates(t)
	both, second := DeleteReference{Account: "ann", CID: sized(1, 1)}, DeleteReference{Account: "ann", CID: sized(gib/2, 1)}
	var merged []Correction
	for _, history := range [][]Command{{both}, {both, second}, {second}} {
		later := withAllRenewalStates(t)
		for _, c := range history {
			later.must(c)
		}
		found, err := past.f.KeepProtections(later.f)
		equal(t, "error", err, nil)
		merged = MergeCorrections(merged, found)
	}
	if len(merged) != 1 || !strings.Contains(merged[0].Text, "on again for 2 of") {
		t.Errorf("corrections: %v", merged)
	}
}

func TestAdoptAnonymousPastes(t *testing.T) {
	t.Parallel()
	w, primary := newLimits(t), newWorld(t)
	w.must(SetSettings{Patch: SettingsPatch{HideAfterReports: new(int64(2))}})
	w.mustPaste(w.paste("both", anonymous, sized(100, 1)))
	equal(t, "restore", restore(primary.f, snapshotOf(t, w.f)), nil)
	for i, id := range []string{"lost", "reported", "hidden", "banned"} {
		w.mustPaste(w.paste(id, anonymous, sized(100, byte(2+i))))
	}
	w.mustPaste(w.paste("short", anonymous, sized(5, 1)))
	w.mustPaste(w.paste("owned", "ann", sized(100, 2)))
	w.must(report(Item{ItemPaste, "reported"}, 1))
	w.must(report(Item{ItemPaste, "hidden"}, 1))
	w.must(report(Item{ItemPaste, "hidden"}, 2))
	w.must(BlockContent{CID: sized(100, 5), Block: true})

	withheld, err := w.f.AdoptAnonymousPastes(primary.f)
	if err != nil || len(withheld) != 1 || withheld[0].ID != "hidden" {
		t.Errorf("withheld: %v, %v", withheld, err)
	}
	var ids []string
	equal(t, "list", w.f.ListPastes(AnonymousOwner, w.now, func(l Listed) { ids = append(ids, string(l.ID)) }), nil)
	slices.Sort(ids)
	equal(t, "adopted", ids, []string{"lost", "reported", "short"})
	w.sound(t)
}

func TestPaymentsMissingFrom(t *testing.T) {
	t.Parallel()
	former, primary := newUndoWorld(t), newUndoWorld(t)
	deposit := func(w *world, reference string, cents int64) {
		w.must(Deposit{EntryID: "d-" + reference, Account: "bob", AmountCents: cents, Reference: reference})
	}
	deposit(former, "both", 100)
	deposit(former, "lost", 200)
	former.must(ReverseDeposit{EntryID: "r", Account: "bob", Reference: "both"})
	deposit(primary, "both", 100)
	deposit(primary, "later", 200)

	equal(t, "payments", missingPayments(t, former, primary), []string{`bob 200 lost ""`, `bob -100 both ""`})
}

// missingPayments describes the payments of w that the other world lacks.
func missingPayments(t *testing.T, w, other *world) (described []string) {
	t.Helper()
	missing, err := w.f.PaymentsMissingFrom(other.f)
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range missing {
		described = append(described, fmt.Sprintf("%s %d %s %q", p.Account, p.Cents, p.Reference, p.RefundID))
	}
	return described
}
