//go:build !quick

package testcluster_test

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/chromedp/chromedp"

	"ringbin/testcluster/browser"
	"ringbin/testcluster/processes"
	"ringbin/testcluster/testenv"
	"ringbin/testcluster/wait"
)

// TestUploadWhileLeaderDies uploads a folder and a file in parts on the page of a bucket, through a node that
// loses its leader in between. The files arrive unchanged, without another click.
func TestUploadWhileLeaderDies(t *testing.T) {
	testenv.Long(t)
	u := newPerson(t)
	dir := t.TempDir()
	files := map[string][]byte{"trip/film.mp4": bytes.Repeat([]byte("film"), 100<<20/4), "trip/day 1/a.txt": []byte("first"), "trip/day 2/a.txt": []byte("second")}
	for name, content := range files {
		if err := os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, name), content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	p := processes.Start(t, processes.Build(t), 3, processes.Options{})
	key, leader := p.Account(100), p.WaitLeader()
	near, far := (leader+1)%3, (leader+2)%3
	base := "http://" + p.Addr(near)
	u.do("log in", chromedp.Navigate(base+"/login"), chromedp.SendKeys("#key", key+"\r"), chromedp.WaitVisible(".figures"))
	u.do("make a bucket", chromedp.Navigate(base+"/dashboard/buckets"), chromedp.SendKeys("#name", "photos\r"), chromedp.WaitReady("#drop:not([hidden])"))
	if _, err := chromedp.Run(u.ctx, chromedp.Evaluate[bool](`document.querySelector("#upload [name=file]").webkitdirectory = true`)); err != nil {
		t.Fatal(err)
	}
	u.do("choose the folder", chromedp.SetUploadFiles(`#upload [name=file]`, []string{filepath.Join(dir, "trip")}))
	wait.Until(t, browser.Timeout, "the first part", func() string {
		sent, err := chromedp.Run(u.ctx, chromedp.Evaluate[bool](`[...document.querySelectorAll("#sending progress")].some((bar) => bar.value > 33 * 2 ** 20)`))
		if err != nil || !sent {
			return fmt.Sprintf("%v on %s", err, u.text())
		}
		return ""
	})
	p.Kill(leader)
	u.sees("the folder", "trip/", "3\u00a0files")

	u.do("look through another node", chromedp.Navigate("http://"+p.Addr(far)+"/dashboard/buckets/photos"))
	for name, content := range files {
		sum, err := chromedp.Run(u.ctx, chromedp.Evaluate[string](fmt.Sprintf(`fetch("/dashboard/buckets/photos/object?key=" + encodeURIComponent(%q))
			.then((r) => r.arrayBuffer()).then((b) => crypto.subtle.digest("SHA-256", b)).then((b) => new Uint8Array(b).toHex())`, name), chromedp.EvalAwaitPromise))
		if want := fmt.Sprintf("%x", sha256.Sum256(content)); err != nil || sum != want {
			t.Errorf("%s has the SHA-256 %s, want %s, %v", name, sum, want, err)
		}
	}
}
