//go:build !quick

package testcluster_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"ringbin/node"
	"ringbin/testcluster"
	"ringbin/testcluster/browser"
	"ringbin/testcluster/testenv"
	"ringbin/testcluster/wait"
)

// TestCustomerInBrowser follows a stranger through five weeks at a public service. Once the service is open, the
// operator does nothing.
func TestCustomerInBrowser(t *testing.T) {
	testenv.Long(t)
	u := &customer{person: newPerson(t), service: openPublicService(t), email: "ann@example.com"}
	u.do("sit at a desk", browser.Emulate(browser.Screens[0]))
	content := bytes.Repeat([]byte("A thesis. "), 1000)

	u.signUp()
	u.pay()
	key := u.createKey("laptop")
	cid := u.upload("thesis.txt", content)
	u.service.awaitResponse(key, "/api/balance", http.StatusOK, `"balance_cents":499`)

	u.service.skipDays(24)
	u.heedWarning(key, "thesis.txt")

	u.service.skipDays(10)
	u.service.awaitResponse(key, "/api/balance", http.StatusOK, `"balance_cents":498`)
	u.service.awaitResponse("", "/"+cid, http.StatusOK, string(content))

	u.logInWithoutKey()
	u.revokeKey("laptop")
	newKey := u.createKey("new laptop")
	u.service.awaitResponse(key, "/api/balance", http.StatusUnauthorized, "")
	u.service.awaitResponse(newKey, "/api/content", http.StatusOK, cid)

	u.do("open the billing page", chromedp.Navigate(u.service.url+"/dashboard/money"))
	u.looksAt("history", "$4.98")
	u.service.awaitResponse(newKey, "/api/balance", http.StatusOK, `"balance_cents":498`)
	u.service.mail.awaitTotal(3)
}

// publicService is three nodes behind a load balancer, with a mail server and a payment page.
type publicService struct {
	t       *testing.T
	cluster *testcluster.Cluster
	mail    *mailpit
	url     string
	skipped atomic.Int64 // nanoseconds
}

func openPublicService(t *testing.T) *publicService {
	t.Helper()
	s := &publicService{t: t, mail: startMailpit(t)}

	var requests atomic.Int64
	balancer := httptest.NewUnstartedServer(&httputil.ReverseProxy{
		Transport: &http.Transport{DisableKeepAlives: true},
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(&url.URL{Scheme: "http", Host: s.cluster.Addr(int(requests.Add(1) % 3))})
			r.Out.Host = r.In.Host
		},
	})
	s.url = "http://" + balancer.Listener.Addr().String()

	s.cluster = testcluster.Start(t, 3, testcluster.Options{Configure: func(_ int, cfg *node.Config) {
		cfg.PasteBaseURL = s.url
		cfg.SMTP = s.mail.config()
		cfg.Monotonic = s.readMonotonicClock
	}})
	balancer.Start()
	t.Cleanup(balancer.Close)

	shop := s.openShop()
	s.cluster.Configure(fmt.Sprintf(`{"email_login": "signup", "expiry_digest": true, "payment_url": %q, "terms_url": %q}`, shop+"/pay", shop+"/terms"))
	return s
}

// openShop starts a payment page whose script has only a payment token, and returns its URL.
func (s *publicService) openShop() string {
	s.t.Helper()
	created, err := s.cluster.Client(0, s.cluster.AdminToken()).Do(http.MethodPost, "/api/admin/payment-tokens", nil, strings.NewReader(`{"name": "shop"}`))
	if err != nil || created.Status != http.StatusCreated {
		s.t.Fatalf("creating a payment token: %s, %v", created.Body, err)
	}
	var script struct{ Token string }
	if err := json.Unmarshal(created.Body, &script); err != nil {
		s.t.Fatal(err)
	}

	pages := http.NewServeMux()
	pages.HandleFunc("/pay", func(w http.ResponseWriter, r *http.Request) {
		deposit := "/api/admin/accounts/" + r.URL.Query().Get("account") + "/deposit"
		for i := range 2 { // providers repeat their notifications
			got, err := s.cluster.Client(i, script.Token).Do(http.MethodPost, deposit, nil, strings.NewReader(`{"amount_cents": 500, "reference": "pay-1"}`))
			if err != nil || got.Status != http.StatusOK {
				s.t.Errorf("recording the payment: %d %s, %v", got.Status, got.Body, err)
			}
		}
		_, _ = io.WriteString(w, "Thank you for your payment")
	})
	shop := httptest.NewServer(pages)
	s.t.Cleanup(shop.Close)
	return shop.URL
}

// readMonotonicClock adds the part in 10,000 that the running time loses, which would otherwise look like a clock jump.
func (s *publicService) readMonotonicClock() time.Time {
	skipped := time.Duration(s.skipped.Load())
	return time.Now().Add(skipped + skipped/9999)
}

// skipDays advances all clocks, as if the cluster had run for that long.
func (s *publicService) skipDays(days int) {
	skipped := s.skipped.Add(int64(days) * int64(24*time.Hour))
	for i := range s.cluster.Len() {
		s.cluster.SetClock(i, time.Duration(skipped))
	}
}

// awaitResponse waits until every node responds to a GET request with a status, and a body that contains a text.
func (s *publicService) awaitResponse(key, route string, status int, text string) {
	s.t.Helper()
	for i := range s.cluster.Len() {
		wait.Until(s.t, time.Minute, route, func() string {
			got, err := s.cluster.Client(i, key).Do(http.MethodGet, route, nil, nil)
			if err != nil || got.Status != status || !strings.Contains(string(got.Body), text) {
				return fmt.Sprintf("node %d: %d %.300s, %v; want %d %.100s", i, got.Status, got.Body, err, status, text)
			}
			return ""
		})
	}
}

// customer has a browser and a mailbox.
type customer struct {
	person

	service  *publicService
	email    string
	pictures int
}

// looksAt waits until the page has all texts. For make screens, it also saves a picture.
func (u *customer) looksAt(name string, texts ...string) {
	u.t.Helper()
	u.sees(name, texts...)
	if !browser.WantsAllScreens() {
		return
	}

	picture, err := chromedp.Run(u.ctx, chromedp.FullScreenshot(100))
	if err != nil {
		u.t.Fatal(err)
	}
	u.pictures++
	file := fmt.Sprintf("testdata/screens/customer-%02d-%s.png", u.pictures, name)
	if err := os.MkdirAll(filepath.Dir(file), 0o750); err != nil {
		u.t.Fatal(err)
	}
	if err := os.WriteFile(file, picture, 0o600); err != nil {
		u.t.Fatal(err)
	}
}

// follow clicks the link with a text.
func (u *customer) follow(text string) {
	u.t.Helper()
	u.sees("a link", text)
	u.eval(fmt.Sprintf(`[...document.links].find((a) => a.textContent.trim() === %q).click()`, text))
}

var linkInMail = regexp.MustCompile(`http://\S+`)

// requestLink submits the form for a login link, and opens the link after a mail scanner has fetched it.
func (u *customer) requestLink() (link string) {
	u.t.Helper()
	u.do("enter the address", chromedp.SendKeys("#email", u.email+"\r"))
	u.looksAt("sent", "Check your email")

	link = linkInMail.FindString(u.service.mail.awaitNext(u.email).Text)
	u.service.awaitResponse("", strings.TrimPrefix(link, u.service.url), http.StatusOK, u.email)

	u.do("open the link", chromedp.Navigate(link))
	u.looksAt("link", u.email)
	u.do("confirm", chromedp.Click("main [type=submit]"))
	return link
}

func (u *customer) signUp() {
	u.t.Helper()
	u.do("visit the site", chromedp.Navigate(u.service.url))
	u.looksAt("front", "Sign up")
	u.follow("Sign up")
	u.looksAt("sign-up", "terms of service", "$0.03")

	link := u.requestLink()
	u.looksAt("welcome", "Create your full-access key")
	u.service.awaitResponse("", strings.TrimPrefix(link, u.service.url), http.StatusNotFound, "")
}

func (u *customer) pay() {
	u.t.Helper()
	u.follow("Billing")
	u.looksAt("billing", "No transactions yet", "$0.03")
	u.follow("Add funds")
	u.sees("the shop", "Thank you for your payment")
}

func (u *customer) createKey(name string) string {
	u.t.Helper()
	u.do("open the keys", chromedp.Navigate(u.service.url+"/dashboard/keys"), chromedp.Click(`[name=api][value=hashbin]`))
	u.do("create a key", chromedp.SendKeys("#name", name+"\r"))
	u.looksAt("key", "Your new key")
	return u.eval(`document.getElementById("token").textContent`)
}

func (u *customer) upload(name string, content []byte) (cid string) {
	u.t.Helper()
	file := filepath.Join(u.t.TempDir(), name)
	if err := os.WriteFile(file, content, 0o600); err != nil {
		u.t.Fatal(err)
	}

	u.do("choose the file", chromedp.Navigate(u.service.url+"/dashboard/upload"), chromedp.SetUploadFiles("[name=file]", []string{file}))
	u.do("upload it", chromedp.Click("main [type=submit]"))
	u.looksAt("uploaded", name, "Extend retention")
	return path.Base(u.eval("location.pathname"))
}

// heedWarning follows the link in the digest, and turns on the renewal of a file.
func (u *customer) heedWarning(key, name string) {
	u.t.Helper()
	digest := u.service.mail.awaitNext(u.email)
	u.t.Logf("%s\n%s", digest.Subject, digest.Text)
	if !strings.Contains(digest.Text, name) {
		u.t.Fatalf("the digest does not name %s", name)
	}

	u.do("log in through the digest", chromedp.Navigate(linkInMail.FindString(digest.Text)), chromedp.SendKeys("#key", key+"\r"))
	u.looksAt("by-expiry", "sort=expires_at", name)
	u.follow("Overview")
	u.looksAt("warning", "Needs attention", name)

	u.follow(name)
	u.do("turn on the renewal", chromedp.Click(`button[value=renew]`))
	u.looksAt("renewal", "every 30 days")
}

func (u *customer) logInWithoutKey() {
	u.t.Helper()
	u.do("return to the site", chromedp.Navigate(u.service.url+"/dashboard"))
	u.looksAt("login", "Lost your key")
	u.follow("Log in by email")
	u.requestLink()
	u.looksAt("back", "If you have lost a key")
}

func (u *customer) revokeKey(name string) {
	u.t.Helper()
	u.follow(name)
	u.do("revoke the key", chromedp.Click(`button[value=revoke]`), chromedp.WaitNotPresent(`button[value=revoke]`))
}
