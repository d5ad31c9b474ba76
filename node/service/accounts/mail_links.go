package accounts

import (
	"context"
	"net/netip"
	"time"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// settleWithin limits [meta.SettleLink]. If that fails, the new link and the earlier one both work.
const settleWithin = 10 * time.Second

// mailedLink is a one-time link and its mail.
type mailedLink struct {
	letter message
	token  [32]byte // SHA-256
	by     Caller

	// request returns the command that stores the link.
	request func(tentative bool) meta.Command
	// allowance names the daily limit that the mail counts against, or is "" for the operator's mail.
	allowance string
	// client is the visitor's address, whose own limit has already counted the request.
	client netip.Addr
}

// mailLink stores a link and mails it. Unless the server accepts the mail, the link uses up no allowance and replaces
// no earlier one. The channel receives the result, which may take minutes and need not be read.
//
// The mail continues when ctx ends. Otherwise a client could get its allowance back for a mail that has arrived.
func (s *Service) mailLink(ctx context.Context, link mailedLink) (<-chan error, error) {
	if link.allowance != "" {
		if err := s.allowances.AdmitEmail(link.allowance); err != nil {
			return nil, err
		}
	}

	d, err := s.mails.begin(context.WithoutCancel(ctx), link.letter)
	if err != nil {
		s.returnAllowances(link, err)
		return nil, err
	}

	// The link is stored after the envelope, so that an outage writes nothing, and before the content, so that every
	// link in a mailbox works.
	tentative := s.state.Applied.Level() >= meta.Level8
	if err := s.state.RunCommandFor(ctx, link.by, link.request(tentative)); err != nil {
		d.close()
		s.returnAllowances(link, err)
		return nil, err
	}

	result := make(chan error, 1)
	go func() { // closing the mailer waits for it
		defer d.close()

		err := d.finish()
		if err != nil {
			s.returnAllowances(link, err)
		}
		if tentative {
			s.settleLink(meta.SettleLink{Token: link.token, Sent: err == nil})
		}
		result <- err
	}()
	return result, nil
}

// returnAllowances undoes the counting of a link that was not sent. A request for an unknown recipient still counts for
// its client, so that a client cannot search the server's mailboxes.
func (s *Service) returnAllowances(link mailedLink, cause error) {
	if link.allowance == "" {
		return
	}

	s.allowances.ReturnEmail(link.allowance)
	if isMailWorthRetrying(cause) {
		s.allowances.ReturnRequest(link.client)
	}
}

func (s *Service) settleLink(c meta.SettleLink) {
	ctx, cancel := context.WithTimeout(s.mails.ctx, settleWithin)
	defer cancel()

	if err := s.state.RunCommand(ctx, c); err != nil {
		s.logger.Warn("the result of an email was not recorded, so its link and the previous one both work", "err", err)
	}
}

// mailLinkToVisitor is like mailLink, and waits for the result until the server counts as hanging.
func (s *Service) mailLinkToVisitor(ctx context.Context, link mailedLink) error {
	result, err := s.mailLink(ctx, link)
	if err != nil {
		return err
	}

	ctx, cancel := context.WithTimeout(ctx, s.mails.patience)
	defer cancel()
	return awaitMail(ctx, result)
}

// awaitMail returns the result of a mail, or KindUnknown if ctx ends first.
func awaitMail(ctx context.Context, result <-chan error) error {
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		return &storage.Error{
			Op: "accounts.awaitMail", Kind: storage.KindUnknown, Code: errcode.OutcomeUnknown, RetryAfter: mailTimeout,
			Text: "The mail server has not confirmed the email yet. It may still arrive. If it does not within 10 minutes, request another",
		}
	}
}
