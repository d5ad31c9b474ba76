package operator

import (
	"ringbin/api/site"
	"ringbin/api/site/forms"
	"ringbin/node/service/accounts"
	"ringbin/storage"
)

// invite mails a login link for the account, or shows it after a redirect, so that a reload does not replace it.
func (p *Pages) invite(v *forms.Visit) error {
	a, err := p.checkAccessTerms(v)
	if err != nil {
		return err
	}
	if a.Disabled && a.Deletion.Requested == 0 { // the service's text names a command
		return &storage.Error{
			Op: "operator.invite", Kind: storage.KindConflict,
			Text: "No link was created, because the account is disabled. Enable it in its settings on this page first",
		}
	}

	wanted := accounts.NewInvitation{Account: a.ID, Mail: v.Field("mail") != "", SiteURL: site.InvitationSite(v.R, p.s)}
	made, err := p.s.Accounts.Invite(v.R.Context(), v.Caller, wanted)
	if err != nil {
		return err
	}

	validity := ". It works once, until " + site.FormatDate(made.Expires) + ". Earlier invitations to this account no longer work"
	if made.Link == "" {
		return v.Done("Mailed a login link to " + made.Account.Email + validity)
	}
	site.CookiesFor(v.W, v.R).SetNewKey(v.R.URL.Path, made.Link)
	return v.Done("Created a login link for " + accountName(made.Account) + validity)
}
