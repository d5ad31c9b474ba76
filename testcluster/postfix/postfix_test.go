//go:build !quick

package postfix

import (
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"ringbin/node/health"
	"ringbin/testcluster/processes"
)

const ann = "ann@example.org"

// site is one node on which visitors can sign up.
type site struct {
	*processes.Cluster

	t    *testing.T
	smtp *server
}

func startSite(t *testing.T) *site {
	t.Helper()
	smtp := startPostfix(t)
	nodes := processes.Start(t, processes.Build(t), 1, processes.Options{
		Command: func(int) []string { return []string{"env", "SSL_CERT_FILE=" + smtp.path("cert.pem")} },
		Args: func(int) []string {
			return []string{"--smtp-host=127.0.0.1", "--smtp-from=ringbin@bin.example", "--paste-base-url=https://bin.example"}
		},
	})
	s := &site{Cluster: nodes, t: t, smtp: smtp}

	const settings = `{"email_login":"signup"}`
	if status := s.send(http.MethodPatch, "/api/admin/settings", settings, "Content-Type", "application/json", "X-Admin-Token", s.OperatorToken()); status != http.StatusOK {
		t.Fatalf("changing the settings: status %d", status)
	}
	return s
}

// restart sets all options of the connection. `password` is the name of its file, or "".
func (s *site) restart(port int, tls, password string) {
	user, file := "", ""
	if password != "" {
		user, file = smtpUser, s.smtp.path(password)
	}

	s.Stop(0)
	s.SetFlags(0, fmt.Sprint("--smtp-port=", port), "--smtp-tls="+tls, "--smtp-user="+user, "--smtp-password-file="+file)
	s.Start(0)
	s.WaitReady()
}

func (s *site) send(method, path, body string, header ...string) int {
	s.t.Helper()
	r, err := http.NewRequestWithContext(s.t.Context(), method, "http://"+s.Addr(0)+path, strings.NewReader(body))
	s.smtp.must(err)
	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}

	resp, err := s.Transport().RoundTrip(r)
	s.smtp.must(err)
	s.smtp.must(resp.Body.Close())
	return resp.StatusCode
}

func (s *site) submit(path, field, value string, want int) {
	s.t.Helper()
	form := url.Values{field: {value}}.Encode()
	if got := s.send(http.MethodPost, path, form, "Content-Type", "application/x-www-form-urlencoded", "Sec-Fetch-Site", "same-origin"); got != want {
		s.t.Fatalf("%s: status %d, want %d", path, got, want)
	}
}

var (
	loginLink = regexp.MustCompile(`https://bin\.example/login/link\?token=(\w+)`)
	protocol  = regexp.MustCompile(`^from bin\.example .* with (\w+)`)
)

// receiveLink requests a link, checks its mail, and returns its token and the protocol that Postfix has recorded.
func (s *site) receiveLink(email string) (token, with string) {
	s.t.Helper()
	s.submit("/login/signup", "email", email, http.StatusOK)

	header, body := s.smtp.takeMail()
	link := loginLink.FindStringSubmatch(body)
	received := protocol.FindStringSubmatch(header.Get("Received"))
	isMarked := header.Get("Auto-Submitted") == "auto-generated" && strings.HasSuffix(header.Get("Message-Id"), "@bin.example>")
	if link == nil || received == nil || !isMarked {
		s.t.Fatalf("the mail is %v\n%s", header, body)
	}
	return link[1], received[1]
}

func (s *site) logIn(token string) { s.submit("/login/link", "token", token, http.StatusSeeOther) }

// isFailing makes the node check its health, and reports whether it finds mail_failed.
func (s *site) isFailing() bool {
	_, err := s.Status(0)
	s.smtp.must(err)
	reasons, err := s.Reasons(0)
	s.smtp.must(err)
	return reasons[health.CodeMailFailed] > 0
}

// awaitHealth waits until health reports mail_failed, or no longer does, and returns how long that took.
func (s *site) awaitHealth(failing bool) time.Duration {
	began := time.Now()
	s.WaitFor(fmt.Sprint("mail_failed is ", failing), func() bool {
		reasons, err := s.Reasons(0)
		return err == nil && (reasons[health.CodeMailFailed] > 0) == failing
	})
	return time.Since(began).Round(100 * time.Millisecond)
}

func TestEveryMode(t *testing.T) {
	s := startSite(t)
	for _, c := range []struct {
		port                 int
		tls, password, email string
		with                 string // RFC 3848: S for TLS, and A for a login
	}{
		{0, "none", "", ann, "ESMTP"},
		{2525, "none", "password", ann, "ESMTPA"},
		{2587, "starttls", "", ann, "ESMTPS"},
		{0, "starttls", "password", ann, "ESMTPSA"},
		{2465, "tls", "", ann, "ESMTPS"},
		{0, "tls", "password", ann, "ESMTPSA"},
		{0, "", "password", ann, "ESMTPSA"},
		{465, "", "password", ann, "ESMTPSA"},
		{3587, "", "password", ann, "ESMTPSA"},
		{2526, "none", "", "ann@bücher.example", "ESMTP"},
		{25, "none", "", "ann@bücher.example", "ESMTP"},
		{25, "none", "", "jörg@bücher.example", "UTF8SMTP"},
	} {
		s.restart(c.port, c.tls, c.password)
		token, with := s.receiveLink(c.email)
		if with != c.with {
			t.Errorf("%+v: received with %s", c, with)
		}
		s.logIn(token)
		t.Logf("smtp-port=%-4d smtp-tls=%-8s password=%-5t %-19s received with %-8s and logged in", c.port, c.tls, c.password != "", c.email, with)
	}
}

func TestRefusals(t *testing.T) {
	s := startSite(t)
	s.restart(2526, "none", "")
	s.submit("/login/signup", "email", "unknown@example.org", http.StatusServiceUnavailable)
	s.submit("/login/signup", "email", "ann@example", http.StatusServiceUnavailable)
	s.submit("/login/signup", "email", "jörg@example.org", http.StatusBadRequest)
	if s.isFailing() {
		t.Fatal("health reports refused recipients")
	}
	t.Log("unknown recipients: no health reason")

	for _, password := range []string{"", "wrong-password"} {
		s.restart(587, "", password)
		s.submit("/login/signup", "email", ann, http.StatusServiceUnavailable)
		if !s.isFailing() {
			t.Fatalf("health ignores the refusal with the password file %q", password)
		}
		t.Logf("password file %q: mail_failed", password)
	}
}

func TestOutage(t *testing.T) {
	const aboveAllLimits = 25

	s := startSite(t)
	s.restart(465, "", "password")
	earlier, _ := s.receiveLink(ann)

	s.smtp.postfix("stop")
	for range aboveAllLimits {
		s.submit("/login/signup", "email", ann, http.StatusServiceUnavailable)
	}
	t.Logf("stopped: %d requests failed, and health reported mail_failed after %v", aboveAllLimits, s.awaitHealth(true))
	s.logIn(earlier)
	t.Log("the earlier link still worked")

	s.smtp.postfix("start")
	began := time.Now()
	token, _ := s.receiveLink(ann)
	s.logIn(token)
	t.Logf("started: the first request let the user in after %v", time.Since(began).Round(time.Millisecond))
	s.awaitHealth(false)

	s.smtp.postfix("stop")
	s.submit("/login/signup", "email", ann, http.StatusServiceUnavailable)
	s.awaitHealth(true)
	s.smtp.postfix("start")
	t.Logf("stopped and started again: without a mail, the reason cleared after %v", s.awaitHealth(false))
}
