package pastes

import (
	"context"
	"crypto/sha256"
	"fmt"
	"testing"

	"ringbin/node/internal/accountstest"
	"ringbin/node/internal/statetest"
	"ringbin/node/service/accounts"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/meta"
)

func addPaste(t *testing.T, st *state.State, id, account string, private bool) {
	t.Helper()
	statetest.MustRun(t, st, meta.CreatePaste{
		ID: id, Account: account, CID: storage.SumCID([]byte("x")), Filename: "f", Extension: "txt", MediaType: "text/plain",
		Private: private, Created: st.Now(), DeleteKey: sha256.Sum256([]byte("right")),
	})
}

func addLink(t *testing.T, st *state.State, id string) {
	t.Helper()
	statetest.MustRun(t, st, meta.CreateLink{
		ID: id, Account: "a", Destination: "https://example.com/", Created: st.Now(), DeleteKey: sha256.Sum256([]byte("right")),
	})
}

func TestWhoChangesAndDeletes(t *testing.T) {
	t.Parallel()
	owners, st := accountstest.New(t)
	s := New(st, owners, nil, nil, nil)
	ctx := t.Context()
	hour := Expiry{Seconds: 3600}

	for i, row := range []struct {
		name      string
		c         accounts.Caller
		key, want string
	}{
		{"the owner", accounts.Caller{Account: "a"}, "", ""},
		{"the owner, wrong key", accounts.Caller{Account: "a"}, "wrong", ""},
		{"a read-only login", accountstest.LogIn(t, owners, "a", accounts.APIPasteWizard, meta.TokenRead), "", "scope_missing"},
		{"a stranger", accounts.Caller{Account: "b"}, "", "not_authorized"},
		{"the delete key", accounts.Caller{}, "right", ""},
		{"a wrong key", accounts.Caller{}, "wrong", "delete_key_invalid"},
		{"anonymous", accounts.Caller{}, "", "auth_missing"},
	} {
		paste := fmt.Sprint("Paste00", i)
		link := fmt.Sprint("Link0", i)
		addPaste(t, st, paste, "a", false)
		addLink(t, st, link)

		for op, err := range map[string]error{
			"SetPasteExpiry": statetest.ErrorOf(s.SetPasteExpiry(ctx, row.c, paste, row.key, hour)),
			"SetLinkExpiry":  statetest.ErrorOf(s.SetLinkExpiry(ctx, row.c, link, row.key, hour)),
			"UpdateLink":     statetest.ErrorOf(s.UpdateLink(ctx, row.c, link, row.key, nil, new("title"))),
			"DeletePaste":    s.DeletePaste(ctx, row.c, paste, row.key),
			"DeleteLink":     s.DeleteLink(ctx, row.c, link, row.key),
		} {
			statetest.ExpectCode(t, row.name+": "+op, err, row.want)
		}
	}

	ownerless := owned{deleteKey: sha256.Sum256(nil)}
	statetest.ExpectCode(t, "no owner and no key", ownerless.checkMayManage("test", accounts.Caller{}, "", accounts.Change), "auth_missing")
}

func TestWhoReads(t *testing.T) {
	t.Parallel()
	owners, st := accountstest.New(t)
	s := New(st, owners, nil, nil, nil)
	writes := accountstest.LogIn(t, owners, "a", accounts.APIPasteWizard, meta.TokenWrite)
	addPaste(t, st, "Public12", "a", false)
	addPaste(t, st, "Private1", "a", true)
	for id, account := range map[string]string{"Reported": "a", "NoOwner1": ""} {
		addPaste(t, st, id, account, false)
		statetest.Hide(t, st, meta.Item{Kind: meta.ItemPaste, ID: id})
	}

	for name, row := range map[string]struct {
		c        accounts.Caller
		id, want string
	}{
		"public":              {accounts.Caller{Account: "b"}, "Public12", ""},
		"private":             {accounts.Caller{Account: "b"}, "Private1", "not_found"},
		"reported":            {accounts.Caller{Account: "b"}, "Reported", "not_found"},
		"own, private":        {accounts.Caller{Account: "a"}, "Private1", ""},
		"own, reported":       {accounts.Caller{Account: "a"}, "Reported", ""},
		"own, no read scope":  {writes, "Private1", "not_found"},
		"anonymous, reported": {accounts.Caller{}, "NoOwner1", "not_found"},
	} {
		statetest.ExpectCode(t, name, statetest.ErrorOf(s.Paste(t.Context(), row.c, row.id)), row.want)
	}
	statetest.ExpectCode(t, "list the pastes", statetest.ErrorOf3(s.List(t.Context(), writes, ListOrder{})), "scope_missing")
	statetest.ExpectCode(t, "list the links", statetest.ErrorOf3(s.Links(t.Context(), writes, ListOrder{})), "scope_missing")

	addLink(t, st, "Link01")
	statetest.ExpectCode(t, "a link", statetest.ErrorOf(s.Link(t.Context(), "Link01")), "")
	statetest.ExpectCode(t, "its clicks", statetest.ErrorOf(s.LinkStats(t.Context(), writes, "Link01", 0, 1)), "scope_missing")
	statetest.Hide(t, st, meta.Item{Kind: meta.ItemLink, ID: "Link01"})
	statetest.ExpectCode(t, "a reported link", statetest.ErrorOf(s.Link(t.Context(), "Link01")), "not_found")

	st.AwaitWithdrawals = func(context.Context) error { return state.NoLeaderError("test", nil) }
	statetest.ExpectCode(t, "a node that may lack a deletion", statetest.ErrorOf(s.Paste(t.Context(), writes, "Public12")), "no_leader")
}

func TestWhoCreates(t *testing.T) {
	t.Parallel()
	owners, st := accountstest.New(t)
	s := New(st, owners, nil, nil, nil)
	reads := accountstest.LogIn(t, owners, "a", accounts.APIPasteWizard, meta.TokenRead)

	for name, row := range map[string]struct {
		c                         accounts.Caller
		anonymousUploads, private bool
		want                      string
	}{
		"anonymous":         {accounts.Caller{}, true, false, ""},
		"turned off":        {accounts.Caller{}, false, false, "anonymous_disabled"},
		"private":           {accounts.Caller{}, true, true, "private_needs_key"},
		"with a key":        {accounts.Caller{Account: "a"}, false, true, ""},
		"a read-only login": {reads, true, false, "scope_missing"},
	} {
		patch := meta.Paste69Patch{AnonymousUploads: &row.anonymousUploads}
		statetest.MustRun(t, st, meta.SetSettings{Patch: meta.SettingsPatch{Paste69: &patch}})
		statetest.ExpectCode(t, name, s.precheckPaste(row.c, Announcement{Private: row.private}), row.want)
	}
	statetest.ExpectCode(t, "Begin", statetest.ErrorOf(s.Begin(t.Context(), reads, Announcement{})), "scope_missing")
	statetest.ExpectCode(t, "CreateLink", statetest.ErrorOf3(s.CreateLink(t.Context(), reads, NewLink{})), "scope_missing")
}
