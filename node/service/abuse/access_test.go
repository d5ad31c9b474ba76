package abuse

import (
	"context"
	"net/netip"
	"strings"
	"testing"

	"ringbin/node/internal/accountstest"
	"ringbin/node/internal/statetest"
	"ringbin/node/service/accounts"
	"ringbin/node/service/limits"
	"ringbin/node/service/objects"
	"ringbin/storage"
	"ringbin/storage/meta"
)

func TestVisibleToReporters(t *testing.T) {
	t.Parallel()
	object := meta.ObjectItem("one", "k", "")
	paste := meta.Item{Kind: meta.ItemPaste}
	for name, row := range map[string]struct {
		details meta.ItemDetails
		want    bool
	}{
		"public":            {meta.ItemDetails{Item: paste}, true},
		"private":           {meta.ItemDetails{Item: paste, Private: true}, false},
		"taken down":        {meta.ItemDetails{Item: paste, Blocked: true}, false},
		"private object":    {meta.ItemDetails{Item: object, Private: true}, true},
		"object taken down": {meta.ItemDetails{Item: object, Blocked: true}, false},
	} {
		if (target{ItemDetails: row.details}).isVisibleToReporters() != row.want {
			t.Errorf("%s: want %t", name, row.want)
		}
	}
}

func TestWhatALinkReaches(t *testing.T) {
	t.Parallel()
	_, st := accountstest.New(t)
	for id, private := range map[string]bool{"Public12": false, "Private1": true} {
		statetest.MustRun(t, st, meta.CreatePaste{
			ID: id, Account: "a", CID: storage.SumCID([]byte(id)), Filename: "f", Extension: "txt", MediaType: "text/plain",
			Private: private, Created: st.Now(),
		})
	}
	statetest.MustRun(t, st, meta.CreateBucket{Name: "one", Account: "a"})
	statetest.MustRun(t, st, meta.PutObject{Bucket: "one", Key: "k", CID: storage.SumCID([]byte("x")), ETag: strings.Repeat("0", 32)})
	object := []objects.Name{{Bucket: "one", Key: "k"}}

	for name, row := range map[string]struct {
		names             Names
		visitor, operator string
	}{
		"public":        {NamesOfID("Public12"), "", ""},
		"private":       {NamesOfID("Private1"), "not_found", ""},
		"ambiguous":     {NamesOfID("Public12").With(NamesOfID("Private1")), "", "invalid_parameter"},
		"presigned":     {Names{Objects: object, Readable: object}, "", ""},
		"not presigned": {Names{Objects: object}, "not_found", ""},
	} {
		s := New(Options{State: st, Limits: limits.New(st, nil, nil), ReporterKey: func() ([]byte, error) { return []byte("key"), nil }})
		s.SetLinkReader(func(context.Context, string) Names { return row.names })

		_, err := s.Report(t.Context(), netip.MustParseAddr("192.0.2.1"), NewReport{Reason: "spam"})
		statetest.ExpectCode(t, name+", for a visitor", err, row.visitor)
		statetest.ExpectCode(t, name+", for the operator", statetest.ErrorOf(s.resolveLink(t.Context(), "test", "", true)), row.operator)
	}
}

func TestOnlyTheOperatorDecides(t *testing.T) {
	t.Parallel()
	s := New(Options{})
	c := accounts.Caller{Account: "a", Scopes: accounts.TokenScopesOf([]string{meta.TokenAdmin})}
	for name, err := range map[string]error{
		"Block":            statetest.ErrorOf(s.Block(t.Context(), c, "link", true, "spam")),
		"Dismiss":          statetest.ErrorOf(s.Dismiss(t.Context(), c, "link", "")),
		"AllowDestination": statetest.ErrorOf(s.AllowDestination(t.Context(), c, "https://example.org/", "")),
		"Describe":         statetest.ErrorOf(s.Describe(t.Context(), c, "link")),
		"ReadReported":     statetest.ErrorOf(s.ReadReported(t.Context(), c, "link", 1)),
		"RecentTakedowns":  statetest.ErrorOf3(s.RecentTakedowns(t.Context(), c, 1, "")),
		"Reports":          statetest.ErrorOf(s.Reports(t.Context(), c, 1, "")),
		"ReportsOf":        statetest.ErrorOf(s.ReportsOf(t.Context(), c, "link")),
	} {
		statetest.ExpectCode(t, name, err, "auth_invalid")
	}
}
