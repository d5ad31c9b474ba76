package accounts

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"ringbin/node/mailbox"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// invitationDays is long enough to outlast a weekend.
const invitationDays = 3

// NewInvitation describes a login link that the operator asks for.
type NewInvitation struct {
	Account string // an id or an email address; an unknown address gets a new account
	Name    string // of a new account; "": the part of the address before the @
	Mail    bool
	SiteURL string // where the link leads; "": the address that the node knows
}

// Invitation is a login link from the operator.
type Invitation struct {
	Account meta.Account
	Created bool   // the account is new
	Link    string // "" if it was mailed
	Expires int64  // Unix milliseconds
}

// invitationRefusals tell the operator why there is no link. All are conflicts, because KindUnavailable would tell the
// client that nothing has changed.
var invitationRefusals = map[string]string{
	errcode.MailFailed:      "The account exists, but the mail server did not accept its invitation. The node's log has the cause. Try again, or create the link without mailing it",
	errcode.AccountDisabled: `The account is disabled. Enable it first with "ringbin account disable ACCOUNT --undo"`,
	errcode.AccountUsesSSO:  `The account is managed by single sign-on, so no link opens it. Its owner logs in through the provider, or with a key from "ringbin key create --account ACCOUNT --name NAME"`,
	errcode.EmailUnverified: `The account was created under an unverified address, so no link opens it. If you know its owner, give them a key from "ringbin key create --account ACCOUNT --name NAME"`,
	errcode.EmailAmbiguous:  `The account's address differs from this one in a non-ASCII letter. Check it with "ringbin account show ACCOUNT", and invite the account by its id`,
}

// Invite creates a login link for an account, whatever the setting email_login says. It replaces the account's
// previous invitation, unless its mail fails.
func (s *Service) Invite(ctx context.Context, c Caller, in NewInvitation) (Invitation, error) {
	const op = "accounts.Invite"
	if err := s.checkCanInvite(op, c, in); err != nil {
		return Invitation{}, err
	}
	prefix, err := s.loginLinkPrefix(op, cmp.Or(in.SiteURL, s.siteURL()))
	if err != nil {
		return Invitation{}, err
	}

	if in.Account, err = s.readInvitee(op, in.Account); err != nil {
		return Invitation{}, err
	}

	var made Invitation
	made.Account, err = s.Find(ctx, c, in.Account)
	email := made.Account.Email
	if strings.Contains(in.Account, "@") {
		email = in.Account
		made.Created = storage.KindOf(err) == storage.KindNotFound
	}
	if err != nil && !made.Created {
		return Invitation{}, err
	}
	if in.Mail && !made.Created && checkMailbox(op, email) != nil {
		return Invitation{}, storage.Invalid(op, errcode.InvalidParameter, "mail", "off, because the account has no address that receives mail")
	}
	if made.Created {
		if made.Account, err = s.createInvitedAccount(ctx, c, in); err != nil {
			return Invitation{}, err
		}
	}

	token, hash := newLinkToken()
	made.Expires = s.state.Now() + invitationDays*state.DayMillis
	request := meta.RequestLogin{Account: made.Account.ID, Email: email, Token: hash, Expires: made.Expires}
	if in.Mail {
		err = s.mailInvitation(ctx, c, request, prefix+token)
	} else {
		made.Link = prefix + token
		err = s.state.RunCommandFor(ctx, c, request)
	}
	if err != nil {
		return Invitation{}, explainRefusedInvitation(op, made.Account.ID, err)
	}
	return made, nil
}

// readInvitee is like readEmail, but also accepts the id of an account.
func (s *Service) readInvitee(op, typed string) (string, error) {
	if bare := mailbox.Address(typed); !strings.Contains(bare, "@") {
		return bare, nil
	}
	return s.readEmail(op, typed)
}

func (s *Service) checkCanInvite(op string, c Caller, in NewInvitation) error {
	if err := RequireOperator(op, c); err != nil {
		return err
	}
	if in.Mail && !s.CanMail() {
		return &storage.Error{
			Op: op, Kind: storage.KindConflict, Code: errcode.NoMailServer,
			Text: "This node has no mail server. Set the option smtp-host, or create the link without mailing it",
		}
	}
	return nil
}

func (s *Service) createInvitedAccount(ctx context.Context, c Caller, in NewInvitation) (meta.Account, error) {
	if err := checkMailbox("accounts.createInvitedAccount", in.Account); err != nil {
		return meta.Account{}, err
	}
	if in.Name == "" {
		in.Name = nameFromEmail(in.Account)
	}
	account, _, err := s.CreateAccount(ctx, c, NewAccount{Email: in.Account, Name: in.Name}, nil)
	return account, err
}

func explainRefusedInvitation(op, account string, err error) error {
	text, known := invitationRefusals[storage.CodeOf(err)]
	if !known {
		return err
	}
	return &storage.Error{Op: op, Kind: storage.KindConflict, Code: storage.CodeOf(err), Text: strings.ReplaceAll(text, "ACCOUNT", account)}
}

// mailInvitation returns once the mail server has decided.
func (s *Service) mailInvitation(ctx context.Context, c Caller, request meta.RequestLogin, link string) error {
	body := fmt.Sprintf(`The operator of %s invites you to log in to your account.

Open this link to continue. It works once and expires in %d days:

%s

Do not forward the link, because it gives full access to your account.
`, hostOf(link), invitationDays, link)

	result, err := s.mailLink(ctx, mailedLink{
		letter: message{To: request.Email, Subject: "Your invitation to " + hostOf(link), Body: body},
		token:  request.Token,
		by:     c,
		request: func(tentative bool) meta.Command {
			request.Tentative = tentative
			return request
		},
	})
	if err != nil {
		return err
	}
	return awaitMail(ctx, result)
}
