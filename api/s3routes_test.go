package api

import (
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"ringbin/node"
	"ringbin/node/service/objects"
	"ringbin/storage/meta"
	"ringbin/testcluster/testenv"
)

func withS3Port(c *node.Config) { c.S3 = "127.0.0.1:0" }

// publish creates a public bucket with one object through the dashboard.
func (d *desk) publish(cookie, bucket, key, contentType, text string) {
	d.t.Helper()
	d.post("/dashboard/buckets", "do=create&name="+bucket, cookie)
	d.post("/dashboard/buckets/"+bucket, "do=open", cookie)
	d.putObject(cookie, objects.Write{Bucket: bucket, Key: key, Header: meta.ObjectHeader{ContentType: contentType}}, text)
}

// expectGet checks the status of an anonymous GET, and a part of its body.
func expectGet(t *testing.T, url string, status int, part string) {
	t.Helper()
	if a := request(t, http.MethodGet, url, ""); a.status != status || !strings.Contains(a.body, part) {
		t.Errorf("GET %s: %d %.200q, want %d with %q", url, a.status, a.body, status, part)
	}
}

// TestBucketNamesOnBothPorts checks that each bucket name works on the S3 port, and that no bucket hides a route or
// a paste on the public port.
func TestBucketNamesOnBothPorts(t *testing.T) {
	t.Parallel()
	d := newDesk(t, withS3Port)
	cookie, port := d.login("hashbin"), "http://"+d.n.Addresses().S3
	for bucket, shared := range map[string]bool{
		"photos": true, "documents": true, "minio": true, "raw": false, "admin": false, "dashboard": false, "api": false, "readyz": false,
	} {
		d.publish(cookie, bucket, "a.txt", "text/plain", "OBJECT")
		expectGet(t, port+"/"+bucket+"/a.txt", http.StatusOK, "OBJECT")
		expectGet(t, port+"/"+bucket, http.StatusForbidden, "<Code>AccessDenied</Code>")
		if a := request(t, http.MethodGet, d.base+"/"+bucket+"/a.txt", ""); (a.body == "OBJECT") != shared {
			t.Errorf("%s on the public port: %d %.200q", bucket, a.status, a.body)
		}
	}
	expectGet(t, port+"/", http.StatusForbidden, "<Code>AccessDenied</Code>")
	expectGet(t, port+"/nothing/a.txt", http.StatusForbidden, "<Code>AccessDenied</Code>")
	expectGet(t, d.base+"/nothing/a.txt", http.StatusNotFound, `"success":false`)
	expectGet(t, d.base+"/readyz", http.StatusOK, `"ready"`)
	if page := d.get("/dashboard/buckets/photos", cookie).body; !strings.Contains(page, d.base+"/photos/a.txt") || strings.Contains(page, "index.html") {
		t.Errorf("the dashboard must show the path-style link, and promise no website: %s", page)
	}

	if a := request(t, http.MethodPost, d.base+"/upload", formOf("AWSAccessKeyId", "nobody"), "Content-Type", formType); !strings.Contains(a.body, "<Error><Code>") {
		t.Errorf("a form with a signature of version 2: %d %s", a.status, a.body)
	}
	operator, err := d.n.Service().Accounts.AuthenticateOperator(t.Context(), d.n.AdminToken())
	if err != nil {
		t.Fatal(err)
	}
	if _, err := d.n.Service().Abuse.Block(t.Context(), operator, d.base+"/photos/a.txt", true, "test"); err != nil {
		t.Fatal(err)
	}
	expectGet(t, d.base+"/photos/a.txt", http.StatusForbidden, "<Code>AccessDenied</Code>")
}

// TestLateSignatureCreatesNoPaste posts forms whose file is too large for the router to see the fields after it.
func TestLateSignatureCreatesNoPaste(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	formEndingWith := func(field string) string {
		return "--b\r\nContent-Disposition: form-data; name=file; filename=a\r\n\r\n" + strings.Repeat("x", 200<<10) +
			"\r\n--b\r\nContent-Disposition: form-data; name=" + field + "\r\n\r\nvalue\r\n--b--\r\n"
	}
	const contentType = "multipart/form-data; boundary=b"
	for _, path := range []string{"/documents", "/upload"} {
		for _, field := range []string{"X-Amz-Signature", "AWSAccessKeyId"} {
			a := request(t, http.MethodPost, d.base+path, formEndingWith(field), "Content-Type", contentType)
			if a.status != http.StatusBadRequest || !strings.Contains(a.body, "This form is for an S3 bucket") {
				t.Errorf("%s with %s: %d %s", path, field, a.status, a.body)
			}
		}
	}
	other := formEndingWith("comment")
	for _, body := range []string{other, other + "epilogue", other[:100<<10], "not a form"} {
		a := request(t, http.MethodPost, d.base+"/documents", body, "Content-Type", contentType)
		var created struct{ Key string }
		if err := json.Unmarshal([]byte(a.body), &created); err != nil || a.status != http.StatusOK {
			t.Fatalf("%d bytes: %d %s", len(body), a.status, a.body)
		}
		if got := request(t, http.MethodGet, d.base+"/raw/"+created.Key, "").body; got != body {
			t.Errorf("a body of %d bytes came back changed, with %d bytes", len(body), len(got))
		}
	}
}

func TestRequestForAnotherServiceCreatesNoPaste(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	const form = "application/x-www-form-urlencoded"
	for _, tt := range []struct {
		query, body string
		header      []string
		want        int
	}{
		{"", "Action=AssumeRoleWithWebIdentity&Version=2011-06-15&WebIdentityToken=t", []string{"Content-Type", form}, http.StatusNotImplemented},
		{"", "Version=2011-06-15&Action=AssumeRoleWithSAML&SAMLAssertion=" + strings.Repeat("t", 100_000), []string{"Content-Type", form + "; charset=utf-8"}, http.StatusNotImplemented},
		{"?Action=AssumeRoleWithLDAPIdentity", "LDAPPassword=t", []string{"Content-Type", "text/plain"}, http.StatusNotImplemented},
		{"", "Action=Publish&Message=m&Version=2010-03-31", []string{"Content-Type", form}, http.StatusNotImplemented},
		{"", `{"Logins": {"a": "t"}}`, []string{"Content-Type", "application/x-amz-json-1.1", "X-Amz-Target", "AWSCognitoIdentityService.GetId"}, http.StatusForbidden},
		{"", "Action=Start\nVersion=2\n", []string{"Content-Type", form}, http.StatusOK},
		{"", "content=a&Action=Save&Version=1", []string{"Content-Type", form}, http.StatusOK},
	} {
		if a := request(t, http.MethodPost, d.base+"/"+tt.query, tt.body, tt.header...); a.status != tt.want {
			t.Errorf("%s %.60q: %d, want %d: %.200s", tt.query, tt.body, a.status, tt.want, a.body)
		}
	}
}

// TestMinIOHealth checks MinIO's health paths on both ports and at the S3 domain.
func TestMinIOHealth(t *testing.T) {
	t.Parallel()
	n, _ := openNode(t, withS3Port, func(c *node.Config) { c.S3Domain = "s3.test" })
	for _, base := range []string{"http://" + n.Addresses().HTTP, "http://" + n.Addresses().S3} {
		for check, want := range map[string]int{"live": 200, "ready": 200, "cluster": 200, "cluster/read": 200, "cluster?maintenance=true": 501} {
			for method, host := range map[string]string{http.MethodGet: "s3.test", http.MethodHead: "localhost"} {
				r, err := http.NewRequestWithContext(t.Context(), method, base+"/minio/health/"+check, http.NoBody)
				if err != nil {
					t.Fatal(err)
				}
				r.Host, r.Close = host, true
				resp, err := (&http.Client{Timeout: testenv.Scale(time.Minute)}).Do(r)
				if err != nil {
					t.Fatal(err)
				}
				if _ = resp.Body.Close(); resp.StatusCode != want {
					t.Errorf("%s %s at %s: %d, want %d", method, r.URL, host, resp.StatusCode, want)
				}
			}
		}
	}
}

// publishAsBefore110 stores public permissions as versions before 1.1.0 did, without the flag AnyHost: the ACL of the
// bucket "site", and in the bucket "files" the ACL of an object and the grants of two folders.
func (d *desk) publishAsBefore110(t *testing.T, cookie string) {
	t.Helper()
	s, c := d.n.Service().Objects, d.caller(cookie)
	for _, name := range []string{"site", "files"} {
		d.post("/dashboard/buckets", "do=create&name="+name, cookie)
	}

	d.putObject(cookie, objects.Write{Bucket: "site", Key: "a"}, "OBJECT")
	if err := s.Configure(t.Context(), c, meta.UpdateBucket{Name: "site", Public: new(true)}); err != nil {
		t.Fatal(err)
	}
	d.putObject(cookie, objects.Write{Bucket: "files", Key: "acl", Properties: meta.ObjectProperties{Access: meta.AccessPublic}}, "OBJECT")

	for _, folder := range []string{"one/", "two/"} {
		d.putObject(cookie, objects.Write{Bucket: "files", Key: folder + "a"}, "OBJECT")
		d.post("/dashboard/buckets/files", "do=share&folder="+folder, cookie)
	}
	b, text, err := s.PolicyOf(t.Context(), c, "files")
	if err != nil {
		t.Fatal(err)
	}
	grants := slices.Clone(b.Grants)
	for i := range grants {
		grants[i].AnyHost = false
	}
	if err := s.ReplacePolicy(t.Context(), c, "files", objects.Policy{Text: text, Grants: grants}, nil); err != nil {
		t.Fatal(err)
	}
}

// TestUpgradePublishesNothing checks public ACLs and policies that were stored before 1.1.0, on a node whose
// domain has been removed since. Each stays without effect until the owner grants it again.
func TestUpgradePublishesNothing(t *testing.T) {
	t.Parallel()
	var first node.Config
	d := newDesk(t, func(c *node.Config) { c.S3Domain = "s3.test"; first = *c })
	cookie := d.login("hashbin")
	d.publishAsBefore110(t, cookie)
	expect := func(open ...string) {
		t.Helper()
		for _, path := range []string{"/site/a", "/files/acl", "/files/one/a", "/files/two/a"} {
			if a := request(t, http.MethodGet, d.base+path, ""); (a.status == http.StatusOK) != slices.Contains(open, path) {
				t.Errorf("%s: %d, but the public objects are %v", path, a.status, open)
			}
		}
	}
	expect("/site/a", "/files/acl", "/files/one/a", "/files/two/a")

	if err := d.n.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	d.n, _ = openNode(t, func(c *node.Config) { c.DataDir, c.Secret = first.DataDir, first.Secret })
	d.base = "http://" + d.n.Addresses().HTTP
	expect()
	if page := d.get("/dashboard/buckets/site", cookie).body; !strings.Contains(page, `class="chip">private`) {
		t.Errorf("the dashboard must call the bucket private: %s", page)
	}
	public := meta.ObjectProperties{Access: meta.AccessPublic, AnyHost: true}
	d.putObject(cookie, objects.Write{Bucket: "files", Key: "new", Properties: public}, "OBJECT")
	expectGet(t, d.base+"/files/new", http.StatusOK, "OBJECT")
	d.post("/dashboard/buckets/files", "do=share&folder=one/", cookie)
	expect("/files/one/a")
	d.post("/dashboard/buckets/site", "do=open", cookie)
	expect("/files/one/a", "/site/a")
}

// TestPublicObjectsAreSandboxed opens public pages in a browser that is logged in to the site. On both ports, they
// run no script and set no cookie.
func TestPublicObjectsAreSandboxed(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	r := newReader(t, withS3Port)
	cookie := r.login("hashbin")
	const script = `<script>document.documentElement.id = "ran"; document.cookie = "planted=script; path=/"</script>`
	r.publish(cookie, "pages", "a", "text/html", `<html id="loaded"><meta http-equiv="set-cookie" content="planted=meta; path=/">`+script+`</html>`)
	r.publish(cookie, "lists", "a", "image/png,text/html", `<html id="loaded">`+script+`</html>`)
	r.publish(cookie, "drawings", "a", "image/svg+xml", `<svg xmlns="http://www.w3.org/2000/svg" id="loaded">`+script+`</svg>`)
	r.logIn()
	for _, base := range []string{r.base, "http://" + r.n.Addresses().S3} {
		for _, bucket := range []string{"pages", "lists", "drawings"} {
			r.do("open the object", chromedp.Navigate(base+"/"+bucket+"/a"))
			if got := r.eval(`document.documentElement.id + " " + origin`); got != "loaded null" {
				t.Errorf("%s/%s/a: state and origin are %q", base, bucket, got)
			}
		}
	}
	r.open("/dashboard/keys")
	if got := r.eval(`document.cookie`); strings.Contains(got, "planted") {
		t.Errorf("the site's cookies are %q", got)
	}
}
