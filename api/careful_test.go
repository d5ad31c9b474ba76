package api

import (
	"html"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os/exec"
	"path"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/chromedp/chromedp"

	"ringbin/testcluster/browser"
	"ringbin/testcluster/testenv"
	"ringbin/testcluster/wait"
)

// An earlier end of a paste, a secret or a short link needs a second click. A later one does not.
func TestShorteningAsksFirst(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	d := newDesk(t)
	ann := d.login("hashbin")
	paste := d.paste(ann, "content", "text", "expires_in", "30d")
	for _, page := range []string{
		"/dashboard/files/paste" + strings.TrimSuffix(paste, path.Ext(paste)),
		"/dashboard/files/note/" + path.Base(d.paste(ann, "content", "text", "password", "open sesame", "expires_in", "30d")),
		d.post("/dashboard/links", "do=shorten&target=example.com&expires_in=30d", ann).header.Get("Location"),
	} {
		for _, step := range []struct {
			form   string
			status int
			left   string // pattern of the time that is left afterwards
		}{
			{"expires_in=7d", 409, "in (29|30).days"},
			{"expires_in=1h&sooner=7d", 409, "in (29|30).days"},
			{"expires_in=7d&sooner=7d", 303, "in [67].days"},
			{"expires_in=90d", 303, "in (89|90).days"},
			{"expires_in=never", 303, "<dd>never"},
			{"expires_in=1y", 409, "<dd>never"},
		} {
			a := d.post(page, "do=keep&"+step.form, ann)
			if a.status != step.status || strings.Contains(a.body, ">Set an earlier expiry<") != (step.status == http.StatusConflict) {
				t.Errorf("%s, %s: %d %s", page, step.form, a.status, a.body)
			}
			if after := d.get(page, ann).body; !regexp.MustCompile(step.left).MatchString(after) {
				t.Errorf("%s, %s: afterwards %s", page, step.form, after)
			}
		}
	}
}

// A form that got no answer can be sent again, after a warning. A double click sends it once.
func TestStoppedFormInBrowser(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	r := newReader(t)
	r.logIn()
	node, err := url.Parse(r.base)
	if err != nil {
		t.Fatal(err)
	}
	var sent atomic.Int64
	forward := httputil.NewSingleHostReverseProxy(node)
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		if q.Method == http.MethodPost && sent.Add(1) == 1 {
			w.WriteHeader(http.StatusNoContent) // the browser stays on the page, as after its button Stop
			return
		}
		forward.ServeHTTP(w, q)
	}))
	t.Cleanup(proxy.Close)
	r.do("type", chromedp.Navigate(proxy.URL+"/dashboard/bins"), chromedp.SendKeys("#name", "patient"))
	const click = `document.querySelector("[value=create]").click()`
	r.eval("(" + click + ", " + click + ")")
	wait.Until(t, browser.Timeout, "the first form", func() string { return map[bool]string{true: "none has arrived"}[sent.Load() == 0] })
	r.until("the warning", `(document.querySelector("[role=alert]") || (`+click+`, null)).textContent.includes("may have been applied")`)
	if sent.Load() != 1 {
		t.Errorf("the form was sent %d times before the warning", sent.Load())
	}
	r.until("the bin", `location.pathname.startsWith("/dashboard/bins/") || (document.querySelector("[role=alert]") && `+click+`, false)`)
	if sent.Load() != 2 {
		t.Errorf("the form was sent %d times", sent.Load())
	}
}

var keyExample = regexp.MustCompile(`(?s)<code id="example">(.*?)</code>`)

// The example beside a new key works as it stands.
func TestExamplesOfNewKeys(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	if _, err := exec.LookPath("curl"); err != nil {
		t.Skip("NO CURL: the examples beside new keys were not tried")
	}
	d := newDesk(t)
	ann := d.login("hashbin")
	bin := path.Base(d.post("/dashboard/bins", `do=create&private=1&record={"a":1}`, ann).header.Get("Location"))
	row, _, _ := strings.Cut(d.get("/dashboard/keys", ann).body, ">master</a>")
	master := row[strings.LastIndex(row, `href="`)+len(`href="`) : len(row)-1]
	const keys, create = "/dashboard/keys", "do=create&name=n&api="
	for _, tt := range []struct{ page, form, want string }{
		{keys, create + "paste69", `"raw_url"`},
		{keys, create + "pastewizard", `"hash"`},
		{keys, create + "access", `"record":{"a":1}`},
		{keys, create + "hashbin", "1248"},
		{master, "do=replace", `"record":[1,2,3]`},
		{keys, create + "s3&access_key=MYOWNID&secret=it's%24a-secret-of-my-own", "MYOWNID it's$a-secret-of-my-own s3:" + d.base},
	} {
		made := d.post(tt.page, tt.form, ann)
		secret, _, _ := strings.Cut(made.header.Get("Set-Cookie"), ";")
		example := keyExample.FindStringSubmatch(d.get(made.header.Get("Location"), ann+"; "+secret).body)
		if example == nil {
			t.Fatalf("%s: %d %s", tt.form, made.status, made.body)
		}
		const restic = `restic() { echo "$AWS_ACCESS_KEY_ID $AWS_SECRET_ACCESS_KEY $2"; }; export no_proxy='*'; `
		out, err := exec.CommandContext(t.Context(), "sh", "-c", restic+strings.Replace(html.UnescapeString(example[1]), "YOUR_BIN", bin, 1)).Output()
		if err != nil || !strings.Contains(string(out), tt.want) {
			t.Errorf("%s: %v: %s", example[1], err, out)
		}
	}
}

// The list of logins marks the one of this browser.
func TestOwnLoginIsMarked(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	own, other := d.login("hashbin"), d.login("hashbin")
	id := regexp.MustCompile(`This browser.*name="login" value="([^"]+)"`).FindAllStringSubmatch(d.get("/dashboard/account", own).body, -1)
	if len(id) != 1 {
		t.Fatalf("marked are %q", id)
	}
	d.post("/dashboard/account", "do=end&login="+id[0][1], other)
	if d.get("/dashboard", own).status != http.StatusSeeOther || d.get("/dashboard", other).status != http.StatusOK {
		t.Error("the marked login was that of the other browser")
	}
}

// Settings can be found by a word. A flag has a box, which turns it on and off.
func TestSettingsForm(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	d := newDesk(t)
	cookie := d.asOperator()
	const page, field = "/admin/settings?q=EMPTY+records", "&set.jsonbin.allow_blank="
	if a := d.get(page, cookie); strings.Count(a.body, `class="line setting"`) != 1 || !strings.Contains(a.body, "1\u00a0setting<") || !strings.Contains(a.body, `type="checkbox"`) {
		t.Errorf("the search finds %s", a.body)
	}
	for _, on := range []bool{!d.n.Service().Settings().JSONBin.AllowBlank, d.n.Service().Settings().JSONBin.AllowBlank} {
		form := "do=apply" + map[bool]string{true: field + "true"}[on] + field + "false"
		if a := d.post(page, form, cookie); a.status != http.StatusSeeOther || d.n.Service().Settings().JSONBin.AllowBlank != on {
			t.Errorf("%s: %d %s", form, a.status, a.body)
		}
	}
	if a := d.post("/admin/settings", "do=review&set.copies=99", cookie); !strings.Contains(a.body, "copies must be") {
		t.Errorf("review of a value out of range: %d %s", a.status, a.body)
	}
	if a := d.post("/admin/settings", "do=review&set.paste69.max_upload=much", cookie); !strings.Contains(a.body, "is not a size such as") || !strings.Contains(a.body, "open><summary>Pastes and links") {
		t.Errorf("a wrong size: %d %s", a.status, a.body)
	}
}
