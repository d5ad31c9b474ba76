//go:build !quick

package node_test

import (
	"context"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"ringbin/api"
	"ringbin/cluster"
	"ringbin/node"
	"ringbin/node/health"
	"ringbin/node/internal/smtptest"
	"ringbin/node/openid"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/meta"
	"ringbin/testcluster/testenv"
)

// linkSite is a node with its web pages and a mail server, and one browser.
type linkSite struct {
	t      *testing.T
	n      *node.Node
	smtp   *smtptest.Server
	log    lockedBuffer
	cookie string

	location string // of the last response

	newCookie string // the first that the last response set
}

var loginLinkIn = regexp.MustCompile(`(https?://files\.example)/login/link\?token=([0-9a-f]{64})`)

func openLinkSite(t *testing.T, mode smtptest.Mode, edits ...func(*node.Config)) *linkSite {
	t.Helper()
	s := &linkSite{t: t, smtp: smtptest.Serve(t, mode)}
	cfg := node.Config{
		DataDir: t.TempDir(), Secret: []byte(cluster.NewSecret()), HTTP: "127.0.0.1:0", RPC: freeAddr(t), Gossip: freeAddr(t),
		FreeFloorBytes: -1, CacheBytes: 8 << 20, PasteBaseURL: "https://files.example",
		SMTP:           accounts.SMTPConfig{Host: "127.0.0.1", Port: s.smtp.Addr.Port, From: "ringbin@files.example", TLS: "none"},
		Logger:         slog.New(slog.NewTextHandler(&s.log, &slog.HandlerOptions{Level: slog.LevelDebug})),
		RaftMultiplier: testenv.RaftMultiplierFor(1),
	}
	for _, edit := range edits {
		edit(&cfg)
	}
	n, err := node.Open(t.Context(), cfg, api.New)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := n.Close(context.Background()); err != nil {
			t.Error(err)
		}
	})
	if err := n.WaitReady(t.Context()); err != nil {
		t.Fatal(err)
	}
	s.n = n
	return s
}

// expect sends a request such as "GET /login", checks its status and a part of its body, and returns the body.
func (s *linkSite) expect(request, body string, status int, part string, header ...string) string {
	s.t.Helper()
	method, path, _ := strings.Cut(request, " ")
	r, err := http.NewRequestWithContext(s.t.Context(), method, "http://"+s.n.Addresses().HTTP+path, strings.NewReader(body))
	if err != nil {
		s.t.Fatal(err)
	}
	r.Header = http.Header{"Accept": {"text/html"}, "Cookie": {s.cookie}, "Content-Type": {"application/x-www-form-urlencoded"}}
	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}

	resp, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(r)
	if err != nil {
		s.t.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	text, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != status || !strings.Contains(string(text), part) {
		s.t.Fatalf("%s: want %d %q, got %d %s (%v)", request, status, part, resp.StatusCode, text, err)
	}

	s.location = resp.Header.Get("Location")
	s.newCookie, _, _ = strings.Cut(resp.Header.Get("Set-Cookie"), ";")
	if cookie := resp.Header.Get("Set-Cookie"); cookie != "" && strings.Contains(path, "/login") {
		s.cookie, _, _ = strings.Cut(cookie, ";")
	}
	return string(text)
}

func (s *linkSite) operate(request, body string, status int) {
	s.t.Helper()
	s.expect(request, body, status, "", "X-Admin-Token", s.n.AdminToken(), "Content-Type", "application/json")
}

// tokenIn returns the token of the login link in a page or a mail.
func (s *linkSite) tokenIn(text string) string {
	s.t.Helper()
	found := loginLinkIn.FindStringSubmatch(strings.NewReplacer("=\r\n", "", "=3D", "=").Replace(text))
	if found == nil || found[1] != s.n.Service().Config().PasteBaseURL {
		s.t.Fatalf("no link in %s", text)
	}
	return found[2]
}

func TestSignUpByLoginLink(t *testing.T) {
	t.Parallel()
	s := openLinkSite(t, smtptest.Mode{})
	s.expect("POST /login/email", "email=kate@example.org", http.StatusForbidden, "Login by email is off")
	s.operate("PATCH /api/admin/settings", `{"email_login":"signup","terms_url":"https://files.example/terms"}`, http.StatusOK)
	s.expect("GET /login/signup", "", http.StatusOK, `accept the <a href="https://files.example/terms">`)
	s.expect("GET /", "", http.StatusOK, "/login/signup")
	s.expect("GET /login", "", http.StatusOK, "/login/signup")
	for _, bad := range []string{"", "boss@example.org<kate@example.org>", "Kate <\u212Aate@example.org>", "\u212Aate@example.org", "\xff@example.org", accounts.FirstEmail, "dev@localhost"} {
		s.expect("POST /login/signup", "email="+url.QueryEscape(bad), http.StatusBadRequest, "email must be")
	}

	s.expect("POST /login/signup", "email="+url.QueryEscape("Kate Lee <kate@example.org>"), http.StatusOK, "Check your email")
	token := s.tokenIn(<-s.smtp.Mails)
	s.expect("HEAD /login/link?token="+token, "", http.StatusOK, "")
	s.expect("GET /login/link?token="+token, "", http.StatusOK, "creates an account for <b>kate@example.org")
	s.expect("POST /login/link", "token="+token, http.StatusForbidden, "another site", "Sec-Fetch-Site", "cross-site")
	s.expect("POST /login/link", "token="+token, http.StatusSeeOther, "")
	s.expect("POST /login/link", "token="+token, http.StatusNotFound, "already used")

	s.expect("GET /dashboard/keys", "", http.StatusOK, "Create your full-access key")
	s.expect("POST /dashboard/keys", "do=create&api=hashbin&name=laptop", http.StatusSeeOther, "")
	s.expect("POST /dashboard/buckets", "do=create&name=photos", http.StatusSeeOther, "")
	s.expect("GET /dashboard/money", "", http.StatusOK, "")
	if strings.Contains(s.log.String(), token) {
		t.Error("the token is in the log")
	}
}

func TestLoginLinkLeadsToTheRequestedPage(t *testing.T) {
	t.Parallel()
	s := openLinkSite(t, smtptest.Mode{})
	s.operate("PATCH /api/admin/settings", `{"email_login":"signup"}`, http.StatusOK)
	const page = "/dashboard/buckets/team/file?key=a%2Fb+c"
	to := "to=" + url.QueryEscape(page)

	s.expect("GET /login?"+to, "", http.StatusOK, `href="/login/email?`+to+`"`)
	s.expect("GET /login?"+to, "", http.StatusOK, `href="/login/signup?`+to+`"`)
	s.expect("GET /login/signup?"+to, "", http.StatusOK, `action="/login/signup?`+to+`"`)
	s.expect("GET /login/email?"+to, "", http.StatusOK, `action="/login/email?`+to+`"`)

	for query, want := range map[string]string{to: page, "to=https://evil.example/": "/dashboard/keys?api=hashbin"} {
		s.expect("POST /login/email?"+query, "email=kate@example.org", http.StatusOK, "Check your email")
		mail := strings.NewReplacer("=\r\n", "", "=3D", "=").Replace(<-s.smtp.Mails)
		token := s.tokenIn(mail)
		if strings.Contains(mail, token+"&"+query) != (want == page) {
			t.Errorf("%s: the mail is %s", query, mail)
		}

		s.expect("POST /login/link?"+query, "token="+token, http.StatusSeeOther, "")
		if s.location != want {
			t.Errorf("%s leads to %s, want %s", query, s.location, want)
		}
	}

	s.expect("POST /login/email?"+to, "email=kate@example.org", http.StatusOK, "Check your email")
	s.expect("GET /login/link?token="+s.tokenIn(<-s.smtp.Mails)+"&"+to, "", http.StatusOK, `action="/login/link?`+to+`"`)
	s.expect("GET /login/link?token=used&"+to, "", http.StatusNotFound, `<a class="button main" href="/login?`+to+`"`)
}

func TestLoginLinkRequestsRevealNoAccount(t *testing.T) {
	t.Parallel()
	for mode, statuses := range map[smtptest.Mode][]int{
		{}:             {http.StatusOK, http.StatusTooManyRequests},
		{Refuse: true}: {http.StatusServiceUnavailable, http.StatusServiceUnavailable},
	} {
		s := openLinkSite(t, mode)
		s.operate("POST /api/admin/accounts", `{"email":"known@example.org","name":"Kate"}`, http.StatusCreated)
		s.operate("PATCH /api/admin/settings", `{"email_login":"login","paste69":{"rates":{"key_requests_per_day_email":1,"key_requests_per_hour":4}}}`, http.StatusOK)
		s.expect("GET /login/signup", "", http.StatusForbidden, "Sign-up is off")

		for _, status := range statuses {
			known := s.expect("POST /login/email", "email=known@example.org", status, "")
			other := s.expect("POST /login/email", "email=other@example.org", status, "")
			if known != strings.ReplaceAll(other, "other@", "known@") {
				t.Errorf("the responses differ:\n%s\n%s", known, other)
			}
		}
		s.expect("POST /login/email", "email=third@example.org", http.StatusTooManyRequests, "Too many links were requested: the limit is 4 per hour for each IP address")
	}
}

func TestOperatorsLoginLinkRecoversAnAccount(t *testing.T) {
	t.Parallel()
	s := openLinkSite(t, smtptest.Mode{})
	ctx, service, operator := t.Context(), s.n.Service().Accounts, accounts.Caller{Operator: true}
	s.operate("POST /api/admin/accounts/kate@example.org/invitations", `{"mail":true}`, http.StatusCreated)
	kate, err := service.PendingLogin(ctx, s.tokenIn(<-s.smtp.Mails))
	if err != nil {
		t.Fatal(err)
	}
	s.operate("PATCH /api/admin/accounts/"+kate.ID, `{"role":"admin"}`, http.StatusOK)
	s.operate("PATCH /api/admin/settings", `{"keys_max":1}`, http.StatusOK)
	laptop := accounts.NewKey{API: accounts.APIHashBin, Name: "laptop"}
	lost, _, err := service.CreateKey(ctx, operator, kate.ID, laptop)
	if err != nil {
		t.Fatal(err)
	}

	s.expect("POST /admin/login", "token="+s.n.AdminToken(), http.StatusSeeOther, "")
	s.expect("POST /admin/accounts/"+kate.ID, "do=invite", http.StatusSeeOther, "")
	token := s.tokenIn(s.expect("GET "+s.location, "", http.StatusOK, "", "Cookie", s.cookie+"; "+s.newCookie))
	s.expect("GET /admin/accounts/"+kate.ID, "", http.StatusOK, "") // a reload leaves the link valid
	s.expect("POST /login/link", "token="+token, http.StatusSeeOther, "")
	s.expect("POST /dashboard/keys/"+lost.ID, "do=revoke&created=1", http.StatusSeeOther, "")

	_, cookie, _ := strings.Cut(s.cookie, "=")
	user, err := service.Session(ctx, cookie)
	if err != nil || user.Can(meta.TokenAdmin) {
		t.Fatalf("the session: %+v, %v", user, err)
	}
	_, secret, err := service.CreateKey(ctx, user, kate.ID, laptop)
	if err != nil {
		t.Fatal(err)
	}
	s.expect("POST /dashboard/keys/"+user.Key, "do=revoke", http.StatusSeeOther, "")
	s.expect("GET /dashboard", "", http.StatusSeeOther, "")
	s.expect("GET /api/balance", "", http.StatusOK, "", "Authorization", "Bearer "+secret)
}

func TestLoginLinkDoesNotBypassTheProvidersRole(t *testing.T) {
	t.Parallel()
	secretFile := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(secretFile, []byte("not-a-secret"), 0o600); err != nil {
		t.Fatal(err)
	}
	s := openLinkSite(t, smtptest.Mode{}, func(c *node.Config) {
		c.OIDC = openid.Config{Issuer: "https://" + freeAddr(t), ClientID: "ringbin", ClientSecretFile: secretFile, UserRole: "staff"}
	})
	s.operate("PATCH /api/admin/settings", `{"email_login":"signup"}`, http.StatusOK)
	s.expect("POST /login/email", "email=kate@example.org", http.StatusForbidden, "oidc-user-role")
	s.operate("POST /api/admin/accounts/kate@example.org/invitations", `{}`, http.StatusCreated)
}

func TestLoginLinkNeedsAUsableAddress(t *testing.T) {
	t.Parallel()
	for _, configure := range []func(*node.Config){
		func(c *node.Config) { c.BehindTLS = true },
		func(c *node.Config) { c.PasteBaseURL = "http://files.example" },
	} {
		r := openWith(t, configure)
		_, err := r.s.Accounts.Invite(t.Context(), r.op, accounts.NewInvitation{Account: "kate@example.org"})
		if storage.CodeOf(err) != "no_site_url" {
			t.Errorf("inviting: %v", err)
		}
		if _, err := r.s.Accounts.Find(t.Context(), r.op, "kate@example.org"); storage.KindOf(err) != storage.KindNotFound {
			t.Errorf("the refused invitation left an account: %v", err)
		}
	}
}

func TestLoginLinkOverPlainHTTP(t *testing.T) {
	t.Parallel()
	s := openLinkSite(t, smtptest.Mode{}, func(c *node.Config) { c.PlainHTTP, c.PasteBaseURL = true, "http://files.example" })
	s.operate("PATCH /api/admin/settings", `{"email_login":"signup"}`, http.StatusOK)

	s.expect("GET /login/signup", "", http.StatusOK, "unencrypted")
	s.expect("POST /login/signup", "email=kate@example.org", http.StatusForbidden, "another site", "Origin", "null")
	s.expect("POST /login/signup", "email=kate@example.org", http.StatusOK, "Check your email", "Origin", "http://files.example")

	s.expect("POST /login/link", "token="+s.tokenIn(<-s.smtp.Mails), http.StatusSeeOther, "", "Origin", "http://files.example")
	s.expect("GET /dashboard/account", "", http.StatusOK, "kate@example.org")
}

func TestLoginLinksNeedAMailServer(t *testing.T) {
	t.Parallel()
	s := openLinkSite(t, smtptest.Mode{}, func(c *node.Config) { c.SMTP = accounts.SMTPConfig{} })
	s.operate("PATCH /api/admin/settings", `{"email_login":"signup"}`, http.StatusConflict)
	s.operate("PATCH /api/admin/settings", `{"email_login":"off","paste69":{"keys_mode":"open"}}`, http.StatusOK)

	must(s.n.Service().Accounts.RequestKey(t.Context(), visitorAddr, "Kate", "kate@example.org"))(t)
	s.expect("GET /api/admin/accounts", "", http.StatusOK, `"unverified_email":"kate@example.org"`, "X-Admin-Token", s.n.AdminToken())
}

func TestMailServerOpensNoKeyRequests(t *testing.T) {
	t.Parallel()
	s := openLinkSite(t, smtptest.Mode{})
	_, err := s.n.Service().Accounts.RequestKey(t.Context(), visitorAddr, "Kate", "kate@example.org")
	code(t, "requesting a key", err, "key_requests_closed")
	s.operate("PATCH /api/admin/settings", `{"paste69":{"keys_mode":"off"}}`, http.StatusBadRequest)
}

func TestInvitationChecksANewAddress(t *testing.T) {
	t.Parallel()
	s := openLinkSite(t, smtptest.Mode{})
	for _, bad := range []string{"bob@example.com <ann@example.com>", "ann@example,com"} {
		s.operate("POST /api/admin/accounts/"+url.PathEscape(bad)+"/invitations", `{}`, http.StatusBadRequest)
	}
	s.operate("POST /api/admin/accounts/%20Ann@Example.COM%20/invitations", `{}`, http.StatusCreated)
	s.operate("GET /api/admin/accounts/ann@example.com", "", http.StatusOK)
	s.operate("POST /api/admin/accounts/"+url.PathEscape("Bob <bob@example.com>")+"/invitations", `{}`, http.StatusCreated)
	s.operate("GET /api/admin/accounts/bob@example.com", "", http.StatusOK)
}

func TestMailOutageUsesNoAllowance(t *testing.T) {
	t.Parallel()
	s := openLinkSite(t, smtptest.Mode{})
	s.operate("PATCH /api/admin/settings", `{"email_login":"signup","paste69":{"keys_mode":"mail","rates":{"key_requests_per_day_email":1,"key_requests_per_hour":2}}}`, http.StatusOK)
	paths := []string{"POST /login/signup", "POST /keys/request"}
	isReported := func() bool {
		return slices.ContainsFunc(s.n.Service().Health().Reasons, func(r health.Reason) bool { return r.Code == health.CodeMailFailed })
	}

	s.smtp.Refuse("RCPT", "554 5.7.1 Relay access denied")
	for _, path := range slices.Repeat(paths, 3) {
		s.expect(path, "email=kate@example.org", http.StatusServiceUnavailable, "")
	}
	waitUntil(t, "the health reason", isReported)

	s.smtp.Refuse("", "")
	for _, path := range paths {
		s.expect(path, "email="+url.QueryEscape("'kate@bücher.example',"), http.StatusOK, "")
		if mail := <-s.smtp.Mails; !strings.Contains(mail, "RCPT TO:<kate@xn--bcher-kva.example>") {
			t.Errorf("%s: %s", path, mail)
		}
	}
	s.expect("POST /login/signup", "email=other@example.org", http.StatusTooManyRequests, "")
	waitUntil(t, "the end of the health reason", func() bool { return !isReported() })
}

// TestLinksOfSeveralNodes requests each link from another node, and changes the leader while the last mail is being sent.
func TestLinksOfSeveralNodes(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	ctx := t.Context()
	servers := map[string]*smtptest.Server{
		"n0": smtptest.Serve(t, smtptest.Mode{}), "n1": smtptest.Serve(t, smtptest.Mode{}), "n2": smtptest.Serve(t, smtptest.Mode{Hold: true}),
	}
	servers["n1"].Refuse(".", "451 4.3.0 try again later")
	r := binRigOf(t, openEdited(t, 3, func(c *node.Config) { mailThrough(servers[c.Name])(c) }))

	invite := func(i int) error {
		_, err := r.s(i).Accounts.Invite(ctx, r.op, accounts.NewInvitation{Account: "kate@example.org", Mail: true})
		return err
	}
	tokenFrom := func(name string) string {
		_, rest, _ := strings.Cut(strings.ReplaceAll(<-servers[name].Mails, "=\r\n", ""), "token=3D")
		return rest[:64]
	}
	works := func(token string) bool {
		_, err := r.s(1).Accounts.PendingLogin(ctx, token)
		return err == nil
	}

	code(t, "the first mail", invite(0), "")
	first := tokenFrom("n0")
	code(t, "the refused mail", invite(1), "mail_failed")

	result := make(chan error)
	go func() { result <- invite(2) }()
	last := tokenFrom("n2")
	for _, n := range r.nodes {
		waitUntil(t, "a change of the leader", func() bool { return n.HandOver(ctx) == nil })
	}
	waitUntil(t, "both links work", func() bool { return works(first) && works(last) })

	servers["n2"].ReleaseHeldMail()
	code(t, "the last mail", <-result, "")
	if works(first) || !works(last) {
		t.Errorf("the first link works: %t, and the last: %t", works(first), works(last))
	}
}
