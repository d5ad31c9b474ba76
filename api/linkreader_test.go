package api

import (
	"encoding/json"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"ringbin/node"
	"ringbin/node/service/objects"
	"ringbin/storage"
)

// linkRig is a node with one item of each kind.
type linkRig struct {
	*desk

	cookie string
	words  *strings.Replacer // replaces PASTE, NOTE and so on
}

func newLinkRig(t *testing.T, edits ...func(*node.Config)) *linkRig {
	t.Helper()
	d := newDesk(t, append(edits, withS3Port)...)
	type created struct {
		ID, Hash       string
		Short          string `json:"short_url"`
		Data, Metadata struct{ ID string }
	}
	create := func(method, path, body string, header ...string) (made created) {
		a := request(t, method, d.base+path, body, append(header, "Content-Type", "application/json")...)
		if err := json.Unmarshal([]byte(a.body), &made); err != nil || a.status >= http.StatusBadRequest {
			t.Fatalf("%s: %d %s", path, a.status, a.body)
		}
		return made
	}
	paste := create(http.MethodPost, "/p", `{"content":"a paste"}`).Data.ID
	link := create(http.MethodPost, "/u", `{"url":"https://example.com/"}`, "Authorization", "Bearer "+d.keys["paste69"]).ID
	note := create(http.MethodPost, "/api/v1/paste_create.php", `{"content":"a note"}`, "Authorization", "Bearer "+d.keys["writer"])
	bin := create(http.MethodPost, "/v3/b", `{"version":0}`, "X-Master-Key", d.keys["master"]).Metadata.ID
	create(http.MethodPut, "/v3/b/"+bin, `{"version":1}`, "X-Master-Key", d.keys["master"], "X-Bin-Versioning", "true")
	return &linkRig{desk: d, cookie: d.login("hashbin"), words: strings.NewReplacer(
		"PASTE", paste, "LINK", link, "NOTE", note.Hash, "CODE", note.Short[strings.LastIndex(note.Short, "/")+1:], "BIN", bin,
		"CID", storage.SumCID([]byte(strings.Repeat("x", 100))).String(), "KEY", strings.Repeat("k", 32),
		"SITE", d.base, "PORT", "http://"+d.n.Addresses().S3,
	)}
}

// addObject publishes an object, and returns the link to its content.
func (r *linkRig) addObject(path string) string {
	r.t.Helper()
	path = r.words.Replace(path)
	bucket, key, _ := strings.Cut(path, "/")
	r.publish(r.cookie, bucket, key, "text/plain", path)
	return "/" + storage.SumCID([]byte(path)).String()
}

// takeDown returns the link to the item that was taken down or allowed again, or else the error's code and details.
func (r *linkRig) takeDown(link string, block bool) string {
	r.t.Helper()
	body, err := json.Marshal(map[string]any{"link": r.words.Replace(link), "block": block, "reason": "test"})
	if err != nil {
		r.t.Fatal(err)
	}
	var got struct {
		Link, Code string
		Details    struct{ Link string }
	}
	a := request(r.t, http.MethodPost, r.base+"/api/admin/takedowns", string(body), "X-Admin-Token", r.n.AdminToken())
	if err := json.Unmarshal([]byte(a.body), &got); err != nil {
		r.t.Fatalf("%s: %d %s", link, a.status, a.body)
	}
	return got.Link + got.Code + got.Details.Link
}

// expect checks that a takedown of each link, and its undo, act on `want` or fail with it.
func (r *linkRig) expect(want string, links ...string) {
	r.t.Helper()
	want = r.words.Replace(want)
	for _, link := range links {
		for _, block := range []bool{true, false} {
			if got := r.takeDown(link, block); got != want {
				r.t.Errorf("%s (block: %t): %s, want %s", link, block, got, want)
			}
		}
	}
}

const noLink = "invalid_parameter" + "a link to a paste, a short link, a bin or content of this cluster"

// TestLinksLeadToTheirItems checks the links that the APIs hand out, at every kind of address.
func TestLinksLeadToTheirItems(t *testing.T) {
	t.Parallel()
	r := newLinkRig(t, func(c *node.Config) {
		c.PasteBaseURL, c.ContentBaseURL = "https://paste.example/p", "https://cdn.example/docs/"
	})
	for want, paths := range map[string][]string{
		"/PASTE": {
			"/PASTE", "/PASTE.txt", "/p/PASTE/", "/p/PASTE.tar.gz?view=rendered#L10", "/p/PASTE/raw", "/p/PASTE/raw.txt", "/raw/PASTE.txt",
			"/p/PASTE/download.txt", "/download/PASTE", "/share/PASTE", "/delete/PASTE", "/delete/PASTE/KEY", "/p/PASTE/KEY",
		},
		"/p/NOTE":     {"/p/NOTE", "/s/CODE", "/api/v1/paste.php?hash=NOTE", "/api/v1/raw.php?password=x&hash=NOTE"},
		"/u/LINK":     {"/u/LINK", "/u/LINK/stats", "/url/LINK/stats", "/u/LINK/KEY", "/delete/LINK/KEY"},
		"/CID":        {"/CID", "/CID.png", "/api/content/CID?download=true", "/api/content/CID/metadata"},
		"/v3/b/BIN/0": {"/v3/b/BIN", "/v3/B/BIN/0", "/v3/b/BIN/versions/count"},
		"/v3/b/BIN/1": {"/v3/b/BIN/1", "/v3/b/BIN/latest", "/v3/qs/BIN"},
	} {
		for _, base := range []string{
			"", "SITE", " https://user@bin.example", "bin.example", "localhost:8080", "http://[::1]:8080/some/where", "https://bin.example/api",
			"https://paste.example/p", "https://cdn.example/docs", "/docs",
		} {
			for _, path := range paths {
				if got := r.takeDown(base+path, false); got != r.words.Replace(want) {
					t.Errorf("%s leads to %s, want %s", base+path, got, want)
				}
			}
		}
		r.expect(want, want)
	}
	r.expect("/PASTE", "PASTE", "PASTE.txt", "p/PASTE")
	r.expect("/p/NOTE", "NOTE")
	r.expect("/u/LINK", "LINK", "u/LINK")
	r.expect("/CID", "CID")
	r.expect("/v3/b/BIN/0", "BIN")
	r.expect(noLink, "/", "https://bin.example/", "/docs", "/p/", "/u/a", "/v3/b/x", "/v3/b/BIN/x", "/v3/c/BIN", "%", "::",
		"/dashboard/buckets/photos/PASTE", "s3://photos/PASTE", "https://bin.example"+strings.Repeat("/a", prefixSegmentsMax+1)+"/PASTE",
		"/gone/PASTE", "gone/x/PASTE.html", strings.Replace(r.base, "127.0.0.1", "localhost", 1)+"/gone/PASTE")
}

// TestLinksToObjects checks that an id in the key of an object never selects the item that has this id.
func TestLinksToObjects(t *testing.T) {
	t.Parallel()
	r := newLinkRig(t, func(c *node.Config) { c.S3Domain, c.PasteBaseURL = "s3.test", "https://paste.example/bin" })
	for _, key := range []string{"PASTE/index.html", "PASTE", "p/NOTE", "u/LINK/1.jpg", "CID.png", "v3/b/BIN", "a b/PASTE"} {
		path := (&url.URL{Path: "/" + key}).EscapedPath()
		links := []string{
			"SITE/site" + path, "PORT/site" + path, "/site" + path, "site" + path, "https://other.example/site" + path, "other.example/site" + path,
			"https://paste.example/bin/site" + path, "https://other.example/unknown/site" + path,
			"https://s3.test/site" + path, "https://site.s3.test" + path, "site.s3.test" + path, "SITE/site" + path + "?X-Amz-Signature=0",
		}
		if key == "PASTE/index.html" {
			r.expect(noLink, "SITE/site/PASTE", "https://other.example/site/PASTE/index.html") // the bucket does not exist
			links = append(links, "SITE/site/PASTE/")
		} else {
			r.expect("not_found", links...) // the bucket exists, and the object does not
		}
		r.expect(r.addObject("site/"+key), links...)
	}
	r.expect(r.addObject("site/index.html"), "https://site.s3.test", "site.s3.test")
	r.expect(noLink, "SITE/site/", "https://s3.test/site")

	if a := r.post("/report", "reason=spam&link="+r.words.Replace("SITE/site/PASTE"), ""); a.status != http.StatusOK {
		t.Errorf("a report of an object: %d", a.status)
	}
	r.expectReported(r.words.Replace("s3://site/PASTE"))
}

// TestLinkToAnOldVersion checks that versionId selects the content.
func TestLinkToAnOldVersion(t *testing.T) {
	t.Parallel()
	r := newLinkRig(t)
	old := r.addObject("site/page")
	if err := r.n.Service().Objects.SetVersioning(t.Context(), r.caller(r.cookie), "site", true); err != nil {
		t.Fatal(err)
	}
	r.putObject(r.cookie, objects.Write{Bucket: "site", Key: "page"}, "newer")
	r.expect(old, "SITE/site/page?versionId=null")
	r.expect("/"+storage.SumCID([]byte("newer")).String(), "SITE/site/page")
	r.expect("not_found", "SITE/site/page?versionId=x")
}

// TestLinkToTwoItems uses a path that is a paste on the public port and an object on the S3 port.
func TestLinkToTwoItems(t *testing.T) {
	t.Parallel()
	r := newLinkRig(t)
	object := r.addObject("raw/PASTE")
	r.expect("/PASTE", "SITE/raw/PASTE")
	r.expect(object, "PORT/raw/PASTE")
	const unknown = "https://other.example/raw/PASTE"
	both := "a link to only one item; use /PASTE (paste) or " + object[1:] + ` (the object "raw/PASTE")`
	r.expect("invalid_parameter"+both, unknown, "/raw/PASTE")
	for path, cookie := range map[string]string{"/report": "", "/admin/takedowns": r.asOperator()} {
		a := r.post(path, "do=block&reason=spam&link="+r.words.Replace(unknown), cookie)
		if a.status != http.StatusBadRequest || !strings.Contains(a.body, object[1:]) {
			t.Errorf("%s: %d %s", path, a.status, a.body)
		}
	}

	// A visitor learns nothing about a private object.
	if err := r.n.Service().Objects.SetPublic(t.Context(), r.caller(r.cookie), "raw", false); err != nil {
		t.Fatal(err)
	}
	if a := r.post("/report", "reason=spam&link="+r.words.Replace(unknown), ""); a.status != http.StatusOK {
		t.Errorf("a report: %d %s", a.status, a.body)
	}
}
