package transfer

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"ringbin/node/service/transfer"
)

func TestPublishedVersionsOfPaste69(t *testing.T) {
	t.Parallel()
	const a, b, link = `{"id":"a","size":4}`, `{"id":"b","size":4}`, `{"id":"l","url":"https://example.com"}`
	both := []Count{{Kind: transfer.Paste, Copied: 2}, {Kind: transfer.Link, Copied: 1}}
	for name, c := range map[string]struct {
		routes map[string]string // by path and page
		ids    []string
		want   []Count
	}{
		"oldest": {want: both, routes: map[string]string{
			"/pastes1": `{"data":{"total":2,"items":[` + a + `,` + b + `]}}`, "/urls1": `{"data":{"total":1,"items":[` + link + `]}}`,
			"/raw/a": "text", "/raw/b": "text",
		}},
		"the total counts one page": {want: both, ids: []string{"a.txt"}, routes: map[string]string{
			"/api/pastes1": `{"total":1,"pastes":[` + a + `]}`, "/api/pastes2": `{"total":1,"pastes":[` + b + `]}`, "/api/pastes3": `{"total":0,"pastes":[]}`,
			"/api/urls1": `{"total":1,"shortlinks":[` + link + `]}`, "/a/raw": "text", "/b/raw": "text",
		}},
		"one list fails": {want: []Count{{Kind: transfer.Paste, LeftOut: 1}, both[1]}, routes: map[string]string{
			"/u/list1": `{"total":1,"shortlinks":[` + link + `]}`,
		}},
		"no list": {want: []Count{{Kind: transfer.Paste, Copied: 1, LeftOut: 1}}, ids: []string{"a", "a.txt", "gone"}, routes: map[string]string{
			"/p/a/raw": "text",
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := &service{respond: func(w http.ResponseWriter, r *http.Request, _ int) {
				text, found := c.routes[r.URL.Path+r.URL.Query().Get("page")]
				if !found {
					w.WriteHeader(http.StatusNotFound)
				}
				fmt.Fprint(w, text)
			}}
			report, err := s.fetch(t, Paste69, t.TempDir(), 0, c.ids...)
			wantCounts(t, report, err, c.want...)
		})
	}
}

func TestPaste69WithoutLists(t *testing.T) {
	t.Parallel()
	s := &service{respond: func(w http.ResponseWriter, _ *http.Request, _ int) { w.WriteHeader(http.StatusInternalServerError) }}
	if _, err := s.fetch(t, Paste69, t.TempDir(), 0); err == nil || !strings.Contains(err.Error(), "--ids") {
		t.Errorf("got %v, want a hint at --ids", err)
	}
}
