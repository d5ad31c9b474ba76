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

const (
	keysPerPage = 50
	keysNamed   = 5 // in one sentence
)

// keyPurpose returns what a kind of key is for, with the name of its API.
func keyPurpose(kind accounts.KeyKind) string {
	use, api := site.DescribeKeyKind(kind)
	return api + ": " + use
}

// validKeys returns all keys of an account, without its sessions. The setting keys_max limits their number.
func (p *Pages) validKeys(v *forms.Visit, account string) (keys []accounts.Credential, err error) {
	ctx := state.WithOneBarrier(v.R.Context())
	isLogin := func(c accounts.Credential) bool { return c.Kind == accounts.KindLogin }
	for cursor := ""; ; {
		page, err := p.s.Accounts.Credentials(ctx, v.Caller, account, state.PageMax, cursor)
		if err != nil {
			return nil, err
		}
		keys = append(keys, slices.DeleteFunc(page.Items, isLogin)...)

		if cursor = page.Next; cursor == "" {
			return keys, nil
		}
	}
}

func (p *Pages) createKey(v *forms.Visit) error {
	a, err := p.checkAccessTerms(v)
	if err != nil {
		return err
	}

	account := a.ID
	k := accounts.NewKey{API: v.Field("api"), Name: v.Field("name")}
	if k.API == accounts.APIJSONBin {
		if has, err := p.s.Accounts.HasMasterKey(account); err != nil || has {
			return cmp.Or(err, error(&storage.Error{
				Op: "operator.createKey", Kind: storage.KindConflict, Text: "The account already has a master key. To replace it, revoke it first",
			}))
		}
	}

	made, secret, err := p.s.Accounts.CreateKey(v.R.Context(), v.Caller, account, k)
	if err != nil {
		return err
	}

	if k.API == meta.APIS3 {
		secret = made.ID + " " + secret // clients of S3 need both
	}
	site.CookiesFor(v.W, v.R).SetNewKey(v.R.URL.Path, secret)
	return v.Done("Created the key “" + cmp.Or(made.Name, made.ID) + "”")
}

func (p *Pages) revokeKey(v *forms.Visit) error {
	if v.Field("sure") == "" {
		return &storage.Error{Op: "operator.revokeKey", Kind: storage.KindInvalid, Text: "Nothing was revoked. Confirm the revocation first"}
	}

	account := v.Params.ByName("id")
	keys, err := p.validKeys(v, account)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(keys, func(c accounts.Credential) bool { return c.ID == v.Field("key") })
	if i < 0 {
		return v.Unchanged("Nothing was revoked, because the key had already expired or been revoked")
	}

	revoked, err := p.s.Accounts.RevokeCredential(v.R.Context(), v.Caller, account, keys[i].ID, v.Field("created") != "")
	if err != nil {
		return err
	}

	message := "Revoked the key “" + cmp.Or(keys[i].Name, keys[i].ID) + "”"
	if n := int64(len(revoked.ServiceAccounts)); n > 0 {
		message += " and its " + site.Pluralize(n, "service account", "service accounts")
	}
	switch {
	case len(revoked.Created) == 0:
	case !revoked.CreatedRevoked:
		message += ". These keys were created with it and still work: " + nameKeys(revoked.Created)
	case revoked.More:
		message += ", and " + nameKeys(revoked.Created) + ". It has created further keys, which still work. To revoke them, run " +
			"\"ringbin key revoke " + account + " " + revoked.ID + " --with-created\""
	default:
		message += ", and those created with it: " + nameKeys(revoked.Created)
	}
	return v.Done(message)
}

// nameKeys names the first keysNamed keys, and counts the others.
func nameKeys(keys []accounts.Credential) string {
	var names []string
	for _, k := range keys[:min(len(keys), keysNamed)] {
		names = append(names, "“"+cmp.Or(k.Name, k.ID)+"”")
	}
	if more := len(keys) - keysNamed; more > 0 {
		names = append(names, "and "+strconv.Itoa(more)+" more")
	}
	return strings.Join(names, ", ")
}

// keyRow is a key with its relatives among the account's valid keys.
type keyRow struct {
	accounts.Credential

	Creator  string // name or id of the key that created it; "": none is known
	Children int64  // how many of them it created
}

func newKeyRows(keys []accounts.Credential) []keyRow {
	names, children := map[string]string{}, map[string]int64{}
	for _, k := range keys {
		names[k.ID] = k.Name
		children[k.CreatedWith]++
	}

	rows := make([]keyRow, len(keys))
	for i, k := range keys {
		rows[i] = keyRow{k, cmp.Or(names[k.CreatedWith], k.CreatedWith), children[k.ID]}
	}
	return rows
}
