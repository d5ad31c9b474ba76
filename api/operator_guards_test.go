package api

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"ringbin/node"
)

func TestAdminTokenTerms(t *testing.T) {
	t.Parallel()
	d := newDesk(t, func(c *node.Config) { c.Admin = "127.0.0.1:0" })
	token := d.n.AdminToken()
	adminPort := "http://" + d.n.Addresses().Admin
	cookie := d.asOperator()

	for _, tt := range []struct {
		name, base string
		enabled    bool // the setting admin_api
		header     []string
		status     int
	}{
		{"bearer", d.base, true, []string{"Authorization", "Bearer " + token}, http.StatusOK},
		{"own header", d.base, true, []string{"X-Admin-Token", token}, http.StatusOK},
		{"no token", d.base, true, nil, http.StatusUnauthorized},
		{"shortened", d.base, true, []string{"X-Admin-Token", token[:len(token)-1]}, http.StatusUnauthorized},
		{"another scheme", d.base, true, []string{"Authorization", "Basic " + token}, http.StatusUnauthorized},
		{"a user's key", d.base, true, []string{"X-Admin-Token", d.keys["hashbin"]}, http.StatusUnauthorized},
		{"only a cookie", d.base, true, []string{"Cookie", cookie}, http.StatusUnauthorized},
		{"disabled", d.base, false, []string{"X-Admin-Token", token}, http.StatusNotFound},
		{"admin port", adminPort, false, []string{"X-Admin-Token", token}, http.StatusOK},
		{"admin port, no token", adminPort, false, nil, http.StatusUnauthorized},
	} {
		request(t, http.MethodPatch, adminPort+"/api/admin/settings", fmt.Sprintf(`{"admin_api":%t}`, tt.enabled), "X-Admin-Token", token)
		if a := request(t, http.MethodGet, tt.base+"/api/admin/accounts", "", tt.header...); a.status != tt.status {
			t.Errorf("%s: %d %s", tt.name, a.status, a.body)
		}
	}
}

func TestOperatorFormsNeedConfirmation(t *testing.T) {
	t.Parallel()
	d := newDesk(t, func(c *node.Config) { c.Name = "n0" })
	cookie := d.asOperator()
	account := "/admin/accounts/" + d.account
	key := d.operator("/api/admin/accounts/"+d.account+"/apikeys", `{"name":"spare"}`)["id"]

	for _, tt := range []struct {
		path, form string
		status     int
		text       string
	}{
		{"/admin/nodes/n0", "do=remove", http.StatusBadRequest, "Type the name n0"},
		{"/admin/nodes/n0", "do=remove&typed=n01", http.StatusBadRequest, "Type the name n0"},
		{"/admin/nodes/n0", "do=remove&typed=n0", http.StatusConflict, ""}, // confirmed, but it is the last node
		{account, "do=revoke&key=" + key, http.StatusBadRequest, "Nothing was revoked"},
		{account, "do=revoke&sure=1&key=" + key, http.StatusSeeOther, ""},
		{account + "/delete", "do=delete", http.StatusBadRequest, "Nothing was deleted"},
		{account + "/delete", "do=delete&typed=ann", http.StatusBadRequest, "Nothing was deleted"},
		{account + "/delete", "do=delete&typed=joann@example.com", http.StatusBadRequest, "Nothing was deleted"},
		{account + "/delete", "do=delete&typed=+Ann@example.com+", http.StatusSeeOther, ""},
	} {
		if a := d.post(tt.path, tt.form, cookie); a.status != tt.status || !strings.Contains(a.body, tt.text) {
			t.Errorf("%s: %d %s", tt.form, a.status, mainText(a))
		}
	}
}
