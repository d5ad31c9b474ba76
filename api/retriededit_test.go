package api

import (
	"net/http"
	"testing"
)

func TestRetriedEditNeedsThePermission(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	created := d.askAPI("POST /api/v1/paste_create.php", `{"content":"text"}`, bearerHeader(d.keys["writer"]), http.StatusOK)
	body := `{"hash":"` + d.find(created, `"hash":"(\w+)"`) + `","title":"edited"}`

	account := "/api/admin/accounts/" + d.operator("/api/admin/accounts", `{"email":"bob@example.com","name":"Bob"}`)["id"]
	setRole := func(role string) {
		d.askAPI("PATCH "+account, `{"role":"`+role+`"}`, bearerHeader(d.n.AdminToken()), http.StatusOK)
	}
	setRole("admin")
	token := d.operator(account+"/apikeys", `{"api":"pastewizard","scopes":["write","admin"]}`)["key"]

	const edit = "POST /api/v1/paste_edit.php"
	header := bearerHeader(token, "Idempotency-Key", "edit")
	d.askAPI(edit, body, header, http.StatusOK)
	if retry := d.askAPI(edit, body, header, http.StatusOK); retry.header.Get("Idempotency-Replayed") != "true" {
		t.Error("the administrator's retry is not replayed")
	}

	setRole("user")
	d.askAPI(edit, body, header, http.StatusForbidden)
}
