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
	"math/big"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// The only login that a server accepts.
const (
	User     = "node"
	Password = "secret"
)

// Hang is a reply for [Server.Refuse] that the server never sends.
const Hang = "hang"

// Server is a small mail server that keeps the mails that it receives.
type Server struct {
	Addr  *net.TCPAddr
	Mails chan string // each mail, preceded by its EHLO, AUTH, MAIL and RCPT commands
	Roots *x509.CertPool

	mode    Mode
	cert    tls.Certificate
	refusal atomic.Pointer[refusal]
	held    chan struct{} // closed by ReleaseHeldMail
	release func()
	wg      sync.WaitGroup
}

type refusal struct{ step, reply string }

// Mode sets how a server protects its connections and what it refuses. If Hold is true, the server
// acknowledges mails only after [Server.ReleaseHeldMail].
type Mode struct {
	TLS, StartTLS, Refuse, Hold, UTF8 bool

	// Offers lists the mechanisms of a server that requires a login. It can verify only Verifies: PLAIN or LOGIN.
	Offers, Verifies string

	Unknown, Busy string // addresses that are refused permanently and temporarily
}

// Refuse sets the reply to one step from now on: "greeting", a command such as "RCPT", or "." for the content. An
// empty step refuses nothing.
func (s *Server) Refuse(step, reply string) { s.refusal.Store(&refusal{step, reply}) }

// ReleaseHeldMail lets a server with Mode.Hold acknowledge the mails that it has received.
func (s *Server) ReleaseHeldMail() { s.release() }

// Serve runs a mail server until the test ends.
func Serve(t *testing.T, mode Mode) *Server {
	t.Helper()
	s := &Server{Mails: make(chan string, 10), mode: mode, held: make(chan struct{})}
	s.Refuse("", "")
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
	s.wg.Go(func() { s.acceptLoop(t.Context(), ln) })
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
func (s *Server) acceptLoop(ctx context.Context, ln net.Listener) {
	for {
		conn, err := ln.Accept()
		if err != nil {
			return
		}
		s.wg.Go(func() {
			defer func() { _ = conn.Close() }()
			stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
			defer stop()
			(&session{Server: s, conn: conn, in: bufio.NewReader(conn)}).serve()
		})
	}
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
