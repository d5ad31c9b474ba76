package api

import (
	"cmp"
	"net/http"
	"strings"
	"testing"
)

// TestRefusalsNameTheirLimit exceeds limits through each API. A client reads X-Error-Detail if the API's contract fixes
// the message, which must then be unchanged.
func TestRefusalsNameTheirLimit(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	ann := d.login("hashbin")
	d.setSettings(`{"max_upload_bytes":3000,"keys_max":1,"paste69":{"max_upload_key":2000},"pastewizard":{"content_max_bytes":900000},"jsonbin":{"record_max_bytes":500}}`)

	const note, json = "/api/v1/paste_create.php", "application/json"
	keys := map[string][]string{
		"/api/content":      {"Authorization", "Bearer " + d.keys["hashbin"]},
		"/api/auth/apikeys": {"Authorization", "Bearer " + d.keys["hashbin"]},
		"/p":                {"Authorization", "Bearer " + d.keys["paste69"]},
		"/v3/b":             {"X-Master-Key", d.keys["master"]},
		"/v3/xl/b":          {"X-Master-Key", d.keys["master"]},
		note:                {"Authorization", "Bearer " + d.keys["writer"]},
	}
	type refusal struct{ name, path, contentType, body, limit, fixed string }
	refusals := []refusal{
		{"size", "/api/content", formType, filePart("content", "a", strings.Repeat("x", 3001)) + "--x--", "3000 bytes", ""},
		{"size", "/p", "text/plain", strings.Repeat("x", 2001), "2000 bytes", "Request Entity Too Large"},
		{"size", "/v3/b", json, `["` + strings.Repeat("x", 500) + `"]`, "500 bytes", ""},
		{"size", note, json, `{"content":"` + strings.Repeat("x", 900_001) + `"}`, "900000 bytes", "Content is too large"},
		{"keys", "/api/auth/apikeys", json, `{"name":"second"}`, "limit of 1 active keys", ""},
		{"title", note, json, `{"content":"x","title":"` + strings.Repeat("x", 256) + `"}`, "255 characters", "Title is too long"},
		{"password", note, json, `{"content":"x","password":"` + strings.Repeat("x", 1025) + `"}`, "1024 bytes", "Password is too long"},
		{"language", note, json, `{"content":"x","language":"` + strings.Repeat("x", 33) + `"}`, "1 to 32", "Invalid language"},
		{"fields", note, json, `{"content":"x","a":[` + strings.Repeat("1,", 100_000) + `1]}`, "100000 fields", "Content is too large"},
		{"members", "/p", json, `{` + strings.Repeat(`"a":1,`, 20_000) + `"content":"x"}`, "20000 members", ""},
		{"depth", "/p", json, `{"a":` + strings.Repeat("[", 1001) + strings.Repeat("]", 1001) + `,"content":"x"}`, "1000 levels", ""},
		{"field", "/p", formType, fieldPart("filename", strings.Repeat("x", 64<<10+1)) + "--x--", "64 KiB", ""},
	}
	for _, path := range []string{"/api/content", "/p", "/v3/xl/b", note, "/dashboard/upload", "/submit?note=1"} {
		const part = "--x\r\nContent-Disposition: form-data; name=a\r\n"
		refusals = append(refusals,
			refusal{"parts", path, formType, strings.Repeat(fieldPart("a", "1"), 1001) + "--x--", "1000 parts", ""},
			refusal{"a long header", path, formType, part + "A: " + strings.Repeat("x", 70_000) + "\r\n\r\n1\r\n--x--", "64 KiB", ""},
			refusal{"many headers", path, formType, part + strings.Repeat("Abcdefghij: k\r\n", 5000) + "\r\n1\r\n--x--", "64 KiB", ""},
		)
	}

	for _, r := range refusals {
		a := d.send(http.MethodPost, r.path, r.contentType, r.body, ann, append(keys[r.path], "Accept", json)...)
		message := cmp.Or(a.header.Get("X-Error-Detail"), a.body)
		keepsContract := r.fixed == "" || strings.Contains(a.body, `"error":"`+r.fixed+`"`)
		if a.status/100 != 4 || !strings.Contains(message, r.limit) || !keepsContract {
			t.Errorf("%s, %s: %d %.300s, with the detail %q", r.path, r.name, a.status, a.body, a.header.Get("X-Error-Detail"))
		}
	}
}
