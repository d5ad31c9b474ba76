package state_test

import (
	"context"
	"encoding/hex"
	"fmt"
	"testing"

	"ringbin/node/internal/statetest"
	"ringbin/node/service/accounts"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/meta"
)

const someUUID = "1c0e7a52-93bd-4f66-8a41-d5b27e90c3f8"

// recordingLog keeps the keys of the commands that pass through it.
type recordingLog struct {
	state.Log

	keys []*meta.Idempotency
}

func (l *recordingLog) Propose(ctx context.Context, h meta.Header, c meta.Command) (meta.Result, error) {
	l.keys = append(l.keys, h.Idem)
	return l.Log.Propose(ctx, h, c)
}

type rig struct {
	*state.State

	t   *testing.T
	log *recordingLog
}

func newRig(t *testing.T, level meta.Level) rig {
	t.Helper()
	st, log := statetest.New(t)
	statetest.MustRun(t, st, meta.RaiseLevel{Level: level})
	r := rig{State: st, t: t, log: &recordingLog{Log: log}}
	st.Log = r.log
	return r
}

// paste creates an anonymous paste with the given id. It calls `before` between the lookup of the key and the command.
func (r rig) paste(credential, key, content, id string, before func()) (*state.Replay, error) {
	ctx, err := state.WithIdempotencyKey(r.t.Context(), accounts.Caller{}, credential, key)
	if err != nil {
		return nil, err
	}
	return r.Once(ctx, state.Request{Fields: []string{"paste"}, Content: []byte(content)}, func() error {
		if before != nil {
			before()
		}
		state.KeepDeleteKey(ctx, "deletes "+id)
		return r.RunCommandFor(ctx, accounts.Caller{}, meta.CreatePaste{ID: id, CID: storage.SumCID([]byte(content)), Created: r.Now()})
	})
}

func TestLoserOfARaceGetsTheWinnersResult(t *testing.T) {
	t.Parallel()
	r := newRig(t, meta.Level8)
	first, err := r.paste("", someUUID, "a", "loser001", func() {
		statetest.ExpectCode(t, "the winner", statetest.ErrorOf(r.paste("", someUUID, "a", "winner01", nil)), "")
	})
	if err != nil || first == nil || first.ID != "winner01" || first.DeleteKey != "deletes winner01" {
		t.Errorf("the loser gets %+v: %v", first, err)
	}
	if n := r.Applied.RecordCounts().Pastes; n != 1 {
		t.Errorf("%d pastes", n)
	}
	statetest.ExpectCode(t, "other content", statetest.ErrorOf(r.paste("", someUUID, "b", "another1", nil)), "idempotency_conflict")
}

func TestRevokedKeyGetsNoReplay(t *testing.T) {
	t.Parallel()
	r := newRig(t, meta.Level8)
	statetest.MustRun(t, r.State, meta.CreateAccount{ID: "a", Email: "a@example.com", Name: "A"})
	statetest.MustRun(t, r.State, meta.CreateKey{ID: "k", Account: "a", API: accounts.APIPaste69, Name: "k"})

	ann := accounts.Caller{Account: "a", Key: "k"} // as a node that lags still authenticates her
	ctx, err := state.WithIdempotencyKey(t.Context(), ann, "ann's key", "1")
	if err != nil {
		t.Fatal(err)
	}
	paste := func() error {
		return statetest.ErrorOf(r.Once(ctx, state.Request{}, func() error {
			return r.RunCommandFor(ctx, ann, meta.CreatePaste{ID: "paste001", Account: "a", CID: storage.SumCID([]byte("x")), Created: r.Now()})
		}))
	}
	statetest.ExpectCode(t, "the first request", paste(), "")
	statetest.ExpectCode(t, "its retry", paste(), "")

	statetest.MustRun(t, r.State, meta.RevokeKey{Account: "a", ID: "k"})
	statetest.ExpectCode(t, "a retry with the revoked key", paste(), "auth_revoked")
}

func TestAnonymousKeyMustBeRandom(t *testing.T) {
	t.Parallel()
	for key, want := range map[string]string{
		someUUID:                                 "",
		`"01946A2B-7C3D-7E4F-9A5B-6C7D8E9F0A1B"`: "",
		"job-" + someUUID:                        "",
		"1":                                      "invalid_header",
		"nightly-build-log-of-2027-01-06":        "invalid_header",
		"0cc175b9c0f14a6a831c399e26977266":       "invalid_header",
		"00000000-0000-0000-0000-000000000001":   "invalid_header",
		"2ed6657d-e927-568b-95e1-2665a8aea6a2":   "invalid_header", // version 5 is the hash of a name
	} {
		statetest.ExpectCode(t, key, statetest.ErrorOf(state.WithIdempotencyKey(t.Context(), accounts.Caller{}, "", key)), want)
	}
}

// What the log has of two equal requests differs by their credentials, which it lacks. So it confirms no guess.
func TestRecordDependsOnTheCredential(t *testing.T) {
	t.Parallel()
	r := newRig(t, meta.Level8)
	for i, credential := range []string{"ann's key", "bob's key"} {
		if first, err := r.paste(credential, "1", "1234", fmt.Sprint("paste00", i), nil); first != nil || err != nil {
			t.Fatalf("%s gets %+v: %v", credential, first, err)
		}
	}
	ann, bob := r.log.keys[0], r.log.keys[1]
	if ann.Key == bob.Key || ann.Fingerprint == bob.Fingerprint {
		t.Errorf("the records %+v and %+v have something in common", ann, bob)
	}

	const released = "7f0bf142f8dd62217a726c2fe07a87fd" // a retry must find its record after an upgrade
	if got := hex.EncodeToString(ann.Key[:8]) + hex.EncodeToString(ann.Fingerprint[:8]); got != released {
		t.Errorf("the derivation of keys has changed: %s", got)
	}
}

func TestKeyIsIgnoredDuringTheUpgrade(t *testing.T) {
	t.Parallel()
	r := newRig(t, meta.Level7)
	first, err := r.paste("", someUUID, "a", "paste001", nil)
	if first != nil || err != nil || r.log.keys[0] != nil || r.AppliesIdempotencyKeys() {
		t.Errorf("replay %+v, error %v, key %+v", first, err, r.log.keys[0])
	}
}
