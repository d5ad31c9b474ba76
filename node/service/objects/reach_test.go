package objects

import (
	"context"
	"testing"

	"ringbin/node/internal/statetest"
	"ringbin/node/service/accounts"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// TestEnterReportsAnOutageToAMember loses the leader after the check for the owner, whose refusal must not hide that.
func TestEnterReportsAnOutageToAMember(t *testing.T) {
	t.Parallel()
	s, st, _ := newService(t)
	statetest.MustRun(t, st, meta.CreateAccount{ID: "b", Email: "b@example.com", Name: "B"})
	statetest.MustRun(t, st, meta.SetMembers{Bucket: "one", Members: []meta.Member{{Account: "b", Role: meta.Reader}}})
	k, _, err := s.accounts.CreateKey(t.Context(), accounts.Caller{Operator: true}, "b", accounts.NewKey{API: meta.APIS3, Name: "k"})
	if err != nil {
		t.Fatal(err)
	}
	member, _, err := s.accounts.Key(t.Context(), k.ID)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := s.Enter(t.Context(), member, "one"); err != nil {
		t.Fatal(err)
	}
	st.CatchUp = func(context.Context) error {
		st.CatchUp = func(context.Context) error { return state.NoLeaderError("test", nil) }
		return nil
	}
	if _, err := s.Enter(t.Context(), member, "one"); storage.KindOf(err) != storage.KindUnavailable {
		t.Errorf("without a leader, the member got %v", err)
	}
}
