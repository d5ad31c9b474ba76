package api

import (
	"crypto/x509"
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"ringbin/node"
	"ringbin/testcluster/testenv"
)

// Browsers ask for the script of a service worker with a header of their own. No
// dialect answers that with content.
func TestNoServiceWorkers(t *testing.T) {
	t.Parallel()
	n, _ := openNode(t)
	initPublic(t, n)
	public := "http://" + n.Addresses().HTTP
	const script = "self.onfetch = () => {}"
	a := request(t, http.MethodPost, public+"/p", script, "Content-Type", "text/javascript", "X-Filename", "sw.js")
	if a.status != http.StatusOK {
		t.Fatal(a.status, a.body)
	}
	_, rest, _ := strings.Cut(a.body, `"id":"`)
	id, _, _ := strings.Cut(rest, `"`)
	for path, want := range map[string]string{
		"/raw/" + id: `{"success":false,"error":"Service workers are not allowed on this host"}`,
		"/AAAAAAAA":  `"code":"invalid_header"`, "/v3/b/x": `"message":`, "/api/v1/raw.php": `{"ok":false,`, "/assets/page.js": `"success":false`,
	} {
		a := request(t, http.MethodGet, public+path, "", "Service-Worker", "script")
		if a.status != http.StatusBadRequest || !strings.Contains(a.body, want) {
			t.Errorf("%s: %d %s", path, a.status, a.body)
		}
	}
	if a := request(t, http.MethodGet, public+"/raw/"+id, ""); a.status != http.StatusOK || a.body != script {
		t.Errorf("the paste itself: %d %s", a.status, a.body)
	}
	if a := request(t, http.MethodGet, public+"/AAAAAAAA", ""); a.header.Get("Vary") != "Service-Worker" {
		t.Errorf("a cache may answer such a request with content: %v", a.header)
	}
}

// Cookies that other hosts can set never make a request too large. Other headers do.
func TestLargeHeaders(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	login, large := d.login("hashbin"), strings.Repeat("x", 700<<10)
	if a := d.get("/dashboard", "a="+large+"; "+login+"; b=c"); a.status != http.StatusOK {
		t.Errorf("with large cookies, the dashboard answers %d", a.status)
	}
	for name, a := range map[string]response{
		"a large header":     d.send(http.MethodGet, "/dashboard", "", "", login, "X-Other", large),
		"a large URL":        d.get("/dashboard?a="+large, login),
		"a large own cookie": d.get("/dashboard", login+"; __Host-a="+large),
	} {
		if a.status != http.StatusRequestHeaderFieldsTooLarge {
			t.Errorf("%s: %d", name, a.status)
		}
	}
}

// tlsFiles writes a certificate for 127.0.0.1 and its key.
func tlsFiles(t *testing.T) (cert, key string) {
	t.Helper()
	s := httptest.NewTLSServer(http.NotFoundHandler())
	defer s.Close()
	pair := s.TLS.Certificates[0]
	der, err := x509.MarshalPKCS8PrivateKey(pair.PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	cert, key = filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem")
	for file, block := range map[string]*pem.Block{cert: {Type: "CERTIFICATE", Bytes: pair.Certificate[0]}, key: {Type: "PRIVATE KEY", Bytes: der}} {
		if err := os.WriteFile(file, pem.EncodeToMemory(block), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return cert, key
}

// A node asks browsers to stay with HTTPS only if they speak TLS with the node itself.
func TestStrictTransportSecurity(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	cert, key := tlsFiles(t)
	client := httptest.NewTLSServer(http.NotFoundHandler())
	t.Cleanup(client.Close)
	for _, tt := range []struct {
		name string
		edit func(*node.Config)
		want string
	}{
		{"TLS", func(*node.Config) {}, "max-age=86400"},
		{"a year", func(c *node.Config) { c.HSTSMaxAge = 365 * 24 * time.Hour }, "max-age=31536000"},
		{"off", func(c *node.Config) { c.HSTSMaxAge = -1 }, ""},
		{"plain", func(c *node.Config) { c.TLSCert, c.TLSKey = "", "" }, ""},
		{"behind a terminator", func(c *node.Config) { c.BehindTLS = true }, ""},
		{"behind a proxy that encrypts again", func(c *node.Config) { c.TrustedProxies = []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")} }, ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			n, _ := openNode(t, func(c *node.Config) { c.TLSCert, c.TLSKey = cert, key }, tt.edit)
			scheme := "https://"
			if tt.name == "plain" {
				scheme = "http://"
			}
			r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, scheme+n.Addresses().HTTP+"/livez", http.NoBody)
			if err != nil {
				t.Fatal(err)
			}
			resp, err := client.Client().Do(r)
			if err != nil {
				t.Fatal(err)
			}
			_ = resp.Body.Close()
			if got := resp.Header.Get("Strict-Transport-Security"); got != tt.want {
				t.Errorf("%q, want %q", got, tt.want)
			}
		})
	}
}

// Behind a TLS terminator, a proxy on loopback names the clients. Health tells of
// a proxy that the node does not trust, with the flag for it.
func TestForwardedAddresses(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for _, tt := range []struct {
		name string
		edit func(*node.Config)
		want string // flag in the text of health; "": nothing is wrong
	}{
		{"on loopback", func(*node.Config) {}, "--trusted-proxies 127.0.0.1/32"},
		{"behind a terminator", func(c *node.Config) { c.BehindTLS = true }, ""},
		{"behind another one", func(c *node.Config) {
			c.BehindTLS, c.TrustedProxies = true, []netip.Prefix{netip.MustParsePrefix("10.0.0.9/32")}
		}, "--trusted-proxies 10.0.0.9/32,127.0.0.1/32"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			n, _ := openNode(t, tt.edit)
			public := "http://" + n.Addresses().HTTP
			a := request(t, http.MethodPatch, public+"/api/admin/settings", `{"paste69":{"rates":{"wrong_secrets_per_minute":1}}}`, "X-Admin-Token", n.AdminToken())
			if a.status != http.StatusOK {
				t.Fatal(a.status, a.body)
			}
			guess := func(client string) int { // a key; each address has one wrong guess a minute
				return request(t, http.MethodPost, public+"/p", "x", "X-Forwarded-For", client, "X-Api-Key", "wrong").status
			}
			first, second := guess("203.0.113.9, 198.51.100.7"), guess("203.0.113.9, 198.51.100.8")
			if apart := second == http.StatusUnauthorized; first != http.StatusUnauthorized || apart != (tt.want == "") {
				t.Errorf("two clients get %d and %d", first, second)
			}
			if again := guess("203.0.113.10, 198.51.100.7"); again != http.StatusTooManyRequests {
				t.Errorf("a client that invents addresses gets %d", again)
			}
			if err := n.WaitReady(t.Context()); err != nil { // it also checks the node's health
				t.Fatal(err)
			}
			text := ""
			for _, r := range n.Service().Health().Reasons {
				if r.Code == "proxy_untrusted" {
					text = r.Text
				}
			}
			if (text == "") != (tt.want == "") || !strings.HasSuffix(text, tt.want) {
				t.Errorf("health says %q, want %q", text, tt.want)
			}
		})
	}
}
