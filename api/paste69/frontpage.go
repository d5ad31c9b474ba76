package paste69

import (
	"fmt"
	"net/http"

	"ringbin/api/paste69/pages"
	"ringbin/api/site"
	"ringbin/api/site/forms"
	"ringbin/node"
	"ringbin/node/service/accounts"
	"ringbin/storage/meta"
)

// FormTerms returns the terms of the form for new pastes: its account, and how long a paste is kept.
func FormTerms(s *node.Service, user accounts.Caller) forms.Terms {
	return newFrontPage(s.Settings(), site.Site{Visitor: site.Logins{Accounts: s.Accounts}.HeaderInfo(user)}, user).Terms
}

// newFrontPage returns the front page without the offer of paid uploads.
func newFrontPage(settings meta.Settings, at site.Site, user accounts.Caller) pages.Front {
	p := settings.Paste69
	may := user.Account != "" && user.May(accounts.Change)
	page := pages.Front{
		Site: at, Retention: retentionOf(p), MaxUpload: p.MaxUpload, MaxUploadKey: p.MaxUploadKey, Anonymous: p.AnonymousUploads,
		User: may, Never: p.RetentionNever == "anyone" || p.RetentionNever == "key" && may, Copies: int64(settings.Copies),
		Billing: settings.PriceCentsPerGiB > 0,
	}

	visit := forms.Visit{Site: at, Caller: user}
	page.AccountTerms = visit.AccountTerms()
	page.Terms = append(visit.AccountTerms(), retentionTerm(page))
	return page
}

func retentionTerm(page pages.Front) forms.Term {
	longest := site.Pluralize(page.MaxRetentionDays(), "day", "days")
	statement := fmt.Sprintf("A paste is kept for %d to %s, depending on its size", page.MinRetentionDays(), longest)
	if page.Never {
		statement += ", unless you choose “Never”"
	}
	return forms.Term{Name: "period", Statement: statement, Basis: site.FormatQuota(page.Retention.Reference)}
}

// frontPageFor returns the front page as a user sees it.
func (d *Dialect) frontPageFor(r *http.Request, user accounts.Caller) (pages.Front, error) {
	settings := d.s.Settings()
	page := newFrontPage(settings, d.siteDataFor(r, user), user)

	mayPay := page.User && user.May(accounts.Spend)
	if !mayPay || settings.MaxUploadBytes <= settings.Paste69.MaxUploadKey {
		return page, nil
	}
	a, err := d.s.Accounts.ByID(user.Account)
	if err != nil {
		return page, err
	}

	page.Paid = &pages.Paid{Max: settings.MaxUploadBytes, CentsPerGiB: settings.PriceCentsPerGiB, Balance: a.BalanceCents}
	page.Terms = append(page.Terms, forms.PriceTerm(settings.PriceCentsPerGiB))
	return page, nil
}

func (c *call) serveFrontPage() error {
	user, err := c.d.logins().CurrentUser(c.r.Context(), c.r)
	if err != nil {
		return err
	}
	page, err := c.d.frontPageFor(c.r, user)
	if err != nil {
		return err
	}

	if id := c.r.URL.Query().Get("from"); id != "" && page.CanPaste() {
		return c.serveDuplicateForm(page, user, id)
	}
	return c.d.pages.Show(c.w, c.r, page)
}

// ShowRefusedForm responds with the front page, which has the present terms and the input of a refused form.
func (d *Dialect) ShowRefusedForm(w http.ResponseWriter, r *http.Request, user accounts.Caller, refused pages.Draft) error {
	page, err := d.frontPageFor(r, user)
	if err != nil {
		return err
	}
	if !page.CanPaste() {
		return accounts.ScopeMissingError("paste69.ShowRefusedForm")
	}

	page.Draft = &refused
	return d.pages.Show(w, r, page)
}
