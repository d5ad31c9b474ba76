package transfer

import (
	"testing"

	"ringbin/node/internal/accountstest"
	"ringbin/node/internal/statetest"
	"ringbin/node/service/accounts"
	"ringbin/node/service/content"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/meta"
)

func TestWhoExportsAnItem(t *testing.T) {
	t.Parallel()
	owners, st := accountstest.New(t)
	s := &Service{state: st, content: &content.Service{}}
	owner := accountstest.LogIn(t, owners, "a", accounts.APIHashBin)
	now := st.Now()
	for _, n := range []meta.CreateNote{
		{Hash: "Ordinary"},
		{Hash: "Burning1", Burn: true, Sealed: []byte("key")},
		{Hash: "Expired1", Expires: now + state.DayMillis},
	} {
		n.Code = n.Hash[:6]
		n.Account = "a"
		n.Language = "plaintext"
		n.Created = now
		n.CID = storage.SumCID([]byte("a text that fits into its CID"))
		statetest.MustRun(t, st, n)
	}
	st.Now = func() int64 { return now + state.DayMillis }

	for name, row := range map[string]struct {
		c        accounts.Caller
		id, want string
	}{
		"the owner":          {owner, "Ordinary", ""},
		"no full access":     {accounts.Caller{Account: "a"}, "Ordinary", "auth_invalid"},
		"no account":         {accounts.Caller{Operator: true}, "Ordinary", "auth_invalid"},
		"a stranger":         {accountstest.LogIn(t, owners, "b", accounts.APIHashBin), "Ordinary", "not_found"},
		"burn after reading": {owner, "Burning1", "not_found"},
		"expired":            {owner, "Expired1", "not_found"},
	} {
		statetest.ExpectCode(t, name, statetest.ErrorOf(s.Content(t.Context(), row.c, Note, row.id, 0)), row.want)
	}
	statetest.ExpectCode(t, "an import by a user", statetest.ErrorOf(s.Check(t.Context(), owner, "a", Item{})), "auth_invalid")
	if item, _, err := s.findItem("a", Note, "Burning1", 0); err != nil || item.CID != (storage.CID{}) {
		t.Errorf("a withheld item shows its CID: %+v, %v", item, err)
	}
}
