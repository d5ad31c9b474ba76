package api

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"

	"ringbin/node"
	"ringbin/storage"
)

// tenant is a node behind a proxy, with an account on it.
type customer struct {
	t       *testing.T
	n       *node.Node
	base    string
	account string
}

func openCustomer(t *testing.T) *customer {
	t.Helper()
	n, _ := openNode(t, func(c *node.Config) { c.TrustedProxies = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")} })
	c := &customer{t: t, n: n, base: "http://" + n.Addresses().HTTP}
	c.account = c.newAccount("owner@example.com")
	return c
}

// ask sends a request and returns a member of the JSON answer.
func (c *customer) ask(method, path, body, member string, header ...string) string {
	c.t.Helper()
	a := request(c.t, method, c.base+path, body, append(header, "Content-Type", "application/json")...)
	var v map[string]any
	if err := json.Unmarshal([]byte(a.body), &v); err != nil || a.status/100 != 2 {
		c.t.Fatalf("%s %s: %d %s", method, path, a.status, a.body)
	}
	for name := range strings.SplitSeq(member, ".") {
		inner, ok := v[name].(map[string]any)
		if !ok {
			return fmt.Sprint(v[name])
		}
		v = inner
	}
	return ""
}

func (c *customer) newAccount(email string) string {
	c.t.Helper()
	return c.ask(http.MethodPost, "/api/admin/accounts", `{"email":"`+email+`","name":"N"}`, "id", "X-Admin-Token", c.n.AdminToken())
}

// newKey returns a new key of an account; about are further members of the request.
func (c *customer) newKey(account, api, about string) string {
	c.t.Helper()
	return c.ask(http.MethodPost, "/api/admin/accounts/"+account+"/apikeys", `{"name":"k","api":"`+api+`"`+about+`}`, "key", "X-Admin-Token", c.n.AdminToken())
}

func (c *customer) set(settings string) {
	c.t.Helper()
	c.ask(http.MethodPatch, "/api/admin/settings", settings, "", "X-Admin-Token", c.n.AdminToken())
}

// get returns the response for a client at an address, without its body.
func (c *customer) get(path, from string, header ...string) response {
	c.t.Helper()
	return request(c.t, http.MethodHead, c.base+path, "", append(header, "X-Forwarded-For", from)...)
}

// TestAnonymousClientsLeaveSlots checks that requests without a known key leave places to
// tenants and to the operator.
func TestAnonymousClientsLeaveSlots(t *testing.T) {
	t.Parallel()
	own := openCustomer(t)
	c := newTenants(own.n.Service())
	c.anonymous = make(chan struct{}, 1)
	enter := func(from string, header ...string) (leave func(), err error) {
		r := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/", http.NoBody)
		r.RemoteAddr = from + ":1"
		for i := 0; i < len(header); i += 2 {
			r.Header.Set(header[i], header[i+1])
		}
		_, leave, err = c.admitRequest(r)
		return leave, err
	}
	first, err := enter("192.0.2.1")
	if err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct{ name, header, value, want string }{
		{"another stranger", "Accept", "*/*", "overloaded"},
		{"an unknown key", "X-Api-Key", "hb_live_" + strings.Repeat("x", 32), "overloaded"},
		{"a customer", "X-Api-Key", own.newKey(own.account, "hashbin", ""), ""},
		{"a customer of JSONBin", "X-Master-Key", own.newKey(own.account, "jsonbin", ""), ""},
		{"the operator", "Authorization", "Bearer " + own.n.AdminToken(), ""},
		{"a signature, which is checked next", "Authorization", "AWS4-HMAC-SHA256 Credential=x", ""},
	} {
		leave, err := enter("192.0.2.2", tt.header, tt.value)
		if storage.CodeOf(err) != tt.want {
			t.Errorf("%s: %v, want %q", tt.name, err, tt.want)
		}
		if err == nil {
			leave()
		}
	}
	first()
	if leave, err := enter("192.0.2.2"); err != nil {
		t.Error("a place did not become free:", err)
	} else {
		leave()
	}
}

// TestIgnoredKeysLiftNoLimit checks that a request counts for its address unless the API accepts
// its key.
func TestIgnoredKeysLiftNoLimit(t *testing.T) {
	t.Parallel()
	c := openCustomer(t)
	master, other := c.newKey(c.account, "jsonbin", ""), c.newAccount("other@example.com")
	foreign, content := c.newKey(other, "jsonbin", ""), c.newKey(other, "hashbin", "")
	token := c.newKey(other, "pastewizard", `,"scopes":["read"],"rate_limit_per_minute":0`)
	bin := c.ask(http.MethodPost, "/v3/b", `{"a":1}`, "metadata.id", "X-Master-Key", master, "X-Bin-Private", "false")
	c.set(`{"rate_limit_ip_per_minute":5}`)
	for i, tt := range []struct {
		path, header, key string
		limited           bool
	}{
		{"/login", "X-Api-Key", content, true},
		{"/report", "X-Api-Key", content, true},
		{"/s/abcdef", "Authorization", "Bearer " + token, true},
		{"/admin/login", "X-Api-Key", content, true},
		{"/v3/b/" + bin, "X-Api-Key", content, true},
		{"/v3/b/" + bin, "X-Master-Key", foreign, true},
		{"/v3/b/" + strings.Repeat("0", 24), "X-Master-Key", foreign, true},
		{"/v3/nothing", "X-Master-Key", foreign, true},
		{"/v3/b/" + bin, "X-Master-Key", master, false},
		{"/api/v1/paste.php?hash=abcdefgh", "X-Api-Key", content, true},
		{"/api/v1/paste.php?hash=abcdefgh", "Authorization", "Bearer " + token, false},
	} {
		n := 0
		for n < 15 && c.get(tt.path, fmt.Sprintf("203.0.113.%d", i+1), tt.header, tt.key).status != http.StatusTooManyRequests {
			n++
		}
		if (n < 15) != tt.limited {
			t.Errorf("%s with %s: %d of 15 requests at a limit of 5", tt.path, tt.header, n)
		}
	}
}

// TestCodesCannotBeGuessed checks that codes of unlisted notes are long, and that an address may
// try few unknown ones. After that, a right one is not looked up either.
func TestCodesCannotBeGuessed(t *testing.T) {
	t.Parallel()
	c := openCustomer(t)
	token := c.newKey(c.account, "pastewizard", `,"scopes":["write"],"rate_limit_per_minute":0`)
	code := ""
	for privacy, want := range map[string]int{"public": 6, "unlisted": 10, "private": 10} {
		url := c.ask(http.MethodPost, "/api/v1/paste_create.php", `{"content":"x","privacy":"`+privacy+`"}`, "short_url", "Authorization", "Bearer "+token)
		code = url[strings.LastIndexByte(url, '/')+1:]
		if len(code) != want {
			t.Errorf("a note that is %s has the code %s, want %d symbols", privacy, code, want)
		}
		if a := c.get("/s/"+code, "192.0.2.1"); (a.status == http.StatusOK) != (privacy != "private") { // after the redirect
			t.Errorf("a note that is %s: %d", privacy, a.status)
		}
	}
	c.set(`{"paste69":{"rates":{"wrong_secrets_per_minute":1}}}`)
	for i, want := range []int{404, 429} {
		if a := c.get(fmt.Sprintf("/s/abcde%d", i), "192.0.2.2"); a.status != want {
			t.Errorf("unknown code %d: %d, want %d", i+1, a.status, want)
		}
	}
	if a := c.get("/s/"+code, "192.0.2.2"); a.status != http.StatusTooManyRequests || a.header.Get("Retry-After") == "" {
		t.Errorf("a right code after too many wrong ones: %d", a.status)
	}
}
