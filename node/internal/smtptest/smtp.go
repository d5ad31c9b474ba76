// Package smtptest is a small mail server for tests.
package smtptest

import (
	"bufio"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"math/big"
	"net"
	"strings"
	"sync"
	"testing"
	"time"
)

// Server is a small mail server that keeps the mails that it receives.
type Server struct {
	Addr  *net.TCPAddr
	Mails chan string // each mail, preceded by its AUTH, MAIL and RCPT commands
	Roots *x509.CertPool

	ln       net.Listener
	cert     tls.Certificate
	startTLS bool
	refuse   bool // refuse all recipients
	replies  map[string]string
	auth     bool          // require a password
	held     chan struct{} // closed by ReleaseHeldMail
	release  func()
	wg       sync.WaitGroup
}

// Mode sets how a server protects its connections and what it refuses. If Hold is true, the server
// acknowledges mails only after [Server.ReleaseHeldMail].
type Mode struct {
	TLS, StartTLS, Refuse, Auth, Hold bool

	Unknown, Busy string // addresses that are refused permanently and temporarily
}

// ReleaseHeldMail lets a server with Mode.Hold acknowledge the mails that it has received.
func (s *Server) ReleaseHeldMail() { s.release() }

// Serve runs a mail server until the test ends.
func Serve(t *testing.T, mode Mode) *Server {
	t.Helper()
	s := &Server{Mails: make(chan string, 10), startTLS: mode.StartTLS, refuse: mode.Refuse, auth: mode.Auth, replies: map[string]string{mode.Unknown: "550 unknown user", mode.Busy: "450 try later"}}
	s.held = make(chan struct{})
	s.release = sync.OnceFunc(func() { close(s.held) })
	if !mode.Hold {
		s.release()
	}
	s.cert, s.Roots = certificateFor(t, "127.0.0.1")
	var lc net.ListenConfig
	ln, err := lc.Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s.Addr, _ = ln.Addr().(*net.TCPAddr)
	if mode.TLS {
		ln = tls.NewListener(ln, s.tlsConfig())
	}
	s.ln = ln
	s.wg.Go(func() { s.acceptLoop(t.Context()) })
	t.Cleanup(func() {
		_ = ln.Close()
		s.release()
		s.wg.Wait()
	})
	return s
}

func (s *Server) tlsConfig() *tls.Config {
	return &tls.Config{Certificates: []tls.Certificate{s.cert}, MinVersion: tls.VersionTLS12}
}

// acceptLoop serves connections until the listener is closed. It closes those that are still open when ctx is done.
func (s *Server) acceptLoop(ctx context.Context) {
	for {
		conn, err := s.ln.Accept()
		if err != nil {
			return
		}
		s.wg.Go(func() {
			defer func() { _ = conn.Close() }()
			stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
			defer stop()
			s.serveConn(conn, !s.startTLS)
		})
	}
}

// serveConn answers the commands of one connection. The argument `safe` is false if the client must still
// begin TLS with STARTTLS.
func (s *Server) serveConn(conn net.Conn, safe bool) {
	say := func(line string) { _, _ = fmt.Fprint(conn, line+"\r\n") }
	in := bufio.NewReader(conn)
	say("220 test ESMTP")
	var envelope strings.Builder
	for {
		line, err := in.ReadString('\n')
		if err != nil {
			return
		}
		line = strings.TrimSpace(line)
		verb, _, _ := strings.Cut(strings.ToUpper(line), " ")
		switch verb {
		case "EHLO", "HELO":
			say("250-test")
			if !safe {
				say("250-STARTTLS")
			}
			if s.auth {
				say("250-AUTH PLAIN")
			}
			say("250 8BITMIME")
		case "STARTTLS":
			say("220 go ahead")
			secure := tls.Server(conn, s.tlsConfig())
			conn, in, safe = secure, bufio.NewReader(secure), true
		case "AUTH":
			envelope.WriteString(line + "\n")
			say("235 welcome")
		case "MAIL", "RCPT":
			envelope.WriteString(line + "\n")
			say(s.replyToEnvelope(verb, line))
		case "DATA":
			say("354 go ahead")
			for {
				text, err := in.ReadString('\n')
				if err != nil || text == ".\r\n" {
					break
				}
				envelope.WriteString(text)
			}
			s.Mails <- envelope.String()
			<-s.held
			say("250 taken")
		case "QUIT":
			say("221 bye")
			return
		default:
			say("250 fine")
		}
	}
}

func (s *Server) replyToEnvelope(verb, line string) string {
	if s.refuse && verb == "RCPT" {
		return "550 nobody of that name"
	}
	for address, reply := range s.replies {
		if strings.HasPrefix(line, "RCPT TO:<"+address+">") {
			return reply
		}
	}
	return "250 fine"
}

func certificateFor(t *testing.T, ip string) (tls.Certificate, *x509.CertPool) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "test"}, IPAddresses: []net.IP{net.ParseIP(ip)},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour), IsCA: true, BasicConstraintsValid: true,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	if err != nil {
		t.Fatal(err)
	}
	leaf, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AddCert(leaf)
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}, roots
}
