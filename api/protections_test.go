package api

import (
	"net/http"
	"regexp"
	"strings"
	"testing"
)

// No API stores content without a protection that the request asked for.
func TestProtectionIsAppliedOrRejected(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	const form, object, raw = "application/x-www-form-urlencoded", "application/json", "application/octet-stream"
	const parts = "multipart/form-data; boundary=b"
	multipart := func(first, second string) string {
		const part = "--b\r\nContent-Disposition: form-data; name="
		return part + first + "\r\n\r\nyes\r\n" + part + second + "\r\n\r\nyes\r\n--b--\r\n"
	}
	for _, tt := range []struct{ key, path, contentType, body, header, rejected string }{
		{"paste69", "/p", parts, multipart("content", "password"), "", "password"},
		{"paste69", "/p", form, "content=x&password=0", "", "password"},
		{"paste69", "/p", object, `{"content": "x", "burn_after_read": true}`, "", "burn_after_read"},
		{"paste69", "/p", "", `{"content": "x", "privacy": "private"}`, "", "privacy"},
		{"paste69", "/p", "text/xml", `<paste><content>x</content><burn>1</burn></paste>`, "", "burn"},
		{"paste69", "/p?expiry=1h", raw, "x", "", "expiry"},
		{"paste69", "/documents", raw, "x", "X-Password", "X-Password"},
		{"paste69", "/u", object, `{"url": "https://example.com/", "password": "x"}`, "", "password"},
		{"paste69", "/p", object, `{"content": "x", "password": "", "burn": false, "privacy": "public"}`, "", ""},
		{"paste69", "/p", form, "password=a file of one line", "", ""},
		{"writer", "/api/v1/paste_create.php", object, `{"content": "x", "private": true}`, "", "private"},
		{"writer", "/api/v1/paste_create.php", form, "content=x&expires_in=1h", "", "expires_in"},
		{"writer", "/api/v1/paste_create.php?burn_after_read=1", form, "content=x", "", "burn_after_read"},
		{"writer", "/api/v1/paste_create.php", form, "content=x", "X-Paste-Password", "X-Paste-Password"},
		{"writer", "/api/v1/paste_create.php", form, "content=x&private=0", "", ""},
		{"hashbin", "/api/content?retention_months=1&private=true", raw, "x", "", "private"},
		{"hashbin", "/api/content?retention_months=1", parts, multipart("content", "password"), "", "password"},
		{"paste69", "/p", object, `{"content": "x", "burnAfterRead": true}`, "", "burnAfterRead"},
		{"paste69", "/p", form, "content=x&max_views=1", "", "max_views"},
		{"paste69", "/p", form, "content=x&title=t&password=p", "", "password"},
		{"paste69", "/p", object, `{"content": "x", "burn": 0, "password_hint": "none", "max_width": 80}`, "", ""},
		{"paste69", "/u", object, `{"url": "https://example.com/", "private": true}`, "", "private"},
		{"paste69", "/u", object, `{"url": "https://example.com/"}`, "X-Private", "private"},
		{"paste69", "/u", object, `{"url": "https://example.com/", "private": false}`, "", ""},
		{"writer", "/api/v1/paste_create.php", object, `{"content": "x", "burnAfterRead": 1}`, "", "burnAfterRead"},
		{"writer", "/api/v1/paste_create.php", parts, multipart("content", "max_views"), "", "max_views"},
		{"writer", "/api/v1/paste_create.php", object, `{"content": "x", "expire_at": "2030-01-01"}`, "", "expire_at"},
		{"master", "/v3/b", object, `{"a": 1}`, "X-Bin-Password", "X-Bin-Password"},
		{"master", "/v3/b", object, `{"password": "part of the record"}`, "", ""},
		{"master", "/v3/xl/b", parts, multipart("password", "xlbin"), "", "password"},
		{"master", "/v3/xl/b", parts, strings.Replace(multipart("xlbin", "ttl"), "yes", "[1]", 1), "", "ttl"},
		{"master", "/v3/b?expires_in=1h", object, `{"a": 1}`, "", "expires_in"},
	} {
		header := []string{"Accept", object, "Authorization", "Bearer " + d.keys[tt.key]}
		if tt.key == "master" {
			header[2], header[3] = "X-Master-Key", d.keys[tt.key]
		}
		if tt.header != "" {
			header = append(header, tt.header, "yes")
		}
		a := d.send(http.MethodPost, tt.path, tt.contentType, tt.body, "", header...)
		rejected := a.status == http.StatusBadRequest && strings.Contains(a.body, "protection "+tt.rejected+",")
		if tt.rejected != "" && !rejected || tt.rejected == "" && a.status != http.StatusOK {
			t.Errorf("%s %q: %d %s", tt.path, tt.body, a.status, a.body)
		}
	}
	a := d.send(http.MethodPost, "/p", parts, multipart("content", "filename"), "", "Accept", object, "X-Api-Key", d.keys["paste69"], "X-Private", "true")
	if !strings.Contains(a.body, `"private":true`) {
		t.Errorf("X-Private with a form: %d %s", a.status, a.body)
	}
}

// An edit rejects a protection that it can't change, unless the client only sends back what it has read.
func TestProtectionInEdit(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	send := func(method, path, key, body string, header ...string) string {
		a := d.send(method, path, "application/json", body, "", append(header, "Accept", "application/json", "X-Master-Key", d.keys["master"], "Authorization", "Bearer "+d.keys[key])...)
		return a.body
	}
	idOf := func(body string) string {
		return regexp.MustCompile(`"(?:id|hash)":"(\w+)"`).FindStringSubmatch(body)[1]
	}
	link := "/u/" + idOf(send(http.MethodPost, "/u", "paste69", `{"url": "https://example.com/"}`))
	paste := "/p/" + idOf(send(http.MethodPost, "/p", "paste69", `{"content": "x"}`)) + "/expire"
	note := idOf(send(http.MethodPost, "/api/v1/paste_create.php", "writer", `{"content": "x"}`))
	public := "/v3/b/" + idOf(send(http.MethodPost, "/v3/b", "master", `[1]`, "X-Bin-Private", "false"))
	private := "/v3/b/" + idOf(send(http.MethodPost, "/v3/b", "master", `[1]`))
	for _, tt := range []struct{ got, want string }{
		{send(http.MethodPut, link, "paste69", `{"title": "t", "expires_in": "1h"}`), "protection expires_in,"},
		{send(http.MethodPut, link, "paste69", `{"title": "t", "expires_at": "2030-01-01"}`), "protection expires_at,"},
		{send(http.MethodPut, link, "paste69", `{"title": "t", "expires_at": "2030-01-01", "created_at": "2020-01-01"}`), `"success":true`},
		{send(http.MethodPut, paste, "paste69", `{"expires_in": "1h", "private": true}`), "protection private,"},
		{send(http.MethodPost, "/api/v1/paste_edit.php", "writer", `{"hash": "`+note+`", "title": "t", "expire_at": "2030-01-01"}`), "protection expire_at,"},
		{send(http.MethodPost, "/api/v1/paste_edit.php", "writer", `{"hash": "`+note+`", "title": "t", "expire_at": "2030-01-01", "created_at": "2020-01-01"}`), `"ok":true`},
		{send(http.MethodPut, public, "master", `[2]`, "X-Bin-Private", "true"), "protection X-Bin-Private,"},
		{send(http.MethodPut, private, "master", `[2]`, "X-Bin-Private", "true"), `"record":[2]`},
	} {
		if !strings.Contains(tt.got, tt.want) {
			t.Errorf("got %s, want %s", tt.got, tt.want)
		}
	}
}

// The form for new pastes comes back with its text if the session expired while it was open.
func TestSecretAfterSessionExpired(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	terms := d.hiddenOf(d.get("/", d.login("hashbin")), `id="compose"`)
	for _, protection := range [][2]string{{"password", "tulip-42"}, {"burn", "1"}, {"private", "true"}} {
		a := d.compose("__Host-ringbin=over", append(terms, "content", "door code <4711>", protection[0], protection[1])...)
		if a.status != http.StatusForbidden || strings.Contains(a.body, "tulip-42") {
			t.Errorf("%s: %d %s", protection[0], a.status, a.body)
		}
		for _, want := range []string{"door code &lt;4711&gt;", `name="` + protection[0] + `"`, `enctype="multipart/form-data"`, `href="/login?to=%2F"`} {
			if !strings.Contains(a.body, want) {
				t.Errorf("%s: the page lacks %q: %s", protection[0], want, a.body)
			}
		}
	}
}

// A link whose "#" was escaped leads to the paste with its key in the fragment.
func TestEscapedKeyIsRestored(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	key := strings.Repeat("k", 43)
	for path, want := range map[string]string{
		"/abcd1234.txt%23" + key:      "./abcd1234.txt#" + key,
		"/p/abcd1234%23" + key + ")":  "./abcd1234#" + key,
		"/abcd1234.txt%2523" + key:    "./abcd1234.txt#" + key,
		"/abcd1234.txt%23short-words": "",
	} {
		if a := d.get(path, ""); a.header.Get("Location") != want {
			t.Errorf("%s: %d %v", path, a.status, a.header)
		}
	}
}
