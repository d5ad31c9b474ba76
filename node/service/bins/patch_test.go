package bins

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"ringbin/node/internal/statetest"
	"ringbin/node/service/accounts"
	"ringbin/storage/meta"
)

func TestPatchNeedsTheRightToRead(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	reads, updates := r.accessKey(t, meta.ScopeRead), r.accessKey(t, meta.ScopeUpdate)
	for name, row := range map[string]struct {
		c               accounts.Caller
		private, hidden bool
		want            string
	}{
		"a key that reads":        {reads, true, true, ""},
		"a key that only updates": {updates, true, false, "not_authorized"},
		"the same, public":        {updates, false, false, ""},
		"the same, hidden":        {updates, false, true, "bin_not_found"},
		"a stranger":              {r.stranger, true, false, "not_authorized"},
		"anonymous":               {accounts.Caller{}, true, false, "key_needed"},
		"anonymous, hidden":       {accounts.Caller{}, false, true, "bin_not_found"},
	} {
		b, err := r.CreateBin(t.Context(), r.owner, NewBin{Record: []byte(`{"a":1}`)})
		if err != nil {
			t.Fatal(err)
		}
		if row.hidden {
			v, _, _ := r.state.Applied.BinVersion(b.ID, meta.Latest)
			statetest.Hide(t, r.state, v.Item())
		}
		statetest.MustRun(t, r.state, meta.SetBinPrivacy{ID: b.ID, Private: row.private})

		p := r.BeginPatch(t.Context(), row.c, b.ID, nil)
		statetest.ExpectCode(t, name, statetest.ErrorOf(p.Base(t.Context())), row.want)
		p.Close()
	}
}

func TestPatchOverwritesNoOtherWrite(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	ctx := t.Context()
	b, err := r.CreateBin(ctx, r.owner, NewBin{Record: []byte("[1]")})
	if err != nil {
		t.Fatal(err)
	}
	p := r.BeginPatch(ctx, r.owner, b.ID, &IfMatch{Revisions: []uint64{b.Revision}})
	defer p.Close()
	base, err := p.Base(ctx)
	if err != nil {
		t.Fatal(err)
	}

	statetest.ExpectCode(t, "the other write", statetest.ErrorOf(r.UpdateBin(ctx, r.owner, b.ID, BinUpdate{Record: []byte("[2]")})), "")
	if _, err := p.Commit(ctx, base, BinUpdate{Record: []byte("[3]")}); !errors.Is(err, ErrBaseChanged) {
		t.Errorf("a patch of an outdated record: %v", err)
	}
	statetest.ExpectCode(t, "the client's condition", statetest.ErrorOf(p.Base(ctx)), "revision_mismatch")
}

func TestTurnsKeepTheirOrderAndExpire(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var all turns
		began := time.Now()
		abandoned := all.await(t.Context(), "a")
		all.end("b", all.await(t.Context(), "b"))
		second, third := all.enqueue("a"), all.enqueue("a")

		impatient, cancel := context.WithTimeout(t.Context(), turnMax/2)
		defer cancel()
		if ticket := all.await(impatient, "a"); ticket != 0 {
			t.Errorf("turn %d has begun beside another", ticket)
		}

		<-second.begun
		all.end("a", abandoned)
		if waited := time.Since(began); waited != turnMax || third.expiry != nil {
			t.Errorf("the second turn began after %v; the third has begun: %t", waited, third.expiry != nil)
		}
		all.end("a", second.ticket)
		<-third.begun
		all.end("a", third.ticket)
		if len(all.queues) != 0 || time.Since(began) != turnMax {
			t.Errorf("the queues %v are left after %v", all.queues, time.Since(began))
		}
	})
}
