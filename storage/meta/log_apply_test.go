package meta

import (
	"fmt"
	"testing"

	"github.com/hashicorp/raft"

	"ringbin/storage"
)

// TestRequestIDHasOneEffect checks I8: a repeated request has one effect and one
// answer. The repetition may come in another entry, in the same entry, or after a
// refusal.
func TestRequestIDHasOneEffect(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	cid := sized(gib, 1)
	h := Header{ID: RequestID{1, 2, 3}}
	up := w.upload("ann", cid, 30)
	first := w.do(h, up)
	w.now += 14 * minute
	before := w.content()
	again := w.do(h, up)
	equal(t, "again", again, first)
	equal(t, "content", w.content(), before)
	// Another command under the same id gets the result of the first.
	equal(t, "another command", w.do(h, Deposit{EntryID: "d", Account: "ann", AmountCents: 5, Reference: "d"}), first)
	equal(t, "content", w.content(), before)

	twice := Header{ID: RequestID{4}}
	b := w.encoded(&twice, Extend{Account: "ann", CID: cid, Days: 30, EntryID: "x"})
	if err := w.f.Apply(w.append(b, b)); err != nil {
		t.Fatal(err)
	}
	equal(t, "balance", w.account("ann").BalanceCents, int64(994))

	no := Header{ID: RequestID{5}}
	refusal := w.do(no, w.upload("bob", cid, 30))
	w.must(CreateAccount{ID: "bob", Email: "b", BalanceCents: 5, EntryID: "o"})
	equal(t, "refused again", w.do(no, w.upload("bob", cid, 30)), refusal)
	equal(t, "balance", w.account("bob").BalanceCents, int64(5))
}

func TestRequestIDIsForgotten(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	h := Header{ID: RequestID{7}, NotAfter: w.now + minute}
	c := Deposit{EntryID: "d", Account: "ann", AmountCents: 5, Reference: "d"}
	w.mustAs(h, c)
	w.now += requestKept - 1
	w.must(Tick{})
	if _, found := w.f.appliedResult(h.ID); !found {
		t.Error("forgotten too early")
	}
	w.now++
	w.must(Tick{})
	if _, found := w.f.appliedResult(h.ID); found {
		t.Error("not forgotten")
	}
	// By now the command itself comes too late.
	w.refused(h, c, storage.KindUnavailable, "too_late")
	for range 40 { // later entries drop all old answers
		w.now += requestKept
		w.must(Tick{})
	}
	n := 0
	for _, letter := range []byte{tableRequests, tableResults} {
		n += w.rows(letter)
	}
	equal(t, "records", n, 2) // those of the last Tick
}

// TestKeysOfOneMillisecondAreForgotten checks that no row is left behind when
// clients' keys of one millisecond arrive in any order, while week-old ones are
// being dropped. A node that opened its metadata later would drop such a row, and
// the states would differ.
func TestKeysOfOneMillisecondAreForgotten(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	for range 2 {
		for k := range byte(30) {
			w.mustAs(Header{Idem: &Idempotency{Scope: "all", Key: [32]byte{30 - k}}}, Tick{})
		}
		w.now += idemKept
	}
	for range 10 {
		w.must(Tick{})
	}
	for _, letter := range []byte{tableIdem, tableIdemAge} {
		equal(t, fmt.Sprintf("rows left in table 0x%02x", letter), w.rows(letter), 0)
	}
}

func TestNotAfter(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	w.now += 100
	w.mustAs(Header{NotAfter: w.now}, Tick{})
	w.refused(Header{NotAfter: w.now - 1}, CreateAccount{ID: "x", Email: "x"}, storage.KindUnavailable, "too_late")
	// A timestamp before FSM time does not move it back.
	w.now -= 50
	w.refused(Header{NotAfter: w.now}, CreateAccount{ID: "x", Email: "x"}, storage.KindUnavailable, "too_late")
	equal(t, "FSM time", w.f.Now(), testStart+100)
}

func TestIdempotencyKey(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	idem := func(scope string, fingerprint byte) Header {
		return Header{Idem: &Idempotency{Scope: scope, Key: [32]byte{1}, Fingerprint: [32]byte{fingerprint}}}
	}
	cid := sized(gib, 1)
	if _, _, found, err := w.f.IdempotentResult("ann", [32]byte{1}); found || err != nil {
		t.Error("found before it was used", err)
	}
	// A refusal is not stored: the client may try again under its key.
	w.refused(idem("ann", 1), w.upload("bob", cid, 30), storage.KindNotFound, "not_found")
	first := w.do(idem("ann", 1), w.upload("ann", cid, 30))
	w.now += minute

	replay := Header{ID: RequestID{9}, Idem: idem("ann", 1).Idem}
	before := w.content()
	again := w.do(replay, w.upload("ann", cid, 30))
	equal(t, "value", again.Value, first.Value)
	equal(t, "replayed", again.Replayed, true)
	equal(t, "first replayed", first.Replayed, false)
	equal(t, "content", w.content(), before)
	equal(t, "the replay's own id again", w.do(replay, w.upload("ann", cid, 30)), again)

	w.refused(idem("ann", 2), w.upload("ann", cid, 60), storage.KindMismatch, "idempotency_conflict")
	w.refused(idem("ann", 1), Extend{Account: "ann", CID: cid, Days: 1, EntryID: "x"}, storage.KindMismatch, "idempotency_conflict")
	fingerprint, res, found, err := w.f.IdempotentResult("ann", [32]byte{1})
	if err != nil || !found || fingerprint != [32]byte{1} || !res.Replayed {
		t.Errorf("%x, %+v, %t, %v", fingerprint, res, found, err)
	}
	equal(t, "value", res.Value, first.Value)
	w.mustAs(idem("operator", 2), Extend{Account: "ann", CID: cid, Days: 1, EntryID: "x"}) // another scope has keys of its own

	// The result is kept for seven days from the first success, not from its replay.
	w.now = testStart + idemKept - 1
	equal(t, "on the last day", w.do(idem("ann", 1), w.upload("ann", cid, 30)).Value, first.Value)
	w.now++
	w.must(Tick{})
	if _, _, found, err := w.f.IdempotentResult("ann", [32]byte{1}); found || err != nil {
		t.Error("not forgotten", err)
	}
	r := w.do(idem("ann", 3), w.upload("ann", cid, 60))
	if r.Err != nil || r.Replayed || r.Value == first.Value {
		t.Errorf("after seven days: %+v", r)
	}
	// Dropping the old record must not remove the new one.
	w.now += idemKept - 1
	for range 20 {
		w.must(Tick{})
	}
	if _, _, found, err := w.f.IdempotentResult("ann", [32]byte{1}); !found || err != nil {
		t.Error("the new record is gone", err)
	}
}

// TestIdempotencyKeyRunsOutUnswept checks that an expired answer is replaced even
// if no entry has dropped it yet.
func TestIdempotencyKeyRunsOutUnswept(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	h := Header{Idem: &Idempotency{Scope: "ann", Key: [32]byte{1}}}
	cid := sized(gib, 1)
	w.mustAs(h, w.upload("ann", cid, 30))
	w.now += idemKept // nothing was applied for seven days: the next entry still finds the record
	up := w.upload("ann", cid, 60)
	for i := range up.Receipts {
		up.Receipts[i].Time = w.now
	}
	h.ID = RequestID{}
	r := w.do(h, up)
	if r.Err != nil || r.Replayed {
		t.Errorf("%+v", r)
	}
	if _, _, found, err := w.f.IdempotentResult("ann", [32]byte{1}); !found || err != nil {
		t.Error("the new record is gone", err)
	}
}

// TestReplayNeedsALiveKey checks that a revoked key gets no stored result.
func TestReplayNeedsALiveKey(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	w.must(testKey("key", 1))
	h := Header{Actor: Actor{Account: "ann", Key: "key"}, Idem: &Idempotency{Scope: "ann", Key: [32]byte{1}}}
	w.mustAs(h, w.upload("ann", sized(10, 1), 30))
	w.must(RevokeKey{Account: "ann", ID: "key"})
	w.refused(h, w.upload("ann", sized(10, 1), 30), storage.KindUnauthenticated, "auth_revoked")
}

// TestReplayedEntries checks that entries in the state are not applied again, and
// that entries without commands only move the index.
func TestReplayedEntries(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	before, index := stateHash(t, w.f), w.f.AppliedIndex()
	w.f.ApplyBatch(w.log)
	equal(t, "state hash", stateHash(t, w.f), before)
	equal(t, "applied index", w.f.AppliedIndex(), index)
	w.f.ApplyBatch([]*raft.Log{{Index: index + 1, Term: 2, Type: raft.LogNoop}})
	equal(t, "state hash", stateHash(t, w.f), before)
	equal(t, "applied index", w.f.AppliedIndex(), index+1)
	if err := w.f.WaitApplied(t.Context(), index+1); err != nil {
		t.Error(err)
	}
}
