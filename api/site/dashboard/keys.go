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
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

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
	if c.Collection != "" {
		name += " · only the collection " + c.Collection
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
	{"access", "JSON", "to read your bins, or also to update them", "JSONBin access key"},
	{accounts.APIJSONBin, "All JSON", "to create and delete bins as well", "JSONBin master key"},
	{accounts.APIPasteWizard, "Secret pastes", "for password-protected and burn-after-read pastes", "PasteWizard token"},
	{meta.APIUpload, "Upload only", "for CI jobs and web pages; cannot list, replace or delete files", "HashBin upload key"},
	{accounts.APIHashBin, "Full access", "for the ringbin command and this dashboard; can create other keys", "HashBin key"},
}

type keysPage struct {
	NewSecret        string // a key that was just created; no other page ever shows it
	Keys             forms.List[keyRow]
	ByLink           bool // the visitor logged in with a one-time link
	HasFullAccessKey bool
	Manages          bool // the visitor may manage the account's keys
	Choices          []keyChoice
	API              string // the API of the key in NewSecret, and the choice that is preselected

	// OffersCollection is false during an upgrade. The form may then reach a node of 1.4.0, which would ignore the
	// collection and create a key for all bins.
	OffersCollection bool
}

// SelectedKind returns the kind of key that is preselected in the form for new keys.
func (p keysPage) SelectedKind() string {
	if slices.ContainsFunc(p.Choices, func(c keyChoice) bool { return c.API == p.API }) {
		return p.API
	}
	return p.Choices[0].API
}

// NeedsFirstKey reports whether the visitor's full access will expire with the session.
func (p keysPage) NeedsFirstKey() bool { return p.ByLink && !p.HasFullAccessKey }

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
		accounts.KindAccessKey: "JSON", accounts.KindToken: "SEC", accounts.KindS3Key: "S3", accounts.KindUploadKey: "UP",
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
	page.OffersCollection = d.s.Accounts.AllowsRestrictedKeys()
	if v.Visitor.BucketsFirst {
		slices.Reverse(page.Choices[:2])
	}
	if page.Manages {
		if err := d.addKeys(v, &page); err != nil {
			return err
		}
	}
	if page.NewSecret = site.TakeNewKeyCookie(v.W, v.R); page.NewSecret != "" {
		return v.ShowSecret("keys", "Keys", page)
	}
	return v.Show("keys", "Keys", page)
}

// addKeys adds a page of keys, and what depends on the keys of all pages.
func (d *Dashboard) addKeys(v *forms.Visit, page *keysPage) (err error) {
	has := map[accounts.KeyKind]bool{}
	page.Keys, err = d.pageOfCredentials(v, v.Position("", credentialsPerPage), func(c accounts.Credential) bool {
		has[c.Kind] = true
		if c.ID == v.Caller.Key {
			page.ByLink = c.Kind == accounts.KindLoginLink
		}
		return isKey(c)
	})

	page.HasFullAccessKey = has[accounts.KindHashBinKey]
	if has[accounts.KindMasterKey] { // an account can have only one
		page.Choices = slices.DeleteFunc(page.Choices, func(c keyChoice) bool { return c.API == accounts.APIJSONBin })
	}
	return err
}

// createKey makes a key, which the next page shows once.
func (d *Dashboard) createKey(v *forms.Visit) error {
	ctx, name := v.R.Context(), v.Field("name")
	if err := v.Check(v.AccountTerms()); err != nil {
		return err
	}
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
		_, secret, err = d.s.Accounts.CreateKey(ctx, v.Caller, v.Caller.Account, typedAccessKey(v))
	default:
		k := accounts.NewKey{API: api, Name: name}
		if k.Buckets, err = d.parseKeyLimits(v); err != nil {
			return err
		}
		if text := v.Field("days"); text != "" {
			days, wrong := strconv.Atoi(text)
			if wrong != nil {
				return storage.Invalid("dashboard.createKey", errcode.InvalidParameter, "days", "a number of days")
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
	if err != nil {
		return err
	}

	redirectWithNewKey(v, v.Field("api"), secret)
	return v.Done("Created the key" + quoteName(strings.TrimSpace(name)))
}

// typedAccessKey returns the JSONBin access key that the form asks for.
func typedAccessKey(v *forms.Visit) accounts.NewKey {
	k := accounts.NewKey{API: accounts.APIJSONBinAccess, Name: v.Field("name"), Collection: strings.TrimSpace(v.Field("collection"))}
	k.Scopes = strings.Split(cmp.Or(v.Field("json_permissions"), defaultJSONPermissions), ",")
	if k.Collection != "" {
		k.API = accounts.APIJSONBinCollection
	}
	return k
}

// defaultJSONPermissions are those of a new JSONBin access key, as the form sends them.
const defaultJSONPermissions = meta.ScopeRead + "," + meta.ScopeUpdate

// checkKeyOptions rejects restrictions that the chosen kind of key does not support, so that none is dropped silently.
func checkKeyOptions(v *forms.Visit) error {
	api := v.Field("api")
	s3Only := strings.TrimSpace(v.Field("buckets")+v.Field("access_key")+v.Field("secret")+v.Field("policy")) != "" || cmp.Or(v.Field("scopes"), "read,write") != "read,write"
	switch {
	case api != meta.APIS3 && s3Only:
		return invalidFormError("The S3 options apply only to keys for buckets: choose “Buckets”, or reset these options", nil)
	case api != "access" && cmp.Or(v.Field("json_permissions"), defaultJSONPermissions) != defaultJSONPermissions:
		return invalidFormError("The JSON permissions apply only to keys of the type “JSON”: choose that type, or reset the permissions", nil)
	case api != "access" && strings.TrimSpace(v.Field("collection")) != "":
		return invalidFormError("A collection applies only to keys of the type “JSON”: choose that type, or clear the collection", nil)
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

// findKey returns the valid key or login that the URL names.
func (d *Dashboard) findKey(v *forms.Visit) (accounts.Credential, error) {
	c, found, err := d.findCredential(v, v.Params.ByName("id"))
	if err == nil && !found {
		err = state.NotFoundError("dashboard.findKey")
	}
	return c, err
}

// quoteName returns a space and the name of a key in quotes, or "" if the key has no name.
func quoteName(name string) string {
	if name == "" {
		return ""
	}
	return " “" + name + "”"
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
	c, err := d.findKey(v)
	if err != nil {
		return err
	}

	name, edits := strings.TrimSpace(v.Field("name")), v.Edits()
	v.Next = "/dashboard/keys"
	if !edits.Has("name", "The name", c.Name) || name == c.Name {
		return v.Unchanged("Nothing was saved, because the key" + quoteName(c.Name) + " got no new name")
	}
	if err := edits.Err(); err != nil {
		return err
	}

	if err := d.s.Accounts.RenameKey(v.R.Context(), v.Caller, v.Caller.Account, c.ID, name); err != nil {
		return err
	}
	return v.Done("Renamed the key" + quoteName(c.Name) + " to" + quoteName(name))
}

// rotateMasterKey replaces the account's master key by a new one. The next page shows the new secret, only that one
// time.
func (d *Dashboard) rotateMasterKey(v *forms.Visit) error {
	old, err := d.findKey(v)
	if err != nil {
		return err
	}
	if old.Kind != accounts.KindMasterKey {
		return storage.Invalid("dashboard.rotateMasterKey", errcode.InvalidParameter, "key", "the master key")
	}
	secret, err := d.s.Accounts.RotateMasterKey(v.R.Context(), v.Caller, "")
	if err != nil {
		return err
	}
	redirectWithNewKey(v, accounts.APIJSONBin, secret)
	return v.Done("Replaced the master key" + quoteName(old.Name) + ". The old one no longer works")
}

type revokedPage struct {
	accounts.Revocation

	Outcome site.Outcome
	Left    []keyRow
}

// revokeKey revokes a key. If keys that were created with it still work, or it may have changed the settings of buckets, it
// shows a page that lists them.
func (d *Dashboard) revokeKey(v *forms.Visit) error {
	c, wasValid, err := d.findCredential(v, v.Params.ByName("id"))
	if err != nil {
		return err
	}
	r, err := d.s.Accounts.RevokeCredential(v.R.Context(), v.Caller, v.Caller.Account, v.Params.ByName("id"), v.Field("created") != "")
	if err != nil {
		return err
	}

	outcome := describeRevocation(c, wasValid, r)
	if r.ID == v.Caller.Key || r.ID == accounts.LoginID(site.LoginCookie(v.R)) {
		v.Next = "/login"
		return v.Done(outcome.Message)
	}

	page := revokedPage{Revocation: r, Outcome: outcome}
	if !r.CreatedRevoked {
		for _, c := range r.Created {
			page.Left = append(page.Left, keyRow{Credential: c})
		}
	}
	if len(page.Left)+len(r.Review)+len(r.KeysToReview) > 0 || r.More {
		return v.Show("revoked", "Key revoked", page)
	}

	v.Next = "/dashboard/keys"
	if outcome.Unchanged {
		return v.Unchanged(outcome.Message)
	}
	return v.Done(outcome.Message)
}

// describeRevocation words what the revocation of a key or login has done. If it was not valid before, c is zero.
func describeRevocation(c accounts.Credential, wasValid bool, r accounts.Revocation) site.Outcome {
	outcome := site.Outcome{Message: "Revoked the key" + quoteName(c.Name)}
	switch {
	case !wasValid:
		outcome = site.Outcome{Message: "This key had already expired or been revoked", Unchanged: true}
	case isLogin(c):
		outcome.Message = "Revoked the session"
	}

	if r.CreatedRevoked && len(r.Created) > 0 {
		outcome.Message += ". Revoked " + site.Pluralize(int64(len(r.Created)), "key that was", "keys that were") + " created with it"
		outcome.Unchanged = false
	}
	if r.More {
		outcome.Message += ". Some keys that were created with it are still valid"
	}
	return outcome
}
