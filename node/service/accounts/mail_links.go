package accounts

import (
	"context"
	"time"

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
}

// mailLink stores a link and mails it. Unless the server accepts the mail, the link uses up no allowance and replaces
// no earlier one. The channel receives the result, which may take minutes and need not be read.
//
// The mail continues when ctx ends. Otherwise a client could get its allowance back for a mail that has arrived.
func (s *Service) mailLink(ctx context.Context, link mailedLink) (<-chan error, error) {
	giveBack := func() {}
	if link.allowance != "" {
		if err := s.allowances.AdmitEmail(link.allowance); err != nil {
			return nil, err
		}
		giveBack = func() { s.allowances.ReturnEmail(link.allowance) }
	}

	d, err := s.mails.begin(context.WithoutCancel(ctx), link.letter)
	if err != nil {
		giveBack()
		return nil, err
	}

	// The link is stored after the envelope, so that an outage writes nothing, and before the content, so that every
	// link in a mailbox works.
	tentative := s.state.Applied.Level() >= meta.Level8
	if err := s.state.RunCommandFor(ctx, link.by, link.request(tentative)); err != nil {
		d.close()
		giveBack()
		return nil, err
	}

	result := make(chan error, 1)
	go func() { // closing the mailer waits for it
		defer d.close()

		err := d.finish()
		if err != nil {
			giveBack()
		}
		if tentative {
			s.settleLink(meta.SettleLink{Token: link.token, Sent: err == nil})
		}
		result <- err
	}()
	return result, nil
}

func (s *Service) settleLink(c meta.SettleLink) {
	ctx, cancel := context.WithTimeout(s.mails.ctx, settleWithin)
	defer cancel()

	if err := s.state.RunCommand(ctx, c); err != nil {
		s.logger.Warn("the result of an email was not recorded, so its link and the previous one both work", "err", err)
	}
}

// mailLinkToVisitor is like mailLink, and waits for the result. If the server has not decided on the content within
// mailReported, it returns nil.
func (s *Service) mailLinkToVisitor(ctx context.Context, link mailedLink) error {
	result, err := s.mailLink(ctx, link)
	if err != nil {
		return err
	}

	select {
	case err := <-result:
		return err
	case <-ctx.Done():
	case <-time.After(s.mails.reported):
	}
	return nil
}
