package bins

import (
	"strings"
	"sync"
	"testing"

	"ringbin/node/internal/statetest"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// The rig has no replicas, so an attempt to store the record would panic.
func TestRefusedUpdateStoresNothing(t *testing.T) {
	t.Parallel()
	record := []byte(`"` + strings.Repeat("x", 3000) + `"`)
	noVersions := meta.SetSettings{Patch: meta.SettingsPatch{JSONBin: &meta.JSONBinPatch{Versioning: new(false)}}}
	for code, row := range map[string]struct {
		before    meta.Command
		update    BinUpdate
		anonymous bool
	}{
		"revision_mismatch":    {meta.Tick{}, BinUpdate{IfMatch: &IfMatch{Revisions: []uint64{7}}}, false},
		"schema_changed":       {meta.Tick{}, BinUpdate{Schema: &SchemaUsed{Doc: "gone"}}, false},
		"versioning_off":       {noVersions, BinUpdate{Versioning: new(true)}, false},
		"content_blocked":      {meta.BlockContent{CID: storage.SumCID(record), Block: true}, BinUpdate{}, false},
		"insufficient_storage": {meta.UpdateAccount{ID: "a", QuotaBytes: new(int64(2048))}, BinUpdate{}, false},
		errcode.AccountDeleted: {meta.DeleteAccount{ID: "a"}, BinUpdate{}, true},
	} {
		r := newRig(t)
		b, err := r.CreateBin(t.Context(), r.owner, NewBin{Record: []byte("[1]")})
		if err != nil {
			t.Fatal(err)
		}
		statetest.MustRun(t, r.state, row.before)

		caller := r.owner
		if row.anonymous {
			caller = accounts.Caller{}
		}
		row.update.Record = record
		statetest.ExpectCode(t, code, statetest.ErrorOf(r.UpdateBin(t.Context(), caller, b.ID, row.update)), code)
	}
}

func TestOnlyAReplacingUpdateReleasesQuota(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	b, err := r.CreateBin(t.Context(), r.owner, NewBin{Record: []byte("[1]"), Private: true})
	if err != nil {
		t.Fatal(err)
	}
	for _, versioned := range []bool{false, true} {
		replaces, err := r.checkUpdate(t.Context(), meta.UpdateBin{ID: b.ID, CID: storage.SumCID([]byte("[2]")), Versioning: &versioned})
		if err != nil || (replaces == nil) != versioned {
			t.Errorf("an update with versioning %t releases %v: %v", versioned, replaces, err)
		}
	}
}

func TestRacingUpdatesProposeOnce(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	b, err := r.CreateBin(t.Context(), r.owner, NewBin{Record: []byte("[1]")})
	if err != nil {
		t.Fatal(err)
	}
	before := r.state.Applied.AppliedIndex()

	var writers sync.WaitGroup
	for range 16 {
		writers.Go(func() {
			_, _ = r.UpdateBin(t.Context(), r.owner, b.ID, BinUpdate{Record: []byte("[2]"), IfMatch: &IfMatch{Revisions: []uint64{b.Revision}}})
		})
	}
	writers.Wait()
	if entries := r.state.Applied.AppliedIndex() - before; entries != 1 || len(r.localTurns.queues) != 0 {
		t.Errorf("%d log entries, and %d turns that have not ended", entries, len(r.localTurns.queues))
	}
}
