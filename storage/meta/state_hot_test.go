package meta

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"ringbin/storage"
)

// TestHotIsWhatIsStored checks that cached records equal those in the database
// after each command, for reads at any time and in any order.
func TestHotIsWhatIsStored(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(rt *rapid.T) {
		w, done := modelWorld(t, rt)
		defer done()
		w.must(CreateAccount{ID: "ann", Email: "ann@example.org", Name: "Ann", BalanceCents: 1000, EntryID: "opening-ann"})
		w.must(CreateAccount{ID: "bob", Email: "bob@example.org", Name: "Bob", BalanceCents: 1000, EntryID: "opening-bob"})
		w.must(CreateKey{ID: "k1", Account: "ann", API: "hashbin", Name: "k1", Hash: [32]byte{1}, Days: 30})
		cids := []storage.CID{sized(1000, 1), sized(1001, 2), sized(10, 3)}
		accounts := []string{"ann", "bob"}
		asked := func(now int64) string {
			s := ""
			for _, cid := range cids {
				b, found, err := w.f.Blob(cid, now)
				s += fmt.Sprintln(b.CID == cid, b.ContentType, b.Uploaded, b.Expires, b.HasLiveUpload, b.Alive, b.Blocked, b.Condemned, found, err)
			}
			for _, id := range accounts {
				a, found, err := w.f.Account(id)
				s += fmt.Sprintln(a, found, err)
			}
			k, found, err := w.f.KeyByHash([32]byte{1})
			return s + fmt.Sprintln(k, found, err)
		}
		for range rapid.IntRange(1, 12).Draw(rt, "commands") {
			cid, account := rapid.SampledFrom(cids).Draw(rt, "cid"), rapid.SampledFrom(accounts).Draw(rt, "account")
			w.now += rapid.Int64Range(0, 20*dayMillis).Draw(rt, "wait")
			switch rapid.IntRange(0, 6).Draw(rt, "command") {
			case 0:
				w.do(Header{}, DeleteReference{Account: account, CID: cid})
			case 1:
				w.do(Header{}, BlockContent{CID: cid, Block: rapid.Bool().Draw(rt, "block"), Reason: "a test"})
			case 2:
				w.do(Header{}, Sweep{Limit: 100})
			case 3:
				w.do(Header{}, AddCounts{Uses: []KeyUse{{ID: "k1", Time: w.now}}})
			default:
				w.do(Header{}, w.upload(account, cid, 30*rapid.IntRange(1, 3).Draw(rt, "months")))
			}
			for range 4 {
				at := w.now + rapid.Int64Range(-40*dayMillis, 100*dayMillis).Draw(rt, "at")
				kept := asked(at)
				w.f.records.clear()
				if d := cmp.Diff(asked(at), kept); d != "" {
					rt.Fatalf("what is kept, against what is stored:\n%s", d)
				}
			}
		}
	})
}

// TestRestoreDropsWhatIsHot checks that a restore empties the cache, and drops the rows that a batch has passed on.
func TestRestoreDropsWhatIsHot(t *testing.T) {
	t.Parallel()
	rich, poor := newCluster(t), newCluster(t)
	rich.must(Deposit{Account: "ann", AmountCents: 500, Reference: "more"})
	poor.must(Deposit{Account: "ann", AmountCents: 100, Reference: "less"})
	if a := poor.account("ann"); a.BalanceCents != 1100 {
		t.Fatalf("balance %d, want 1100", a.BalanceCents)
	}
	if err := restore(poor.f, snapshotOf(t, rich.f)); err != nil {
		t.Fatal(err)
	}
	if a := poor.account("ann"); a.BalanceCents != 1500 {
		t.Errorf("balance %d after a restore, want 1500", a.BalanceCents)
	}
	poor.must(Deposit{Account: "ann", AmountCents: 1, Reference: "last", EntryID: "last"})
	if a := poor.account("ann"); a.BalanceCents != 1501 {
		t.Errorf("balance %d after a further deposit, want 1501", a.BalanceCents)
	}
}

// TestHotBuckets checks that a cached bucket, and a cached absence of its configuration, follow each change.
func TestHotBuckets(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	w.must(w.raise(LevelNewest))
	for _, c := range []struct {
		command Command
		want    string
	}{
		{CreateBucket{Name: "one", Account: "ann"}, "true false "},
		{UpdateBucket{Name: "one", Public: new(true)}, "true true "},
		{SetBucketText{Bucket: "one", Kind: TextCORS, Text: []byte("rules")}, "true true rules"},
		{SetBucketText{Bucket: "one", Kind: TextCORS}, "true true "},
		{DeleteBucket{Name: "one"}, "false false "},
	} {
		w.must(c.command)
		for range 2 { // the second read comes from the cache
			b, found, err := w.f.Bucket("one")
			text, textErr := w.f.BucketText(b, TextCORS)
			if got := fmt.Sprintf("%t %t %s", found, b.Public, text); got != c.want || err != nil || textErr != nil {
				t.Errorf("after %T: %q, want %q; %v, %v", c.command, got, c.want, err, textErr)
			}
		}
	}
}
