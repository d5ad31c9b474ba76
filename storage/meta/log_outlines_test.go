package meta

import (
	"bytes"
	"testing"

	"ringbin/storage"
	"ringbin/storage/table"
)

func sealedHeader(scope string, k byte) Header {
	return Header{Idem: &Idempotency{Scope: scope, Key: [32]byte{k}, Fingerprint: [32]byte{7}, Sealed: []byte("sealed")}}
}

func TestSealedResultKeepsOnlyAnOutline(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	w.must(w.raise(Level8))
	const text = "a short secret"
	cmd := w.paste("theItsID", "ann", storage.SumCID([]byte(text)))
	w.mustAs(sealedHeader("ann", 1), cmd)

	w.poke(func(x *tx) {
		row, _ := table.Value(x, idempotencyRowKey("ann", [32]byte{1}))
		if bytes.Contains(row, []byte(cmd.ID)) || len(parseResult(row).Value) > 0 {
			t.Errorf("the record has the result: %q", row)
		}
	})
	stored, found, err := w.f.SealedResult("ann", [32]byte{1})
	if err != nil || !found {
		t.Fatal(found, err)
	}
	equal(t, "outline", stored.Outline, Outline{Created: cmd.Created, Expires: cmd.Expires})
	equal(t, "sealed", string(stored.Sealed), "sealed")

	w.must(DeletePaste{ID: cmd.ID})
	cmd.ID = "another1"
	if again := w.do(sealedHeader("ann", 1), cmd); again.Err != nil || !again.Replayed {
		t.Errorf("the replay: %+v", again)
	}
	equal(t, "pastes after the replay", len(w.pasteIDs("ann")), 0)
	w.sound(t)
}

func TestAnonymousResultsAreBounded(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	w.must(w.raise(Level8))
	w.must(SetSettings{Patch: SettingsPatch{AnonymousQuotaBytes: new(int64(0))}})
	cid := storage.SumCID([]byte("x"))
	addResults := func(n int64) { w.poke(func(x *tx) { x.adjustStoredResultCount(anonymous, n) }) }

	addResults(anonymousResultsMax - 1)
	w.mustAs(sealedHeader(anonymous, 1), w.paste("paste001", anonymous, cid))
	w.refused(sealedHeader(anonymous, 2), w.paste("paste002", anonymous, cid), storage.KindFull, "insufficient_storage")
	w.mustAs(sealedHeader(anonymous, 1), w.paste("paste002", anonymous, cid)) // a retry needs no room
	w.mustAs(sealedHeader("ann", 2), w.paste("paste003", "ann", cid))
	addResults(1 - anonymousResultsMax)
	w.sound(t)

	w.now += idemKept
	w.must(Tick{})
	w.poke(func(x *tx) { equal(t, "results after seven days", readAnonymousAccount(x).Free.Results, int64(0)) })
	w.sound(t)
}

func TestGoldenSealedResults(t *testing.T) {
	t.Parallel()
	h := sealedHeader("acc_1", 1)
	goldenRecord(t, "Header.Idem.Sealed", h)
	outline := Outline{Created: 1, Expires: 2, Revision: 3, Private: true, Version: 4, Deleted: 5, SchemaDoc: "doc"}
	goldenRecord(t, "storedResult.Outline", storedResult{Type: 40, Outline: &outline, Sealed: h.Idem.Sealed})

	command, err := EncodeCommand(h, DeleteLink{ID: "a"})
	if err != nil {
		t.Fatal(err)
	}
	if level, err := ValidateCommand(command); err != nil || level != Level8 {
		t.Errorf("a sealed key needs level %d: %v", level, err)
	}
}
