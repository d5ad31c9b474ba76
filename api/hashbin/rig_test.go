package hashbin_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/textproto"
	"slices"
	"strings"
	"testing"

	"ringbin/api/admin"
	"ringbin/api/hashbin"
	"ringbin/storage"
	"ringbin/testcluster/dialogue"
)

// dialect runs the dialogues of HashBin. $ACCOUNT is an account with a balance of
// $10.00, $KEY its API key, and $KEYID the id of the key. "error CODE DETAILS" stands
// for an error with any message. A failed upload must not change the balance, the
// history or the list of content.
var dialect = &dialogue.Dialect{
	Document: hashbin.OpenAPI, Supplement: admin.OpenAPI, Grows: true,
	Kinds: map[string]string{
		"id": `(?:user|key|txn)_[0-9A-Za-z]{1,59}`, "key": `hb_live_[0-9A-Za-z]{32}`, "token": `pw_[0-9A-Za-z]{43}`,
		"binid": `[0-9a-f]{24}`, "binkey": `\$2b\$10\$[./0-9A-Za-z]{53}`,
		"login": `login_[0-9A-Za-z_-]{43}`, "cookie": `[0-9A-Za-z]{43}`, "day": `\d{4}-\d\d-\d\d`,
		"minute": `60|5\d`, // seconds until the end of a minute that began a moment ago
	},
	Begin: func(t *testing.T, r *dialogue.Fixture, vars map[string]string) {
		t.Helper()
		vars["ACCOUNT"], vars["KEY"], vars["KEYID"] = account(t, r, "user@example.com", 1000)
	},
	Holdings: holdings,
	Shorthands: map[string]func(string, map[string]string) (string, error){
		"error": func(arg string, _ map[string]string) (string, error) {
			code, details, _ := strings.Cut(arg, " ")
			return fmt.Sprintf(`{"error":"<text>","code":%q,"details":%s}`, code, details), nil
		},
	},
	Rules:     rules,
	IsForeign: isForeign,
	IsUnknown: func(a dialogue.Response) bool { return code(a) == "endpoint_not_found" },
	IsContent: func(operation string, _ dialogue.Request, a dialogue.Response) bool {
		return a.Status < http.StatusBadRequest && (strings.HasSuffix(operation, "AtRoot") || operation == "getContent" || operation == "readItem")
	},
	Note: code,
}

// isForeign reports whether a request is for a page or an object, or makes a paste.
func isForeign(q dialogue.Request) bool {
	return slices.Contains([]string{"/login", "/dashboard/buckets", "/api_keys.php", "/report", "/p"}, q.Target) || strings.HasPrefix(q.Target, "/photos/")
}

// code returns the code of an error, and "" for other answers.
func code(a dialogue.Response) string {
	var e struct{ Code string }
	if a.Status < http.StatusBadRequest || json.Unmarshal(a.Body, &e) != nil {
		return ""
	}
	return e.Code
}

func newFixture(t *testing.T) *dialogue.Fixture {
	t.Helper()
	return dialect.NewFixture(t, nil)
}

// holdings returns the state that a failed upload must not change; "" for other
// requests.
func holdings(t *testing.T, r *dialogue.Fixture, q dialogue.Request, vars map[string]string) string {
	t.Helper()
	path, _, _ := strings.Cut(q.Target, "?")
	if q.Method != http.MethodPost || !strings.HasPrefix(path, "/api/content") {
		return ""
	}
	targets := []string{"/api/balance", "/api/balance/history?limit=100", "/api/content?limit=100"}
	if cid, err := storage.ParseCID(q.HeaderValue("X-Content-Hash")); err == nil {
		targets = append(targets, "/api/content/"+cid.String()+"/exists")
	}
	var b strings.Builder
	for _, target := range targets {
		a := r.Send(t, dialogue.Request{Method: http.MethodGet, Target: target, Header: []string{"Authorization: Bearer " + vars["KEY"]}})
		fmt.Fprintf(&b, "%s: %d %s\n", target, a.Status, a.Body)
	}
	return b.String()
}

// rules checks what all answers of HashBin have in common.
func rules(_ dialogue.Request, a dialogue.Response) error {
	h := a.Header
	if h.Get("Content-Type") == "application/json" && h.Get("ETag") == "" && h.Get("Cache-Control") != "no-store" {
		return fmt.Errorf("JSON that a cache may keep: %q", h.Get("Cache-Control"))
	}
	if a.Status == http.StatusUnauthorized && h.Get("WWW-Authenticate") != `Bearer realm="hashbin"` {
		return fmt.Errorf("WWW-Authenticate is %q", h.Get("WWW-Authenticate"))
	}
	if r := textproto.TrimString(h.Get("Retry-After")); a.Status >= http.StatusTooManyRequests && a.Status != http.StatusInternalServerError && (r == "" || r == "0") {
		return fmt.Errorf("%d without Retry-After", a.Status)
	}
	return nil
}

// account creates an account with an API key.
func account(t *testing.T, r *dialogue.Fixture, email string, cents int) (id, key, keyID string) {
	t.Helper()
	operator := r.Node.AdminToken()
	a := r.Call(t, http.MethodPost, "/api/admin/accounts", operator, fmt.Sprintf(`{"email":%q,"name":"John Doe","balance_cents":%d}`, email, cents))
	id = a.JSONMember(t, "id")
	k := r.Call(t, http.MethodPost, "/api/admin/accounts/"+id+"/apikeys", operator, `{"name":"Production API Key"}`)
	return id, k.JSONMember(t, "key"), k.JSONMember(t, "id")
}
