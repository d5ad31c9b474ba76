package content

import (
	"context"
	"io"
	"slices"
	"testing"

	"ringbin/node/internal/statetest"
	"ringbin/node/service/accounts"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/meta"
)

func TestUploadIsAffordable(t *testing.T) {
	t.Parallel()
	s := newService(t)
	held := upload(t, s, blobOf(1)).CID
	statetest.MustRun(t, s.state, meta.Deposit{EntryID: "b", Account: "b", AmountCents: 1, Reference: "b"})
	statetest.MustRun(t, s.state, meta.CreateAccount{ID: "poor", Email: "poor@example.com", Name: "P"})
	statetest.MustRun(t, s.state, meta.UpdateAccount{ID: "a", QuotaBytes: new(held.Size())})

	for name, row := range map[string]struct {
		account string
		cid     storage.CID
		costMax int64
		want    string
	}{
		"the exact balance and limit": {"b", blobOf(2), 1, ""},
		"above the limit":             {"b", blobOf(2), 0, "max_cost_exceeded"},
		"above the balance":           {"poor", blobOf(2), 1, "insufficient_balance"},
		"above the quota":             {"a", blobOf(2), 1, "insufficient_storage"},
		"already paid":                {"a", held, 0, ""},
		"paid by another account":     {"b", held, 0, "max_cost_exceeded"},
	} {
		u := Upload{CID: &row.cid, ContentLength: -1, Days: 30, CostMax: &row.costMax}
		in, err := s.Begin(t.Context(), accounts.Caller{Account: row.account}, u)
		statetest.ExpectCode(t, name, err, row.want)
		if err == nil {
			in.Close()
		}
	}

	unlimited := Incoming{s: s, caller: ann}
	statetest.ExpectCode(t, "no limit", unlimited.checkCost(t.Context(), held, 60, nil), "")

	late := Incoming{s: s, caller: ann, u: Upload{CostMax: new(int64)}, stored: &storedContent{CID: held}}
	statetest.ExpectCode(t, "days that follow the body", statetest.ErrorOf3(late.Commit(t.Context(), 60, "")), "max_cost_exceeded")
}

func TestExtensionKeepsItsConditions(t *testing.T) {
	t.Parallel()
	s := newService(t)
	r := s.Retention()
	for i, row := range []struct {
		costMax, expiryOffset int64
		want                  string
	}{
		{1, 0, ""},
		{0, 0, "max_cost_exceeded"},
		{1, 1000, "expiry_changed"},
	} {
		ref := upload(t, s, blobOf(byte(i)))
		e := Extension{CID: ref.CID, Days: 30, CostMax: &row.costMax, IfExpires: ref.Expires + row.expiryOffset}
		statetest.ExpectCode(t, "extend", statetest.ErrorOf3(r.Extend(t.Context(), ann, e)), row.want)
	}
}

func TestRetentionDays(t *testing.T) {
	t.Parallel()
	for days, want := range map[int]bool{30: true, 36_480: true, -30: false, 0: false, 31: false, 36_510: false} {
		if err := checkRetentionDays("test", days); (err == nil) != want {
			t.Errorf("%d days: %v", days, err)
		}
	}
}

func TestReservationsShareTheQuota(t *testing.T) {
	t.Parallel()
	s := newService(t)
	statetest.MustRun(t, s.state, meta.UpdateAccount{ID: "a", QuotaBytes: new(int64(10_000))})
	claim := Claim{Account: "a"}
	release, err := s.reserveQuota(t.Context(), claim, 6000)
	if err != nil {
		t.Fatal(err)
	}

	statetest.ExpectCode(t, "more than the rest", statetest.ErrorOf(s.reserveQuota(t.Context(), claim, 4001)), "insufficient_storage")
	statetest.ExpectCode(t, "the rest", s.CheckLimits(t.Context(), claim, 4000), "")
	release()
	statetest.ExpectCode(t, "after the release", s.CheckLimits(t.Context(), claim, 10_000), "")
}

// recorder is a log that applies nothing.
type recorder struct {
	state.Log

	condemned []storage.CID
	renewal   meta.RenewDue
}

func (l *recorder) Propose(_ context.Context, _ meta.Header, c meta.Command) (meta.Result, error) {
	switch c := c.(type) {
	case meta.CondemnEarly:
		l.condemned = append(l.condemned, c.CIDs...)
	case meta.RenewDue:
		l.renewal = c
	}
	return meta.Result{Value: 0}, nil
}

// TestWhatIsErasedEarly has two deleted blobs, and a quota for one.
func TestWhatIsErasedEarly(t *testing.T) {
	t.Parallel()
	s := newService(t)
	older := upload(t, s, blobOf(1)).CID
	newer := upload(t, s, blobOf(2)).CID
	statetest.MustRun(t, s.state, meta.DeleteReference{Account: "a", CID: older})
	statetest.MustRun(t, s.state, meta.DeleteReference{Account: "a", CID: newer})
	statetest.MustRun(t, s.state, meta.UpdateAccount{ID: "a", QuotaBytes: new(older.Size())})
	const unused, read, inBackup = storage.BlobUnused, storage.BlobInRequest, storage.BlobInBackup

	for name, row := range map[string]struct {
		older, newer storage.BlobUse
		err          error
		canceled     bool
		want         []storage.CID
	}{
		"both unused":              {unused, unused, nil, false, []storage.CID{older, newer}},
		"one is read":              {read, unused, nil, false, []storage.CID{newer}},
		"one is in a backup":       {inBackup, unused, nil, false, []storage.CID{newer}},
		"both are read":            {read, read, nil, false, []storage.CID{older}},
		"a backup outranks a read": {inBackup, read, nil, false, []storage.CID{newer}},
		"the search fails":         {unused, unused, io.EOF, false, nil},
		"the search is canceled":   {unused, unused, nil, true, nil},
	} {
		ctx, cancel := context.WithCancel(t.Context())
		got := &recorder{}
		l := QuotaLog{Log: got, Applied: s.state.Applied}
		l.Uses = func(context.Context, []storage.CID) ([]storage.BlobUse, error) {
			if row.canceled {
				cancel()
			}
			return []storage.BlobUse{row.older, row.newer}, row.err
		}

		err := l.makeRoom(ctx, "a")
		cancel()
		if !slices.Equal(got.condemned, row.want) || (err == nil) != (row.want != nil) {
			t.Errorf("%s: %v, %v; want %v", name, got.condemned, err, row.want)
		}
	}

	spared := sparedBlobs{tally: &meta.DeletedTally{}}
	page, err := s.state.Applied.ExcessDeleted("a", new(meta.DeletedCursor))
	if err != nil {
		t.Fatal(err)
	}
	page[0].TakenDown = true
	if got := spared.addUsed(page, []storage.BlobUse{unused, unused}); !slices.Equal(got, []storage.CID{newer}) {
		t.Errorf("with the evidence of a takedown: %v", got)
	}
}

func TestDownloadKeepsAllItsPartsInUse(t *testing.T) {
	t.Parallel()
	s := &Service{}
	cids := []storage.CID{storage.SumCID([]byte("x")), blobOf(1), blobOf(2)}
	downloads := []*Content{s.OpenParts(t.Context(), cids[:2], ""), s.OpenParts(t.Context(), cids[:2], "")}
	for _, c := range downloads {
		statetest.ExpectCode(t, "open", c.Prepare(), "")
	}

	for i, want := range [][]bool{{true, true, false}, {false, false, false}} {
		statetest.ExpectCode(t, "close", downloads[i].Close(), "")
		if got := s.InUse(cids); !slices.Equal(got, want) {
			t.Errorf("after %d of 2 downloads: %v", i+1, got)
		}
	}
}
