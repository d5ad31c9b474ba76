// Package browser tests web pages. It starts a real headless Chromium, opens
// pages in it, and checks their HTML and style sheets.
package browser

import (
	"context"
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
)

// Timeout is the time after which a page counts as stuck. It is long, because other
// tests use the machine too.
const Timeout = 3 * time.Minute

// InsecureHost is a name that the browser resolves to 127.0.0.1, as it does its subdomains. Unlike localhost, it is not
// a secure context, so pages behave as they do over plain HTTP from another machine.
const InsecureHost = "nas.test"

// programs are the usual names of the browser's executable.
var programs = []string{"chromium", "chromium-browser", "google-chrome", "chrome-headless-shell"}

// Start starts a browser that ends with the test. It skips the test if no browser is installed. The
// environment variable CHROMIUM may name the browser's executable.
func Start(t *testing.T) context.Context {
	t.Helper()
	program := findBrowser()
	if program == "" {
		t.Skip("NO BROWSER: no page was opened. Install chromium (Debian: apt-get install chromium), or name one in CHROMIUM")
	}
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath(program), chromedp.UserDataDir(t.TempDir()))
	options = append(options, chromedp.WSURLReadTimeout(Timeout)) // a busy machine needs more than the default of 20 s
	options = append(options, chromedp.Flag("host-resolver-rules", "MAP *"+InsecureHost+" 127.0.0.1"))
	if os.Geteuid() == 0 {
		options = append(options, chromedp.NoSandbox) // Chromium's own sandbox refuses root
	}
	ctx, cancel := chromedp.NewExecAllocator(t.Context(), options...)
	t.Cleanup(cancel)
	ctx, cancel = chromedp.NewContext(ctx)
	t.Cleanup(func() {
		if err := chromedp.Cancel(ctx); err != nil {
			t.Logf("browser: %v", err)
		}
		cancel()
	})
	if err := chromedp.Do(ctx); err != nil {
		t.Fatalf("%s does not start: %v", program, err)
	}
	return ctx
}

func findBrowser() string {
	for _, name := range append([]string{os.Getenv("CHROMIUM")}, programs...) {
		if found, err := exec.LookPath(name); name != "" && err == nil {
			return found
		}
	}
	return ""
}
