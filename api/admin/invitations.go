package admin

import (
	"net/http"

	"github.com/julienschmidt/httprouter"

	"ringbin/api/internal/rest"
	"ringbin/api/site"
	"ringbin/api/web"
	"ringbin/node/service/accounts"
)

type invitationJSON struct {
	AccountID string  `json:"account_id"`
	Created   bool    `json:"created"`
	Link      *string `json:"link"` // null if it was mailed
	Mailed    bool    `json:"mailed"`
	Expires   string  `json:"expires"`
}

func (d *dialect) invite(w http.ResponseWriter, r *http.Request, p httprouter.Params, c accounts.Caller) error {
	in, err := readStrictObject(r, "name", "mail")
	if err != nil {
		return err
	}
	wanted := accounts.NewInvitation{
		Account: p.ByName("id"),
		Name:    rest.ValueOr(in.StringMember("name"), ""),
		Mail:    rest.ValueOr(in.BoolMember("mail"), false),
	}
	if !d.adminPort {
		wanted.SiteURL = site.InvitationSite(r, d.s)
	}
	if err := in.Err(); err != nil {
		return err
	}

	made, err := d.s.Accounts.Invite(r.Context(), c, wanted)
	if err != nil {
		return err
	}
	return rest.RespondJSON(w, http.StatusCreated, invitationJSON{
		AccountID: made.Account.ID, Created: made.Created, Link: web.OrNull(made.Link), Mailed: wanted.Mail, Expires: rest.FormatTime(made.Expires),
	})
}
