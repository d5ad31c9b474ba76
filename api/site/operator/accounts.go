package operator

import (
	"cmp"
	"net/http"
	"slices"
	"strings"

	"ringbin/api/site"
	"ringbin/api/site/forms"
	"ringbin/node/search"
	"ringbin/node/service/accounts"
	"ringbin/node/service/objects"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// accountsMax is how many accounts one search request scans at most.
const accountsMax = 10_000

// accountRow is an account with the quotas that are in effect for it.
type accountRow struct {
	meta.Account

	Quotas []meta.Quota
}

func accountPath(a meta.Account) string { return site.OperatorPath + "/accounts/" + a.ID }

func accountName(a meta.Account) string { return cmp.Or(a.Name, a.ID) }

// findAccount returns the account whose id or email address is in the URL path.
func (p *Pages) findAccount(v *forms.Visit) (meta.Account, error) {
	return p.s.Accounts.Find(v.R.Context(), v.Caller, v.Params.ByName("id"))
}

type accountsPage struct {
	Accounts []accountRow
	Billing  bool
	Balances int64
	Cursor   string // of the next page; "": there is none
}

func (p *Pages) showAccounts(v *forms.Visit) error {
	found, err := p.searchAccounts(v, strings.TrimSpace(v.Field("q")), v.Field("cursor"))
	if err != nil {
		return err
	}
	settings := p.s.Settings()
	page := accountsPage{Billing: settings.PriceCentsPerGiB > 0, Cursor: found.Next}
	for _, a := range found.Items {
		page.Accounts = append(page.Accounts, accountRow{a, settings.Rooms(a)})
		page.Balances += a.BalanceCents
	}
	return v.Show("accounts", "Accounts", page)
}

// searchAccounts returns the account whose email address is `text`, or else a page of those that contain that text.
func (p *Pages) searchAccounts(v *forms.Visit, text, cursor string) (matches state.Page[meta.Account], err error) {
	if strings.Contains(text, "@") { // the index finds it among any number of accounts
		if exact, err := p.s.Accounts.Accounts(v.R.Context(), v.Caller, text, 1, ""); err != nil || len(exact.Items) > 0 {
			return exact, err
		}
	}
	query := search.For(text)
	matches.Next = cursor
	for scanned := 0; scanned < accountsMax; {
		found, err := p.s.Accounts.Accounts(v.R.Context(), v.Caller, "", state.PageMax, matches.Next)
		if err != nil {
			return matches, err
		}
		scanned += state.PageMax
		for _, a := range found.Items {
			if query.Matches(a.Name + " " + a.Email + " " + a.UnverifiedEmail + " " + a.ID) {
				matches.Items = append(matches.Items, a)
			}
		}
		if matches.Next = found.Next; matches.Next == "" || query.IsEmpty() || len(matches.Items) >= state.PageMax {
			break
		}
	}
	return matches, nil
}

func (p *Pages) createAccount(v *forms.Visit) error {
	a, _, err := p.s.Accounts.CreateAccount(v.R.Context(), v.Caller, accounts.NewAccount{Email: strings.TrimSpace(v.Field("email")), Name: v.Field("name")}, nil)
	v.Next = accountPath(a)
	return err
}

type accountPage struct {
	accountRow

	Billing   bool
	Defaults  []meta.Quota // what applies if the account has no quota of its own
	Buckets   []bucketRow
	Reach     objects.Reach // without its own buckets
	Remaining contents      // only while the account is being deleted
	CanMail   bool

	NewID, NewSecret string // a key that was just created; no other page ever shows it. Only S3 keys have NewID
	Keys             []accounts.Credential
	Cursor           string // of the next page of keys; "": there is none
}

func (p *Pages) showAccount(v *forms.Visit) error {
	a, err := p.findAccount(v)
	switch {
	case err != nil:
		return err
	case v.Wrong == "" && a.ID != v.Params.ByName("id"): // forms must name the id, because an address can pass to another account
		return site.Redirect(v.W, http.StatusSeeOther, v.Path(accountPath(a)))
	case a.IsDeleted():
		return v.Show("deleted", "Deleted account", a)
	}
	a.Deletion = p.s.Accounts.Deletion(a)
	settings := p.s.Settings()
	page := accountPage{accountRow: accountRow{a, settings.Rooms(a)}, Billing: settings.PriceCentsPerGiB > 0, Defaults: settings.Rooms(meta.Account{ID: a.ID})}
	keys, err := p.s.Accounts.Credentials(v.R.Context(), v.Caller, a.ID, state.PageMax, v.Field("cursor"))
	if err != nil {
		return err
	}
	page.Keys, page.Cursor = slices.DeleteFunc(keys.Items, func(c accounts.Credential) bool { return c.Kind == accounts.KindLogin }), keys.Next
	page.CanMail = a.Email != "" && p.s.Accounts.CanMail()
	buckets, err := p.listBuckets(v, a.ID, "")
	if err != nil {
		return err
	}
	if page.Reach, err = objects.ReachOf(v.R.Context(), p.s.Objects, v.Caller, a.ID); err != nil {
		return err
	}
	page.Buckets, page.Reach.Buckets = buckets.Buckets, slices.DeleteFunc(page.Reach.Buckets, objects.Reached.IsOwn)
	if a.IsBeingDeleted() {
		if page.Remaining, err = p.countContents(v, a); err != nil {
			return err
		}
	}
	if page.NewSecret = site.TakeNewKeyCookie(v.W, v.R); page.NewSecret == "" {
		return v.Show("account", accountName(a), page)
	}
	if id, secret, isS3 := strings.Cut(page.NewSecret, " "); isS3 {
		page.NewID, page.NewSecret = id, secret
	}
	return v.ShowSecret("account", accountName(a), page)
}

// keyPurpose returns what a kind of key is for, with the name of its API.
func keyPurpose(kind accounts.KeyKind) string {
	use, api := site.DescribeKeyKind(kind)
	return api + ": " + use
}

// deposit credits the account. The field "reference" makes it idempotent, so a form that is sent twice counts once.
func (p *Pages) deposit(v *forms.Visit) error {
	cents, err := v.CentsField("amount")
	if err == nil {
		_, _, err = p.s.Accounts.Deposit(v.R.Context(), v.Caller, v.Params.ByName("id"), cents, v.Field("reference"), nil)
	}
	return err
}

// changeAccount saves only the fields that were edited, so that an old page cannot undo a later change, such as
// disabling the account.
func (p *Pages) changeAccount(v *forms.Visit) error {
	quota, err := parseQuota(v)
	if err != nil {
		return err
	}
	patch := accounts.AccountPatch{
		Name: ifEdited(v, "name", v.Field("name")), QuotaBytes: ifEdited(v, "quota", quota),
		Disabled: ifEdited(v, "disabled", v.Field("disabled") != ""), Admin: ifEdited(v, "admin", v.Field("admin") != ""),
	}
	if email := strings.TrimSpace(v.Field("email")); email != "" {
		patch.Email = ifEdited(v, "email", email)
	}
	_, err = p.s.Accounts.UpdateAccount(v.R.Context(), v.Caller, v.Params.ByName("id"), patch)
	return err
}

// ifEdited returns nil if a field still has the text that the page showed, which is in the field was_NAME.
func ifEdited[T any](v *forms.Visit, name string, value T) *T {
	if was := v.Fields("was_" + name); len(was) > 0 && was[0] == v.Field(name) {
		return nil
	}
	return &value
}

func (p *Pages) createKey(v *forms.Visit) error {
	k := accounts.NewKey{API: v.Field("api"), Name: v.Field("name")}
	if k.API == accounts.APIJSONBin {
		if has, err := p.s.Accounts.HasMasterKey(v.Params.ByName("id")); err != nil || has {
			return cmp.Or(err, error(&storage.Error{
				Op: "operator.createKey", Kind: storage.KindConflict, Text: "The account already has a master key. To replace it, revoke it first",
			}))
		}
	}
	made, secret, err := p.s.Accounts.CreateKey(v.R.Context(), v.Caller, v.Params.ByName("id"), k)
	if k.API == meta.APIS3 {
		secret = made.ID + " " + secret // clients of S3 need both
	}
	if err == nil {
		site.CookiesFor(v.W, v.R).SetNewKey(v.R.URL.Path, secret)
	}
	return err
}

func (p *Pages) revokeKey(v *forms.Visit) error {
	if v.Field("sure") == "" {
		return &storage.Error{Op: "operator.revokeKey", Kind: storage.KindInvalid, Text: "Nothing was revoked. Confirm the revocation first"}
	}
	_, err := p.s.Accounts.RevokeCredential(v.R.Context(), v.Caller, v.Params.ByName("id"), v.Field("key"), false)
	return err
}
