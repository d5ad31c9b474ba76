package api

import (
	"html"
	"net/http"
	"path"
	"strings"
	"testing"

	"ringbin/testcluster/testenv"
)

// paste makes a paste with the form, and returns the path of its page.
func (d *desk) paste(cookie string, fields ...string) string {
	d.t.Helper()
	a := d.compose(cookie, fields...)
	if a.status != http.StatusSeeOther {
		d.t.Fatalf("%q: %d %s", fields, a.status, a.body)
	}
	return strings.TrimPrefix(a.header.Get("Location"), d.base)
}

const sealed = "ringbin-encrypted:1:AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"

// "Duplicate" opens the form with the text of a paste, for those who can read it. Only its owner gets "Manage".
func TestDuplicate(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	d := newDesk(t)
	ann := d.login("hashbin")
	const text = "\n</textarea> & more"
	open, private := d.paste(ann, "content", text, "filename", "a.md"), d.paste(ann, "content", text, "filename", "a.md", "private", "true")
	for _, tt := range []struct {
		name, page, cookie string
		status             int // of the form
		manage             bool
	}{
		{"a stranger", open, "", 200, false},
		{"the owner", open, ann, 200, true},
		{"a private paste", private, ann, 200, true},
		{"a stranger's private paste", private, "", 404, false},
		{"no text", d.paste("", "content", "\x00\xff\xfe\x01"), "", 400, false},
		{"encrypted", d.paste("", "content", sealed), "", 400, false},
		{"too long", d.paste("", "content", strings.Repeat("x", 1<<20+1)), "", 400, false},
	} {
		form := "/?from=" + strings.TrimSuffix(tt.page[1:], path.Ext(tt.page))
		page, a := d.get(tt.page, tt.cookie).body, d.get(form, tt.cookie)
		can := tt.status == http.StatusOK
		if strings.Contains(page, `href="`+form+`"`) != can || strings.Contains(page, ">Manage<") != tt.manage {
			t.Errorf("%s: the page is %.3000s", tt.name, page)
		}
		if a.status != tt.status || strings.Contains(a.body, ">\n"+html.EscapeString(text)+"</textarea>") != can || strings.Contains(a.body, `value="a.md"`) != can {
			t.Errorf("%s: the form is %d %s", tt.name, a.status, a.body)
		}
		if strings.Contains(a.body, `value="true" selected`) != (can && tt.page == private) || !strings.Contains(a.header.Get("Cache-Control"), "no-store") {
			t.Errorf("%s: the copy would not be as private: %v %s", tt.name, a.header, a.body)
		}
	}
}

// Chats get a preview of what everybody can read, and of nothing else. Other programs still get the bytes.
func TestPreviewsForChats(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	ann := d.login("hashbin")
	const text, description = "first <line>\n\n  second", `<meta property="og:description" content="first &lt;line&gt; second">`
	const slack = "Slackbot-LinkExpanding 1.0"
	fetch := func(page, agent string) response {
		return request(t, http.MethodGet, d.base+page, "", "Accept", "*/*", "User-Agent", agent)
	}
	open := d.paste(ann, "content", text, "filename", "plan.txt")
	a := fetch(open, slack)
	if !strings.Contains(a.body, description) || !strings.Contains(a.body, `"og:title" content="plan.txt"`) || !strings.Contains(a.header.Get("Cache-Control"), "no-store") {
		t.Errorf("a chat gets %v %s", a.header, a.body)
	}
	if fetch(open, "curl/8").body != text || fetch(open+"?raw", slack).body != text {
		t.Error("the bytes are not there")
	}
	const png = "\x89PNG\r\n\x1a\n"
	picture := strings.TrimPrefix(strings.TrimSpace(request(t, http.MethodPost, d.base+"/p?filename=a.png", png, "Accept", "text/plain").body), d.base)
	if a := d.get(picture, ""); fetch(picture, slack).body != png || !strings.Contains(a.body, `"og:image" content="`+d.base+picture+`?raw"`) {
		t.Errorf("a picture: %s", a.body)
	}
	note := request(t, http.MethodPost, d.base+"/api/v1/paste_create.php", `{"content":"first <line> second"}`, "Content-Type", "application/json", "Authorization", "Bearer "+d.keys["writer"])
	_, hash, _ := strings.Cut(note.body, `"hash":"`)
	if a := fetch("/p/"+hash[:8], slack); !strings.Contains(a.body, description) {
		t.Errorf("a public note: %s", a.body)
	}
	for name, fields := range map[string][]string{
		"private": {"content", text, "private", "true"}, "password": {"content", text, "password", "open sesame"}, "burns": {"content", text, "burn", "1"}, "encrypted": {"content", sealed},
	} {
		page := d.paste(ann, fields...)
		chat, own := fetch(page, slack), d.get(page, ann)
		if strings.Contains(chat.body, "og:") || strings.Contains(chat.body, "second") || strings.Contains(own.body, "og:") || own.status != http.StatusOK {
			t.Errorf("%s: a chat gets %s, the author %d %s", name, chat.body, own.status, own.body)
		}
	}
}
