package operator

import (
	"ringbin/api/site"
	"ringbin/api/site/forms"
	"ringbin/node/service/accounts"
)

// invite shows or mails a login link for the account.
func (p *Pages) invite(v *forms.Visit) error {
	wanted := accounts.NewInvitation{Account: v.Params.ByName("id"), Mail: v.Field("mail") != "", SiteURL: site.InvitationSite(v.R, p.s)}
	made, err := p.s.Accounts.Invite(v.R.Context(), v.Caller, wanted)
	if err != nil {
		return err
	}
	return v.ShowSecret("invitation", "Login link", made)
}
