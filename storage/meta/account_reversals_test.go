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

func TestCheckFindsWrongReversals(t *testing.T) {
	t.Parallel()
	for want, damage := range map[string]func(*tx, *Account){
		"counts reversals": func(_ *tx, a *Account) { a.ReversedCents++ },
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
		{Kind: "account", ID: "bob", Text: `later reversals of 300 cents are undone: 300 with reference "r1"`, tally: corrections[0].tally},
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
