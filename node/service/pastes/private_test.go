package pastes

import (
	"context"
	"fmt"
	"testing"

	"ringbin/node/internal/statetest"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// TestPrivatePasteLooksLikeNone checks that strangers get the same answer for a private
// paste as for an unknown one, after the same number of questions to the leader.
func TestPrivatePasteLooksLikeNone(t *testing.T) {
	t.Parallel()
	st, _ := statetest.New(t)
	statetest.MustRun(t, st, meta.RaiseLevel{Level: meta.LevelNewest})
	s := New(st, nil, nil, nil, nil)
	statetest.MustRun(t, st, meta.CreateAccount{ID: "a", Email: "a@example.com", Name: "A"})
	for id, private := range map[string]bool{"Private1": true, "Public12": false} {
		statetest.MustRun(t, st, meta.CreatePaste{
			ID: id, Account: "a", CID: storage.SumCID([]byte("x")), Filename: "f", Extension: "txt", MediaType: "text/plain", UTF8: true,
			Private: private, Created: st.Now(),
		})
	}
	asked := 0
	catchUp := st.CatchUp
	st.CatchUp = func(ctx context.Context) error {
		asked++
		return catchUp(ctx)
	}
	for name, do := range map[string]func(c accounts.Caller, id string) error{
		"read": func(c accounts.Caller, id string) error {
			_, err := s.Paste(t.Context(), c, id)
			return err
		},
		"check a key": func(_ accounts.Caller, id string) error {
			_, err := s.CheckPasteKey(t.Context(), id, "wrong")
			return err
		},
		"change": func(c accounts.Caller, id string) error {
			_, err := s.SetPasteExpiry(t.Context(), c, id, "", Expiry{Never: true})
			return err
		},
		"delete": func(c accounts.Caller, id string) error { return s.DeletePaste(t.Context(), c, id, "") },
	} {
		for _, c := range []accounts.Caller{{}, {Account: "b"}} {
			answer := func(id string) string {
				asked = 0
				err := do(c, id)
				return fmt.Sprintf("%v after %d questions", err, asked)
			}
			unknown, private, public := answer("Unknown1"), answer("Private1"), answer("Public12")
			if private != unknown || public == unknown {
				t.Errorf("%s by %q: a private paste is %s, a public one %s, an unknown one %s", name, c.Account, private, public, unknown)
			}
		}
	}
	if _, err := s.Paste(t.Context(), accounts.Caller{Account: "a"}, "Private1"); err != nil {
		t.Errorf("the owner: %v", err)
	}
}
