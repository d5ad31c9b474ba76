//go:build !quick

package testcluster_test

import (
	"context"
	"strconv"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"ringbin/testcluster/browser"
	"ringbin/testcluster/processes"
	"ringbin/testcluster/testenv"
	"ringbin/testcluster/wait"
)

// person uses the web pages of a cluster in a browser.
type person struct {
	t   *testing.T
	ctx context.Context
}

func newPerson(t *testing.T) person {
	t.Helper()
	ctx, cancel := context.WithTimeout(browser.Start(t), testenv.Scale(2*browser.Timeout))
	t.Cleanup(cancel)
	return person{t, ctx}
}

func (p person) do(what string, actions ...chromedp.Action[chromedp.Void]) {
	p.t.Helper()
	if err := chromedp.Do(p.ctx, actions...); err != nil {
		p.t.Fatalf("%s: %v; the page is %s", what, err, p.text())
	}
}

// text returns the address of the page, its visible text, and what its fields contain.
func (p person) text() string {
	text, err := chromedp.Run(p.ctx, chromedp.Evaluate[string](
		`[location.href, document.body.innerText, ...Array.from(document.querySelectorAll("input:not([type=hidden]), textarea"), (e) => e.name + "=" + e.value)].join("\n")`))
	if err != nil {
		return err.Error()
	}
	return text
}

// sees waits until the page contains all texts.
func (p person) sees(what string, texts ...string) {
	p.t.Helper()
	wait.Until(p.t, browser.Timeout, what, func() string {
		seen := p.text()
		for _, text := range texts {
			if !strings.Contains(seen, text) {
				return strconv.Quote(text) + " is missing on " + seen
			}
		}
		return ""
	})
}

// sendAgain presses the button of a form that was not carried out, if the page has one.
const sendAgain = `(() => {
	const button = document.querySelector("form.stack button:not([name])") || document.querySelector("[role=alert]") && document.querySelector("button[value=create]");
	if (button && !button.form.dataset.sent) button.click();
	return "";
})()`

// TestDashboardWithoutLeader types into forms of the dashboard while the leader is killed, while no
// majority is left, and while the node itself is down. No text is lost, and the pages say what happened.
func TestDashboardWithoutLeader(t *testing.T) {
	testenv.Long(t)
	u := newPerson(t)
	p := processes.Start(t, processes.Build(t), 3, processes.Options{})
	key, leader := p.Account(100), p.WaitLeader()
	near, far := (leader+1)%3, (leader+2)%3
	base := "http://" + p.Addr(near)
	u.do("log in", chromedp.Navigate(base+"/login"), chromedp.SendKeys("#key", key+"\r"), chromedp.WaitVisible(".figures"))

	u.do("type a record", chromedp.Navigate(base+"/dashboard/bins"), chromedp.SetValue("#record", `{"typed": "before the leader died"}`), chromedp.SendKeys("#name", "first bin"))
	p.Kill(leader)
	u.do("create the bin", chromedp.Click(`button[value="create"]`))
	wait.Until(t, browser.Timeout, "bin", func() string {
		seen := u.text()
		if strings.Contains(seen, "/dashboard/bins/") && strings.Contains(seen, "before the leader died") && strings.Contains(seen, "first bin") {
			return ""
		}
		_, _ = chromedp.Run(u.ctx, chromedp.Evaluate[string](sendAgain)) // fails while the next page loads
		return seen
	})

	u.do("type a link", chromedp.Navigate(base+"/dashboard/links"), chromedp.SendKeys("[name=target]", "https://example.com/typed"), chromedp.Click("form.card summary"), chromedp.SendKeys("#title", "Typed in vain"))
	p.Kill(far)
	p.WaitFor("a node that misses its leader", func() bool { return !p.Ready(near) })
	u.do("shorten it", chromedp.Click(`button[value="shorten"]`))
	u.sees("no majority", "The cluster has no quorum. Nothing was changed. Try again", "Your input has been kept", "target=https://example.com/typed", "title=Typed in vain")
	p.Start(far)
	p.WaitFor("a majority", func() bool { return p.Ready(near) && p.Ready(far) })
	u.do("send it again", chromedp.Click(`.card button[type="submit"]`))
	u.sees("the link", "/dashboard/links", "Typed in vain", "Copy link")

	u.do("type another link", chromedp.Navigate(base+"/dashboard/links"), chromedp.SendKeys("[name=target]", "https://example.com/other"), chromedp.Click("form.card summary"), chromedp.SendKeys("#title", "Typed again"))
	p.Kill(near)
	u.do("shorten it", chromedp.Click(`button[value="shorten"]`))
	u.sees("no node", "cannot be reached, so nothing was submitted", "target=https://example.com/other", "title=Typed again")
	p.Start(near)
	p.Start(leader)
	p.WaitReady()
	u.do("shorten it once more", chromedp.Click(`button[value="shorten"]`))
	u.sees("the other link", "Typed again", "Redirects to https://example.com/other")
}
