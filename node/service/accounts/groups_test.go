package accounts

import (
	"context"
	"testing"

	"ringbin/storage"
	"ringbin/storage/meta"
)

func TestGroupsRefusesBeforeTheReadBarrier(t *testing.T) {
	t.Parallel()
	r, barriers := newRig(t, meta.LevelNewest), 0
	r.st.CatchUp = func(context.Context) error {
		barriers++
		return nil
	}
	if _, err := r.s.Groups(t.Context(), Caller{Account: r.account}); storage.KindOf(err) != storage.KindUnauthenticated || barriers != 0 {
		t.Fatalf("an account got %v after %d barriers", err, barriers)
	}
	if _, err := r.s.Groups(t.Context(), operator); err != nil || barriers != 1 {
		t.Errorf("the operator got %v after %d barriers", err, barriers)
	}
}
