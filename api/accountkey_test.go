package api

import (
	"net/http"
	"strings"
	"testing"
)

func TestAccountKeyWorksInHeadersOnly(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	made := d.operator("/api/admin/accounts/"+d.account+"/apikeys", `{"name":"own"}`)
	const note = `{"content":"text"}`
	rows := []struct {
		request, body, header, value string // KEY stands for the key
		status                       int
		says                         string
	}{
		{"GET /p/list", "", "Authorization", "Bearer KEY", http.StatusOK, ""},
		{"GET /p/list", "", "X-Api-Key", "KEY", http.StatusOK, ""},
		{"GET /p/list", "", "Authorization", "Account KEY", http.StatusOK, ""},
		{"GET /keys/verify", "", "Authorization", "Bearer KEY", http.StatusOK, `"name":"own"`},
		{"POST /api/v1/paste_create.php", note, "Authorization", "Bearer KEY", http.StatusOK, `"ok":true`},
		{"POST /api/v1/paste_create.php", note, "Authorization", "Account KEY", http.StatusOK, `"ok":true`},
		{"POST /v3/b", note, "X-Master-Key", "KEY", http.StatusOK, `"private":true`},
		{"GET /v3/c", "", "X-Master-Key", "KEY", http.StatusOK, ""},

		{"GET /p/list?api_key=KEY", "", "", "", http.StatusUnauthorized, "never in a URL"},
		{"POST /p?api_key=KEY", note, "", "", http.StatusUnauthorized, "never in a URL"},
		{"POST /p?token=KEY", note, "", "", http.StatusUnauthorized, "never in a URL"},
		{"POST /api/v1/paste_create.php?token=KEY", note, "", "", http.StatusUnauthorized, "never in a URL"},
		{"POST /api/v1/paste_create.php", `{"content":"text","token":"KEY"}`, "", "", http.StatusUnauthorized, "Authorization: Bearer"},
		{"GET /api/balance?api_key=KEY", "", "", "", http.StatusUnauthorized, "auth_missing"},
		{"GET /v3/c?X-Master-Key=KEY", "", "", "", http.StatusUnauthorized, "You need to pass"},
		{"POST /v3/b", note, "X-Access-Key", "KEY", http.StatusUnauthorized, "jsonbin-access"},

		{"GET /api/v1/tokens.php", "", "Authorization", "Bearer KEY", http.StatusForbidden, "Insufficient scope"},
		{"POST /v3/x/master-key", "", "X-Master-Key", "KEY", http.StatusBadRequest, "--replace"},
	}
	withKey := strings.NewReplacer("KEY", made["key"]).Replace
	send := func(line, body, header, value string) response {
		method, path, _ := strings.Cut(withKey(line), " ")
		headers := []string{"Content-Type", "application/json"}
		if header != "" {
			headers = append(headers, header, withKey(value))
		}
		return request(t, method, d.base+path, withKey(body), headers...)
	}

	for _, row := range rows {
		if a := send(row.request, row.body, row.header, row.value); a.status != row.status || !strings.Contains(a.body, row.says) {
			t.Errorf("%s with %s: %d %s, want %d with %q", row.request, row.header, a.status, a.body, row.status, row.says)
		}
	}

	// The client turns the user name of a URL into Basic credentials.
	inURL := strings.Replace(d.base, "//", "//"+made["key"]+"@", 1)
	if a := request(t, http.MethodPost, inURL+"/p", "text"); a.status != http.StatusUnauthorized {
		t.Errorf("a key as the user name of a URL: %d %s", a.status, a.body)
	}

	send("DELETE /api/auth/apikeys/"+made["id"], "", "Authorization", "Bearer KEY")
	for _, row := range rows {
		if a := send(row.request, row.body, row.header, row.value); row.status == http.StatusOK && a.status != http.StatusUnauthorized {
			t.Errorf("%s with %s, after the revocation: %d %s", row.request, row.header, a.status, a.body)
		}
	}
}
