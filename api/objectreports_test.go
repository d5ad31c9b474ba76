package api

import (
	"encoding/json"
	"fmt"
	"html"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"testing"

	"ringbin/node"
	"ringbin/node/service/objects"
	"ringbin/storage/meta"
)

// newReportRig returns a node that takes the reporter's address from X-Forwarded-For, so that a test can be many people.
func newReportRig(t *testing.T) *linkRig {
	t.Helper()
	return newLinkRig(t, func(c *node.Config) {
		c.S3Domain, c.TrustedProxies = "s3.test", []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}
	})
}

// report reports a link as the person with this number.
func (r *linkRig) report(person int, link string) response {
	form := url.Values{"link": {link}, "reason": {"phishing"}}.Encode()
	return r.send(http.MethodPost, "/report", "application/x-www-form-urlencoded", form, "", "X-Forwarded-For", fmt.Sprint("192.0.2.", person))
}

// expectReported checks the links in the operator's list of reports.
func (r *linkRig) expectReported(want ...string) {
	r.t.Helper()
	var list struct{ Reported []struct{ Link string } }
	a := request(r.t, http.MethodGet, r.base+"/api/admin/reports", "", "X-Admin-Token", r.n.AdminToken())
	if err := json.Unmarshal([]byte(a.body), &list); err != nil {
		r.t.Fatal(a.status, a.body)
	}
	var got []string
	for _, one := range list.Reported {
		got = append(got, one.Link)
	}
	if !slices.Equal(got, want) {
		r.t.Errorf("reported: %q, want %q", got, want)
	}
}

func TestPublicObjectsCanBeReported(t *testing.T) {
	t.Parallel()
	r := newReportRig(t)
	operator, port := r.asOperator(), r.words.Replace("PORT")
	r.addObject("login/a b/index.html")
	const name = "s3://login/a%20b/index.html"
	for i, base := range []string{r.base + "/login", port + "/login", "https://login.s3.test", "s3.test/login", "/login"} {
		if a := r.report(i, base+"/a%20b/"); a.status != http.StatusOK {
			t.Errorf("%s: %d", base, a.status)
		}
		r.expectReported(name)
		r.post("/admin/takedowns", "do=dismiss&link="+url.QueryEscape(name), operator)
		r.expectReported()
	}

	// On the public port, this object's path is that of a paste.
	r.addObject("raw/PASTE")
	path := r.words.Replace("/raw/PASTE")
	r.report(1, port+path)
	r.expectReported("s3:/" + path)
	if page := r.get("/admin/takedowns", operator).body; !strings.Contains(page, `value="s3:/`+path+`"`) || !strings.Contains(page, `href="http://raw.s3.test:`) {
		t.Errorf("the operator's page lacks the object: %s", page)
	}
	r.post("/admin/takedowns", "do=block&reason=spam&link=s3:/"+path, operator)
	r.expectReported()
	expectGet(t, port+path, http.StatusForbidden, "AccessDenied")
	expectGet(t, r.base+path, http.StatusOK, "a paste")
}

func TestPresignedObjectsCanBeReported(t *testing.T) {
	t.Parallel()
	r := newReportRig(t)
	r.changeSettings(`{"hide_after_reports":2}`)
	r.post("/dashboard/buckets", "do=create&name=private", r.cookie)
	key := strings.Repeat("ä", meta.ObjectKeyMax/2-1) + "/" // the longest link, and no index page
	r.putObject(r.cookie, objects.Write{Bucket: "private", Key: key}, "SECRET")
	r.putObject(r.cookie, objects.Write{Bucket: "private", Key: "here"}, "SECRET")
	signer := r.s3At(r.base)

	// Without a valid signature, a visitor can't tell a private object from a missing one.
	var pages []string
	for i, link := range []string{
		r.base + "/private/here", r.base + "/private/gone", "s3://private/here", r.presign(signer, "private/gone", ""),
		strings.Replace(r.presign(signer, "private/gone", ""), "gone", "here", 1),
	} {
		a := r.report(i, link)
		pages = append(pages, strings.Replace(html.UnescapeString(a.body), link, "", 1))
		if a.status != http.StatusNotFound || pages[i] != pages[0] {
			t.Errorf("%s: %d %s", link, a.status, a.body)
		}
	}
	r.expectReported()

	link, name := r.presign(signer, "private/"+key, ""), "s3://private/"+url.PathEscape(key[:len(key)-1])+"/"
	for i, link := range []string{link, r.presign(r.s3At(r.words.Replace("PORT")), "private/"+key, ""), link} {
		if a := r.report(i, link); a.status != http.StatusOK {
			t.Errorf("%s: %d", link, a.status)
		}
	}
	r.expectReported(name)
	if page := r.get("/admin/takedowns", r.asOperator()).body; strings.Contains(page, "X-Amz-") || !strings.Contains(page, "Preview the content") {
		t.Errorf("the operator's page must keep no signature, and offer a preview: %s", page)
	}
	expectGet(t, link, http.StatusOK, "SECRET")
	r.takeDown(name, true)
	expectGet(t, link, http.StatusForbidden, "AccessDenied")
	r.expectReported()
}

func TestReportsHidePublicObjects(t *testing.T) {
	t.Parallel()
	r := newReportRig(t)
	r.changeSettings(`{"hide_after_reports":2}`)
	r.addObject("photos/a")
	link := r.base + "/photos/a"
	r.report(1, link)
	expectGet(t, link, http.StatusOK, "photos/a")
	r.report(2, link)
	expectGet(t, link, http.StatusForbidden, "AccessDenied")
	if a := r.get("/dashboard/buckets/photos/object?key=a", r.cookie); a.body != "photos/a" {
		t.Errorf("the owner gets %d %s", a.status, a.body)
	}
	r.operator("/api/admin/reports/dismiss", `{"link":"`+link+`"}`)
	expectGet(t, link, http.StatusOK, "photos/a")
}
