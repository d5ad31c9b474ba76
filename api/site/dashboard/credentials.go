package dashboard

import (
	"ringbin/api/site/forms"
	"ringbin/node/service/accounts"
	"ringbin/node/service/lists"
	"ringbin/node/service/state"
)

// credentialsPerPage is the size of the pages of keys and of logins.
const credentialsPerPage = 50

func isLogin(c accounts.Credential) bool { return c.Kind == accounts.KindLogin }

func isKey(c accounts.Credential) bool { return !isLogin(c) }

// forEachCredential calls `each` for the caller's valid keys of all APIs, and for the web logins that were opened with them.
func (d *Dashboard) forEachCredential(v *forms.Visit, each func(accounts.Credential)) error {
	ctx := state.WithOneBarrier(v.R.Context())
	for cursor := ""; ; {
		page, err := d.s.Accounts.Credentials(ctx, v.Caller, v.Caller.Account, state.PageMax, cursor)
		if err != nil {
			return err
		}
		for _, c := range page.Items {
			each(c)
		}

		if cursor = page.Next; cursor == "" {
			return nil
		}
	}
}

// pageOfCredentials returns a page of the keys and logins for which `accepts` is true. It calls `accepts` also
// for those on other pages.
func (d *Dashboard) pageOfCredentials(v *forms.Visit, at forms.Position, accepts func(accounts.Credential) bool) (forms.List[keyRow], error) {
	var total int
	read := func() (page []keyRow, err error) {
		total = 0
		err = d.forEachCredential(v, func(c accounts.Credential) {
			if !accepts(c) {
				return
			}
			if total >= at.Skip() && len(page) < at.Size {
				page = append(page, keyRow{c, c.ID == v.Caller.Key})
			}
			total++
		})
		return page, err
	}

	page, err := lists.Read(v.R.Context(), read, func(k keyRow) int { return len(k.Name) + len(k.Purpose()) })
	return forms.NumberedList(at, page, at.Skip()+at.Size < total, int64(total)), err
}

// findCredential returns a valid key or login of the caller's account.
func (d *Dashboard) findCredential(v *forms.Visit, id string) (match accounts.Credential, found bool, err error) {
	err = d.forEachCredential(v, func(c accounts.Credential) {
		if c.ID == id {
			match, found = c, true
		}
	})
	return match, found, err
}
