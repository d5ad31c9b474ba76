package smtptest

import (
	"bufio"
	"crypto/tls"
	"encoding/base64"
	"io"
	"net"
	"strings"
)

// session is one connection to a Server.
type session struct {
	*Server

	conn              net.Conn
	in                *bufio.Reader
	envelope          strings.Builder
	secured, loggedIn bool
}

func (s *session) say(line string) { _, _ = io.WriteString(s.conn, line+"\r\n") }

// refuses sends the reply that [Server.Refuse] has set for a step, if there is one.
func (s *session) refuses(step string) bool {
	r := s.refusal.Load()
	switch {
	case r.step != step:
		return false
	case r.reply == Hang:
		_, _ = io.Copy(io.Discard, s.in) // until the client gives up
	default:
		s.say(r.reply)
	}
	return true
}

func (s *session) serve() {
	if s.refuses("greeting") {
		return
	}
	s.say("220 test ESMTP")

	for {
		line, err := s.in.ReadString('\n')
		if err != nil {
			return
		}
		line = strings.TrimSpace(line)
		verb, _, _ := strings.Cut(strings.ToUpper(line), " ")
		if verb == "QUIT" {
			s.say("221 bye")
			return
		}

		s.envelope.WriteString(line + "\n")
		if !s.refuses(verb) {
			s.answer(verb, line)
		}
	}
}

func (s *session) answer(verb, line string) {
	switch verb {
	case "EHLO":
		s.listExtensions()
	case "STARTTLS":
		s.say("220 go ahead")
		s.conn = tls.Server(s.conn, s.tlsConfig())
		s.in, s.secured = bufio.NewReader(s.conn), true
	case "AUTH":
		s.logIn(strings.Fields(line)[1:])
	case "RCPT":
		s.say(s.replyToRecipient(line))
	case "DATA":
		s.receive()
	default:
		s.say("250 fine")
	}
}

func (s *session) listExtensions() {
	s.say("250-test")
	if s.mode.StartTLS && !s.secured {
		s.say("250-STARTTLS")
	}
	if s.mode.Offers != "" {
		s.say("250-AUTH " + s.mode.Offers)
	}
	if s.mode.UTF8 {
		s.say("250-SMTPUTF8")
	}
	s.say("250 8BITMIME")
}

func (s *session) logIn(args []string) {
	encode := func(text string) string { return base64.StdEncoding.EncodeToString([]byte(text)) }
	ask := func(prompt string) string {
		s.say("334 " + encode(prompt))
		line, _ := s.in.ReadString('\n') // the next read fails too
		return strings.TrimSpace(line)
	}

	switch {
	case args[0] != s.mode.Verifies:
	case args[0] == "PLAIN":
		s.loggedIn = args[1] == encode("\x00"+User+"\x00"+Password)
	default:
		s.loggedIn = ask("Username:") == encode(User) && ask("Password:") == encode(Password)
	}

	if s.loggedIn {
		s.say("235 welcome")
	} else {
		s.say("535 5.7.8 authentication failed")
	}
}

func (s *session) replyToRecipient(line string) string {
	switch {
	case s.mode.Offers != "" && !s.loggedIn:
		return "554 5.7.1 relay access denied"
	case s.mode.Refuse || line == "RCPT TO:<"+s.mode.Unknown+">":
		return "550 nobody of that name"
	case line == "RCPT TO:<"+s.mode.Busy+">":
		return "450 try later"
	}
	return "250 fine"
}

func (s *session) receive() {
	s.say("354 go ahead")
	for {
		text, err := s.in.ReadString('\n')
		if err != nil {
			return
		}
		if text == ".\r\n" {
			break
		}
		s.envelope.WriteString(text)
	}
	if s.refuses(".") {
		return
	}

	s.Mails <- s.envelope.String()
	<-s.held
	s.say("250 taken")
}
