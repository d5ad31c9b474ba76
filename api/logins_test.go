package api

import (
	"crypto/ed25519"
	"encoding/json"
	"html"
	"log/slog"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"ringbin/api/site"
	"ringbin/node"
	"ringbin/node/openid"
	"ringbin/node/service/accounts"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
	"ringbin/testcluster/testenv"
	"ringbin/testcluster/wait"
)

// Names of cookies, and paths that begin logins.
const (
	userCookie     = "__Host-ringbin"
	operatorCookie = "__Host-ringbin-operator"
	ticketCookie   = "__Host-ringbin-ticket"

	asUser     = "/login/oidc"
	asOperator = "/login/oidc/operator"
)

// office is a desk whose node has a provider.
type office struct {
	*desk

	p   *provider
	log *journal
}

func newOffice(t *testing.T, c openid.Config, edits ...func(*node.Config)) office {
	t.Helper()
	o := office{p: newProvider(t), log: &journal{}}
	logged := func(c *node.Config) {
		c.Logger = slog.New(slog.NewJSONHandler(o.log, &slog.HandlerOptions{Level: slog.LevelDebug}))
	}
	o.desk = newDesk(t, append(edits, o.p.options(t, c), logged)...)
	o.patch("/api/admin/settings", `{"rate_limit_ip_per_minute":0}`)
	return o
}

func (o office) patch(path, body string) {
	o.t.Helper()
	if a := request(o.t, http.MethodPatch, o.base+path, body, "X-Admin-Token", o.n.AdminToken()); a.status != http.StatusOK {
		o.t.Fatal(a.status, a.body)
	}
}

// cookieIn returns the cookie with a name that a response sets, as a browser sends it, or "".
func cookieIn(a response, name string) string {
	for _, line := range a.header.Values("Set-Cookie") {
		if c, err := http.ParseSetCookie(line); err == nil && c.Name == name && c.Value != "" {
			return name + "=" + c.Value
		}
	}
	return ""
}

// begin follows the link of a login to the provider. It returns the ticket and the query of the callback.
func (o office) begin(path string, g grant) (ticket string, query url.Values) {
	o.t.Helper()
	a := o.get(path, "")
	return cookieIn(a, ticketCookie), o.p.authorize(o.t, a.header.Get("Location"), g)
}

func (o office) callback(cookies string, query url.Values) response {
	return o.send(http.MethodGet, "/login/oidc/callback?"+query.Encode(), "", "", cookies, "Sec-Fetch-Site", "cross-site")
}

// through logs in as the person of an ID token, and returns the response to the callback.
func (o office) through(path string, token claims) response {
	o.t.Helper()
	return o.callback(o.begin(path, grant{token: token}))
}

// connect sends the form of the account page in one login, and returns from the provider in another.
func (o office) connect(first, then string, token claims) response {
	o.t.Helper()
	a := o.post("/login/oidc/connect", "", first)
	location, _ := strings.CutPrefix(a.header.Get("Refresh"), "0; url=")
	return o.callback(cookieIn(a, ticketCookie)+"; "+then, o.p.authorize(o.t, location, grant{token: token}))
}

// accountOf returns the account of the login that a response has opened.
func (o office) accountOf(a response) meta.Account {
	o.t.Helper()
	var session struct{ User struct{ ID string } }
	if err := json.Unmarshal([]byte(o.get("/api/auth/session", cookieIn(a, userCookie)).body), &session); err != nil || session.User.ID == "" {
		o.t.Fatalf("no login: %d %s", a.status, a.body)
	}
	account, err := o.n.Service().Accounts.ByID(session.User.ID)
	if err != nil {
		o.t.Fatal(err)
	}
	return account
}

// refused checks that a response has a status and a message, and opens no login.
func (o office) refused(what string, a response, status int, message string) {
	o.t.Helper()
	if a.status != status || !strings.Contains(html.UnescapeString(a.body), message) || cookieIn(a, userCookie)+cookieIn(a, operatorCookie) != "" {
		o.t.Errorf("%s: %d %v, want %d and %q in %s", what, a.status, a.header.Values("Set-Cookie"), status, message, a.body)
	}
}

func ann() claims { return claims{"sub": "ann", "email": "ann@example.com", "email_verified": true} }

// Parts of messages.
const (
	stale     = "Please log in again"
	unusable  = "The response from Acme is not valid"
	noAccount = "No account is connected"
	noRole    = "does not have the required role"
	down      = "Acme cannot be reached. Try again later. You can still log in with an API key"
)

// Each case differs in one point from the login at the end, which succeeds.
func TestProviderLoginsThatAreRefused(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	o := newOffice(t, openid.Config{})
	_, stranger, _ := ed25519.GenerateKey(nil)
	const forbidden, unavailable = http.StatusForbidden, http.StatusServiceUnavailable
	for _, c := range []struct {
		name    string
		grant   grant
		query   url.Values // replaces parameters of the callback
		status  int
		message string
		logged  string
	}{
		{name: "wrong state", query: url.Values{"state": {"other"}}, status: forbidden, message: stale},
		{name: "no state", query: url.Values{"state": nil}, status: forbidden, message: stale},
		{name: "unknown code", query: url.Values{"code": {"other"}}, status: forbidden, message: stale},
		{name: "cancelled", query: url.Values{"error": {"access_denied"}}, status: forbidden, message: "Acme denied it"},
		{name: "unknown scope", query: url.Values{"error": {"invalid_scope"}}, status: unavailable, message: unusable, logged: "invalid_scope"},
		{name: "answer of another issuer", query: url.Values{"iss": {"https://other.example"}}, status: unavailable, message: unusable, logged: "comes from the issuer"},
		{name: "wrong nonce", grant: grant{token: claims{"nonce": "other"}}, status: unavailable, message: unusable, logged: "nonce of another login"},
		{name: "no nonce", grant: grant{token: claims{"nonce": nil}}, status: unavailable, message: unusable},
		{name: "wrong audience", grant: grant{token: claims{"aud": "wiki"}}, status: unavailable, message: unusable, logged: "expected audience"},
		{name: "token of another client", grant: grant{token: claims{"aud": []string{"wiki", clientID}, "azp": "wiki"}}, status: unavailable, message: unusable, logged: "issued to the client"},
		{name: "wrong issuer", grant: grant{token: claims{"iss": "https://other.example"}}, status: unavailable, message: unusable, logged: "different provider"},
		{name: "expired token", grant: grant{token: claims{"exp": time.Now().Add(-time.Minute).Unix()}}, status: unavailable, message: unusable, logged: "token is expired"},
		{name: "wrong signature", grant: grant{signer: stranger}, status: unavailable, message: unusable, logged: "signature"},
		{name: "no subject", grant: grant{token: claims{"sub": ""}}, status: unavailable, message: unusable, logged: "no subject"},
		{name: "UserInfo of somebody else", grant: grant{token: claims{"email": nil}, info: with(ann(), claims{"sub": "bob"})}, status: unavailable, message: unusable, logged: "different subject"},
		{name: "unverified address", grant: grant{token: claims{"email_verified": false}}, status: forbidden, message: noAccount},
		{name: "address without a statement", grant: grant{token: claims{"email_verified": nil}}, status: forbidden, message: noAccount},
		{name: "another address is verified", grant: grant{token: claims{"email_verified": nil}, info: claims{"email": "eve@example.com", "email_verified": true}}, status: forbidden, message: noAccount},
		{name: "unknown address", grant: grant{token: claims{"email": "bob@example.com"}}, status: forbidden, message: noAccount},
	} {
		c.grant.token = with(ann(), c.grant.token)
		ticket, query := o.begin(asUser, c.grant)
		maps.Copy(query, c.query)
		o.refused(c.name, o.callback(ticket, query), c.status, c.message)
		o.logs(c.logged)
	}
	for _, code := range []string{errcode.LoginStale, errcode.ProviderUnusable, errcode.IdentityUnknown} { // the manual names them
		o.logs(code)
	}
	o.refused("the operator without a role for it", o.get(asOperator, ""), http.StatusNotFound, "is not configured")

	o.patch("/api/admin/accounts/"+o.account, `{"disabled":true}`)
	o.refused("disabled account", o.through(asUser, ann()), forbidden, "This account is disabled")
	o.patch("/api/admin/accounts/"+o.account, `{"disabled":false}`)

	ticket, query := o.begin(asUser+"?to=/dashboard/keys", grant{token: ann()})
	otherTicket, otherQuery := o.begin(asUser, grant{token: ann()})
	o.refused("no ticket", o.callback("", query), forbidden, stale)
	o.refused("damaged ticket", o.callback(ticket[:len(ticket)-4], query), forbidden, stale)
	o.refused("ticket of another browser", o.callback(otherTicket, query), forbidden, stale)
	_, stolen := o.begin(asUser, grant{token: ann()})
	otherQuery["code"] = stolen["code"]
	o.refused("code of another browser", o.callback(otherTicket, otherQuery), forbidden, stale)

	a := o.callback(ticket, query)
	if got := o.accountOf(a); got.ID != o.account || a.header.Get("Location") != "/dashboard/keys" {
		t.Errorf("the login is for %s, and leads to %s", got.ID, a.header.Get("Location"))
	}
	o.refused("replayed callback", o.callback(ticket, query), forbidden, stale)
	o.refused("another person with the address", o.through(asUser, with(ann(), claims{"sub": "new ann"})), http.StatusConflict, "is connected to another identity")
	for _, secret := range []string{clientSecret, query.Get("code"), query.Get("state"), ticket[len(ticketCookie)+1:], cookieIn(a, userCookie)[len(userCookie)+1:]} {
		if strings.Contains(o.log.String(), secret) {
			t.Errorf("the log has %s", secret)
		}
	}
	for _, to := range []string{"https://other.example/dashboard", "//other.example", "/dashboard/../u/abcdef", "/dashboard?q=" + strings.Repeat("x", 5000)} {
		if a := o.through(asUser+"?to="+url.QueryEscape(to), ann()); a.header.Get("Location") != "/dashboard" {
			t.Errorf("a login for %.40s leads to %s", to, a.header.Get("Location"))
		}
	}
}

// logs waits until the node's log has a text. The line about a request follows its response.
func (o office) logs(text string) {
	o.t.Helper()
	wait.For(o.t, 30*time.Second, text+" in the log", func() bool { return strings.Contains(o.log.String(), text) })
}

func TestProviderMakesAccountsAndGivesRoles(t *testing.T) {
	t.Parallel()
	o := newOffice(t, openid.Config{FirstLogin: openid.FirstCreate, RolesClaim: "realm.roles", UserRole: "staff", AdminRole: "lead", OperatorRole: "ops"})
	has := func(person claims, roles ...string) claims {
		return with(person, claims{"realm": claims{"roles": roles}})
	}
	bob := claims{"sub": "bob", "name": " Bob\r\n<b>", "email": "kb@example.com", "email_verified": "true"}

	o.refused("no role", o.through(asUser, has(bob, "guest")), http.StatusForbidden, noRole)
	first := o.callback(o.begin(asUser, grant{token: claims{"sub": "bob"}, info: has(bob, "staff")}))
	made, login := o.accountOf(first), cookieIn(first, userCookie)
	if made.Name != "Bob <b>" || made.Email != "kb@example.com" || made.BalanceCents != 0 || made.Admin {
		t.Errorf("a new account from UserInfo: %+v", made)
	}
	for _, c := range []claims{{"sub": "eve", "email": "ann@example.com"}, {"sub": "kelvin", "email": "\u212ab@example.com", "email_verified": true}, {"sub": "nameless"}} {
		if a := o.accountOf(o.through(asUser, has(c, "staff"))); a.ID == o.account || a.ID == made.ID || a.Email != "" || a.Name == "" {
			t.Errorf("%v gets %+v", c, a)
		}
	}

	shown := regexp.MustCompile(`<code id="token">([^<]+)`)
	for _, api := range []string{"hashbin", "paste69", "pastewizard", "jsonbin", "access", "s3"} {
		a := o.post("/dashboard/keys", "do=create&name=ci&api="+api, login)
		key := shown.FindStringSubmatch(o.get("/dashboard/keys", login+"; "+cookieIn(a, "__Host-ringbin-new-key.dashboard.keys")).body)
		if key == nil {
			t.Fatalf("no key for %s: %d %s", api, a.status, a.body)
		}
		o.keys[api] = html.UnescapeString(key[1])
	}
	if a := request(t, http.MethodGet, o.base+"/api/auth/credentials", "", "Authorization", "Bearer "+o.keys["hashbin"]); !strings.Contains(a.body, `"kind":"identity"`) {
		t.Errorf("the new key lists: %d %s", a.status, a.body)
	}

	administers := func(what string, want bool) {
		t.Helper()
		if a := o.get("/admin/api_tokens", login); (a.status == http.StatusOK) != want || o.accountOf(first).Admin != want {
			t.Errorf("%s: %d, want the role: %t", what, a.status, want)
		}
	}
	o.through(asUser, has(bob, "lead"))
	administers("with the claim", true)
	o.p.change(nil, map[string]http.HandlerFunc{"/me": failing})
	o.refused("UserInfo is down", o.through(asUser, bob), http.StatusServiceUnavailable, down)
	o.p.change(nil, nil)
	administers("after the outage", true)
	o.through(asUser, has(bob, "staff"))
	administers("without the claim", false)
	o.refused("all roles are gone", o.through(asUser, bob), http.StatusForbidden, noRole)
	if a := o.get("/dashboard", login); a.status != http.StatusSeeOther {
		t.Errorf("the earlier login goes on: %d", a.status)
	}

	o.refused("operator without the role", o.through(asOperator, has(bob, "staff", "lead")), http.StatusForbidden, noRole)
	a := o.through(asOperator+"?to=/admin/activity", with(bob, claims{"realm": claims{"roles": "ops"}}))
	if a.header.Get("Refresh") != "0; url=/admin/activity" || cookieIn(a, userCookie) != "" {
		t.Errorf("the operator's login: %d %v", a.status, a.header)
	}
	wait.For(t, 30*time.Second, "the operator's name in the record", func() bool {
		return strings.Contains(o.get("/admin/activity", cookieIn(a, operatorCookie)).body, "kb@example.com on n0")
	})
	ticket, query := o.begin(asOperator, grant{token: has(bob, "ops")})
	o.patch("/api/admin/settings", `{"admin_api":false}`)
	o.refused("the operator's pages are off", o.callback(ticket, query), http.StatusNotFound, "is not configured")
}

func TestAccountIsConnectedWithProvider(t *testing.T) {
	t.Parallel()
	o := newOffice(t, openid.Config{FirstLogin: openid.FirstRefuse})
	o.patch("/api/admin/accounts/"+o.account, `{"role":"admin"}`)
	full := o.login("hashbin")
	o.refused("a verified address alone", o.through(asUser, ann()), http.StatusForbidden, noAccount)
	o.refused("nobody connects", o.post("/login/oidc/connect", "", ""), http.StatusForbidden, "log in again")
	o.refused("a key for pastes connects", o.post("/login/oidc/connect", "", o.login("paste69")), http.StatusForbidden, "full-access key")
	o.refused("another site connects", o.send(http.MethodPost, "/login/oidc/connect", "", "", full, "Sec-Fetch-Site", "cross-site"), http.StatusForbidden, site.CrossSite)

	bob := o.operator("/api/admin/accounts", `{"email":"bob@example.com","name":"Bob"}`)["id"]
	o.keys["bob"] = o.operator("/api/admin/accounts/"+bob+"/apikeys", `{"name":"laptop"}`)["key"]
	person := claims{"sub": "4711"}
	o.refused("back in another login", o.connect(full, o.login("bob"), person), http.StatusForbidden, "log in again")
	if a := o.connect(full, full, person); a.status != http.StatusSeeOther || cookieIn(a, userCookie) != "" {
		t.Fatalf("connect: %d %s", a.status, a.body)
	}
	o.refused("a second account", o.connect(o.login("bob"), o.login("bob"), person), http.StatusConflict, "connected to another account")
	a := o.through(asUser, person)
	login := cookieIn(a, userCookie)
	if got := o.accountOf(a); got.ID != o.account || !got.Admin {
		t.Errorf("the login is for %+v", got)
	}
	if a := o.get("/admin/api_tokens", login); a.status != http.StatusForbidden {
		t.Errorf("a key of HashBin has connected an administrator: %d", a.status)
	}

	row := regexp.MustCompile(`href="(/dashboard/keys/[^"]+)">4711 at Acme`).FindStringSubmatch(o.get("/dashboard/keys", full).body)
	if row == nil {
		t.Fatal("the page Keys lacks the identity")
	}
	if a := o.get(row[1], full); !strings.Contains(a.body, "no longer be able to log in through the provider") {
		t.Errorf("the page of the identity: %d %s", a.status, a.body)
	}
	o.post(row[1], "do=revoke", full)
	if a := o.get("/dashboard", login); a.status != http.StatusSeeOther {
		t.Errorf("the login of a revoked identity goes on: %d", a.status)
	}
	o.refused("revoked", o.through(asUser, person), http.StatusForbidden, "was disconnected")
	o.connect(o.login("bob"), o.login("bob"), person)
	if got := o.accountOf(o.through(asUser, person)); got.ID != bob {
		t.Errorf("connected again with %s", got.ID)
	}
}

func failing(w http.ResponseWriter, _ *http.Request) {
	http.Error(w, "bad gateway", http.StatusBadGateway)
}

func TestProviderIsDownOrOdd(t *testing.T) {
	t.Parallel()
	var ahead atomic.Int64
	o := newOffice(t, openid.Config{OperatorRole: "ops"}, func(c *node.Config) {
		c.Clock = func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
	})
	const description = "/.well-known/openid-configuration"
	for _, path := range []string{description, "/token", "/keys"} {
		ticket, query := o.begin(asUser, grant{token: ann()})
		o.p.change(nil, map[string]http.HandlerFunc{path: failing})
		o.refused(path+" fails", o.callback(ticket, query), http.StatusServiceUnavailable, down)
		o.p.change(nil, nil)
	}
	for name, described := range map[string]claims{
		"another issuer":        {"issuer": o.p.URL + "/"},
		"an endpoint is no URL": {"authorization_endpoint": "javascript:void(0)"},
		"too large":             {"padding": strings.Repeat("x", 2<<20)},
	} {
		o.p.change(described, nil)
		o.refused(name, o.get(asUser, ""), http.StatusServiceUnavailable, unusable)
	}
	o.p.change(claims{"token_endpoint_auth_methods_supported": []string{"client_secret_post"}}, nil)
	o.accountOf(o.through(asUser, ann()))

	ticket, query := o.begin(asUser, grant{token: ann()})
	expires := o.n.Service().Now() + accounts.TicketLife.Milliseconds()
	ahead.Store(int64(accounts.TicketLife))
	wait.For(t, time.Minute, "the cluster's date to follow the clock", func() bool { return o.n.Service().Now() >= expires })
	o.refused("the ticket has expired", o.callback(ticket, query), http.StatusForbidden, stale)

	o.patch("/api/admin/settings", `{"pastewizard":{"base_url":"https://paste.example/bin"}}`)
	if a := o.get(asUser, ""); a.header.Get("Location") != "https://paste.example/bin/login/oidc?moved=1" || cookieIn(a, ticketCookie) != "" {
		t.Errorf("a login on another host than the site's: %v", a.header)
	}
	if a := o.get(asUser+"?moved=1", ""); !strings.Contains(a.header.Get("Location"), url.QueryEscape("https://paste.example/bin/login/oidc/callback")) {
		t.Errorf("a login on the site's host: %v", a.header)
	}
	o.patch("/api/admin/settings", `{"pastewizard":{"base_url":""}}`)

	login := cookieIn(o.through(asUser, ann()), userCookie)
	o.p.Close()
	o.refused("a user", o.get(asUser, ""), http.StatusServiceUnavailable, down)
	o.refused("the operator", o.get(asOperator, ""), http.StatusServiceUnavailable, "still log in with the admin token")
	for path, cookie := range map[string]string{"/dashboard": login, "/dashboard/keys": o.login("hashbin"), "/admin": o.asOperator()} {
		if a := o.get(path, cookie); a.status != http.StatusOK {
			t.Errorf("%s without the provider: %d", path, a.status)
		}
	}
}

// TestOptionalUserInfo checks that a failed UserInfo request stops only the logins that depend on it.
func TestOptionalUserInfo(t *testing.T) {
	t.Parallel()
	o := newOffice(t, openid.Config{FirstLogin: openid.FirstCreate, OperatorRole: "ops"})
	refusing := func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusUnauthorized) }
	kim := claims{"sub": "kim", "email": "kim@example.com"}

	o.p.change(nil, map[string]http.HandlerFunc{"/me": failing})
	o.refused("a first login during an outage", o.through(asUser, kim), http.StatusServiceUnavailable, down)
	entra := claims{"sub": "ann", "email": "ann@example.com", "xms_edov": true}
	if a := o.accountOf(o.through(asUser, entra)); a.ID != o.account {
		t.Errorf("an address with xms_edov gets the account %+v", a)
	}

	o.p.change(nil, map[string]http.HandlerFunc{"/me": refusing})
	made := o.accountOf(o.through(asUser, kim))
	if a := o.accountOf(o.through(asUser, claims{"sub": "eve", "email": "ann@example.com", "xms_edov": false})); a.ID == o.account {
		t.Error("an address of an unverified domain is matched")
	}
	o.refused("an operator without roles in the token", o.through(asOperator, kim), http.StatusServiceUnavailable, unusable)
	if a := o.through(asOperator, with(kim, claims{"groups": claims{"ops": claims{"301": "example.com"}}})); cookieIn(a, operatorCookie) == "" {
		t.Errorf("an operator with roles in the token: %d", a.status)
	}

	o.p.change(nil, map[string]http.HandlerFunc{"/me": failing})
	if a := o.accountOf(o.through(asUser, kim)); a.ID != made.ID {
		t.Errorf("a linked identity gets the account %+v during an outage", a)
	}
}
