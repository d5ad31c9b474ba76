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
	"ringbin/storage/meta"
)

// accountsMax is how many accounts one search request scans at most.
const accountsMax = 10_000

// bucketsPerAccountPage is the page size of both lists of buckets on an account's page.
const bucketsPerAccountPage = 50

// accountRow is an account with the quotas that are in effect for it.
type accountRow struct {
	meta.Account

	Quotas []meta.Quota
}

// AccessTerms tie a new key or login link to the account's owner and role, as its page showed them.
func (a accountRow) AccessTerms() forms.Terms {
	role := "The account is not an administrator"
	if a.Admin {
		role = "The account is an administrator of all secret pastes"
	}
	return forms.Terms{{Name: "email", Statement: "The account's email address is “" + a.Email + "”"}, {Name: "role", Statement: role}}
}

// checkAccessTerms returns the account of a form that gives access to it.
func (p *Pages) checkAccessTerms(v *forms.Visit) (meta.Account, error) {
	a, err := p.findAccount(v)
	if err != nil {
		return a, err
	}
	return a, v.Check(accountRow{Account: a}.AccessTerms())
}

func accountPath(a meta.Account) string { return site.OperatorPath + "/accounts/" + a.ID }

func accountName(a meta.Account) string { return cmp.Or(a.Name, a.ID) }

// findAccount returns the account whose id or email address is in the URL path.
func (p *Pages) findAccount(v *forms.Visit) (meta.Account, error) {
	return p.s.Accounts.Find(v.R.Context(), v.Caller, v.Params.ByName("id"))
}

type accountsPage struct {
	Accounts forms.List[accountRow]
	Billing  bool
	Balances int64
}

func (p *Pages) showAccounts(v *forms.Visit) error {
	at, text := v.Position("", state.PageMax), strings.TrimSpace(v.Field("q"))
	found, err := p.searchAccounts(v, text, at.Cursor)
	if err != nil {
		return err
	}
	counts, err := p.s.Operations.RecordCounts(v.Caller)
	if err != nil {
		return err
	}

	settings := p.s.Settings()
	page := accountsPage{Billing: settings.PriceCentsPerGiB > 0}
	rows := make([]accountRow, len(found.Items))
	for i, a := range found.Items {
		rows[i] = accountRow{a, settings.Quotas(a)}
		page.Balances += a.BalanceCents
	}

	total := counts.Accounts
	if text != "" {
		total = site.Uncounted
	}
	page.Accounts = forms.NewList(at, rows, found.Next, total)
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
	if err != nil {
		return err
	}
	v.Next = accountPath(a)
	return v.Done("Created the account " + a.Email)
}

type accountPage struct {
	accountRow

	Billing   bool
	Defaults  []meta.Quota // what applies if the account has no quota of its own
	Reach     objects.Reach
	Remaining contents // only while the account is being deleted
	CanMail   bool

	Buckets  forms.List[bucketRow]
	Access   forms.List[objects.Reached] // to the buckets of other accounts
	Keys     forms.List[keyRow]
	Deposits forms.List[depositRow]

	// A key or a login link that was just created; no other page ever shows it. Only S3 keys have NewID.
	NewID, NewSecret, NewLink string
}

// AllPastes counts the account's pastes, including the secret ones.
func (page accountPage) AllPastes() int64 { return page.Pastes + page.Notes }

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
	page := accountPage{accountRow: accountRow{a, settings.Quotas(a)}, Billing: settings.PriceCentsPerGiB > 0, Defaults: settings.Quotas(meta.Account{ID: a.ID})}
	page.CanMail = a.Email != "" && p.s.Accounts.CanMail()
	if err := p.addAccountLists(v, &page); err != nil {
		return err
	}
	if a.IsBeingDeleted() {
		if page.Remaining, err = p.countContents(v, a); err != nil {
			return err
		}
	}

	secret := site.TakeNewKeyCookie(v.W, v.R)
	id, s3Secret, isS3 := strings.Cut(secret, " ")
	switch {
	case secret == "":
		return v.Show("account", accountName(a), page)
	case strings.Contains(secret, "://"):
		page.NewLink = secret
	case isS3:
		page.NewID, page.NewSecret = id, s3Secret
	default:
		page.NewSecret = secret
	}
	return v.ShowSecret("account", accountName(a), page)
}

func (p *Pages) addAccountLists(v *forms.Visit, page *accountPage) error {
	keys, err := p.validKeys(v, page.ID)
	if err != nil {
		return err
	}
	page.Keys = forms.PageOf(v.Position("keys", keysPerPage), newKeyRows(keys))

	owned, err := p.listBuckets(v, page.ID, "")
	if err != nil {
		return err
	}
	page.Buckets = forms.PageOf(v.Position("buckets", bucketsPerAccountPage), owned.Items)

	if page.Reach, err = p.s.Objects.ReachOf(v.R.Context(), v.Caller, page.ID); err != nil {
		return err
	}
	page.Access = forms.PageOf(v.Position("access", bucketsPerAccountPage), slices.DeleteFunc(page.Reach.Buckets, objects.Reached.IsOwn))

	page.Deposits, err = p.listDeposits(v, page.ID)
	return err
}
