package dashboard

import (
	"cmp"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"ringbin/api/site"
	"ringbin/api/site/forms"
	"ringbin/node/service/accounts"
	"ringbin/node/service/lists"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// credentialsMax is how many keys and logins the pages list.
const credentialsMax = 1000

// listCredentials lists the caller's keys of all APIs, each followed by the web logins that were opened with it.
func (d *Dashboard) listCredentials(v *forms.Visit) ([]accounts.Credential, error) {
	read := func() ([]accounts.Credential, error) { return d.readCredentials(v) }
	return lists.Read(v.R.Context(), read, func(c accounts.Credential) int { return len(c.Name) + len(describeKey(c)) })
}

func (d *Dashboard) readCredentials(v *forms.Visit) (all []accounts.Credential, err error) {
	for cursor := ""; len(all) < credentialsMax; {
		page, err := d.s.Accounts.Credentials(v.R.Context(), v.Caller, v.Caller.Account, state.PageMax, cursor)
		if err != nil {
			return nil, err
		}
		all = append(all, page.Items...)
		if cursor = page.Next; cursor == "" {
			break
		}
	}
	return all, nil
}

func isLogin(c accounts.Credential) bool { return c.Kind == accounts.KindLogin }

// describeKey describes a key for people: its purpose, its scopes and buckets, and last the API that accepts it.
func describeKey(c accounts.Credential) string {
	name, api := site.DescribeKeyKind(c.Kind)
	if len(c.Scopes) > 0 {
		name += ": " + strings.Join(c.Scopes, ", ")
	}
	if c.Imported {
		name += " · imported"
	}
	if c.HasPolicy {
		name += " · with a policy"
	}
	if len(c.Buckets) > 0 {
		name += " · only " + strings.Join(c.Buckets, ", ")
	}
	if api != "" {
		name += " · " + api
	}
	return name
}

// keyChoice is a kind of key that the form offers.
type keyChoice struct{ API, Name, Uses, Term string } // Term is its name in the API's documentation

// keyChoices are the kinds of keys that the form offers. The first is preselected unless the URL names another.
var keyChoices = []keyChoice{
	{accounts.APIPaste69, "Pastes and links", "for curl and screenshot tools such as ShareX", "Paste69 key"},
	{meta.APIS3, "Buckets", "for restic, rclone and other S3 clients", "S3 access key"},
	{"access", "JSON", "to read and update your bins", "JSONBin access key"},
	{accounts.APIJSONBin, "All JSON", "to create and delete bins as well", "JSONBin master key"},
	{accounts.APIPasteWizard, "Secret pastes", "for password-protected and burn-after-read pastes", "PasteWizard token"},
	{accounts.APIHashBin, "Full access", "for the ringbin command and this dashboard; can create other keys", "HashBin key"},
}

type keysPage struct {
	NewSecret string // a key that was just created; no other page ever shows it
	Keys      []keyRow
	Manages   bool // the visitor may manage the account's keys
	Choices   []keyChoice
	API       string // the API of the key in NewSecret, and the choice that is preselected
}

// SelectedKind returns the kind of key that is preselected in the form for new keys.
func (p keysPage) SelectedKind() string {
	if slices.ContainsFunc(p.Choices, func(c keyChoice) bool { return c.API == p.API }) {
		return p.API
	}
	return p.Choices[0].API
}

// ByLink reports whether the visitor logged in with a one-time link.
func (p keysPage) ByLink() bool {
	return slices.ContainsFunc(p.Keys, func(k keyRow) bool { return k.Own && k.Kind == accounts.KindLoginLink })
}

// NeedsFirstKey reports whether the visitor's full access will expire with the session.
func (p keysPage) NeedsFirstKey() bool {
	return p.ByLink() && !slices.ContainsFunc(p.Keys, func(k keyRow) bool { return k.Kind == accounts.KindHashBinKey })
}

// S3Key splits the S3 key that was just created into its access key id and its secret.
func (p keysPage) S3Key() []string {
	id, secret, _ := strings.Cut(p.NewSecret, " ")
	return []string{id, secret}
}

type keyRow struct {
	accounts.Credential

	Own bool // the visitor logged in with this key
}

// IsMaster reports whether the key is the account's master key.
func (k keyRow) IsMaster() bool { return k.Kind == accounts.KindMasterKey }

// Badge returns the short label, such as "S3", that shows the kind of the key in a list.
func (k keyRow) Badge() string {
	return cmp.Or(map[accounts.KeyKind]string{
		accounts.KindHashBinKey: "ALL", accounts.KindPaste69Key: "TXT", accounts.KindMasterKey: "JSON",
		accounts.KindAccessKey: "JSON", accounts.KindToken: "SEC", accounts.KindS3Key: "S3",
	}[k.Kind], "KEY")
}

// IDLabel returns what the key's id is called.
func (k keyRow) IDLabel() string {
	if k.Kind == accounts.KindS3Key {
		return "Access key ID"
	}
	return "Key ID"
}

// Purpose returns what the key is for.
func (k keyRow) Purpose() string { return describeKey(k.Credential) }

func (d *Dashboard) showKeys(v *forms.Visit) error {
	page := keysPage{Manages: v.Caller.ManagesKeys(v.Caller.Account), API: v.Field("api"), Choices: slices.Clone(keyChoices)}
	if v.Visitor.BucketsFirst {
		slices.Reverse(page.Choices[:2])
	}
	if page.Manages {
		all, err := d.listCredentials(v)
		if err != nil {
			return err
		}
		for _, c := range slices.DeleteFunc(all, isLogin) {
			page.Keys = append(page.Keys, keyRow{c, c.ID == v.Caller.Key})
		}
		if slices.ContainsFunc(page.Keys, keyRow.IsMaster) { // an account can have only one
			page.Choices = slices.DeleteFunc(page.Choices, func(c keyChoice) bool { return c.API == accounts.APIJSONBin })
		}
	}
	if page.NewSecret = site.TakeNewKeyCookie(v.W, v.R); page.NewSecret != "" {
		return v.ShowSecret("keys", "Keys", page)
	}
	return v.Show("keys", "Keys", page)
}

// createKey makes a key, which the next page shows once.
func (d *Dashboard) createKey(v *forms.Visit) error {
	ctx, name := v.R.Context(), v.Field("name")
	if err := checkKeyOptions(v); err != nil {
		return err
	}
	var secret string
	var err error
	switch api := v.Field("api"); api {
	case accounts.APIPasteWizard:
		_, secret, err = d.s.Accounts.CreateToken(ctx, v.Caller, accounts.NewToken{Name: name, Scopes: []string{meta.TokenRead, meta.TokenWrite}})
	case accounts.APIJSONBin:
		secret, err = d.createMasterKey(v)
	case "access":
		var made accounts.AccessKey
		made, err = d.s.Accounts.CreateAccessKey(ctx, v.Caller, name, []string{meta.ScopeRead, meta.ScopeUpdate})
		secret = made.Key
	default:
		k := accounts.NewKey{API: api, Name: name}
		if k.Buckets, err = parsePlaces(v.Field("buckets")); err != nil {
			return err
		}
		if text := v.Field("days"); text != "" {
			days, wrong := strconv.Atoi(text)
			if wrong != nil {
				return storage.Invalid("dashboard.createKey", "invalid_parameter", "days", "a number of days")
			}
			k.ExpiresInDays = &days
		}
		if api == meta.APIS3 {
			k.AccessKey, k.Secret = strings.TrimSpace(v.Field("access_key")), strings.TrimSpace(v.Field("secret"))
			k.Scopes = strings.FieldsFunc(v.Field("scopes"), func(r rune) bool { return r == ',' })
		}
		if k.Policy, err = typedKeyPolicy(v); err != nil {
			return err
		}
		var made meta.Key
		made, secret, err = d.s.Accounts.CreateKey(ctx, v.Caller, v.Caller.Account, k)
		if api == meta.APIS3 {
			secret = made.ID + " " + secret // clients of S3 need both
		}
	}
	if err == nil {
		redirectWithNewKey(v, v.Field("api"), secret)
	}
	return err
}

// parsePlaces reads the buckets and folders to which a key is limited, one on each line, because a folder's name may have
// spaces and commas. A folder must end with a slash: "papers/web" would also open "papers/web-private/".
func parsePlaces(text string) ([]string, error) {
	var places []string
	for line := range strings.Lines(text) {
		place := strings.TrimSpace(line)
		if place == "" {
			continue
		}

		isFolder := strings.Contains(place, "/")
		if isFolder && !strings.HasSuffix(place, "/") {
			return nil, invalidFormError("“"+place+"” is neither a bucket nor a folder: write one on each line, and end a folder with a slash", nil)
		}
		places = append(places, place)
	}
	return places, nil
}

// checkKeyOptions rejects restrictions that the chosen kind of key does not support, so that none is dropped silently.
func checkKeyOptions(v *forms.Visit) error {
	api := v.Field("api")
	s3Only := strings.TrimSpace(v.Field("buckets")+v.Field("access_key")+v.Field("secret")+v.Field("policy")) != "" || cmp.Or(v.Field("scopes"), "read,write") != "read,write"
	switch {
	case api != meta.APIS3 && s3Only:
		return invalidFormError("The S3 options apply only to keys for buckets: choose “Buckets”, or reset these options", nil)
	case v.Field("days") != "" && (api == accounts.APIPasteWizard || api == accounts.APIJSONBin || api == "access"):
		return invalidFormError("Keys for JSON and secret pastes cannot expire: set “Expires after” to “Default”", nil)
	}
	return nil
}

// redirectWithNewKey redirects to the page of keys, which shows the new key's secret once, with an example of its use.
func redirectWithNewKey(v *forms.Visit, api, secret string) {
	v.Next = "/dashboard/keys?" + url.Values{"api": {api}}.Encode()
	site.CookiesFor(v.W, v.R).SetNewKey(v.Next, secret)
}

// createMasterKey makes the account's first master key.
func (d *Dashboard) createMasterKey(v *forms.Visit) (secret string, err error) {
	if has, err := d.s.Accounts.HasMasterKey(v.Caller.Account); err != nil || has {
		return "", cmp.Or(err, error(&storage.Error{
			Op: "dashboard.createMasterKey", Kind: storage.KindConflict, Text: "This account already has a master key. To replace it, open it in the list of keys",
		}))
	}
	return d.s.Accounts.RotateMasterKey(v.R.Context(), v.Caller, v.Field("name"))
}

// findKey returns a key or login of the caller's account.
func (d *Dashboard) findKey(v *forms.Visit) (accounts.Credential, error) {
	all, err := d.listCredentials(v)
	if err != nil {
		return accounts.Credential{}, err
	}
	i := slices.IndexFunc(all, func(c accounts.Credential) bool { return c.ID == v.Params.ByName("id") })
	if i < 0 {
		return accounts.Credential{}, state.NotFoundError("dashboard.findKey")
	}
	return all[i], nil
}

// showKey shows the page of one key, where the user can rename or revoke it.
func (d *Dashboard) showKey(v *forms.Visit) error {
	c, err := d.findKey(v)
	if err != nil {
		return err
	}
	page := struct {
		keyRow

		Policy policyForm
	}{keyRow: keyRow{c, c.ID == v.Caller.Key}}
	if c.Kind == accounts.KindS3Key {
		if page.Policy, err = d.readKeyPolicy(v); err != nil {
			return err
		}
	}
	return v.Show("key", c.Name, page)
}

func (d *Dashboard) renameKey(v *forms.Visit) error {
	v.Next = "/dashboard/keys"
	return d.s.Accounts.RenameKey(v.R.Context(), v.Caller, v.Caller.Account, v.Params.ByName("id"), v.Field("name"))
}

// rotateMasterKey replaces the account's master key by a new one. The next page shows the new secret, only that one
// time.
func (d *Dashboard) rotateMasterKey(v *forms.Visit) error {
	old, err := d.findKey(v)
	if err != nil {
		return err
	}
	if old.Kind != accounts.KindMasterKey {
		return storage.Invalid("dashboard.rotateMasterKey", "invalid_parameter", "key", "the master key")
	}
	secret, err := d.s.Accounts.RotateMasterKey(v.R.Context(), v.Caller, "")
	if err != nil {
		return err
	}
	redirectWithNewKey(v, accounts.APIJSONBin, secret)
	return nil
}

type revokedPage struct {
	accounts.Revocation

	Left []keyRow
}

// revokeKey revokes a key. If keys that were created with it still work, or it may have changed the settings of buckets, it
// shows a page that lists them.
func (d *Dashboard) revokeKey(v *forms.Visit) error {
	v.Next = "/dashboard/keys"
	r, err := d.s.Accounts.RevokeCredential(v.R.Context(), v.Caller, v.Caller.Account, v.Params.ByName("id"), v.Field("created") != "")
	if err != nil || r.ID == v.Caller.Key {
		return err
	}

	page := revokedPage{Revocation: r}
	if !r.CreatedRevoked || r.More {
		for _, c := range r.Created {
			page.Left = append(page.Left, keyRow{Credential: c})
		}
	}
	if len(page.Left)+len(r.Review)+len(r.KeysToReview) == 0 {
		return nil
	}
	return v.Show("revoked", "Key revoked", page)
}
