package accounts

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/url"
	"time"

	"ringbin/storage"
	"ringbin/storage/errcode"
)

// Timeouts and limits for sending e-mail.
const (
	// mailPatience is how long a server may take to accept the recipient before the mail fails, and how long it may
	// take to accept the content before it counts as hanging, and a visitor stops waiting.
	mailPatience = 20 * time.Second
	// mailTimeout covers the content. A server that checks mails for spam may take 10 minutes to accept
	// one (RFC 5321, section 4.5.3.2.6).
	mailTimeout       = 10 * time.Minute
	mailConnectWithin = 5 * time.Second
	mailQuitWithin    = 2 * time.Second

	mailsMax     = 100 // waiting or being sent
	mailsSending = 8   // being sent at the same time
)

var errMailerBusy = errors.New("too many emails are already being sent")

type dialFunc = func(ctx context.Context, network, addr string) (net.Conn, error)

// mailer sends all of a node's mail, and knows whether its server works.
type mailer struct {
	cfg      SMTPConfig // with its defaults
	siteHost string     // of the links in the mails
	dial     dialFunc
	tls      *tls.Config
	logger   *slog.Logger
	outage   mailOutage

	patience time.Duration // mailPatience, or less in tests

	queue   chan struct{}   // holds one value for each mail that waits or is being sent
	sending chan struct{}   // holds one value for each mail that is being sent
	ctx     context.Context // the lifetime of all mails, which ends with close
	stop    context.CancelFunc
}

func newMailer(cfg SMTPConfig, siteURL string, dial dialFunc, logger *slog.Logger) *mailer {
	if err := cfg.CheckCombination(); err != nil {
		logger.Warn("the options of the mail server do not work together", "err", err)
	}
	cfg = cfg.withDefaults()

	m := &mailer{
		cfg: cfg, dial: dial, logger: logger, patience: mailPatience,
		queue: make(chan struct{}, mailsMax), sending: make(chan struct{}, mailsSending),
		tls: &tls.Config{ServerName: cfg.Host, MinVersion: tls.VersionTLS12},
	}
	if site, err := url.Parse(siteURL); err == nil {
		m.siteHost = site.Hostname()
	}
	m.ctx, m.stop = context.WithCancel(context.Background())
	return m
}

func (m *mailer) isConfigured() bool { return m.cfg.Host != "" }

// close waits until all mails are sent. When ctx ends, it aborts the remaining ones. Afterwards no
// new mail is sent.
func (m *mailer) close(ctx context.Context) {
	defer context.AfterFunc(ctx, m.stop)()
	for range cap(m.queue) {
		m.queue <- struct{}{}
	}
	m.stop()
}

// message is a mail in plain text to one address.
type message struct{ To, Subject, Body string }

// CanMail reports whether this node has a mail server.
func (s *Service) CanMail() bool { return s.mails.isConfigured() }

// send returns nil once the mail server has accepted a mail, which may take minutes. It aborts the mail when ctx ends.
func (m *mailer) send(ctx context.Context, letter message) error {
	d, err := m.begin(ctx, letter)
	if err != nil {
		return err
	}
	defer d.close()

	return d.finish()
}

// delivery is one mail on its way to the server. Its errors are those of [mailError].
type delivery struct {
	m       *mailer
	letter  message
	began   time.Time
	life    context.Context // its end closes the connection
	abort   context.CancelCauseFunc
	session *smtpSession // nil until the node has connected
	undo    []func()     // releases what the delivery holds
}

// begin returns once the server has accepted the recipient, and has sent nothing of the content yet. The caller must
// close the delivery.
func (m *mailer) begin(ctx context.Context, letter message) (*delivery, error) {
	d := m.newDelivery(ctx, letter)
	if err := d.open(); err != nil {
		err = d.fail(err, atEnvelope)
		d.close()
		return nil, err
	}
	return d, nil
}

func (m *mailer) newDelivery(ctx context.Context, letter message) *delivery {
	d := &delivery{m: m, letter: letter, began: time.Now()}
	d.life, d.abort = context.WithCancelCause(ctx)

	detach := context.AfterFunc(m.ctx, func() { d.abort(context.Canceled) })
	d.undo = append(d.undo, func() { detach() })
	return d
}

func (d *delivery) open() (err error) {
	if !d.m.isConfigured() {
		return errors.New("this node has no mail server: set smtp-host")
	}
	if err := d.awaitTurn(); err != nil {
		return err
	}

	defer d.abortAfter(d.m.patience).Stop()
	d.session, err = d.m.openSession(d.life, d.letter.To)
	return err
}

func (d *delivery) awaitTurn() error {
	select {
	case d.m.queue <- struct{}{}:
		d.undo = append(d.undo, func() { <-d.m.queue })
	default:
		return errMailerBusy
	}

	select {
	case d.m.sending <- struct{}{}:
		d.undo = append(d.undo, func() { <-d.m.sending })
		return nil
	case <-time.After(d.m.patience):
		return errMailerBusy
	case <-d.life.Done():
		return d.life.Err()
	}
}

func (d *delivery) abortAfter(limit time.Duration) *time.Timer {
	return time.AfterFunc(limit, func() {
		d.abort(fmt.Errorf("the mail server did not respond within %v: check it, smtp-port and smtp-tls", limit))
	})
}

// finish sends the content, and returns nil once the server has accepted it.
func (d *delivery) finish() error {
	defer d.abortAfter(mailTimeout).Stop()
	hanging := time.AfterFunc(d.m.patience, func() {
		d.m.logger.Warn("the mail server has not accepted an email yet", "email", d.letter.To, "after", d.m.patience)
		d.m.outage.recordFailure(d.began, d.letter.To, atContent)
	})
	defer hanging.Stop()

	if err := d.session.sendContent(d.letter); err != nil {
		return d.fail(err, atContent)
	}
	d.m.outage.recordDelivery()
	return nil
}

// fail logs why the mail was not sent, and records an outage if the server is the cause.
func (d *delivery) fail(err error, stage mailStage) error {
	err = d.causeOf(err)
	d.m.logger.Warn("failed to email a user", "subject", d.letter.Subject, "email", d.letter.To, "err", err)

	if isServerFault(err) {
		d.m.outage.recordFailure(d.began, d.letter.To, stage)
	}
	return mailError(err)
}

// causeOf returns why the delivery was aborted, if it was, because err then only says that the connection is closed.
func (d *delivery) causeOf(err error) error {
	if d.life.Err() != nil {
		return context.Cause(d.life)
	}
	return err
}

func (d *delivery) close() {
	if d.session != nil {
		quitting := d.abortAfter(mailQuitWithin)
		d.session.quit()
		quitting.Stop()
	}

	d.abort(context.Canceled)
	for _, release := range d.undo {
		release()
	}
}

// mailError returns KindInvalid for an address that the server cannot carry, and otherwise KindUnavailable
// (mail_failed). It contains neither the body nor the SMTP password.
func mailError(cause error) error {
	const op = "accounts.mailError"
	if errors.Is(cause, errNeedsSMTPUTF8) {
		invalid := storage.Invalid(op, errcode.InvalidParameter, "email", "in ASCII before the @, because the mail server supports no other letters there")
		invalid.Err = cause
		return invalid
	}
	return &storage.Error{Op: op, Kind: storage.KindUnavailable, Code: errcode.MailFailed, Err: cause}
}

// hostOf returns the host and port of a URL, or "" if it is invalid.
func hostOf(link string) string {
	u, err := url.Parse(link)
	if err != nil {
		return ""
	}
	return u.Host
}
