package api

import (
	"net/http"
	"net/url"
	"strings"
	"testing"

	"ringbin/node/service/accounts"
	"ringbin/storage/meta"
)

func TestAddressesAsMailProgramsCopyThem(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	ann := d.login("hashbin")
	admin := func(method, path, body string, status int, part string) {
		t.Helper()
		a := request(t, method, d.base+"/api/admin"+path, body, "X-Admin-Token", d.n.AdminToken())
		if a.status != status || !strings.Contains(a.body, part) {
			t.Errorf("%s %s: %d %s, want %d with %q", method, path, a.status, a.body, status, part)
		}
	}

	bob := d.operator("/api/admin/accounts", `{"email":"\"Ray, Bob\" <bob@example.com>","name":"Bob"}`)["id"]
	admin(http.MethodGet, "/accounts/bob@example.com", "", http.StatusOK, bob)
	for _, copied := range []string{
		"mailto:bob@example.com", "<bob@example.com>;", "[bob@example.com]", "'bob@example.com'.", "bob@example.com\u200b",
		"Ray, Bob <bob@example.com<mailto:bob@example.com>>", "**[bob@example.com](mailto:bob@example.com)**",
	} {
		admin(http.MethodPost, "/accounts", `{"email":"`+copied+`","name":"Bob"}`, http.StatusConflict, "email_taken")
		admin(http.MethodGet, "/accounts/"+url.PathEscape(copied), "", http.StatusOK, bob)
	}
	for _, unreadable := range []string{"ann lee@example.com", "<lee@example.com", "lee@example,com"} {
		admin(http.MethodPost, "/accounts", `{"email":"`+unreadable+`","name":"Ann"}`, http.StatusBadRequest, "in brackets after a name")
	}
	admin(http.MethodPatch, "/accounts/"+bob, `{"email":"Bob <ray@example.com>"}`, http.StatusOK, `"email":"ray@example.com"`)
	admin(http.MethodGet, "/accounts/"+url.PathEscape("Bob Ray <ray@example.com>"), "", http.StatusOK, bob)
	admin(http.MethodGet, "/accounts?email="+url.QueryEscape(" mailto:ray@example.com"), "", http.StatusOK, bob)
	admin(http.MethodGet, "/accounts/"+url.PathEscape("ann@example.com <ray@example.com>"), "", http.StatusBadRequest, "names both")

	d.post("/dashboard/buckets", "do=create&name=team", ann)
	admin(http.MethodPatch, "/buckets/team/members", `{"read":["\"Ray, Bob\" <ray@example.com>"]}`, http.StatusOK, bob)
	admin(http.MethodPatch, "/buckets/team/members", `{"remove":["ray@example.com (Bob)"]}`, http.StatusOK, "")
	form := url.Values{"do": {"add"}, "role": {"read"}, "who": {`"Ray, Bob" <ray@example.com>;`}}
	d.post("/dashboard/buckets/team/settings", form.Encode(), ann)
	admin(http.MethodGet, "/buckets/team/members", "", http.StatusOK, bob)

	admin(http.MethodPatch, "/settings", `{"contact":"Help <help@example.com>","paste69":{"keys_mode":"open"}}`, http.StatusOK, `"contact":"help@example.com"`)
	key := request(t, http.MethodPost, d.base+"/keys/request", `{"email":"Kate <kate@example.com>"}`, "Content-Type", "application/json")
	if !strings.Contains(key.body, `"email":"kate@example.com"`) {
		t.Errorf("a request for a key: %d %s", key.status, key.body)
	}
	key = request(t, http.MethodPost, d.base+"/keys/request", `{"email":"a@example.com; b@example.com"}`, "Content-Type", "application/json")
	if key.status != http.StatusBadRequest || !strings.Contains(key.body, "names both") {
		t.Errorf("a request for two addresses: %d %s", key.status, key.body)
	}

	service, operator := d.n.Service().Accounts, accounts.Caller{Operator: true}
	if err := service.CreateGroup(t.Context(), operator, meta.Group{Name: "staff"}); err != nil {
		t.Fatal(err)
	}
	if err := service.ChangeGroup(t.Context(), operator, "staff", []string{"Bob <ray@example.com>"}, nil); err != nil {
		t.Error(err)
	}
}
