package api

import (
	"context"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"

	"ringbin/testcluster/browser"
	"ringbin/testcluster/testenv"
)

func disableScripts(off bool) chromedp.Action[chromedp.Void] {
	return chromedp.Func(func(ctx context.Context, target *chromedp.Target) error {
		_, err := cdp.Call(ctx, target, emulation.SetScriptExecutionDisabled, emulation.SetScriptExecutionDisabledParams{Value: off})
		return err
	})
}

// step runs actions that lead to a page, and checks that the page fits the screen. If RINGBIN_SCREENS is a directory, it
// saves a screenshot there.
func (r *reader) step(name string, actions ...chromedp.Action[chromedp.Void]) {
	r.t.Helper()
	r.do(name, append(actions, chromedp.WaitReady(".foot"))...)
	if r.eval(`document.documentElement.scrollWidth <= document.documentElement.clientWidth`) != "true" {
		r.t.Errorf("%s: the page is wider than the screen", name)
	}
	if dir := os.Getenv("RINGBIN_SCREENS"); filepath.IsAbs(dir) {
		picture, err := chromedp.Run(r.ctx, chromedp.FullScreenshot(100))
		if err == nil {
			err = os.WriteFile(filepath.Join(dir, "journey-"+name+"_"+filepath.Base(r.t.Name())+".png"), picture, 0o600)
		}
		if err != nil {
			r.t.Fatal(err)
		}
	}
}

// A user configures a bucket: on a desktop with JavaScript, and on a phone without.
func TestBucketSettingsInBrowser(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for _, screen := range []browser.Screen{browser.Screens[0], browser.Screens[2]} {
		t.Run(screen.Name, func(t *testing.T) {
			t.Parallel()
			r := newReader(t)
			r.do("choose the screen", browser.Emulate(screen))
			r.logIn()
			r.do("choose JavaScript", disableScripts(strings.HasPrefix(screen.Name, "phone")))
			configureBucket(r)
			for _, complaint := range r.complaints.Take() {
				if !strings.Contains(complaint, "status of 400") { // the invalid rule
					t.Error(complaint)
				}
			}
		})
	}
}

func configureBucket(r *reader) {
	b := withS3Client(bucketDesk{desk: r.desk, cookie: r.login("hashbin"), page: "/dashboard/buckets/photos"})
	b.s3(http.MethodPut, "", "")
	b.s3(http.MethodPut, "/logs/monday.txt", "started")
	b.s3(http.MethodPut, "/logs/monday.txt?tagging", "<Tagging><TagSet><Tag><Key>host</Key><Value>web-1</Value></Tag></TagSet></Tagging>")
	b.setLifecycle(element("Rule", "<ID>from s3</ID><Status>Enabled</Status>", element("Expiration/Date", "2999-01-31T00:00:00Z"),
		element("Filter/And", "<Prefix>a&#xA;b</Prefix>", tmpTag, element("ObjectSizeGreaterThan", "0"))))
	b.s3(http.MethodPut, "?cors", "<CORSConfiguration><CORSRule><ID>app</ID><AllowedOrigin>https://a.example</AllowedOrigin><AllowedOrigin>https://b.example</AllowedOrigin><AllowedMethod>PUT</AllowedMethod>"+
		"<AllowedMethod>GET</AllowedMethod><AllowedHeader>*</AllowedHeader><ExposeHeader>ETag</ExposeHeader><MaxAgeSeconds>60</MaxAgeSeconds></CORSRule></CORSConfiguration>")
	stored := func() string { return b.s3(http.MethodGet, "?lifecycle", "") + b.s3(http.MethodGet, "?cors", "") }
	click := func(selector, then string) chromedp.Action[chromedp.Void] {
		return chromedp.Func(func(ctx context.Context, _ *chromedp.Target) error {
			return chromedp.Do(ctx, chromedp.Click(selector), chromedp.WaitVisible(then))
		})
	}
	save := click(`#rule [value=save]`, "#versioning")

	before := stored()
	r.step("settings", chromedp.Navigate(r.base+"/dashboard/buckets"), click(`[aria-label="Settings for photos"]`, "#versioning"))
	r.step("filtered-rule", click(`[aria-label^="Edit lifecycle"]`, "#days"))
	r.do("save a rule unchanged", save)
	r.step("cors", click(`[aria-label^="Edit CORS"]`, "#origins"))
	r.do("save it unchanged", save)
	if after := stored(); after != before {
		r.t.Errorf("unedited forms changed\n%s\nto\n%s", before, after)
	}

	r.step("invalid-rule", click(`[href$="/lifecycle"]`, "#days"), chromedp.SendKeys("#id", "old logs"), chromedp.SendKeys("#prefix", "logs/\r"), chromedp.WaitVisible(".wrong"))
	r.step("confirmation", chromedp.SendKeys("#days", "3\r"), chromedp.WaitVisible("#confirm"))
	if stored() != before {
		r.t.Error("the rule was saved before it was confirmed")
	}
	r.do("confirm", click(`#confirm button`, "#versioning"))
	r.do("enable versioning", click(`[value=keep]`, `[value=replace]`))
	r.do("enable object lock", click(`[aria-labelledby=versioning] summary`, `[value=locks]`), chromedp.Click(`[value=locks]`), chromedp.WaitNotPresent(`[value=locks]`))
	r.step("configured", chromedp.SendKeys("#quota", "5GiB\r"), chromedp.WaitVisible("meter"))
	b.shows(b.page+"/settings", "versioned locked expiring", "old logs Applies to objects whose names begin with logs/", "from s3", "of its 5 GiB quota")

	b.fill(http.StatusSeeOther, b.page, "do", "open")
	r.step("overview", chromedp.Navigate(r.base+"/dashboard"))
	r.step("object", click(`[aria-labelledby=ending] tbody th a`, "#share"))
	r.step("folder", click(`h1 a:last-of-type`, "#expiry"))
	r.step("buckets", click(`h1 a`, `[aria-label="Settings for photos"]`))
}
