package content

import (
	"context"
	"errors"
	"io"
	"slices"
	"testing"

	"ringbin/node/internal/statetest"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/meta"
)

func TestLostContentIsNotCharged(t *testing.T) {
	t.Parallel()
	cid := blobOf(1)
	for name, row := range map[string]struct {
		renewDays int
		found     Unreadable
		due       int
		lost      bool
	}{
		"no node has it":            {30, Unreadable{cid: nil}, 1, true},
		"a node is silent":          {30, Unreadable{cid: {"owner"}}, 1, false},
		"readable":                  {30, Unreadable{}, 1, false},
		"without a renewal":         {0, Unreadable{cid: nil}, 0, true},
		"silent, without a renewal": {0, Unreadable{cid: {"owner"}}, 0, false},
	} {
		s := newService(t)
		s.findLost = func(context.Context, []storage.CID) (map[storage.CID][]storage.NodeID, error) { return row.found, nil }
		ref := upload(t, s, cid)
		statetest.MustRun(t, s.state, meta.SetRenewal{Account: "a", CID: cid, Days: row.renewDays})

		if _, _, err := s.Retention().Extend(t.Context(), ann, Extension{CID: cid, Days: 30}); (err != nil) != row.lost {
			t.Errorf("%s: extension: %v", name, err)
		}

		after, err := s.Retention().Upload(t.Context(), ann, cid)
		if err != nil || (after.Expires == ref.Expires) != row.lost || after.KeptWhileLost != (row.lost && row.renewDays == 0) {
			t.Errorf("%s: after the extension: %+v, %v", name, after, err)
		}

		got := &recorder{Log: s.state.Log}
		s.state.Log = got
		_, err = s.Retention().RenewDue(t.Context(), ref.Expires+31*state.DayMillis)
		if err != nil || len(got.renewal.EntryIDs) != row.due || slices.Contains(got.renewal.Lost, cid) != (row.lost && row.due > 0) {
			t.Errorf("%s: %+v, %v", name, got.renewal, err)
		}
	}
}

func TestRenewalChargesOnlyWhatItHasChecked(t *testing.T) {
	t.Parallel()
	for _, failure := range []error{nil, io.EOF} {
		s := newService(t)
		ref := upload(t, s, blobOf(1))
		statetest.MustRun(t, s.state, meta.SetRenewal{Account: "a", CID: ref.CID, Days: 30})

		got := &recorder{Log: s.state.Log}
		s.findLost = func(context.Context, []storage.CID) (map[storage.CID][]storage.NodeID, error) {
			if failure == nil { // the owner changes the renewal during the search
				statetest.MustRun(t, s.state, meta.SetRenewal{Account: "a", CID: ref.CID})
			}
			s.state.Log = got
			return nil, failure
		}

		_, err := s.Retention().RenewDue(t.Context(), ref.Expires+1)
		if !errors.Is(err, failure) || len(got.renewal.EntryIDs) != 0 {
			t.Errorf("a search with the error %v: %+v, %v", failure, got.renewal, err)
		}
	}
}
