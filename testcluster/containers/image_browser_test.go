package containers

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"

	"ringbin/testcluster/browser"
	"ringbin/testcluster/internal/box"
	"ringbin/testcluster/testenv"
	"ringbin/testcluster/wait"
)

// The engine's machine as the laptop sees it. Browsers would treat a loopback address as secure.
const (
	nasHost    = "10.9.0.1"
	nasSite    = "http://" + nasHost + ":8080"
	nasBuckets = nasSite + "/dashboard/buckets"
)

// laptop is a machine with a browser, in the network of the engine's machine.
type laptop struct {
	t      *testing.T
	tab    context.Context
	client *http.Client // has no login
}

func startLaptop(t *testing.T, nas *box.Box) laptop {
	t.Helper()
	program, err := exec.LookPath(cmp.Or(os.Getenv("CHROMIUM"), "chromium"))
	if err != nil {
		t.Skipf("NO BROWSER: install chromium, or name one in CHROMIUM: %v", err)
	}
	machine := box.Start(t, box.Options{Name: "laptop"})
	box.Link(t, nas, nasHost+"/24", machine, "10.9.0.2/24")

	launcher := filepath.Join(t.TempDir(), "chromium")
	script := "#!/bin/sh\nexec '" + strings.Join(machine.HostCommand(program).Args, "' '") + `' "$@"`
	if err := os.WriteFile(launcher, []byte(script), 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("CHROMIUM", launcher)

	return laptop{
		t: t, tab: browser.Start(t),
		client: &http.Client{Timeout: testenv.Scale(time.Minute), Transport: &http.Transport{DialContext: machine.DialContext, DisableKeepAlives: true}},
	}
}

func (l laptop) do(actions ...chromedp.Action[chromedp.Void]) {
	l.t.Helper()
	ctx, cancel := context.WithTimeout(l.tab, browser.Timeout)
	defer cancel()

	if err := chromedp.Do(ctx, actions...); err != nil {
		l.t.Fatal(err)
	}
}

// await returns the value of an expression once it contains a text.
func (l laptop) await(expression, text string) (value string) {
	l.t.Helper()
	wait.Until(l.t, time.Minute, expression+" contains "+text, func() string {
		var err error
		if value, err = chromedp.Run(l.tab, chromedp.Evaluate[string]("String("+expression+")")); err == nil && strings.Contains(value, text) {
			return ""
		}
		return fmt.Sprintf("it is %q, with the error %v", value, err)
	})
	return value
}

const visibleText = "document.body.innerText"

func (l laptop) logIn(key string) {
	l.t.Helper()
	if _, err := chromedp.Run(l.tab, func(ctx context.Context, target *chromedp.Target) (cdp.Empty, error) {
		return cdp.Call(ctx, target, network.ClearBrowserCookies, cdp.Empty{})
	}); err != nil {
		l.t.Fatal(err)
	}

	l.do(chromedp.Navigate(nasSite + "/login"))
	l.await("window.isSecureContext", "false")
	l.await(visibleText, "unencrypted")

	l.do(chromedp.SendKeys("#key", key+"\r"))
	l.await("location.pathname + document.readyState", "/dashboardcomplete")
}

func (l laptop) upload(name, content string) {
	l.t.Helper()
	file := filepath.Join(l.t.TempDir(), name)
	if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
		l.t.Fatal(err)
	}

	l.do(chromedp.Navigate(nasBuckets + "/files"))
	l.await(`document.getElementById("drop").hidden`, "false") // the page's script has run
	l.do(chromedp.SetUploadFiles("#upload [name=file]", []string{file}))
	l.await(`document.querySelector("table").textContent`, name)
}

// share returns a link to a file on the open page.
func (l laptop) share(name string) string {
	l.t.Helper()
	l.do(chromedp.Click(chromedp.CSS(`[aria-label="Copy link to ` + name + `"]`)))
	return l.await(`document.querySelector(".notice [data-copy]").dataset.copy`, nasSite+"/")
}

// neighborServer responds to every request with its argument. Debian's smallest image has Perl, but no web server.
const neighborServer = `use IO::Socket::INET;
my $server = IO::Socket::INET->new(LocalPort => 8000, Listen => 5) or die $!;
print STDERR "listening\n";
while (my $client = $server->accept) {
	next if fork;
	while (<$client>) { last if /^\r$/ }
	print $client "HTTP/1.0 200 OK\r\nContent-Type: text/html\r\n\r\n$ARGV[0]";
	exit;
}`

// checkForeignFormIsRefused sends a form from another port of the same host, so that the browser adds the login cookie.
func (l laptop) checkForeignFormIsRefused(e *engine) {
	l.t.Helper()
	const form = `<form method=post action="` + nasBuckets + `"><input name=name value=forged><button id=send name=do value=create>Send</button></form>`
	neighbor := e.start("neighbor", "-p", "8000:8000", "--entrypoint", "perl", e.image(""), "-e", neighborServer, form)
	e.awaitOutput("listening", "logs", neighbor)

	l.do(chromedp.Navigate("http://"+nasHost+":8000"), chromedp.Click("#send"))
	l.await(visibleText, "This form was sent from another site")
	l.do(chromedp.Navigate(nasBuckets))
	if strings.Contains(l.await(`document.querySelector("table").textContent`, "files"), "forged") {
		l.t.Fatal("the form has created a bucket")
	}

	l.await(fmt.Sprintf("document.body.innerHTML = %q", form), "forged")
	l.do(chromedp.Click("#send"))
	l.await("location.pathname", "/buckets/forged")
	l.t.Log("a form from another origin is refused, and the same form from the site works")
}
