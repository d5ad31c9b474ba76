package notes

import (
	"testing"

	"ringbin/node/internal/accountstest"
	"ringbin/node/internal/statetest"
	"ringbin/node/service/accounts"
	"ringbin/node/service/lists"
	"ringbin/storage/meta"
)

func TestWhoReadsAndDeletesANote(t *testing.T) {
	t.Parallel()
	with := func(account, scope string) accounts.Caller {
		return accounts.Caller{Account: account, Scopes: accounts.TokenScopesOf([]string{scope})}
	}
	const public, private = meta.PrivacyPublic, meta.PrivacyPrivate
	stranger := with("b", meta.TokenRead)

	for name, row := range map[string]struct {
		c            accounts.Caller
		privacy      meta.Privacy
		reported     bool
		read, manage string
	}{
		"public":             {stranger, public, false, "", "not_owner"},
		"unlisted":           {stranger, meta.PrivacyUnlisted, false, "", "not_owner"},
		"private":            {stranger, private, false, "not_found", "not_found"},
		"reported":           {stranger, public, true, "not_found", "not_found"},
		"anonymous":          {accounts.Caller{}, public, false, "", "not_owner"},
		"own, private":       {ann(), private, false, "", ""},
		"own, reported":      {ann(), public, true, "", ""},
		"own, no read scope": {with("a", meta.TokenWrite), private, false, "not_found", ""},
		"an administrator":   {with("b", meta.TokenAdmin), private, false, "", ""},
	} {
		s, _ := bareService(t)
		statetest.MustRun(t, s.state, meta.CreateAccount{ID: "b", Email: "b@example.com", Name: "B"})
		n := s.testNote(t, "note0001", "x", func(c *meta.CreateNote) { c.Privacy = row.privacy })
		if row.reported {
			statetest.Hide(t, s.state, meta.Item{Kind: meta.ItemNote, ID: n.Hash})
		}

		reader := NoteReader{Caller: row.c}
		statetest.ExpectCode(t, name+": read", statetest.ErrorOf(s.CheckNote(t.Context(), reader, n.Hash)), row.read)
		statetest.ExpectCode(t, name+": by code", statetest.ErrorOf(s.NoteByCode(t.Context(), reader, n.Code)), row.read)
		statetest.ExpectCode(t, name+": manage", statetest.ErrorOf(s.findManagedNote(t.Context(), "test", row.c, n.Hash)), row.manage)
		statetest.ExpectCode(t, name+": delete", s.DeleteNote(t.Context(), row.c, n.Hash), row.manage)
	}
	if mayManage(accounts.Caller{}, meta.Note{}) {
		t.Error("an anonymous client manages a note without an account")
	}
}

func TestLoginNeedsItsScope(t *testing.T) {
	t.Parallel()
	s, _ := bareService(t)
	n := s.testNote(t, "note0001", "x", nil)
	reads := accountstest.LogIn(t, s.accounts, "a", accounts.APIPasteWizard, meta.TokenRead)
	writes := accountstest.LogIn(t, s.accounts, "a", accounts.APIPasteWizard, meta.TokenWrite)

	for name, err := range map[string]error{
		"create": statetest.ErrorOf(s.CreateNote(t.Context(), reads, NewNote{})),
		"edit":   statetest.ErrorOf(s.EditNote(t.Context(), reads, n.Hash, NoteEdit{})),
		"delete": s.DeleteNote(t.Context(), reads, n.Hash),
		"list":   statetest.ErrorOf3(s.List(t.Context(), writes, lists.Order{})),
	} {
		statetest.ExpectCode(t, name, err, "scope_missing")
	}
}
