package paste69

import (
	"encoding/json"
	"testing"
	"time"

	"ringbin/storage"
	"ringbin/storage/meta"
)

func encode(t *testing.T, v any) string {
	t.Helper()
	b, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

var made = time.Date(2024, 3, 20, 15, 30, 0, 999_000_000, time.UTC).UnixMilli()

// Members have the contract's order, in data and flat.
func TestUnionOfPaste(t *testing.T) {
	t.Parallel()
	p := meta.Paste{
		ID: "abc12345", Filename: "example.txt", Extension: "txt", MediaType: "text/plain", CID: storage.SumCID([]byte("1234")), Created: made,
		Expires: made + 24*time.Hour.Milliseconds(),
	}
	const rest = `"id":"abc12345","filename":"example.txt","size":4,"mime_type":"text/plain",` +
		`"created_at":"2024-03-20T15:30:00Z","expires_at":"2024-03-21T15:30:00Z","private":false,`
	relative := `{` + rest + `"url":"/abc12345.txt","raw_url":"/raw/abc12345.txt","download_url":"/download/abc12345.txt"}`
	absolute := `{` + rest + `"url":"https://H/abc12345.txt","raw_url":"https://H/raw/abc12345.txt","download_url":"https://H/download/abc12345.txt"}`
	for _, tt := range []struct {
		alias bool
		data  string
	}{{false, relative}, {true, absolute}} {
		u := &responseBuilder{base: "https://H", absolute: tt.alias}
		addOwnedPasteFields(u, p)
		if data, flat := encode(t, u.data), encode(t, u.flat); data != tt.data || flat != absolute {
			t.Errorf("alias %t:\ndata %s\nflat %s", tt.alias, data, flat)
		}
	}
	u := &responseBuilder{base: "https://H"}
	p.Extension, p.Account, p.Expires = "", "user_1", 0
	addOwnedPasteFields(u, p)
	want := `{"id":"abc12345","filename":"example.txt","size":4,"mime_type":"text/plain","created_at":"2024-03-20T15:30:00Z","expires_at":null,` +
		`"private":false,"url":"/abc12345","raw_url":"/raw/abc12345","download_url":"/download/abc12345","delete_url":"/delete/abc12345"}`
	if data := encode(t, u.data); data != want {
		t.Errorf("without an end and an extension: %s", data)
	}
}

func TestUnionOfLink(t *testing.T) {
	t.Parallel()
	u := &responseBuilder{base: "https://H"}
	addLinkFields(u, meta.Link{ID: "abc123", Destination: "https://example.com", Title: "T", Created: made, Clicks: 9, LastClick: made}, "KEY")
	if got, want := encode(t, u.data), `{"id":"abc123","url":"https://example.com","original_url":"https://example.com","short_url":"/u/abc123","title":"T",`+
		`"clicks":9,"last_click":"2024-03-20T15:30:00Z","created_at":"2024-03-20T15:30:00Z","expires_at":null,"stats_url":"/u/abc123/stats",`+
		`"delete_url":"/delete/abc123/KEY"}`; got != want {
		t.Errorf("data %s", got)
	}
	if got, want := encode(t, u.flat), `{"id":"abc123","url":"https://H/u/abc123","original_url":"https://example.com","short_url":"https://H/u/abc123","title":"T",`+
		`"clicks":9,"last_click":"2024-03-20T15:30:00Z","created_at":"2024-03-20T15:30:00Z","expires_at":null,"stats_url":"https://H/u/abc123/stats",`+
		`"delete_url":"https://H/delete/abc123/KEY"}`; got != want {
		t.Errorf("flat %s", got)
	}
}

func TestTopNames(t *testing.T) {
	t.Parallel()
	days := []meta.LinkDay{
		{Referrers: map[string]int64{"": 100, "b": 2, "a": 1}},
		{Referrers: map[string]int64{"a": 1, "c": 9}},
	}
	for name := range 20 {
		days[0].Referrers[string(rune('k'+name))] = 1
	}
	got := encode(t, countsToObject(rankTop(days, func(d meta.LinkDay) map[string]int64 { return d.Referrers })))
	if want := `{"c":9,"a":2,"b":2,"k":1,"l":1,"m":1,"n":1,"o":1,"p":1,"q":1}`; got != want {
		t.Errorf("%s, want %s", got, want)
	}
	if got := encode(t, countsToObject(nil)); got != "{}" {
		t.Errorf("nothing is %s", got)
	}
}
