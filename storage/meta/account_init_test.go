package meta

import (
	"testing"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

// testInit returns a command with all fields set. Its ids end in a suffix, as each proposer draws its own.
func testInit(suffix string, fingerprint byte) InitCluster {
	account := "acc_" + suffix
	return InitCluster{
		Fingerprint: [32]byte{fingerprint},
		Account:     CreateAccount{ID: account, Email: "admin@localhost", Name: "admin", BalanceCents: 1, EntryID: "txn_" + suffix, Numbered: true},
		Key: &CreateKey{
			ID: "key_" + suffix, Account: account, API: "hashbin", Name: "init", Hash: [32]byte{1}, Days: 1, Scopes: []string{"read"}, RatePerMinute: 1,
		},
		S3Key: CreateS3Key{
			ID: "first", Account: account, Name: "init", Hash: [32]byte{2}, Sealed: []byte{1}, Scopes: []string{S3Read}, Days: 1,
			Buckets: []string{"files"}, Chosen: true, Reassign: true,
		},
		Buckets:  []string{"files", "photos"},
		Settings: SettingsPatch{PriceCentsPerGiB: new(int64(0))},
	}
}

// newEmptyCluster returns a cluster without accounts at a level.
func newEmptyCluster(t *testing.T, level Level) *world {
	t.Helper()
	w := newWorld(t)
	w.must(RaiseLevel{Level: level})
	w.must(Tick{}) // the first entry at a new level stores the clocks
	return w
}

func (w *world) initState() InitState {
	s, err := w.f.InitState()
	if err != nil {
		w.t.Fatalf("InitState: %v", err)
	}
	return s
}

func TestInitTakesEffectOnce(t *testing.T) {
	t.Parallel()
	w := newEmptyCluster(t, Level5)
	equal(t, "before", w.initState(), InitState{New: true})
	equal(t, "first", w.must(testInit("1", 7)), InitResult{Account: "acc_1"})
	equal(t, "after", w.initState(), InitState{Account: "acc_1", Fingerprint: [32]byte{7}})
	equal(t, "price", w.f.Settings().PriceCentsPerGiB, int64(0))

	w.must(SetSettings{Patch: SettingsPatch{PriceCentsPerGiB: new(int64(5))}})
	w.must(DeleteBucket{Name: "photos"})
	equal(t, "repetition", w.must(testInit("2", 7)), InitResult{Account: "acc_1", Repeated: true})
	w.refused(Header{}, testInit("3", 8), storage.KindConflict, errcode.AlreadyInitialized)
	counts := w.f.RecordCounts()
	equal(t, "accounts, keys, buckets", []int64{counts.Accounts, counts.Keys, counts.Buckets}, []int64{1, 2, 1})
	equal(t, "changed price", w.f.Settings().PriceCentsPerGiB, int64(5))
}

func TestRefusedInitChangesNothing(t *testing.T) {
	t.Parallel()
	newEmptyCluster(t, Level4).refused(Header{}, testInit("1", 7), storage.KindUnavailable, errcode.UpgradeUnfinished)

	w := newEmptyCluster(t, Level5)
	twice := testInit("1", 7)
	twice.Buckets = []string{"files", "files"} // the last step fails
	w.refused(Header{}, twice, storage.KindConflict, "bucket_owned")
	equal(t, "state", w.initState(), InitState{New: true})
	equal(t, "price", w.f.Settings().PriceCentsPerGiB, ReleasedSettings().PriceCentsPerGiB)

	w.must(CreateAccount{ID: "ann", Email: "ann@example.org"})
	equal(t, "state with an account", w.initState(), InitState{})
	w.refused(Header{}, testInit("1", 0), storage.KindConflict, errcode.AlreadyInitialized)
}

func TestClusterStaysInitializedWithoutAccounts(t *testing.T) {
	t.Parallel()
	for _, first := range []Command{testInit("1", 7), CreateAccount{ID: "acc_1", Email: "ann@example.org"}} {
		w := newEmptyCluster(t, Level5)
		w.must(first)
		w.must(DeleteAccount{ID: "acc_1"})
		w.wait(2 * dayMillis)
		w.sweep(sweepMax)
		equal(t, "accounts", w.f.RecordCounts().Accounts, int64(0))
		equal(t, "new", w.initState().New, false)
		w.refused(Header{}, testInit("2", 8), storage.KindConflict, errcode.AlreadyInitialized)
		if _, byInit := first.(InitCluster); byInit {
			equal(t, "repetition", w.must(testInit("3", 7)), InitResult{Account: "acc_1", Repeated: true})
			equal(t, "counts after it", []int64{w.f.RecordCounts().Accounts, w.f.RecordCounts().Buckets}, []int64{0, 0})
		}
	}
}

func TestGoldenInitRecords(t *testing.T) {
	t.Parallel()
	for name, v := range map[string]any{
		"InitResult": InitResult{Account: "acc_1", Repeated: true},
		"initRecord": initRecord{Account: "acc_1", Fingerprint: [32]byte{7}},
	} {
		b, err := table.Marshal(v)
		if err != nil {
			t.Fatal(err)
		}
		golden(t, "value-"+name, b)
	}
}
