//go:build !quick

package testcluster_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/netip"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"ringbin/node"
	"ringbin/testcluster/testenv"
	"ringbin/testcluster/wait"
)

// mailpit is a running Mailpit, an SMTP server that shows its mail through HTTP.
type mailpit struct {
	t    *testing.T
	smtp netip.AddrPort
	web  string
	read int // how many mails awaitNext has returned
}

type receivedMail struct {
	To            []struct{ Address string }
	Subject, Text string
}

func startMailpit(t *testing.T) *mailpit {
	t.Helper()
	program, err := exec.LookPath("mailpit")
	if err != nil {
		t.Skip("mailpit is not installed")
	}

	m := &mailpit{t: t, smtp: netip.MustParseAddrPort(testenv.FreeAddr(t)), web: testenv.FreeAddr(t)}
	cmd := exec.CommandContext(t.Context(), program, "--smtp", m.smtp.String(), "--listen", m.web,
		"--database", filepath.Join(t.TempDir(), "mail.db"), "--disable-version-check", "--smtp-disable-rdns")
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() }) // the end of the test has killed it

	m.awaitTotal(0)
	return m
}

func (m *mailpit) config() node.SMTPConfig {
	return node.SMTPConfig{Host: m.smtp.Addr().String(), Port: int(m.smtp.Port()), From: "ringbin@bin.example", TLS: "none"}
}

func askMailpit[T any](m *mailpit, path string) (result T, err error) {
	req, err := http.NewRequestWithContext(m.t.Context(), http.MethodGet, "http://"+m.web+"/api/v1/"+path, nil)
	if err != nil {
		return result, err
	}
	req.Close = true

	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return result, err
	}
	defer func() { _ = resp.Body.Close() }()
	err = json.NewDecoder(resp.Body).Decode(&result)
	return result, err
}

func (m *mailpit) awaitTotal(want int) {
	m.t.Helper()
	wait.Until(m.t, time.Minute, "mail", func() string {
		list, err := askMailpit[struct{ Total int }](m, "messages")
		if err != nil || list.Total != want {
			return fmt.Sprintf("%d mails instead of %d, %v", list.Total, want, err)
		}
		return ""
	})
}

// awaitNext waits for exactly one new mail, which must be for the address `to`.
func (m *mailpit) awaitNext(to string) receivedMail {
	m.t.Helper()
	m.read++
	m.awaitTotal(m.read)

	mail, err := askMailpit[receivedMail](m, "message/latest")
	if err != nil {
		m.t.Fatal(err)
	}
	if len(mail.To) != 1 || mail.To[0].Address != to {
		m.t.Fatalf("the mail %q went to %v, want %s", mail.Subject, mail.To, to)
	}
	return mail
}
