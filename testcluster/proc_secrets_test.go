//go:build !quick

package testcluster_test

import (
	"net/http"
	"os/exec"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"ringbin/testcluster/processes"
	"ringbin/testcluster/testenv"
)

// TestProcessSecrets makes a secret and an encrypted paste in a browser. Then a node is killed. Through
// another one, the author still has the link, one reader gets the secret, and "ringbin get" reads the
// encrypted paste. The browser reads what "ringbin paste --encrypt" made. No log has a key.
func TestProcessSecrets(t *testing.T) {
	testenv.Long(t)
	u := newPerson(t)
	program := processes.Build(t)
	p := processes.Start(t, program, 3, processes.Options{})
	key := p.Account(100)
	at := func(node int) string { return "http://" + p.Addr(node) }
	compose := func(text, option string) string {
		t.Helper()
		u.do("make "+text, chromedp.Navigate(at(0)+"/"), chromedp.SendKeys("#content", text), chromedp.Click("[name="+option+"]"), chromedp.Click(`#compose button[type="submit"]`), chromedp.WaitVisible("#link"))
		link, err := chromedp.Run(u.ctx, chromedp.Evaluate[string](`document.getElementById("link").textContent`))
		if err != nil {
			t.Fatal(err)
		}
		return link
	}
	client := func(args ...string) string {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), program, args...)
		cmd.Env = append(cmd.Environ(), "HOME="+t.TempDir())
		out, err := cmd.Output()
		if err != nil {
			t.Fatalf("%q: %v", args, err)
		}
		return string(out)
	}
	u.do("log in", chromedp.Navigate(at(0)+"/login"), chromedp.SendKeys("#key", key+"\r"), chromedp.WaitVisible(".figures"))
	secret, locked := compose("burn after reading", "burn"), compose("for two people", "encrypt")
	u.sees("the decrypted text", "for two people", "Your paste is ready")

	p.Kill(0)
	p.WaitFor("a leader beside the killed node", func() bool { return p.Ready(1) && p.Ready(2) })
	path := strings.TrimPrefix(secret, at(0))
	u.do("the author looks again", chromedp.Navigate(at(1)+path))
	u.sees("the card", "Your secret link is ready", "Deleted after the first view", at(1)+path)
	for _, reader := range []struct{ node, status int }{{1, http.StatusOK}, {2, http.StatusGone}, {1, http.StatusGone}} {
		a, err := p.Client(reader.node, "").Do(http.MethodPost, path, map[string]string{"Content-Type": "application/x-www-form-urlencoded"}, strings.NewReader("confirm=1"))
		if err != nil || a.Status != reader.status || strings.Contains(string(a.Body), "burn after reading") != (a.Status == http.StatusOK) {
			t.Errorf("a reader at node %d gets %d, want %d: %s, %v", reader.node, a.Status, reader.status, a.Body, err)
		}
	}

	locked = strings.Replace(locked, at(0), at(2), 1)
	if got := client("get", locked); got != "for two people" {
		t.Errorf("ringbin get %s: %q", locked, got)
	}
	made := strings.TrimSpace(client("paste", "--encrypt", "--url", at(1), "doc.go"))
	u.do("open the paste of the command", chromedp.Navigate(strings.Replace(made, at(1), at(2), 1)))
	u.sees("its name and text", "doc.go", "package testcluster", "Decrypted in your browser")
	for node := range 3 {
		for _, link := range []string{locked, made} {
			if _, key, _ := strings.Cut(link, "#"); key == "" || strings.Contains(p.LogText(node), key) {
				t.Errorf("the log of node %d has the key of %q", node, link)
			}
		}
	}
}
