package meta

import (
	"math"
	"strconv"
	"strings"
	"testing"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
	"ringbin/testcluster/testenv"
)

// paidWorld returns a cluster in which bob has deposited 300 cents with the reference r1, and spent some of them.
func paidWorld(t *testing.T, spentCents int64) *world {
	t.Helper()
	w := newCluster(t)
	w.must(w.raise(Level7))
	w.must(CreateAccount{ID: "bob", Email: "bob@example.org", Name: "Bob"})
	w.must(Deposit{EntryID: "d1", Account: "bob", AmountCents: 300, Reference: "r1"})
	if spentCents > 0 {
		w.mustUpload(w.upload("bob", sized(spentCents/3*gib, 1), 30))
	}
	return w
}

func TestReversalAmounts(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		spent, amount, taken int64
		upToBalance          bool
		kind                 storage.Kind
		code                 string
	}{
		"unspent":                 {taken: 300},
		"a part":                  {spent: 30, amount: 270, taken: 270},
		"a part, up to balance":   {spent: 30, amount: 100, upToBalance: true, taken: 100},
		"what is left":            {spent: 30, upToBalance: true, taken: 270},
		"partly spent":            {spent: 30, kind: storage.KindConflict, code: errcode.DepositSpent},
		"one cent short":          {spent: 30, amount: 271, kind: storage.KindConflict, code: errcode.DepositSpent},
		"nothing left":            {spent: 300, upToBalance: true, kind: storage.KindConflict, code: errcode.DepositSpent},
		"more than was deposited": {amount: 301, upToBalance: true, kind: storage.KindInvalid, code: "invalid_parameter"},
		"negative":                {amount: -1, kind: storage.KindInvalid, code: "invalid_parameter"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := paidWorld(t, tt.spent)
			c := ReverseDeposit{EntryID: "v1", Account: "bob", Reference: "r1", AmountCents: tt.amount, UpToBalance: tt.upToBalance}
			if tt.code != "" {
				w.refused(Header{}, c, tt.kind, tt.code)
			} else {
				equal(t, "taken", valueOf[Reversal](t, w.must(c)).AmountCents, tt.taken)
			}
			equal(t, "balance", w.account("bob").BalanceCents, 300-tt.spent-tt.taken)
			w.sound(t)
		})
	}
}

func TestReversalHappensOnce(t *testing.T) {
	t.Parallel()
	w := paidWorld(t, 30)
	c := ReverseDeposit{EntryID: "v1", Account: "bob", Reference: "r1", UpToBalance: true}
	first := w.must(c)
	w.must(Deposit{EntryID: "d2", Account: "bob", AmountCents: 1000, Reference: "r2"})
	if err := restore(w.f, snapshotOf(t, w.f)); err != nil {
		t.Fatal(err)
	}

	c.EntryID = "v2"
	equal(t, "the retry", w.must(c), first)
	c.UpToBalance = false
	w.refused(Header{}, c, storage.KindMismatch, "idempotency_conflict")
	w.refused(Header{}, ReverseDeposit{EntryID: "v3", Account: "ann", Reference: "r2"}, storage.KindNotFound, "not_found")
	w.must(Deposit{EntryID: "d3", Account: "bob", AmountCents: 300, Reference: "r1"})
	equal(t, "balance", w.account("bob").BalanceCents, int64(1000))

	w.must(DeleteAccount{ID: "bob"})
	w.must(ReverseDeposit{EntryID: "v4", Account: "bob", Reference: "r2"})
	equal(t, "reversed", w.account("bob").ReversedCents, int64(1270))
	w.sound(t)
}

func TestDepositIsRefundedInParts(t *testing.T) {
	t.Parallel()
	w := paidWorld(t, 0)
	w.must(Deposit{EntryID: "d2", Account: "bob", AmountCents: 1000, Reference: "r10"})
	w.must(ReverseDeposit{EntryID: "old", Account: "bob", Reference: "r1", AmountCents: 50})
	w.refused(Header{}, ReverseDeposit{EntryID: "early", Account: "bob", Reference: "r1", RefundID: "a"}, storage.KindUnavailable, errcode.UpgradeUnfinished)
	w.must(w.raise(Level8))

	const refused = -1
	balance := int64(1250)
	for i, step := range []struct {
		id            string
		amount, takes int64
	}{
		{"", 50, 0},
		{"", 60, refused},
		{"a", 50, 50},
		{"a", 50, 0},
		{"a", 51, refused},
		{"a", 0, refused},
		{"b", 50, 50},
		{"c", 151, refused},
		{"", 0, 150},
		{"", 0, 0},
		{"", 50, 0},
		{"b", 50, 0},
		{"c", 1, refused},
		{"c", 0, refused},
	} {
		c := ReverseDeposit{EntryID: "v" + strconv.Itoa(i), Account: "bob", Reference: "r1", RefundID: step.id, AmountCents: step.amount}
		if step.takes == refused {
			w.refused(Header{}, c, storage.KindMismatch, errcode.IdempotencyConflict)
		} else {
			isNew := valueOf[Reversal](t, w.must(c)).EntryID == c.EntryID
			equal(t, c.EntryID+" is new", isNew, step.takes > 0)
			balance -= step.takes
		}
		equal(t, "balance after "+c.EntryID, w.account("bob").BalanceCents, balance)
	}
	w.sound(t)

	// The key of the reference r1 is no prefix of that of r10.
	equal(t, "the other deposit", valueOf[Reversal](t, w.must(ReverseDeposit{EntryID: "w", Account: "bob", Reference: "r10"})).AmountCents, int64(1000))
}

// TestLimitedReversal repeats a chargeback that got 120 of 300 cents on a balance that would cover all of it.
func TestLimitedReversal(t *testing.T) {
	t.Parallel()
	w := paidWorld(t, 0)
	limited := ReverseDeposit{EntryID: "v1", Account: "bob", Reference: "r1", UpToBalance: true, MaxCents: 120}
	w.refused(Header{}, limited, storage.KindUnavailable, errcode.UpgradeUnfinished)
	w.must(w.raise(Level8))
	w.refused(Header{}, ReverseDeposit{EntryID: "v1", Account: "bob", Reference: "r1", MaxCents: 120}, storage.KindInvalid, errcode.InvalidParameter)
	w.refused(Header{}, ReverseDeposit{EntryID: "v1", Account: "bob", Reference: "r1", UpToBalance: true, MaxCents: -1}, storage.KindInvalid, errcode.InvalidParameter)

	first := w.must(limited)
	limited.EntryID = "v2"
	equal(t, "the retry", w.must(limited), first)
	equal(t, "the original request", w.must(ReverseDeposit{EntryID: "v3", Account: "bob", Reference: "r1", UpToBalance: true}), first)
	equal(t, "balance", w.account("bob").BalanceCents, int64(180))
	w.sound(t)
}

func TestRestoreNamesEachLostRefund(t *testing.T) {
	t.Parallel()
	w := paidWorld(t, 0)
	w.must(w.raise(Level8))
	refund := func(id string) {
		w.must(ReverseDeposit{EntryID: "v" + id, Account: "bob", Reference: "r1", RefundID: id, AmountCents: 10})
	}
	refund("a")
	past := newWorld(t)
	equal(t, "restore", restore(past.f, snapshotOf(t, w.f)), nil)
	refund("b")
	refund("c")
	refund("")
	w.must(ReverseDeposit{EntryID: "rest", Account: "bob", Reference: "r1"})

	equal(t, "missing", missingPayments(t, w, past), []string{`bob -10 r1 ""`, `bob -10 r1 "b"`, `bob -10 r1 "c"`, `bob -260 r1 ""`})

	corrections, err := past.f.KeepProtections(w.f)
	if err != nil || len(corrections) != 1 || corrections[0].Text != "later reversals of 290 cents are undone" {
		t.Errorf("%+v, %v", corrections, err)
	}
}

func TestRefundsOfOneDepositAreLimited(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	w := paidWorld(t, 0)
	w.must(w.raise(Level8))
	w.must(Deposit{EntryID: "d2", Account: "bob", AmountCents: refundsMax + 2, Reference: "r2"})
	for i := range refundsMax {
		w.must(ReverseDeposit{EntryID: "v" + strconv.Itoa(i), Account: "bob", Reference: "r2", RefundID: strconv.Itoa(i), AmountCents: 1})
	}
	w.refused(Header{}, ReverseDeposit{EntryID: "x", Account: "bob", Reference: "r2", RefundID: "x", AmountCents: 1}, storage.KindInvalid, "invalid_parameter")
	equal(t, "the rest", valueOf[Reversal](t, w.must(ReverseDeposit{EntryID: "y", Account: "bob", Reference: "r2"})).AmountCents, int64(2))
}

func TestGoldenRefund(t *testing.T) {
	t.Parallel()
	goldenRecord(t, "refund", Entry{Kind: EntryReversal, RefundID: "re_1", Remainder: true})
}

func TestCheckFindsWrongReversals(t *testing.T) {
	t.Parallel()
	for want, damage := range map[string]func(*tx, *Account){
		"counts reversals": func(_ *tx, a *Account) { a.ReversedCents++ },
		"reverses 200 cents that were not": func(x *tx, _ *Account) {
			bob, _ := x.getAccount("bob")
			bob.BalanceCents = 400
			for _, id := range []string{"a", "b"} {
				x.postLedgerEntry(&bob, Entry{ID: id, Debit: customerLedgerAccount("bob"), Credit: ledgerCash, Kind: EntryReversal, AmountCents: 200, Reference: "r1", RefundID: id})
			}
		},
		"not deposited": func(x *tx, a *Account) {
			x.postLedgerEntry(a, Entry{ID: "v", Debit: customerLedgerAccount(a.ID), Credit: ledgerCash, Kind: EntryReversal, AmountCents: 1, Reference: "r1"})
		},
	} {
		w := paidWorld(t, 0)
		a := w.account("ann")
		w.poke(func(x *tx) {
			damage(x, &a)
			x.putAccount(a)
		})
		if got := strings.Join(problemsOf(t, w.f), "\n"); !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestDepositTotalCannotOverflow(t *testing.T) {
	t.Parallel()
	w := paidWorld(t, 0)
	a := w.account("bob")
	a.DepositedCents = math.MaxInt64
	w.poke(func(x *tx) { x.putAccount(a) })
	w.refused(Header{}, Deposit{EntryID: "d2", Account: "bob", AmountCents: 1, Reference: "r2"}, storage.KindInvalid, "invalid_parameter")
}

func TestPaymentsNeedLevel7(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	w.must(w.raise(Level6))
	w.must(Tick{}) // the first entry at this level stores the clocks
	for _, c := range []Command{ReverseDeposit{}, CreatePaymentToken{}, RevokePaymentToken{}, Deposit{Token: secret(1)}} {
		w.refused(Header{}, c, storage.KindUnavailable, errcode.UpgradeUnfinished)
	}
}

func TestRevokedPaymentTokenStaysRevoked(t *testing.T) {
	t.Parallel()
	w := paidWorld(t, 0)
	for i := range PaymentTokensMax {
		w.must(CreatePaymentToken{Name: strconv.Itoa(i), Hash: [32]byte{1, byte(i)}})
	}
	w.refused(Header{}, CreatePaymentToken{Name: "more", Hash: [32]byte{2}}, storage.KindConflict, errcode.PaymentTokenLimit)
	past := newWorld(t)
	if err := restore(past.f, snapshotOf(t, w.f)); err != nil {
		t.Fatal(err)
	}

	old := valueOf[PaymentToken](t, w.must(RevokePaymentToken{Name: "3"})).Hash
	w.must(CreatePaymentToken{Name: "3", Hash: [32]byte{2}})
	w.refused(Header{}, Deposit{EntryID: "d2", Account: "bob", AmountCents: 1, Reference: "r2", Token: old}, storage.KindUnauthenticated, "auth_invalid")
	w.refused(Header{}, ReverseDeposit{EntryID: "v1", Account: "bob", Reference: "r1", Token: old}, storage.KindUnauthenticated, "auth_invalid")
	w.must(ReverseDeposit{EntryID: "v1", Account: "bob", Reference: "r1", Token: [32]byte{2}})

	corrections, err := past.f.KeepProtections(w.f)
	equal(t, "error", err, nil)
	equal(t, "corrections", corrections, []Correction{
		{Kind: "account", ID: "bob", Text: "later reversals of 300 cents are undone", tally: corrections[0].tally},
		{Kind: "token", ID: "3", Text: "payment token revoked", Changed: true},
	})
	if _, found, err := past.f.PaymentTokenByHash(old); found || err != nil {
		t.Errorf("the restored state has the token: %t, %v", found, err)
	}
}

func TestGoldenPayments(t *testing.T) {
	t.Parallel()
	b, err := table.Marshal([]any{
		Reversal{EntryID: "txn_5", Account: "acc_1", AmountCents: 1, DepositCents: 2, BalanceAfterCents: 3, Reference: "wire 17", Created: testStart},
		PaymentToken{Name: "shop", Hash: [32]byte{1}, Created: testStart},
		Entry{Kind: EntryReversal, Token: "shop", RequestedCents: 2},
		Activity{Kind: ActivityReversal, Token: "shop"},
		Account{ReversedCents: 300},
		Settings{PaymentURL: "p", TermsURL: "t"},
	})
	if err != nil {
		t.Fatal(err)
	}
	golden(t, "value-payments", b)
}

func TestPartialReversalIsNotReplayedForMore(t *testing.T) {
	t.Parallel()
	for _, spent := range []int64{0, 210} { // the second leaves an empty balance, as if it had limited the reversal
		w := paidWorld(t, spent)
		c := ReverseDeposit{EntryID: "v1", Account: "bob", Reference: "r1", AmountCents: 90}
		first := w.must(c)
		c.EntryID = "v2"
		equal(t, "the retry", w.must(c), first)

		c.AmountCents, c.UpToBalance = 0, true
		w.refused(Header{}, c, storage.KindMismatch, "idempotency_conflict")
	}
}

func TestPowerLossDuringPaymentsLoginsAndDigests(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	w := paidWorld(t, 30)
	w.must(CreatePaymentToken{Name: "shop", Hash: secret(7)})
	w.must(ReverseDeposit{EntryID: "v1", Account: "bob", Reference: "r1", UpToBalance: true, Token: secret(7)})
	w.must(Deposit{EntryID: "d2", Account: "bob", AmountCents: 50, Reference: "r2", Token: secret(7)})
	w.must(RevokePaymentToken{Name: "shop"})
	equal(t, "balance", w.account("bob").BalanceCents, int64(50))

	w.must(setEmailLogin(EmailLoginSignUp))
	w.must(w.requestLogin("", katesAddress, 1))
	w.must(w.requestLogin("ann", "ann@example.org", 2))
	w.mustLogIn(1)
	w.mustLogIn(2)
	w.must(person("a", 1, withAnnsAddress))

	w.must(SetSettings{Patch: SettingsPatch{ExpiryDigest: new(true)}})
	w.must(SetDigest{Digest{Account: "bob", Revision: 1, NotBefore: 5}})
	w.must(SetDigest{Digest{Account: "bob", Revision: 2, Sent: w.now}})

	chronicleOf(t, w).losePowerAtEveryWrite(t, 100)
}
