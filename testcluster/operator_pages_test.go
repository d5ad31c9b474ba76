//go:build !quick

package testcluster_test

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"ringbin/testcluster"
	"ringbin/testcluster/browser"
	"ringbin/testcluster/testenv"
)

// reloadPause keeps a browser that waits for a change from starving the nodes.
const reloadPause = 500 * time.Millisecond

// TestOperatorDrainsInBrowser drains a node on the operator's page and changes its mind, and reads there
// what a lost node and a lost quorum mean.
func TestOperatorDrainsInBrowser(t *testing.T) {
	testenv.Long(t)
	ctx, cancel := context.WithTimeout(browser.Start(t), testenv.Scale(browser.Timeout))
	defer cancel()
	c := testcluster.Start(t, 4, testcluster.Options{})
	c.WaitReady()
	base := "http://" + c.Node(0).Addresses().HTTP
	do := func(what string, actions ...chromedp.Action[chromedp.Void]) {
		t.Helper()
		if err := chromedp.Do(ctx, actions...); err != nil {
			t.Fatalf("%s: %v", what, err)
		}
	}
	// until reloads the page until it has a text.
	until := func(text string) {
		t.Helper()
		for ctx.Err() == nil {
			do("reload", chromedp.Navigate(base+"/admin"), chromedp.WaitVisible("#nodes"))
			body, err := chromedp.Run(ctx, chromedp.TextContent("main"))
			if err != nil {
				t.Fatal(err)
			}
			if strings.Contains(body, text) {
				return
			}
			time.Sleep(reloadPause)
		}
		t.Fatalf("the page never has %q", text)
	}
	do("log in", chromedp.Navigate(base+"/admin/login"), chromedp.SendKeys("#token", c.AdminToken()+"\r"), chromedp.WaitVisible("#nodes"))
	// While another node is down, a draining one stays: nobody knows whether the other one has its copies.
	lost, name := c.Node(2).Service().Config().Name, c.Node(3).Service().Config().Name
	c.Kill(2)
	until(lost + " has been unreachable for")
	until(lost + " stopped answering")
	_, picture, err := browser.OpenAndInspect(ctx, browser.Screens[2], base+"/admin")
	if err != nil {
		t.Fatal(err)
	}
	if dir := os.Getenv("RINGBIN_SCREENS"); filepath.IsAbs(dir) {
		if err := os.WriteFile(filepath.Join(dir, "admin-node-down_phone-light.png"), picture, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	below, err := chromedp.Run(ctx, chromedp.Evaluate[float64](`document.querySelector(".dot.down").closest("tr").getBoundingClientRect().bottom + scrollY - innerHeight`))
	if err != nil || below > 0 {
		t.Errorf("on a phone, the row of the lost node ends %.0f pixels below the first screen: %v", below, err)
	}
	do("drain", chromedp.Click(`[aria-label="Drain `+name+`"]`), chromedp.WaitVisible(`button[value="drain"]`), chromedp.Click(`button[value="drain"]`), chromedp.WaitVisible(`[aria-label="Cancel drain `+name+`"]`))
	do("keep", chromedp.Click(`[aria-label="Cancel drain `+name+`"]`), chromedp.WaitVisible(`button[value="stay"]`), chromedp.Click(`button[value="stay"]`), chromedp.WaitVisible(`[aria-label="Drain `+name+`"]`))
	do("remove", chromedp.Click(`[aria-label="Remove `+lost+`"]`), chromedp.SendKeys("#typed", "another"), chromedp.Click(`button[value="remove"]`), chromedp.WaitVisible(".wrong"))
	do("its name", chromedp.SetValue("#typed", lost), chromedp.Click(`button[value="remove"]`), chromedp.WaitVisible("#nodes"))
	until(lost + " was removed from the cluster")
	do("without it", chromedp.WaitNotPresent(`[aria-label="Remove `+lost+`"]`))
	c.Gone(2) // a removed node never comes back

	c.Kill(1)
	c.Kill(3)
	until("cannot reach a quorum")
	do("a node's page without a quorum", chromedp.Click(`[aria-label$=" `+name+`"]`), chromedp.WaitVisible("main.member"))
	c.Restart(1)
	c.Restart(3)
}
