package operator

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"ringbin/api/site"
	"ringbin/api/site/forms"
	"ringbin/node/service/accounts"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// accountsMax is how many accounts one search request scans at most.
const accountsMax = 10_000

// quotaMiBMax is the largest quota in MiB: 4 EiB.
const quotaMiBMax = 1 << 42

type accountsPage struct {
	Accounts []meta.Account
	Balances int64
	Cursor   string // of the next page; "": there is none
	Search   string
}

func (p *Pages) showAccounts(v *forms.Visit) error {
	page := accountsPage{Search: strings.ToLower(strings.TrimSpace(v.Field("q"))), Cursor: v.Field("cursor")}
	for scanned := 0; scanned < accountsMax; {
		found, err := p.s.Accounts.Accounts(v.R.Context(), v.Caller, "", state.PageMax, page.Cursor)
		if err != nil {
			return err
		}
		scanned += len(found.Items)
		for _, a := range found.Items {
			if strings.Contains(strings.ToLower(a.Name+" "+a.Email+" "+a.UnverifiedEmail+" "+a.ID), page.Search) {
				page.Accounts = append(page.Accounts, a)
				page.Balances += a.BalanceCents
			}
		}
		if page.Cursor = found.Next; page.Cursor == "" || page.Search == "" || len(page.Accounts) >= state.PageMax {
			break
		}
	}
	return v.Show("accounts", "Accounts", page)
}

func (p *Pages) createAccount(v *forms.Visit) error {
	a, _, err := p.s.Accounts.CreateAccount(v.R.Context(), v.Caller, accounts.NewAccount{Email: strings.TrimSpace(v.Field("email")), Name: v.Field("name")}, nil)
	v.Next = "/admin/accounts/" + a.ID
	return err
}

type accountPage struct {
	meta.Account

	NewSecret string // a key that was just created; no other page ever shows it
	Keys      []accounts.Credential
	More      bool // the account has further keys
}

// QuotaText returns the account's own quota in MiB.
func (a accountPage) QuotaText() string { return strconv.FormatInt(a.QuotaBytes>>20, 10) }

func (p *Pages) showAccount(v *forms.Visit) error {
	id := v.Params.ByName("id")
	found, err := p.s.Accounts.Credentials(v.R.Context(), v.Caller, id, state.PageMax, "")
	if err != nil {
		return err
	}
	a, err := p.s.Accounts.ByID(id)
	if err != nil {
		return err
	}
	page := accountPage{Account: a, More: found.Next != "", NewSecret: site.TakeNewKeyCookie(v.W, v.R)}
	page.Keys = slices.DeleteFunc(found.Items, func(c accounts.Credential) bool { return c.Kind == accounts.KindLogin })
	if page.NewSecret != "" {
		return v.ShowSecret("account", a.Name, page)
	}
	return v.Show("account", a.Name, page)
}

// keyPurpose returns what a kind of key is for.
func keyPurpose(kind accounts.KeyKind) string {
	use, _ := site.DescribeKeyKind(kind)
	return use
}

// deposit credits the account. The field "reference" makes it idempotent, so a form that is sent twice counts once.
func (p *Pages) deposit(v *forms.Visit) error {
	cents, err := v.CentsField("amount")
	if err == nil {
		_, _, err = p.s.Accounts.Deposit(v.R.Context(), v.Caller, v.Params.ByName("id"), cents, v.Field("reference"), nil)
	}
	return err
}

func (p *Pages) changeAccount(v *forms.Visit) error {
	quota, err := v.IntField("quota", 0)
	if err != nil {
		return err
	}
	if quota < 0 || quota > quotaMiBMax {
		return storage.Invalid("operator.changeAccount", "invalid_parameter", "quota", "0 to "+strconv.FormatInt(quotaMiBMax, 10))
	}
	id := v.Params.ByName("id")
	a, err := p.s.Accounts.ByID(id)
	if err != nil {
		return err
	}
	name, email := v.Field("name"), strings.TrimSpace(v.Field("email"))
	patch := accounts.AccountPatch{Name: &name, Disabled: new(v.Field("disabled") != ""), Admin: new(v.Field("admin") != "")}
	if quota != a.QuotaBytes>>20 { // the form shows whole MiB, so an unchanged field must not round the quota
		patch.QuotaBytes = new(quota << 20)
	}
	if email != "" {
		patch.Email = &email
	}
	_, err = p.s.Accounts.UpdateAccount(v.R.Context(), v.Caller, id, patch)
	return err
}

func (p *Pages) createKey(v *forms.Visit) error {
	k := accounts.NewKey{API: v.Field("api"), Name: v.Field("name")}
	if k.API == accounts.APIJSONBin {
		if has, err := p.s.Accounts.HasMasterKey(v.Params.ByName("id")); err != nil || has {
			return cmp.Or(err, error(&storage.Error{
				Op: "operator.createKey", Kind: storage.KindConflict, Text: "The account has a master key, and can have one. To replace it, revoke it first",
			}))
		}
	}
	made, secret, err := p.s.Accounts.CreateKey(v.R.Context(), v.Caller, v.Params.ByName("id"), k)
	if k.API == meta.APIS3 {
		secret = made.ID + " " + secret // clients of S3 need both
	}
	if err == nil {
		site.SetNewKeyCookie(v.W, v.R.URL.Path, secret)
	}
	return err
}

func (p *Pages) revokeKey(v *forms.Visit) error {
	if v.Field("sure") == "" {
		return &storage.Error{Op: "operator.revokeKey", Kind: storage.KindInvalid, Text: "Tick the box to revoke the key"}
	}
	_, err := p.s.Accounts.RevokeCredential(v.R.Context(), v.Caller, v.Params.ByName("id"), v.Field("key"), false)
	return err
}
