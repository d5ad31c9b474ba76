package dashboard

import (
	"ringbin/api/site"
	"ringbin/api/site/forms"
	"ringbin/node/service/accounts"
	"ringbin/storage/meta"
)

type accountPage struct {
	meta.Account

	Logins  forms.List[keyRow]
	Own     string // id of the visitor's login
	Manages bool
}

func (d *Dashboard) showAccount(v *forms.Visit) error {
	a, err := d.s.Accounts.Account(v.R.Context(), v.Caller)
	if err != nil {
		return err
	}

	page := accountPage{Account: a, Own: accounts.LoginID(site.LoginCookie(v.R)), Manages: v.Caller.ManagesKeys(a.ID)}
	if page.Manages {
		if page.Logins, err = d.pageOfCredentials(v, v.Position("", credentialsPerPage), isLogin); err != nil {
			return err
		}
	}
	return v.Show("account", "Account", page)
}

// revokeLogins closes one session, or all of them.
func (d *Dashboard) revokeLogins(v *forms.Visit) error {
	if err := v.Check(v.AccountTerms()); err != nil {
		return err
	}

	var open []string
	err := d.forEachCredential(v, func(c accounts.Credential) {
		if isLogin(c) && (v.Field("all") != "" || c.ID == v.Field("login")) {
			open = append(open, c.ID)
		}
	})
	if err != nil {
		return err
	}
	if len(open) == 0 {
		return v.Unchanged("That session had already expired or been revoked")
	}

	own := accounts.LoginID(site.LoginCookie(v.R))
	for _, id := range open {
		if _, err := d.s.Accounts.RevokeCredential(v.R.Context(), v.Caller, v.Caller.Account, id, false); err != nil {
			return err
		}
		if id == own {
			v.Next = "/login"
		}
	}
	return v.Done("Revoked " + site.Pluralize(int64(len(open)), "session", "sessions"))
}
