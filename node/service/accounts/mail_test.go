package accounts

import (
	"context"
	"encoding/base64"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"testing"

	"ringbin/node/internal/smtptest"
	"ringbin/storage"
)

// TestMail sends a mail for each way to protect the connection. The mail is plain
// text and contains the link unbroken. Nothing is sent if the connection lacks the
// configured protection.
func TestMail(t *testing.T) {
	t.Parallel()
	const link = "https://p.example/base/keys/verify?token=0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"
	for _, c := range []struct {
		name      string
		tls       string
		mode      smtptest.Mode
		user      string
		unknownCA bool // an unknown authority signed the server's certificate
		fails     bool
	}{
		{name: "none", tls: "none"},
		{name: "starttls", tls: "starttls", mode: smtptest.Mode{StartTLS: true}},
		{name: "starttls by default", mode: smtptest.Mode{StartTLS: true}},
		{name: "tls", tls: "tls", mode: smtptest.Mode{TLS: true}},
		{name: "with a password", mode: smtptest.Mode{StartTLS: true, Auth: true}, user: "node"},
		{name: "starttls that the server lacks", tls: "starttls", fails: true},
		{name: "starttls with a stranger", tls: "starttls", mode: smtptest.Mode{StartTLS: true}, unknownCA: true, fails: true},
		{name: "tls with a stranger", tls: "tls", mode: smtptest.Mode{TLS: true}, unknownCA: true, fails: true},
		{name: "recipient refused", tls: "none", mode: smtptest.Mode{Refuse: true}, fails: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			server := smtptest.Serve(t, c.mode)
			m := newMailer(SMTPConfig{
				Host: "127.0.0.1", Port: server.Addr.Port, From: "ringbin@p.example", TLS: c.tls, User: c.user, Password: "secret",
			}, (&net.Dialer{}).DialContext, slog.New(slog.DiscardHandler))
			defer m.close(t.Context())
			if !c.unknownCA {
				m.tls.RootCAs = server.Roots
			}
			err := m.sendKeyLink(t.Context(), "you@example.com", link)
			if c.fails {
				if storage.CodeOf(err) != "mail_failed" || strings.Contains(err.Error(), "0123456789abcdef") {
					t.Fatalf("%v", err)
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			got := <-server.Mails
			plain := strings.NewReplacer("=\r\n", "", "=3D", "=").Replace(got)
			for _, want := range []string{
				"MAIL FROM:<ringbin@p.example>", "RCPT TO:<you@example.com>", "Subject: Your API key", "Content-Type: text/plain",
				link + "\r\n", "requested at p.example",
			} {
				if !strings.Contains(plain, want) {
					t.Errorf("%q is not in the mail:\n%s", want, got)
				}
			}
			login := base64.StdEncoding.EncodeToString([]byte("\x00node\x00secret"))
			if c.user != "" && !strings.Contains(got, login) {
				t.Errorf("no login in %s", got)
			}
		})
	}
}

// TestSlowMailServer: a server may take longer to accept a mail than a client waits for the outcome.
// Nobody is told then that the mail failed, and closing waits for it.
func TestSlowMailServer(t *testing.T) {
	t.Parallel()
	for _, patient := range []bool{true, false} {
		server := smtptest.Serve(t, smtptest.Mode{Hold: true})
		var log strings.Builder // written before close returns
		m := newMailer(SMTPConfig{Host: "127.0.0.1", Port: server.Addr.Port, From: "ringbin@p.example", TLS: tlsNone},
			(&net.Dialer{}).DialContext, slog.New(slog.NewTextHandler(&log, nil)))
		m.reported = 0
		if err := m.sendKeyLink(t.Context(), "you@example.com", "https://p.example/"); err != nil {
			t.Fatal(err)
		}
		<-server.Mails // the server has the mail, and does not say so yet
		closing, giveUp := context.WithCancel(t.Context())
		if patient {
			go server.ReleaseHeldMail()
		} else {
			giveUp()
		}
		m.close(closing)
		giveUp()
		server.ReleaseHeldMail()
		if failed := strings.Contains(log.String(), "failed to email"); failed == patient {
			t.Errorf("closing waits: %t, log: %s", patient, log.String())
		}
		if err := m.sendKeyLink(t.Context(), "you@example.com", "https://p.example/"); storage.CodeOf(err) != "mail_failed" {
			t.Errorf("after closing: %v", err)
		}
	}
}

// TestSendMail: only a mail that the server has accepted counts as sent.
func TestSendMail(t *testing.T) {
	t.Parallel()
	for _, accepted := range []bool{true, false} {
		server := smtptest.Serve(t, smtptest.Mode{Hold: true})
		s := New(Options{
			SMTP: SMTPConfig{Host: "127.0.0.1", Port: server.Addr.Port, From: "ringbin@p.example", TLS: tlsNone},
			Dial: (&net.Dialer{}).DialContext, Logger: slog.New(slog.DiscardHandler),
		})
		s.mails.reported = 0
		ctx, giveUp := context.WithCancel(t.Context())
		result := make(chan error)
		go func() { result <- s.sendMail(ctx, message{To: "you@example.com", Subject: "News", Body: "Some text"}) }()

		if got := <-server.Mails; !strings.Contains(got, "Subject: News") || !strings.Contains(got, "Some text") {
			t.Errorf("the mail: %s", got)
		}
		if accepted {
			server.ReleaseHeldMail()
		} else {
			giveUp()
		}
		if err := <-result; (err == nil) != accepted {
			t.Errorf("accepted: %t, result: %v", accepted, err)
		}
		giveUp()
		server.ReleaseHeldMail()
		s.Close(t.Context())
	}
}

func TestMailServerAddress(t *testing.T) {
	t.Parallel()
	server := smtptest.Serve(t, smtptest.Mode{})
	for mode, want := range map[string]string{tlsNone: "<nil>", tlsStart: `smtp-tls to "none"`, tlsImplicit: `smtp-tls to "starttls"`} {
		cfg := SMTPConfig{Host: server.Addr.String(), From: "ringbin@p.example", TLS: mode}
		m := newMailer(cfg, (&net.Dialer{}).DialContext, slog.New(slog.DiscardHandler))
		if err := m.send(t.Context(), message{To: "you@example.com"}); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %s", mode, err, want)
		}
		m.close(t.Context())
	}

	for host, warns := range map[string]bool{
		"": false, "mail.example": false, "mail.example:25": false, "[::1]": false, "[::1]:25": false,
		"mail.example:1025": true, "mail.example:smtp": true, "mail.example:70000": true, "smtp://mail.example": true, "::1": true,
	} {
		if got := (SMTPConfig{Host: host, Port: 25}).Warning(); (got != "") != warns {
			t.Errorf("%q with the port 25: got the warning %q", host, got)
		}
	}
}
