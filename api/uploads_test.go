package api

import (
	"bytes"
	"mime/multipart"
	"net/http"
	"net/textproto"
	"net/url"
	"strings"
	"testing"

	"ringbin/api/site"
	"ringbin/node/service/objects"
)

// upload sends the form for files as a browser without scripts does. Each file has its name as its text.
func (b bucketDesk) upload(path string, replace bool, names ...string) response {
	b.t.Helper()
	var body bytes.Buffer
	w := multipart.NewWriter(&body)
	if replace {
		if err := w.WriteField("replace", "1"); err != nil {
			b.t.Fatal(err)
		}
	}
	escape := strings.NewReplacer(`"`, "%22", "\r", "%0D", "\n", "%0A").Replace
	for _, name := range names {
		part, err := w.CreatePart(textproto.MIMEHeader{
			"Content-Disposition": {`form-data; name="file"; filename="` + escape(name) + `"`}, "Content-Type": {"text/plain"},
		})
		if err == nil {
			_, err = part.Write([]byte("text of " + name))
		}
		if err != nil {
			b.t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		b.t.Fatal(err)
	}
	return b.send(http.MethodPost, path, w.FormDataContentType(), body.String(), b.cookie)
}

// Files keep their names and go into the folder of the page. One that can't be stored does not stop the others.
func TestUploadsWithoutScripts(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	folder := b.page + "?" + url.Values{"folder": {"2026/50% & more/"}}.Encode()
	names := []string{"Größe.txt", "100%.txt", "a+b c.txt", "two\nlines", `"quoted"`, "trip/day 1/a.txt"}
	if a := b.upload(folder, false, names...); a.status != http.StatusSeeOther || a.header.Get("Location") != folder {
		t.Fatalf("%d %v %s", a.status, a.header, a.body)
	}
	for _, name := range names {
		b.has("2026/50% & more/"+name, "text of "+name)
	}
	b.put("taken", "first")
	long := strings.Repeat("x", 1025)
	if a := b.upload(b.page, false, "taken", "new", long); a.status != http.StatusPreconditionFailed || !strings.Contains(a.body, "Only 1 of 3 files were uploaded: taken: A file with this name already exists") {
		t.Errorf("a name that is taken: %d %s", a.status, a.body)
	}
	b.has("taken", "first")
	b.has("new", "text of new")
	if a := b.upload(b.page, false, long); a.status != http.StatusBadRequest || !strings.Contains(a.body, "The name is too long") {
		t.Errorf("a long name: %d %s", a.status, a.body)
	}
	if a := b.upload(b.page, true, "taken"); a.status != http.StatusSeeOther {
		t.Errorf("a file that may be replaced: %d %s", a.status, a.body)
	}
	b.has("taken", "text of taken")
	if a := b.upload(b.page, false); a.status != http.StatusBadRequest {
		t.Errorf("no file: %d %s", a.status, a.body)
	}
}

// The page's script uses the operations of the S3 API that upload an object, and no others. Other sites and
// logins without the right can't.
func TestUploadsByScript(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	b.put("old", "old")
	at := func(key, more string) string { return b.page + "?" + url.Values{"key": {key}}.Encode() + more }
	script := []string{"Accept", "application/json"}
	for _, tt := range []struct {
		method, path, cookie string
		header               []string
		status               int
		text                 string
	}{
		{http.MethodPut, at("a/b", ""), b.cookie, nil, http.StatusOK, ""},
		{http.MethodPut, at("again", "&call=1"), b.cookie, []string{"If-None-Match", "*"}, http.StatusOK, ""},
		{http.MethodPut, at("again", "&call=1"), b.cookie, []string{"If-None-Match", "*"}, http.StatusOK, ""}, // its response was lost
		{http.MethodPut, at("old", "&call=2"), b.cookie, []string{"If-None-Match", "*"}, http.StatusPreconditionFailed, "A file with this name already exists"},
		{http.MethodPost, at("old", "&uploads="), b.cookie, []string{"If-None-Match", "*"}, http.StatusPreconditionFailed, "A file with this name already exists"},
		{http.MethodPost, at("new", "&uploads="), b.cookie, []string{"If-None-Match", "*"}, http.StatusOK, "<UploadId>"},
		{http.MethodDelete, at("old", ""), b.cookie, nil, http.StatusBadRequest, ""},
		{http.MethodPut, at("old", "&tagging="), b.cookie, nil, http.StatusBadRequest, ""},
		{http.MethodPut, at("old", ""), b.login("paste69"), nil, http.StatusForbidden, "does not have permission"},
		{http.MethodPut, at("old", ""), "", nil, http.StatusForbidden, "Your session has expired"},
		{http.MethodPut, at("old", ""), b.cookie, []string{"Sec-Fetch-Site", "same-site"}, http.StatusForbidden, site.CrossSite},
		{http.MethodPut, at("old", ""), b.cookie, []string{"Sec-Fetch-Site", "", "Origin", "https://evil.example"}, http.StatusForbidden, site.CrossSite},
	} {
		a := b.send(tt.method, tt.path, "image/png", "new", tt.cookie, append(script, tt.header...)...)
		if a.status != tt.status || !strings.Contains(a.body, tt.text) {
			t.Errorf("%s %s %v: %d %s", tt.method, tt.path, tt.header, a.status, a.body)
		}
	}
	b.has("old", "old")
	b.has("a/b", "new")
	if o, err := b.n.Service().Objects.Object(t.Context(), b.caller(b.cookie), objects.Name{Bucket: "photos", Key: "a/b"}); err != nil || o.Header.ContentType != "image/png" {
		t.Errorf("the type is %q, %v", o.Header.ContentType, err)
	}
}

// A page says how much room is left, and a file that does not fit is refused with the reason.
func TestUploadAboveQuota(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	if a := request(t, http.MethodPatch, b.base+"/api/admin/accounts/"+b.account, `{"quota_bytes":1048576}`, "X-Admin-Token", b.n.AdminToken()); a.status != http.StatusOK {
		t.Fatal(a.status, a.body)
	}
	if a := b.get(b.page, b.cookie); !strings.Contains(a.body, "1\u00a0MiB available of your account’s 1\u00a0MiB quota") {
		t.Errorf("the page of the bucket: %s", a.body)
	}
	a := b.send(http.MethodPut, b.page+"?key=large", "text/plain", strings.Repeat("x", 2<<20), b.cookie, "Accept", "application/json")
	if a.status != http.StatusInsufficientStorage || !strings.Contains(a.body, "The quota is used up: delete something") {
		t.Errorf("a file above the quota: %d %s", a.status, a.body)
	}
	b.has("large", "")
}

func TestOlderPageUploadsNothingToAPublishedFolder(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	folder := b.page + "?folder=www/"
	request(t, http.MethodPut, b.base+b.page+"?folder=&key=www/index.html&private=1", "page", "Cookie", b.cookie)
	b.has("www/index.html", "page")
	if page := b.get(folder, b.cookie).body; !strings.Contains(page, `name="private"`) {
		t.Fatalf("the form does not say that the folder is private: %s", page)
	}

	b.submit(http.StatusSeeOther, folder, "do", "share")
	b.shows(folder, "Anyone can read the files that you upload here")

	const form = "--x\r\nContent-Disposition: form-data; name=\"private\"\r\n\r\n1\r\n" +
		"--x\r\nContent-Disposition: form-data; name=\"file\"; filename=\"tax\"\r\n\r\ntext\r\n--x--\r\n"
	for sender, a := range map[string]response{
		"the form":   request(t, http.MethodPost, b.base+folder, form, "Cookie", b.cookie, "Content-Type", "multipart/form-data; boundary=x"),
		"the script": request(t, http.MethodPut, b.base+folder+"&key=www/tax&private=1", "text", "Cookie", b.cookie, "Accept", "application/json"),
	} {
		if a.status != http.StatusConflict || !strings.Contains(a.body, "has become public") {
			t.Errorf("%s: %d %s", sender, a.status, a.body)
		}
	}
	b.has("www/tax", "")
}
