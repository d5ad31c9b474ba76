//go:build !quick

package release_test

import (
	"bytes"
	"io"
	"mime/quotedprintable"
	"net"
	"net/mail"
	"net/textproto"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"ringbin/testcluster/wait"
)

// What a node with a mail server needs besides its address.
const (
	mailSender = "bin@example.com"
	baseURL    = "https://bin.example"
)

// mailbox is an SMTP server that accepts all mail.
type mailbox struct {
	listener net.Listener

	mu     sync.Mutex        // protects the field below
	newest map[string]string // text of the newest mail, by recipient
}

func startMailbox(t *testing.T) *mailbox {
	t.Helper()
	listener, err := net.Listen("tcp", anyPort)
	if err != nil {
		t.Fatal(err)
	}
	m := &mailbox{listener: listener, newest: map[string]string{}}

	var sessions sync.WaitGroup
	sessions.Go(func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			sessions.Go(func() { m.serve(t, conn) })
		}
	})
	t.Cleanup(func() {
		_ = listener.Close()
		sessions.Wait()
	})
	return m
}

func (m *mailbox) addr() string { return m.listener.Addr().String() }

// serve answers one client until it hangs up.
func (m *mailbox) serve(t *testing.T, conn net.Conn) {
	t.Helper()
	defer func() { _ = conn.Close() }()
	client := textproto.NewConn(conn)
	for reply := "220 ready"; client.PrintfLine("%s", reply) == nil; {
		line, err := client.ReadLine()
		if err != nil {
			return
		}
		reply = "250 ok"
		switch line {
		case "QUIT":
			reply = "221 bye"
		case "DATA":
			_ = client.PrintfLine("354 go on") // the read fails too
			message, err := client.ReadDotBytes()
			if err != nil {
				return
			}
			if err := m.store(message); err != nil {
				t.Error(err)
			}
		}
	}
}

func (m *mailbox) store(message []byte) error {
	parsed, err := mail.ReadMessage(bytes.NewReader(message))
	if err != nil {
		return err
	}
	to, err := mail.ParseAddress(parsed.Header.Get("To"))
	if err != nil {
		return err
	}
	body := parsed.Body
	if strings.EqualFold(parsed.Header.Get("Content-Transfer-Encoding"), "quoted-printable") {
		body = quotedprintable.NewReader(body)
	}
	text, err := io.ReadAll(body)
	if err != nil {
		return err
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	m.newest[to.Address] = string(text)
	return nil
}

// mailTo returns the text of the newest mail to an address, or "".
func (m *mailbox) mailTo(address string) string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.newest[address]
}

func (m *mailbox) waitForMail(t *testing.T, address string) string {
	t.Helper()
	wait.For(t, time.Minute, "a mail to "+address, func() bool { return m.mailTo(address) != "" })
	return m.mailTo(address)
}

var linkToken = regexp.MustCompile(`/login/link\?token=([\w-]+)`)

// waitForToken returns the token of the login link that is mailed to an address.
func (m *mailbox) waitForToken(t *testing.T, address string) string {
	t.Helper()
	text := m.waitForMail(t, address)
	found := linkToken.FindStringSubmatch(text)
	if found == nil {
		t.Fatalf("the mail to %s has no login link:\n%s", address, text)
	}
	return found[1]
}
