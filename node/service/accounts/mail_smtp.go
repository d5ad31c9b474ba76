package accounts

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	netmail "net/mail"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/wneessen/go-mail"
	"github.com/wneessen/go-mail/smtp"
	"golang.org/x/net/idna"

	"ringbin/node/mailbox"
	"ringbin/node/origin"
)

// smtpSession is a connection to the mail server for one mail. It drives the protocol itself, because the library's
// mail client tries only one mechanism, hides the server's extensions, and cannot pause before the content.
type smtpSession struct {
	client   *smtp.Client
	from, to *netmail.Address // with their domains in ASCII
}

// openSession returns once the server has accepted the recipient. If the server refuses the envelope, it returns the
// session beside the error. Its connections are closed when `life` ends.
func (m *mailer) openSession(life context.Context, to string) (*smtpSession, error) {
	from, err := parseForSMTP(m.cfg.From)
	if err != nil {
		return nil, fmt.Errorf("smtp-from: %w", err)
	}
	recipient, err := parseForSMTP(mailbox.Address(to))
	if err != nil {
		return nil, &recipientError{err: err}
	}

	client, err := m.connectAndLogIn(life)
	if err != nil {
		return nil, err
	}
	s := &smtpSession{client: client, from: from, to: recipient}
	return s, s.sendEnvelope()
}

// parseForSMTP converts the domain to ASCII, which every server accepts.
func parseForSMTP(text string) (*netmail.Address, error) {
	address, err := netmail.ParseAddress(text)
	if err != nil {
		return nil, err
	}
	address.Address = mailbox.WithASCIIDomain(address.Address)
	return address, nil
}

// connect returns a client that has greeted the server, and is protected as smtp-tls says.
func (m *mailer) connect(life context.Context) (*smtp.Client, error) {
	ctx, cancel := context.WithTimeout(life, mailConnectWithin)
	defer cancel()
	plain, err := m.dial(ctx, "tcp", net.JoinHostPort(m.cfg.Host, strconv.Itoa(m.cfg.Port)))
	if err != nil {
		return nil, err
	}
	context.AfterFunc(life, func() { _ = plain.Close() }) // the client reports the error

	conn := plain
	if m.cfg.TLS == tlsImplicit {
		conn = tls.Client(plain, m.tls)
	}
	client, err := smtp.NewClient(conn, m.cfg.Host)
	if _, isPlain := errors.AsType[tls.RecordHeaderError](err); isPlain {
		return nil, fmt.Errorf(`the mail server does not begin with TLS: choose another smtp-port, or set smtp-tls to "starttls": %w`, err)
	}
	if err != nil {
		return nil, fmt.Errorf("greeting: %w", err)
	}

	if err := client.Hello(greetingName(m.siteHost, conn.LocalAddr().String())); err != nil {
		return nil, err
	}
	if m.cfg.TLS != tlsStart {
		return client, nil
	}

	if offered, _ := client.Extension("STARTTLS"); !offered {
		return nil, errors.New(`the mail server does not offer STARTTLS: choose another smtp-port, or set smtp-tls to "none" to send mail unencrypted`)
	}
	if err := client.StartTLS(m.tls); err != nil {
		return nil, fmt.Errorf("STARTTLS: %w", err)
	}
	return client, nil
}

// greetingName returns a full domain name or an address literal, as RFC 5321 requires in section 4.1.1.1. The
// machine's own name is often neither.
func greetingName(siteHost, localAddr string) string {
	name, isValid := origin.HostToASCII(idna.Lookup, strings.TrimSuffix(siteHost, "."))
	_, err := netip.ParseAddr(siteHost)
	isName := err != nil
	if isName && isValid && strings.Contains(name, ".") {
		return name
	}

	local, _ := netip.ParseAddrPort(localAddr) // a TCP address always parses
	addr := local.Addr().Unmap().WithZone("")
	if addr.Is6() {
		return "[IPv6:" + addr.String() + "]"
	}
	return "[" + addr.String() + "]"
}

// mechanism is a way to log in to a mail server.
type mechanism struct {
	name string
	auth smtp.Auth
}

// mechanisms returns the usable ways to log in. Those that transmit the password come first, because servers that store
// only its hash often offer the others too, but cannot verify them.
func (c SMTPConfig) mechanisms() []mechanism {
	var usable []mechanism
	if c.protectsPassword() {
		usable = []mechanism{
			{"PLAIN", smtp.PlainAuth("", c.User, c.Password, c.Host, true)},
			{"LOGIN", smtp.LoginAuth(c.User, c.Password, c.Host, true)},
		}
	}
	return append(usable,
		mechanism{"SCRAM-SHA-256", smtp.ScramSHA256Auth(c.User, c.Password)},
		mechanism{"SCRAM-SHA-1", smtp.ScramSHA1Auth(c.User, c.Password)},
		mechanism{"CRAM-MD5", smtp.CRAMMD5Auth(c.User, c.Password)},
		mechanism{"NTLM", smtp.NTLMAuth(c.User, c.Password, "")},
	)
}

// connectAndLogIn tries each mechanism that the server offers, until one succeeds.
func (m *mailer) connectAndLogIn(life context.Context) (*smtp.Client, error) {
	client, err := m.connect(life)
	if err != nil || m.cfg.User == "" {
		return client, err
	}

	_, offer := client.Extension("AUTH")
	offered := strings.Fields(strings.ToUpper(offer))
	usable := slices.DeleteFunc(m.cfg.mechanisms(), func(way mechanism) bool { return !slices.Contains(offered, way.name) })
	if len(usable) == 0 {
		return nil, fmt.Errorf("the mail server offers no login that works with smtp-tls %q, only %q: change smtp-tls, or remove smtp-user", m.cfg.TLS, offered)
	}

	refusal := client.Auth(usable[0].auth)
	if refusal == nil {
		return client, nil
	}
	for _, next := range usable[1:] {
		client, err := m.connect(life) // a failed login has closed the connection
		if err == nil && client.Auth(next.auth) == nil {
			return client, nil
		}
	}
	return nil, fmt.Errorf("the mail server refused the login: check smtp-user and its password: %w", refusal)
}

func (s *smtpSession) sendEnvelope() error {
	hasUTF8, _ := s.client.Extension("SMTPUTF8")
	if !hasUTF8 && !isASCII(s.from.Address) {
		return errors.New("smtp-from: must be in ASCII before the @, because the mail server lacks SMTPUTF8")
	}
	if !hasUTF8 && !isASCII(s.to.Address) {
		return &recipientError{err: errNeedsSMTPUTF8}
	}

	// A mail that declares SMTPUTF8 may bounce at a later server that lacks it.
	s.client.SkipSMTPUTF8(isASCII(s.from.Address + s.to.Address))
	if err := s.client.Mail(envelopePath(s.from)); err != nil {
		return fmt.Errorf("MAIL FROM: %w", err)
	}
	if err := s.client.Rcpt(envelopePath(s.to)); err != nil {
		return classifyReply(fmt.Errorf("RCPT TO: %w", err), s.to.Address, atEnvelope)
	}
	return nil
}

func isASCII(text string) bool {
	return !strings.ContainsFunc(text, func(r rune) bool { return r > unicode.MaxASCII })
}

// envelopePath returns an address in angle brackets, without its display name.
func envelopePath(a *netmail.Address) string { return (&netmail.Address{Address: a.Address}).String() }

// sendContent sends the mail in plain text, which every mail program can show.
func (s *smtpSession) sendContent(letter message) error {
	msg := mail.NewMsg()
	msg.FromMailAddress(s.from)
	msg.ToMailAddress(s.to)
	msg.Subject(letter.Subject)
	msg.SetDate()
	msg.SetMessageIDWithValue(rand.Text() + s.from.Address[strings.LastIndex(s.from.Address, "@"):])
	msg.SetGenHeader("Auto-Submitted", "auto-generated") // RFC 3834: vacation responders do not answer it
	msg.SetBodyString(mail.TypeTextPlain, letter.Body)

	content, err := s.client.Data()
	if err != nil {
		return fmt.Errorf("DATA: %w", err)
	}
	if _, err := msg.WriteTo(content); err != nil {
		return fmt.Errorf("DATA: %w", err)
	}
	if err := content.Close(); err != nil {
		return classifyReply(fmt.Errorf("end of DATA: %w", err), s.to.Address, atContent)
	}
	return nil
}

// quit ends the session. A failure does not change the result of the mail.
func (s *smtpSession) quit() { _ = s.client.Quit() }
