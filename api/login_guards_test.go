package api

import (
	"net/http"
	"testing"
)

// An API has no check of the origin, so it takes a login cookie only for reading.
func TestLoginGuardsOfAPIs(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	cookie := d.login("paste69")
	for _, tt := range []struct {
		method, path, cookie string
		status               int
	}{
		{http.MethodGet, "/u/list", cookie, http.StatusOK},
		{http.MethodGet, "/u/list", "", http.StatusUnauthorized},
		{http.MethodPost, "/u", cookie, http.StatusUnauthorized},
	} {
		if a := d.send(tt.method, tt.path, "application/json", "", tt.cookie, "Accept", "application/json"); a.status != tt.status {
			t.Errorf("%+v: %d %s", tt, a.status, a.body)
		}
	}
}

func TestLoginGuardsOfTokenAdministration(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	operator := d.asOperator()
	for _, tt := range []struct {
		name, cookie, adminAPI string
		status                 int
	}{
		{"the operator", operator, "true", http.StatusOK},
		{"no login", "", "true", http.StatusFound},
		{"a token without the scope", d.login("writer"), "true", http.StatusForbidden},
		{"the operator without admin_api", operator, "false", http.StatusFound},
	} {
		d.set(`{"admin_api":` + tt.adminAPI + `}`)
		if a := d.get("/admin/api_tokens", tt.cookie); a.status != tt.status {
			t.Errorf("%s: %d", tt.name, a.status)
		}
	}
}

func TestMemberKeepsSharedFolder(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	b.put("shared/a", "x")
	b.put("plain/a", "x")
	b.fill(http.StatusSeeOther, b.page+"?folder=shared/", "do", "share")

	bob := b.operator("/api/admin/accounts", `{"email":"bob@example.com","name":"Bob"}`)["id"]
	b.keys["bob"] = b.operator("/api/admin/accounts/"+bob+"/apikeys", `{"name":"b"}`)["key"]
	b.fill(http.StatusSeeOther, b.page+"/settings", "do", "add", "who", "bob@example.com", "role", "write")

	member := b
	member.cookie = b.login("bob")
	member.fill(http.StatusSeeOther, b.page, "do", "drop", "pick", "plain/")
	member.fill(http.StatusConflict, b.page, "do", "drop", "pick", "shared/")
	b.has("shared/a", "x")
}
