package api

import (
	"encoding/base64"
	"encoding/json"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"ringbin/node/service/objects"
	"ringbin/storage"
	"ringbin/storage/meta"
)

func TestLinksInSentences(t *testing.T) {
	t.Parallel()
	r := newLinkRig(t)
	inline := "/" + storage.SumCID([]byte("short")).String()
	for path, item := range map[string]string{
		"/PASTE": "/PASTE", "/PASTE.txt": "/PASTE", "/share/PASTE": "/PASTE", "/raw/PASTE": "/PASTE", "/p/PASTE/raw": "/PASTE", "/p/PASTE/download": "/PASTE",
		"/u/LINK": "/u/LINK", "/p/NOTE": "/p/NOTE", "/p/NOTE?raw": "/p/NOTE", "/s/CODE": "/p/NOTE",
		inline: inline, inline + ".txt": inline, inline + ".tar.gz": inline, inline + "?download=true": inline,
	} {
		path = r.words.Replace(path)
		want := r.get(path, "")
		for _, end := range []string{".", ").", "%29%2C", "%22%3E", url.PathEscape("”…"), url.PathEscape("。然后")} {
			got := r.get(path+end, "")
			for _, name := range []string{"Location", "Content-Type", "Content-Disposition"} {
				if got.status != want.status || got.status >= http.StatusBadRequest || got.header.Get(name) != want.header.Get(name) {
					t.Errorf("%s: %d with %s %q", path+end, got.status, name, got.header.Get(name))
				}
			}
		}
		if got := r.takeDown("SITE"+path+"”).", false); got != r.words.Replace(item) {
			t.Errorf("the takedown of %s leads to %s", path, got)
		}
	}
	r.expect("/PASTE", "PASTE),")

	for _, slug := range []string{"talk", "talk-", "talk_"} {
		request(t, http.MethodPost, r.base+"/u", "url=https://example.com/"+slug+"&ending="+slug, "X-Api-Key", r.keys["paste69"])
		if a := r.get("/u/"+slug+".", ""); a.header.Get("Location") != "https://example.com/"+slug {
			t.Errorf("%s leads to %q", slug, a.header.Get("Location"))
		}
	}
	r.addObject("photos/a")
	r.addObject("photos/a (1)")
	expectGet(t, r.base+"/photos/a%20(1)", http.StatusOK, "photos/a (1)")
	expectGet(t, r.base+"/photos/a.", http.StatusNotFound, "NoSuchKey")
	if a := request(t, http.MethodDelete, r.base+"/u/talk)", "", "X-Api-Key", r.keys["paste69"]); a.status != http.StatusNotFound {
		t.Errorf("a deletion must name its link exactly: %d", a.status)
	}
}

func TestPutAcceptsAnyFileName(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	for _, name := range []string{"", "report", "stats", "upload", "p", "robots.txt", "login", "dashboard", "admin", "api", "v3", "livez", "AAAAAAAA.txt"} {
		a := request(t, http.MethodPut, d.base+"/"+name, "\xf0\xd2\xc9", "Content-Type", "text/plain; charset=koi8-r")
		link := strings.TrimSpace(a.body)
		if a.status != http.StatusOK || !strings.HasPrefix(link, d.base) {
			t.Fatalf("PUT /%s: %d %.200s", name, a.status, a.body)
		}
		file := d.get("/download"+strings.TrimPrefix(link, d.base), "")
		if h := file.header; !strings.Contains(h.Get("Content-Disposition"), `filename="`+name) || h.Get("Content-Type") != "text/plain; charset=koi8-r" {
			t.Errorf("PUT /%s is served with %v", name, h)
		}
	}
	if a := request(t, http.MethodPut, d.base+"/p", `{"content":"x","private":true}`, "Content-Type", "application/json"); a.status != http.StatusMethodNotAllowed {
		t.Errorf("a form with the wrong method: %d %s", a.status, a.body)
	}
}

func TestKeysNeverMakeAnonymousPastes(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	key, unknown := d.keys["paste69"], "p69_"+strings.Repeat("x", 60)
	basic := func(credentials string) string {
		return "Basic " + base64.StdEncoding.EncodeToString([]byte(credentials))
	}
	const owned, anonymous, refused = "owned", "anonymous", "refused"
	outcome := func(a response) string {
		var made struct {
			ID string
		}
		if err := json.Unmarshal([]byte(a.body), &made); a.status == http.StatusUnauthorized && !strings.Contains(a.body, key) {
			return refused
		} else if err != nil || made.ID == "" {
			return a.body
		}
		if strings.Contains(request(t, http.MethodGet, d.base+"/p/list?limit=100", "", "X-Api-Key", key).body, made.ID) {
			return owned
		}
		return anonymous
	}
	for _, tt := range []struct{ header, value, want string }{
		{"Authorization", key, owned},
		{"Authorization", "ApiKey " + key, owned},
		{"Authorization", `Token token="` + key + `"`, owned},
		{"Authorization", basic(key + ":"), owned},
		{"Authorization", basic("ann:" + key), owned},
		{"Authorization", "Basic " + key, refused},
		{"Authorization", unknown, refused},
		{"Authorization", d.keys["hashbin"], refused},
		{"Authorization", basic("ann:" + d.keys["writer"]), refused},
		{"Authorization", basic("RBAAAAAAAAAAAAAAAAAA:secret"), refused},
		{"X-Master-Key", d.keys["master"], refused},
		{"X-Auth-Token", key, refused},
		{"Bearer", key, refused},
		{"Authorization", "Bearer of-a-proxy", refused},
		{"Authorization", basic("p69_bot:" + strings.Repeat("a", 40)), anonymous},
		{"X-Auth-Token", "eyJh.pw_" + strings.Repeat("a", 43), anonymous},
	} {
		if got := outcome(request(t, http.MethodPost, d.base+"/p", "text", tt.header, tt.value)); got != tt.want {
			t.Errorf("%s: %s gives %s, want %s", tt.header, tt.value, got, tt.want)
		}
	}
	for name, a := range map[string]response{
		"query":    request(t, http.MethodPost, d.base+"/p?token="+key, "text"),
		"parts":    request(t, http.MethodPost, d.base+"/p", formOf("content", "text", "token", key), "Content-Type", formType),
		"form":     request(t, http.MethodPost, d.base+"/p", "content=text&token="+key, "Content-Type", "application/x-www-form-urlencoded"),
		"catbox":   request(t, http.MethodPost, d.base+"/p", formOf("userhash", key, "content", "text"), "Content-Type", formType),
		"letter":   request(t, http.MethodPost, d.base+"/p?k="+key, "text"),
		"hastebin": request(t, http.MethodPost, d.base+"/documents", "text", "X-Access-Key", d.keys["master"]),
	} {
		if got := outcome(a); got != refused {
			t.Errorf("a key in the %s gives %s", name, got)
		}
	}
}

func TestPagesDecodeText(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	cookie := d.login("hashbin")
	d.post("/dashboard/buckets", "do=create&name=texts", cookie)
	for _, tt := range []struct{ sent, contentType, shown, served string }{
		{"\xf0\xd2\xc9", "text/plain; charset=koi8-r", "При", "text/plain; charset=koi8-r"},
		{"aus Köln K\xc3", "text/plain", "Köln", "text/plain; charset=utf-8"},
		{"aus K\xf6ln", "text/plain", "Köln", "text/plain"},
	} {
		link := request(t, http.MethodPut, d.base+"/a.txt", tt.sent, "Content-Type", tt.contentType).body
		path := strings.TrimPrefix(strings.TrimSpace(link), d.base)
		if raw := d.get("/raw"+path, ""); raw.body != tt.sent || raw.header.Get("Content-Type") != tt.served {
			t.Errorf("%q is served as %q in %s", tt.sent, raw.body, raw.header.Get("Content-Type"))
		}
		d.putObject(cookie, objects.Write{Bucket: "texts", Key: "a.txt", Header: meta.ObjectHeader{ContentType: tt.contentType}}, tt.sent)
		for _, page := range []string{path, "/dashboard/buckets/texts/file?key=a.txt"} {
			if a := d.get(page, cookie); !strings.Contains(a.body, tt.shown) {
				t.Errorf("%s (%d) does not show %s", page, a.status, tt.shown)
			}
		}
	}
}

func TestUnreadableCharsetsAreExplained(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	const text, contentType = "\x93\xfa\x96\x7b", "text/plain; charset=cp932"
	link := request(t, http.MethodPost, d.base+"/p", text, "Content-Type", contentType, "Accept", "text/plain").body
	path := strings.TrimPrefix(strings.TrimSpace(link), d.base)
	if raw := d.get("/raw"+path, ""); raw.body != text || raw.header.Get("Content-Type") != contentType {
		t.Errorf("the text is served as %q in %s", raw.body, raw.header.Get("Content-Type"))
	}
	if page := d.get(path, ""); !strings.Contains(page.body, "the charset cp932 is unknown") {
		t.Errorf("the page (%d) does not name the charset", page.status)
	}

	undeclared := request(t, http.MethodPut, d.base+"/a.txt", "Köln \xff.").body
	if page := d.get(strings.TrimPrefix(strings.TrimSpace(undeclared), d.base), ""); !strings.Contains(page.body, "declares no other charset") {
		t.Errorf("the page (%d) does not say that it has guessed", page.status)
	}

	upload := request(t, http.MethodPost, d.base+"/api/content?retention_months=1", text, "X-Api-Key", d.keys["hashbin"], "Content-Type", "text/csv; header; charset=gbk")
	if upload.status != http.StatusBadRequest || !strings.Contains(upload.body, "charset=NAME") {
		t.Errorf("an upload whose charset cannot be read: %d %s", upload.status, upload.body)
	}
}

func TestCharsetSurvivesExportAndImport(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	const text = "\xf0\xd2\xc9"
	link := request(t, http.MethodPut, d.base+"/a.txt", text, "Content-Type", "text/plain; charset=koi8-r", "X-Api-Key", d.keys["paste69"]).body
	id := strings.TrimSuffix(strings.TrimPrefix(link, d.base+"/"), ".txt\n")
	var exported struct{ Items []json.RawMessage }
	a := request(t, http.MethodGet, d.base+"/api/items/paste", "", "X-Api-Key", d.keys["hashbin"])
	if err := json.Unmarshal([]byte(a.body), &exported); err != nil || len(exported.Items) != 1 {
		t.Fatalf("%d %s", a.status, a.body)
	}
	d.operator("/api/admin/accounts/"+d.account+"/items", strings.Replace(string(exported.Items[0]), id, "imported", 1)+"\n"+text)
	if got := d.get("/raw/imported", "").header.Get("Content-Type"); got != "text/plain; charset=koi8-r" {
		t.Errorf("the imported paste is served as %s", got)
	}
}

func TestFormErrorsNameTheHeader(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	for _, tt := range []struct{ path, field, header, key string }{
		{"/p", "file", "X-Api-Key", d.keys["paste69"]},
		{"/api/content?retention_months=1", "content", "X-Api-Key", d.keys["hashbin"]},
		{"/v3/xl/b", "xlbin", "X-Master-Key", d.keys["master"]},
		{"/api/v1/paste_create.php", "content", "Authorization", "Bearer " + d.keys["writer"]},
	} {
		for headers, faulty := range map[string]string{
			"\"my ü.json\"\r\nContent-Transfer-Encoding: base64": "", "a\r\nContent-Transfer-Encoding: x-uuencode": "Content-Transfer-Encoding", `"a`: "Content-Disposition",
			"my ü.json": "Content-Disposition", "a\r\nContent-Type: text/plain; x; charset=gbk": "Content-Type",
		} {
			body := "--=1=\r\nContent-Disposition: form-data; name=" + tt.field + "; filename=" + headers + "\r\n\r\nWzFd\r\n--=1=--\r\n"
			a := request(t, http.MethodPost, d.base+tt.path, body, tt.header, tt.key, "Content-Type", `multipart/form-data; boundary="=1="`)
			if (a.status == http.StatusBadRequest) != (faulty != "") || a.status > http.StatusBadRequest || !strings.Contains(a.body, faulty) {
				t.Errorf("%s with %q: %d %s", tt.path, headers, a.status, a.body)
			}
		}
	}
}

func TestUnclearBodiesAreNotStoredAsFiles(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	form := formOf("private", "true", "content", "text")
	for _, tt := range []struct{ body, contentType, advice string }{
		{form, strings.Replace(formType, ";", ",", 1), "Content-Type"},
		{form, strings.Replace(formType, ";", " ", 1), "Content-Type"},
		{form, "multipart/form-data; boundary==1=", "with the quotes"},
		{"<r><content>caf\xe9</content><private>true</private></r>", "text/xml", "Send it in UTF-8"},
		{`{"content": "text", "private": true,}`, "application/json", "application/octet-stream"},
		{"{}\n{}\n", "application/json", "application/octet-stream"},
		{"{\"a\": \"caf\xe9\"}", "application/json", "charset=windows-1252"},
	} {
		a := request(t, http.MethodPost, d.base+"/p?filename=a.json", tt.body, "X-Api-Key", d.keys["paste69"], "Content-Type", tt.contentType)
		if a.status != http.StatusBadRequest || !strings.Contains(a.body, tt.advice) {
			t.Errorf("%q as %s: %d %s", tt.body, tt.contentType, a.status, a.body)
		}
	}
}
