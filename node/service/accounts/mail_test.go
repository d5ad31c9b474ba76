package accounts

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/textproto"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"ringbin/node/internal/smtptest"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/testcluster/wait"
)

var news = message{To: "you@example.com", Subject: "News", Body: "Some text"}

// mailerFor returns a mailer that reaches a server under any host and port. By default it uses no TLS and no login.
func mailerFor(t *testing.T, server *smtptest.Server, edits ...func(*SMTPConfig)) *mailer {
	t.Helper()
	cfg := SMTPConfig{Host: "127.0.0.1", From: "Bin <ringbin@sender.example>", TLS: tlsNone}
	for _, edit := range edits {
		edit(&cfg)
	}
	dial := func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, server.Addr.String())
	}

	m := newMailer(cfg, "https://p.example:8443/base", dial, slog.New(slog.DiscardHandler))
	m.tls.RootCAs = server.Roots
	t.Cleanup(m.stop)
	return m
}

func withLogin(c *SMTPConfig) { c.User, c.Password = smtptest.User, smtptest.Password }

func TestMailInEveryMode(t *testing.T) {
	t.Parallel()
	const all = "SCRAM-SHA-256 SCRAM-SHA-1 CRAM-MD5 NTLM PLAIN LOGIN"
	logins := []struct{ offers, verifies string }{{"", ""}, {"PLAIN", "PLAIN"}, {"LOGIN", "LOGIN"}, {all, "PLAIN"}, {all, "LOGIN"}}

	for _, c := range []struct {
		host, tls string
		mode      smtptest.Mode
	}{
		{"127.0.0.1", tlsNone, smtptest.Mode{}},
		{"127.0.0.1", tlsStart, smtptest.Mode{StartTLS: true}},
		{"127.0.0.1", tlsImplicit, smtptest.Mode{TLS: true}},
		{"127.0.0.1", "", smtptest.Mode{StartTLS: true}},
		{"127.0.0.1:465", "", smtptest.Mode{TLS: true}},
	} {
		for _, login := range logins {
			c.mode.Offers, c.mode.Verifies = login.offers, login.verifies
			server := smtptest.Serve(t, c.mode)
			m := mailerFor(t, server, func(cfg *SMTPConfig) {
				cfg.Host, cfg.TLS = c.host, c.tls
				if login.offers != "" {
					withLogin(cfg)
				}
			})
			if err := m.send(t.Context(), news); err != nil {
				t.Fatalf("%+v: %v", c, err)
			}

			got := <-server.Mails
			expectText(t, got, "EHLO p.example\n", "MAIL FROM:<ringbin@sender.example>", "RCPT TO:<you@example.com>",
				"Subject: News", "Content-Type: text/plain", "Auto-Submitted: auto-generated", "Some text")
			if !regexp.MustCompile(`Message-ID: <\w+@sender\.example>`).MatchString(got) {
				t.Errorf("no valid Message-ID in %s", got)
			}
		}
	}
}

func TestMailFailsWithoutItsProtection(t *testing.T) {
	t.Parallel()
	plainLogin := smtptest.Mode{Offers: "PLAIN LOGIN", Verifies: "PLAIN"}
	for _, c := range []struct {
		mode smtptest.Mode
		cfg  SMTPConfig
		want string
	}{
		{smtptest.Mode{}, SMTPConfig{Host: "127.0.0.1"}, `smtp-tls to "none"`},
		{smtptest.Mode{}, SMTPConfig{Host: "127.0.0.1", TLS: tlsImplicit}, `smtp-tls to "starttls"`},
		{smtptest.Mode{StartTLS: true}, SMTPConfig{Host: "mail.example"}, "certificate"},
		{smtptest.Mode{TLS: true}, SMTPConfig{Host: "mail.example:465"}, "certificate"},
		{plainLogin, SMTPConfig{Host: "mail.example", TLS: tlsNone, User: smtptest.User, Password: smtptest.Password}, "change smtp-tls"},
		{plainLogin, SMTPConfig{Host: "127.0.0.1", TLS: tlsNone, User: smtptest.User, Password: "wrong"}, "check smtp-user"},
	} {
		c.cfg.From = "ringbin@sender.example"
		m := mailerFor(t, smtptest.Serve(t, c.mode), func(cfg *SMTPConfig) { *cfg = c.cfg })
		err := m.send(t.Context(), news)
		if storage.CodeOf(err) != errcode.MailFailed || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v: got %v, want %s", c.cfg, err, c.want)
		}
	}
}

func TestMailToInternationalAddresses(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		to       string
		hasUTF8  bool
		envelope string // "": the address is refused
	}{
		{"ann@bücher.example", false, "8BITMIME\nRCPT TO:<ann@xn--bcher-kva.example>"},
		{"ann@bücher.example", true, "8BITMIME\nRCPT TO:<ann@xn--bcher-kva.example>"},
		{"jörg@bücher.example", true, "SMTPUTF8\nRCPT TO:<jörg@xn--bcher-kva.example>"},
		{"jörg@bücher.example", false, ""},
	} {
		server := smtptest.Serve(t, smtptest.Mode{UTF8: c.hasUTF8})
		s := &Service{mails: mailerFor(t, server, func(cfg *SMTPConfig) { cfg.From = "bin@bücher.example" })}
		err := s.mails.send(t.Context(), message{To: c.to})
		if c.envelope == "" {
			if storage.KindOf(err) != storage.KindInvalid || s.IsMailFailing() {
				t.Errorf("%+v: %v, failing %t", c, err, s.IsMailFailing())
			}
			continue
		}

		if err != nil {
			t.Fatal(err)
		}
		expectText(t, <-server.Mails, "MAIL FROM:<bin@xn--bcher-kva.example>", c.envelope, "@xn--bcher-kva.example>\r\n")
	}
}

func TestGreetingName(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ site, local, want string }{
		{"bin.example", "192.0.2.1:9", "bin.example"},
		{"Bücher.example.", "192.0.2.1:9", "xn--bcher-kva.example"},
		{"localhost", "192.0.2.1:9", "[192.0.2.1]"},
		{"my_bin.example", "192.0.2.1:9", "[192.0.2.1]"},
		{"192.0.2.7", "[::ffff:192.0.2.1]:9", "[192.0.2.1]"},
		{"::1", "[fe80::1%eth0]:9", "[IPv6:fe80::1]"},
	} {
		if got := greetingName(c.site, c.local); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

func TestMailOptionsThatCannotWork(t *testing.T) {
	t.Parallel()
	for cfg, want := range map[SMTPConfig]string{
		{}:                                 "",
		{Host: "mail.example"}:             "",
		{Host: "mail.example:465"}:         "",
		{Host: "[::1]:25", Port: 25}:       "",
		{Host: "h:2465", TLS: tlsImplicit}: "",

		{Host: "h", User: "u", Password: "p"}:                   "",
		{Host: "h", TLS: tlsImplicit, User: "u", Password: "p"}: "",
		{Host: "[::1]", TLS: tlsNone, User: "u", Password: "p"}: "",
		{Host: "h", TLS: tlsNone, User: "u", Password: "p"}:     "smtp-tls",
		{Host: "h", User: "u"}:                                  "smtp-user",
		{Host: "h", User: "u", PasswordFile: "/an/empty/file"}:  "smtp-user",
		{Host: "h", Password: "p"}:                              "smtp-user",

		{Host: "h:465", TLS: tlsStart}:           "smtp-tls",
		{Host: "h", Port: 465, TLS: tlsNone}:     "smtp-tls",
		{Host: "h", Port: 587, TLS: tlsImplicit}: "smtp-tls",
		{Host: "h:1025", Port: 25}:               "smtp-host",
		{Host: "h:smtp"}:                         "smtp-host",
		{Host: "h:70000"}:                        "smtp-host",
		{Host: "smtp://h"}:                       "smtp-host",
		{Host: "::1"}:                            "smtp-host",
	} {
		err := cfg.CheckCombination()
		if (err == nil) != (want == "") || err != nil && !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%+v: got %v, want %q", cfg, err, want)
		}
	}
}

func TestWhoIsRefused(t *testing.T) {
	t.Parallel()
	const to = "sender@relay.example"
	for text, want := range map[string]bool{
		"550 5.1.1 <TO>: Recipient address rejected: User unknown in relay recipient table": true,
		"450 4.1.2 <TO>: Recipient address rejected: Domain not found":                      true,
		"504 5.5.2 <TO>: Recipient address rejected: need fully-qualified address":          true,
		"550 5.4.1 Recipient address rejected: Access denied":                               true,
		"451 4.7.1 Greylisted, try again later":                                             true,
		"553 5.3.0 <TO>... No such user here":                                               true,
		"452 4.2.2 over quota":                                                              true,
		"550 Unrouteable address":                                                           true,
		"550 TO is unknown":                                                                 true,
		"550 no MX record for relay.example":                                                true,

		"554 5.7.1 <TO>: Relay access denied":                                  false,
		"454 4.7.1 <TO>: Relay access denied":                                  false,
		"554 5.7.1 <TO>: Recipient address rejected: Access denied":            false,
		"504 5.5.2 <vm>: Helo command rejected: need fully-qualified hostname": false,
		"450 4.1.8 <bin@example.com>: Domain not found":                        false,
		"550 5.1.0 <bin@example.com>: Sender address rejected: User unknown":   false,
		"451 4.3.0 <TO>: Temporary lookup failure":                             false,
		"550 relay not permitted":                                              false,
		"550 Sender verify failed":                                             false,
		"550 Administrative prohibition":                                       false,
		"530 log in first":                                                     false,
		"451 try again later":                                                  false,
		"421 4.2.1 closing":                                                    false,
	} {
		reply := &textproto.Error{Msg: strings.ReplaceAll(text[4:], "TO", to)}
		if _, err := fmt.Sscan(text, &reply.Code); err != nil {
			t.Fatal(err)
		}
		if got := concernsRecipient(reply, to, atEnvelope); got != want {
			t.Errorf("%s: concerns the recipient: %t", text, got)
		}
	}
}

func TestMailOutageBeginsAndEnds(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		step, reply string
		isOutage    bool
	}{
		{"greeting", "421 4.3.2 not available", true},
		{"greeting", smtptest.Hang, true},
		{"MAIL", "530 5.7.0 authentication required", true},
		{"RCPT", "554 5.7.1 relay access denied", true},
		{"RCPT", smtptest.Hang, true},
		{"RCPT", "550 5.1.1 unknown user", false},
		{".", "550 message refused", true},
		{".", "552 5.2.2 mailbox full", false},
	} {
		server := smtptest.Serve(t, smtptest.Mode{})
		s := &Service{mails: mailerFor(t, server)}
		if c.reply == smtptest.Hang {
			s.mails.patience = 50 * time.Millisecond
		}
		expect := func(when string, want bool) {
			if s.IsMailFailing() != want {
				t.Errorf("%+v: %s, failing is %t", c, when, !want)
			}
		}

		server.Refuse(c.step, c.reply)
		if err := s.mails.send(t.Context(), news); storage.CodeOf(err) != errcode.MailFailed {
			t.Errorf("%+v: %v", c, err)
		}
		expect("after the mail", c.isOutage)
		s.mails.testServer(t.Context())
		expect("after a test", c.isOutage)

		server.Refuse("", "")
		s.mails.patience = mailPatience
		s.mails.testServer(t.Context())
		expect("after the repair and a test", c.isOutage && c.step == ".")
		if err := s.mails.send(t.Context(), news); err != nil || len(server.Mails) != 1 {
			t.Errorf("%+v: %d mails, %v", c, len(server.Mails), err)
		}
		expect("after the next mail", false)
	}
}

func TestIdleNodeNoticesItsMailServer(t *testing.T) {
	t.Parallel()
	server := smtptest.Serve(t, smtptest.Mode{Offers: "PLAIN", Verifies: "PLAIN"})
	s := &Service{mails: mailerFor(t, server, withLogin)}
	for _, c := range []struct {
		step, reply string
		isOutage    bool
	}{
		{"", "", false},
		{"greeting", "421 4.3.2 not available", true},
		{"AUTH", "454 4.7.0 too many logins", false}, // a probe does not log in
		{"greeting", smtptest.Hang, true},
		{"", "", false},
	} {
		server.Refuse(c.step, c.reply)
		s.mails.patience = mailPatience
		if c.reply == smtptest.Hang {
			s.mails.patience = 50 * time.Millisecond
		}

		s.mails.testServer(t.Context())
		if s.IsMailFailing() != c.isOutage || len(server.Mails) > 0 {
			t.Errorf("%+v: failing is %t, after %d mails", c, s.IsMailFailing(), len(server.Mails))
		}
	}

	s.mails.outage.recordFailure(time.Now(), news.To, atEnvelope)
	s.mails.outage.recordPassedTest("")
	if !s.IsMailFailing() {
		t.Error("a probe ends the outage that a concurrent mail has found")
	}
}

func TestWatcherProbesAnIdleServer(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		down := func(context.Context, string, string) (net.Conn, error) { return nil, errors.New("connection refused") }
		s := &Service{mails: newMailer(SMTPConfig{Host: "mail.example"}, "", down, slog.New(slog.DiscardHandler))}
		defer s.Close(t.Context())

		ctx, cancel := context.WithTimeout(t.Context(), probeEvery+time.Second)
		defer cancel()
		s.WatchMailServer(ctx)
		if !s.IsMailFailing() {
			t.Error("the server is down, and the node has not noticed")
		}
	})
}

func TestServerThatHangsAtTheContent(t *testing.T) {
	t.Parallel()
	server := smtptest.Serve(t, smtptest.Mode{})
	s := &Service{mails: mailerFor(t, server)}
	server.Refuse(".", smtptest.Hang)
	hanging, err := s.mails.begin(t.Context(), news)
	if err != nil {
		t.Fatal(err)
	}
	defer hanging.close()

	s.mails.patience = 0
	result := make(chan error)
	go func() { result <- hanging.finish() }()
	wait.Until(t, time.Minute, "the outage", func() string {
		if !s.IsMailFailing() {
			return "none is recorded"
		}
		return ""
	})

	s.mails.outage.recordDelivery()
	hanging.abort(errors.New("timeout"))
	if err := <-result; err == nil || s.IsMailFailing() {
		t.Errorf("after the repair, the old mail has the result %v, and failing is %t", err, s.IsMailFailing())
	}
}

func TestClosingAbortsMailWhenItsTimeIsUp(t *testing.T) {
	t.Parallel()
	server := smtptest.Serve(t, smtptest.Mode{Hold: true})
	s := &Service{mails: mailerFor(t, server)}
	result := make(chan error)
	go func() { result <- s.mails.send(t.Context(), news) }()
	<-server.Mails // the server has the mail, and does not say so

	closing, giveUp := context.WithCancel(t.Context())
	giveUp()
	s.Close(closing)
	for _, err := range []error{<-result, s.mails.send(t.Context(), news)} {
		if storage.CodeOf(err) != errcode.MailFailed || s.IsMailFailing() {
			t.Errorf("got %v, failing %t", err, s.IsMailFailing())
		}
	}
}
