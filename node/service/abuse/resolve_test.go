package abuse

import (
	"context"
	"testing"

	"ringbin/node/internal/accountstest"
	"ringbin/node/internal/statetest"
	"ringbin/storage"
	"ringbin/storage/meta"
)

func TestLinkPrefersAnExistingItem(t *testing.T) {
	t.Parallel()
	_, st := accountstest.New(t)
	paste := meta.Item{Kind: meta.ItemPaste, ID: "Public12"}
	statetest.MustRun(t, st, meta.CreatePaste{
		ID: paste.ID, Account: "a", CID: storage.SumCID([]byte("x")), Filename: "f", Extension: "txt", MediaType: "text/plain",
		Created: st.Now(),
	})
	absent := meta.Item{Kind: meta.ItemContent, ID: storage.SumCID(make([]byte, 1000)).String()}

	for name, row := range map[string]struct {
		items []meta.Item
		want  meta.Item
	}{
		"a paste":                    {[]meta.Item{paste}, paste},
		"content that is not stored": {[]meta.Item{absent}, absent},
		"both":                       {[]meta.Item{absent, paste}, paste},
	} {
		s := New(Options{State: st})
		s.SetLinkReader(func(context.Context, string) Names { return Names{Items: row.items} })
		if got, err := s.resolveLink(t.Context(), "test", "", true); err != nil || got.Item != row.want {
			t.Errorf("%s: %v, %v", name, got.Item, err)
		}
	}
}
