package accounts

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	netmail "net/mail"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/wneessen/go-mail"

	"ringbin/storage"
	"ringbin/storage/errcode"
)

// Timeouts and limits for sending e-mail.
const (
	// mailTimeout covers sending a mail, from the first byte. A server that checks mails for spam may
	// take 10 minutes to accept one (RFC 5321, section 4.5.3.2.6).
	mailTimeout       = 10 * time.Minute
	mailConnectWithin = 5 * time.Second
	// mailReported is how long a request waits to learn whether its mail was sent.
	mailReported = 10 * time.Second
	mailsMax     = 100 // waiting or being sent
	mailsSending = 8   // being sent at the same time
	smtpPortMax  = 65535
)

// How the connection to the mail server is protected.
const (
	tlsStart    = "starttls"
	tlsImplicit = "tls"
	tlsNone     = "none"
)

// SMTPConfig is the mail server through which users get one-time links and warnings. If Host is
// empty, the node sends no mail.
type SMTPConfig struct {
	Host           string // it may end in ":PORT"
	Port           int    // 0: the default for the TLS mode: 587 (starttls), 465 (tls) or 25 (none)
	User, Password string
	PasswordFile   string // the file that Password came from; the node checks who can read it
	From           string // sender address
	TLS            string // starttls, tls or none; empty: starttls
}

// Fault returns the name of the first invalid option and a description of valid values,
// or two empty strings.
func (c SMTPConfig) Fault() (field, want string) {
	_, err := netmail.ParseAddress(c.From)
	switch {
	case c.Host == "":
		return "", ""
	case err != nil:
		return "smtp-from", "the sender's address"
	case c.Port < 0 || c.Port > smtpPortMax:
		return "smtp-port", "0 to 65535"
	case !slices.Contains([]string{"", tlsStart, tlsImplicit, tlsNone}, c.TLS):
		return "smtp-tls", "starttls, tls or none"
	}
	return "", ""
}

// splitHost returns Host without its port, and that port or 0. An IPv6 address keeps its brackets.
func (c SMTPConfig) splitHost() (host string, port int) {
	_, digits, err := net.SplitHostPort(c.Host)
	if err != nil {
		return c.Host, 0
	}
	number, err := strconv.ParseUint(digits, 10, 16)
	if err != nil {
		return c.Host, 0
	}
	return strings.TrimSuffix(c.Host, ":"+digits), int(number)
}

// Warning describes a mistake in the server's address, or returns "". It is no [SMTPConfig.Fault], because released
// versions start with such options.
func (c SMTPConfig) Warning() string {
	host, port := c.splitHost()
	_, _, err := net.SplitHostPort(host + ":25")
	switch {
	case err != nil || strings.Contains(host, "/"):
		return "smtp-host: expected HOST, HOST:PORT or [IPV6]:PORT, so no mail can be sent"
	case port != 0 && c.Port != 0 && port != c.Port:
		return fmt.Sprintf("smtp-host has the port %d, but smtp-port is %d and takes precedence: remove one of them", port, c.Port)
	}
	return ""
}

// mailer sends all of a node's mail.
type mailer struct {
	cfg    SMTPConfig
	dial   func(ctx context.Context, network, addr string) (net.Conn, error)
	tls    *tls.Config
	logger *slog.Logger

	reported time.Duration   // mailReported, or less in tests
	queue    chan struct{}   // holds one value for each mail that waits or is being sent
	sending  chan struct{}   // holds one value for each mail that is being sent
	ctx      context.Context // the lifetime of all mails, which ends with close
	stop     context.CancelFunc
}

func newMailer(cfg SMTPConfig, dial func(ctx context.Context, network, addr string) (net.Conn, error), logger *slog.Logger) *mailer {
	if warning := cfg.Warning(); warning != "" {
		logger.Warn("check the mail server's address", "why", warning)
	}
	host, port := cfg.splitHost()
	cfg.Host, cfg.Port = host, cmp.Or(cfg.Port, port)

	m := &mailer{
		cfg: cfg, dial: dial, logger: logger, reported: mailReported, queue: make(chan struct{}, mailsMax), sending: make(chan struct{}, mailsSending),
		tls: &tls.Config{ServerName: cfg.Host, MinVersion: tls.VersionTLS12},
	}
	m.ctx, m.stop = context.WithCancel(context.Background())
	return m
}

func (m *mailer) isConfigured() bool { return m.cfg.Host != "" }

// message is a mail in plain text to one address.
type message struct{ To, Subject, Body string }

// CanMail reports whether this node has a mail server.
func (s *Service) CanMail() bool { return s.mails.isConfigured() }

// sendMail returns nil once the mail server has accepted the mail, which may take minutes. It aborts the mail when
// ctx ends. Its error is KindUnavailable (mail_failed), and contains neither the body nor the SMTP password.
func (s *Service) sendMail(ctx context.Context, letter message) error {
	return <-s.mails.start(ctx, letter)
}

// start sends a mail in the background until ctx ends, and returns a channel that receives the result. The caller
// need not read it, because a failure of the mail server is also logged.
func (m *mailer) start(ctx context.Context, letter message) <-chan error {
	result := make(chan error, 1)
	select {
	case m.queue <- struct{}{}:
	default:
		result <- mailError(fmt.Errorf("%d emails are already being sent", mailsMax))
		return result
	}

	go func() { // close waits for it
		defer func() { <-m.queue }()
		err := m.send(ctx, letter)
		if err != nil {
			m.logger.Warn("failed to email a user", "subject", letter.Subject, "email", letter.To, "err", err)
			err = mailError(err)
		}
		result <- err
	}()
	return result
}

func mailError(cause error) error {
	return &storage.Error{Op: "accounts.sendMail", Kind: storage.KindUnavailable, Code: errcode.MailFailed, Err: cause}
}

// sendForRequest sends a mail for which a client waits. If the mail server has not decided within mailReported, it
// returns nil, and sending continues in the background.
func (m *mailer) sendForRequest(ctx context.Context, letter message) error {
	result := m.start(context.WithoutCancel(ctx), letter)
	if len(result) > 0 { // a refusal counts even if the client's time is up
		return <-result
	}

	select {
	case err := <-result:
		return err
	case <-ctx.Done():
	case <-time.After(m.reported):
	}
	return nil
}

// sendKeyLink e-mails the link to a requested API key.
func (m *mailer) sendKeyLink(ctx context.Context, to, link string) error {
	body := fmt.Sprintf(`An API key for this email address was requested at %s.

Open this link to get it. The link works once and expires in 24 hours:

%s

If you did not request a key, you can ignore this email.
`, hostOf(link), link)
	return m.sendForRequest(ctx, message{To: to, Subject: "Your API key", Body: body})
}

// hostOf returns the host and port of a URL, or "" if it is invalid.
func hostOf(link string) string {
	u, err := url.Parse(link)
	if err != nil {
		return ""
	}
	return u.Host
}

// send returns once the mail server has accepted a mail.
func (m *mailer) send(ctx context.Context, letter message) error {
	if !m.isConfigured() {
		return errors.New("this node has no mail server: set smtp-host")
	}
	msg, err := m.newMessage(letter)
	if err != nil {
		return err
	}

	ctx, abort := context.WithCancel(ctx)
	defer abort()
	defer context.AfterFunc(m.ctx, abort)()
	select {
	case m.sending <- struct{}{}:
		defer func() { <-m.sending }()
	case <-ctx.Done():
		return ctx.Err()
	}

	ctx, cancel := context.WithTimeout(ctx, mailTimeout)
	defer cancel()
	client, err := m.newClient(ctx)
	if err != nil {
		return err
	}
	if err := client.DialAndSendWithContext(ctx, msg); err != nil && !msg.IsDelivered() { // a failed QUIT is no error
		return explainTLSMismatch(err)
	}
	return nil
}

// explainTLSMismatch names the option to change if the server protects its connections in another way.
func explainTLSMismatch(err error) error {
	_, isPlain := errors.AsType[tls.RecordHeaderError](err)
	switch {
	case strings.Contains(err.Error(), "does not support STARTTLS"): // the library has no type for this error
		return errors.New(`the mail server does not offer STARTTLS: choose another smtp-port, or set smtp-tls to "none" to send mail unencrypted`)
	case isPlain:
		return fmt.Errorf(`the mail server does not begin with TLS: choose another smtp-port, or set smtp-tls to "starttls": %w`, err)
	}
	return err
}

// close waits until all mails are sent. When ctx ends, it aborts the remaining ones. Afterwards no
// new mail is sent.
func (m *mailer) close(ctx context.Context) {
	defer context.AfterFunc(ctx, m.stop)()
	for range cap(m.queue) {
		m.queue <- struct{}{}
	}
	m.stop()
}

// newClient returns a client for one mail. The connection is closed when ctx ends.
func (m *mailer) newClient(ctx context.Context) (*mail.Client, error) {
	options := []mail.Option{
		mail.WithTimeout(mailTimeout), mail.WithTLSConfig(m.tls), mail.WithDialContextFunc(m.dialer(ctx)),
	}
	port := m.cfg.Port
	setDefaultPort := func(p int) {
		if port == 0 {
			port = p
		}
	}
	switch m.cfg.TLS {
	case tlsNone:
		setDefaultPort(mail.DefaultPort)
		options = append(options, mail.WithTLSPolicy(mail.NoTLS))
	case tlsImplicit:
		setDefaultPort(mail.DefaultPortSSL)
		options = append(options, mail.WithSSL())
	default:
		setDefaultPort(mail.DefaultPortTLS)
		options = append(options, mail.WithTLSPolicy(mail.TLSMandatory))
	}
	options = append(options, mail.WithPort(port))
	if m.cfg.User != "" {
		options = append(options, mail.WithSMTPAuth(mail.SMTPAuthAutoDiscover), mail.WithUsername(m.cfg.User), mail.WithPassword(m.cfg.Password))
	}
	return mail.NewClient(m.cfg.Host, options...)
}

// dialer connects with the node's own dial function. In the mode "tls" the connection uses TLS
// from the first byte. The connection is closed when the context `life` ends.
func (m *mailer) dialer(life context.Context) mail.DialContextFunc {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, mailConnectWithin)
		defer cancel()
		conn, err := m.dial(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		context.AfterFunc(life, func() { _ = conn.Close() }) // the client reports the error
		if m.cfg.TLS != tlsImplicit {
			return conn, nil
		}
		return tls.Client(conn, m.tls), nil // the first read or write does the handshake, within the client's deadline
	}
}

// newMessage returns the mail in plain text, which every mail program can show.
func (m *mailer) newMessage(letter message) (*mail.Msg, error) {
	msg := mail.NewMsg()
	if err := msg.From(m.cfg.From); err != nil {
		return nil, err
	}
	if err := msg.To(letter.To); err != nil {
		return nil, err
	}
	msg.Subject(letter.Subject)
	msg.SetDate()
	msg.SetMessageID()
	msg.SetBodyString(mail.TypeTextPlain, letter.Body)
	return msg, nil
}
