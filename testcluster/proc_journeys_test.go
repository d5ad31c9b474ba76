//go:build !quick

package testcluster_test

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"ringbin/testcluster/browser"
	"ringbin/testcluster/processes"
	"ringbin/testcluster/testenv"
	"ringbin/testcluster/wait"
)

// eval returns the value of an expression of JavaScript, as text.
func (p person) eval(expression string) string {
	p.t.Helper()
	text, err := chromedp.Run(p.ctx, chromedp.Evaluate[string]("String("+expression+")"))
	if err != nil {
		p.t.Fatalf("%s: %v; the page is %s", expression, err, p.text())
	}
	return text
}

// reloads opens a page until it contains all texts.
func (p person) reloads(url string, texts ...string) {
	p.t.Helper()
	wait.Until(p.t, browser.Timeout, url, func() string {
		p.do("reload", chromedp.Navigate(url))
		seen := p.text()
		for _, text := range texts {
			if !strings.Contains(seen, text) {
				time.Sleep(reloadPause)
				return fmt.Sprintf("%q is missing on %s", text, seen)
			}
		}
		return ""
	})
}

func (p person) logIn(base, key string) {
	p.t.Helper()
	p.do("log in", chromedp.Navigate(base+"/login"), chromedp.SendKeys("#key", key+"\r"), chromedp.WaitVisible(".figures"))
}

func (p person) logInAsOperator(base, token string) {
	p.t.Helper()
	p.do("log in as the operator", chromedp.Navigate(base+"/admin/login"), chromedp.SendKeys("#token", token+"\r"), chromedp.WaitVisible("#nodes"))
}

// killLeader kills the leader, and returns it with the site's URL at the two other nodes, once they have a new one.
func killLeader(p *processes.Cluster) (killed int, near, far string) {
	killed = p.WaitLeader()
	a, b := (killed+1)%3, (killed+2)%3
	p.Kill(killed)
	p.WaitFor("a leader beside the killed node", func() bool { return p.Ready(a) && p.Ready(b) })
	return killed, "http://" + p.Addr(a), "http://" + p.Addr(b)
}

var apiNames = regexp.MustCompile(`(?i)HashBin|Paste69|JSONBin|PasteWizard`)

// TestProcessPlainWords makes keys by what they are for. Then a node is killed. Each key logs in at another one, and
// no page names an API outside its small print and the descriptions of settings.
func TestProcessPlainWords(t *testing.T) {
	testenv.Long(t)
	u := newPerson(t)
	p := processes.Start(t, processes.Build(t), 3, processes.Options{})
	base := "http://" + p.Addr(0)
	u.logIn(base, p.Account(100))
	var keys []string
	for _, use := range []string{"ShareX", "master key", "burn-after-read", "create other keys"} {
		u.do("open the keys", chromedp.Navigate(base+"/dashboard/keys"))
		u.eval(fmt.Sprintf(`[...document.querySelectorAll(".kinds label")].find((label) => label.textContent.includes(%q)).click()`, use))
		u.do("make a key for "+use, chromedp.SendKeys("#name", use+"\r"), chromedp.WaitVisible("#token"))
		keys = append(keys, u.eval(`document.getElementById("token").textContent`))
	}
	_, near, far := killLeader(p)
	for _, key := range keys {
		u.do("log out", chromedp.Navigate(near+"/dashboard/account"), chromedp.Click("main .head button"), chromedp.WaitVisible(`.who[href$="/login"]`))
		u.logIn(far, key)
	}
	u.logInAsOperator(near, p.OperatorToken())
	u.do("find the account", chromedp.Navigate(near+"/admin/accounts"))
	account := u.eval(`document.querySelector("tbody a").pathname`)
	for _, path := range []string{
		"/", "/login", "/dashboard", "/dashboard/files", "/dashboard/upload", "/dashboard/links", "/dashboard/bins", "/dashboard/buckets", "/dashboard/keys",
		"/dashboard/money", "/dashboard/account", "/admin", "/admin/accounts", account, "/admin/takedowns", "/admin/activity", "/admin/settings",
	} {
		u.do(path, chromedp.Navigate(far+path))
		text := u.eval(`(document.querySelectorAll("small, .setting").forEach((e) => e.remove()), [...document.querySelectorAll("main, nav")].map((e) => e.textContent))`)
		if apiNames.MatchString(text) || strings.Contains(text, "Error ") {
			t.Errorf("%s names %q, or fails: %s", path, apiNames.FindAllString(text, -1), text)
		}
	}
}

// TestProcessOperatorsMorning reports a paste as abuse, and kills the leader. At another node the operator reads
// what waits and what happened, and takes the paste down. The killed node comes back, and has the same record.
func TestProcessOperatorsMorning(t *testing.T) {
	testenv.Long(t)
	u := newPerson(t)
	p := processes.Start(t, processes.Build(t), 3, processes.Options{})
	p.Account(1250)
	base := "http://" + p.Addr(0)
	u.do("make a paste", chromedp.Navigate(base+"/"), chromedp.SendKeys("#content", "buy now"), chromedp.SendKeys("#name", "spam.txt\r"), chromedp.WaitVisible("#link"))
	paste := u.eval("location.pathname")
	u.do("report it", chromedp.Click(`.foot a[href*="/report"]`), chromedp.SendKeys("[name=reason]", "It is spam"), chromedp.Click("main [type=submit]"), chromedp.WaitNotPresent("[name=reason]"))

	killed, near, far := killLeader(p)
	u.logInAsOperator(near, p.OperatorToken())
	u.reloads(near+"/admin", "has been unreachable for", "If one more voter fails, writes stop", "Action needed", "1 reported item is waiting for your decision",
		"Recent activity", "stopped answering", "leads the cluster now", "spam.txt was reported as abuse", "$12.50 was deposited")
	if title := u.eval("document.title"); !strings.HasPrefix(title, "(") {
		t.Errorf("the title %q has no number", title)
	}
	u.do("take it down", chromedp.Click(`.todo a[href$="/takedowns"]`), chromedp.Click(`section button[value="block"]`))
	u.sees("the decision", "No open reports", "taken down")
	u.do("look at the paste", chromedp.Navigate(far+paste), chromedp.WaitVisible(".problem"))

	p.Start(killed)
	p.WaitReady()
	u.reloads("http://"+p.Addr(killed)+"/admin/activity", "stopped answering", "is back", "spam.txt was taken down", "The operator logged in")
	u.reloads(far+"/admin", "The cluster is healthy")
}

// TestProcessShortLinkRows makes a short link with its own ending, and kills the leader. At other nodes the ending is
// taken, the target can be changed, and the row has the clicks from before and after.
func TestProcessShortLinkRows(t *testing.T) {
	testenv.Long(t)
	u := newPerson(t)
	p := processes.Start(t, processes.Build(t), 3, processes.Options{})
	base := "http://" + p.Addr(0)
	u.logIn(base, p.Account(100))
	shorten := func(at, target string) {
		t.Helper()
		u.do("shorten "+target, chromedp.Navigate(at+"/dashboard/links"), chromedp.SendKeys("[name=target]", target), chromedp.Click("form.card summary"), chromedp.SendKeys("#ending", "my-talk\r"))
	}
	follow := func(at, want string) {
		t.Helper()
		wait.Until(t, browser.Timeout, "the redirect", func() string { // a node may not have applied the change yet
			return redirectOf(t, http.MethodHead, at+"/u/my-talk", want)
		})
		if wrong := redirectOf(t, http.MethodGet, at+"/u/my-talk", want); wrong != "" {
			t.Fatal(wrong)
		}
	}
	shorten(base, "example.org/slides")
	u.sees("the card", base+"/u/my-talk", "Redirects to https://example.org/slides")
	follow(base, "https://example.org/slides")
	u.reloads(base+"/dashboard/links", "1\nclick")

	_, near, far := killLeader(p)
	shorten(near, "example.org/other")
	u.do("the refusal", chromedp.WaitVisible(".wrong"))
	u.sees("what was typed", "target=example.org/other", "ending=my-talk")
	u.do("change the target", chromedp.Click(`[aria-label^="Edit "]`), chromedp.SetValue("#target", "example.org/video"), chromedp.Click(`button[value="lead"]`))
	u.sees("the new target", "Redirects to https://example.org/video")
	follow(far, "https://example.org/video")
	u.reloads(near+"/dashboard/links", strings.TrimPrefix(near, "http://")+"/u/my-talk", "example.org/video", "2\nclicks", "never expires")
	if rows := u.eval(`document.querySelectorAll("tbody tr .spark").length`); rows != "1" {
		t.Errorf("%s rows have bars", rows)
	}
}

// redirectOf returns "" if a URL redirects to a target, and else what it answers. It does not follow the redirect.
func redirectOf(t *testing.T, method, url, target string) string {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, url, http.NoBody)
	if err != nil {
		t.Fatal(err)
	}
	resp, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(r)
	if err != nil {
		return err.Error()
	}
	defer func() { _ = resp.Body.Close() }()
	if got := resp.Header.Get("Location"); got != target {
		return fmt.Sprintf("%s answers %d and leads to %q, want %q", url, resp.StatusCode, got, target)
	}
	return ""
}
