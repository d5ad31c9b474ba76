package api

import (
	"encoding/json"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	"ringbin/node/service/abuse"
	"ringbin/testcluster/wait"
)

// The operator's first page says what waits for them and what happened. Names of users stay text.
func TestOperatorsMorning(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	var made struct{ Data struct{ URL string } }
	a := request(t, http.MethodPost, d.base+"/p", "package guard", "X-Filename", "<b>guard.go")
	if err := json.Unmarshal([]byte(a.body), &made); err != nil || made.Data.URL == "" {
		t.Fatalf("a paste: %d %s", a.status, a.body)
	}
	report := abuse.NewReport{Link: made.Data.URL, Reason: "not theirs"}
	if _, err := d.n.Service().Abuse.Report(t.Context(), netip.MustParseAddr("192.0.2.1"), report); err != nil {
		t.Fatal(err)
	}
	cookie := d.asOperator()
	// shows waits until a page has all texts.
	shows := func(path string, texts ...string) {
		t.Helper()
		wait.Until(t, 30*time.Second, path, func() string {
			a := d.get(path, cookie)
			for _, text := range texts {
				if !strings.Contains(a.body, text) {
					return "no " + text + " in " + a.body
				}
			}
			return ""
		})
	}
	reported := "&lt;b&gt;guard.go was reported as abuse"
	shows("/admin", "<title>(", "1 reported item is waiting for your decision", `href="/admin/takedowns">Review</a>`, `Reports <span class="chip warn">1</span>`, reported, "The operator logged in")

	if a := d.post("/admin/takedowns", "do=block&reason=reported&link="+made.Data.URL, cookie); a.status != http.StatusSeeOther {
		t.Fatalf("a takedown: %d %s", a.status, a.body)
	}
	shows("/admin/takedowns", "No open reports", "&lt;b&gt;guard.go <span class=\"chip bad\">taken down</span>", ">Undo</button>")
	shows("/admin/activity", reported, "&lt;b&gt;guard.go was taken down")
	shows("/admin", "was taken down")
	if a := d.get("/admin", cookie); strings.Contains(a.body, `href="/admin/takedowns">Review</a>`) {
		t.Errorf("the report still waits: %s", a.body)
	}
	if a := d.get("/admin/activity?cursor=x", cookie); a.status != http.StatusBadRequest {
		t.Errorf("a wrong cursor: %d", a.status)
	}
}
