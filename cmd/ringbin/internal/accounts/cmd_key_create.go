package accounts

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"ringbin/api/client"
	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/cmd/ringbin/internal/oldnodes"
	"ringbin/cmd/ringbin/internal/option"
	"ringbin/node/service/accounts"
	"ringbin/storage/meta"
)

// apiKey is a key as the API returns it. Key is set only in the response to the request
// that creates the key.
type apiKey struct {
	ID       string     `json:"id"`
	Key      string     `json:"key,omitempty"`
	Name     string     `json:"name"`
	Created  time.Time  `json:"created"`
	Expires  *time.Time `json:"expires"` // nil: never
	LastUsed *time.Time `json:"lastUsed,omitempty"`
}

// secretGood is the recommended minimum length of an S3 secret, in characters. keyCreateCommand warns of shorter ones.
const secretGood = 20

// keyRequest is the body of a request that creates a key.
type keyRequest struct {
	Name    string   `json:"name"`
	Days    *int     `json:"expiresInDays,omitempty"`
	API     string   `json:"api,omitempty"`
	Scopes  []string `json:"scopes,omitempty"`
	Rate    *int64   `json:"rate_limit_per_minute,omitempty"`
	Replace bool     `json:"replace,omitempty"`

	AccessKey string   `json:"access_key,omitempty"`
	Secret    string   `json:"secret,omitempty"`
	Buckets   []string `json:"buckets,omitempty"`
	Policy    string   `json:"policy,omitempty"`

	Collection string `json:"collection,omitempty"`
}

// restrictToCollection selects the kind of key that has a collection. An empty one, as from an unset variable, is refused.
func (r *keyRequest) restrictToCollection() error {
	switch {
	case r.API != accounts.APIJSONBinAccess && r.API != accounts.APIJSONBinCollection:
		return exitcode.Usagef("collection: applies only to --api jsonbin-access")
	case r.Collection == "":
		return exitcode.Usagef("collection: is empty; pass the ID of a collection, or omit the option for a key to all bins")
	}
	r.API = accounts.APIJSONBinCollection
	return nil
}

func (r *keyRequest) setPolicy(files []string) (err error) {
	if r.API != meta.APIS3 {
		return exitcode.Usagef("policy: applies only to --api s3")
	}
	r.API = accounts.APIS3Policy
	r.Policy, err = readPolicyFile("policy", files)
	return err
}

func keyCreateCommand() *cobra.Command {
	var in keyRequest
	var account, secretFile string
	var days int
	var rate int64
	cmd := &cobra.Command{
		Use:   "create",
		Short: "Create a key and print it once; for S3, print its id and secret",
		Args:  cobra.NoArgs,
		Long: `Create a key for your account and print it. It cannot be shown again. For S3, the
output is the access key ID and the secret key, separated by a space.

A full-access key can create every kind that --api selects:

  hashbin         full access: this command line, the dashboard and the HashBin API
  hashbin-upload  only uploads, for a CI job or a browser
  s3              buckets, for S3 clients such as restic and rclone
  paste69         pastes and short links
  pastewizard     password-protected and burn-after-read pastes
  jsonbin         the account's single JSONBin master key
  jsonbin-access  a JSONBin key with limited permissions, for all bins or one collection

With --account and the admin token, the operator creates any kind except jsonbin-access
for any account. Only the operator can set --rate-limit or grant the PasteWizard scope
admin.`,
	}

	o := addOwnOrOperatorFlags(cmd, 0, "account")
	f := cmd.Flags()
	f.StringVar(&account, "account", "", "ID or email address of the account; requires the admin token")
	cli.CompleteFlag(cmd, "account", o.RemoteCompletion(o.OperatorClient, false, completeAccountNames))
	f.StringVar(&in.Name, "name", "", "name of the key (required, except for jsonbin and pastewizard)")
	option.DaysVar(f, &days, "days", 0, "days until it expires; 0: 365 for hashbin and hashbin-upload, never for the others")
	f.StringVar(&in.API, "api", accounts.APIHashBin, "kind of key: hashbin, hashbin-upload, s3, paste69, pastewizard, jsonbin or jsonbin-access")
	f.StringSliceVar(&in.Scopes, "scopes", nil, "permissions; for s3: read, write, append (cannot replace or delete, except lock files), get, list, put, delete, lock, publish, bypass; "+
		"for pastewizard: read, write, admin; for jsonbin-access: create, read, update, delete; default: read, and write or update")
	f.StringVar(&in.AccessKey, "access-key", "", "S3 access key id, 3 to 128 letters, digits and ._@-; default: random")
	f.StringVar(&secretFile, "secret-file", "", "file with the S3 secret key, 8 to 128 characters; default: random")
	f.StringArrayVar(&in.Buckets, "bucket", nil, "restrict an S3 key to BUCKET or BUCKET/PREFIX; can be given up to 20 times; default: all buckets that the account can access")
	f.StringVar(&in.Collection, "collection", "", "restrict a JSONBin access key to the collection with this `ID`; default: all bins")
	f.Int64Var(&rate, "rate-limit", 0, "requests per minute for a PasteWizard token; 0: unlimited; default: the cluster setting")
	f.BoolVar(&in.Replace, "replace", false, "revoke and replace an existing JSONBin master key; --account always replaces it")
	policyFile := f.StringArray("policy", nil, "restrict an S3 key by the JSON policy in this `file`, or - for standard input; the key then gets no default scopes")
	cli.IgnoreEnvironment(f, "policy")
	cli.IgnoreEnvironment(f, "name")
	cli.IgnoreEnvironment(f, "replace")

	cmd.RunE = func(cmd *cobra.Command, _ []string) (err error) {
		if in.Secret, err = cli.SecretOrFile("", "secret-file", secretFile); err != nil {
			return err
		}
		if f.Changed("scopes") && len(in.Scopes) == 0 { // as from an unset variable
			return exitcode.Usagef("scopes: is empty; name the permissions, or omit the option for a key that reads and writes")
		}
		if f.Changed("policy") {
			if err := in.setPolicy(*policyFile); err != nil {
				return err
			}
		}
		if f.Changed("collection") || in.Collection != "" {
			if err := in.restrictToCollection(); err != nil {
				return err
			}
		}
		if days != 0 {
			in.Days = &days
		}
		if cmd.Flags().Changed("rate-limit") {
			in.Rate = &rate
		}

		return createKey(o, account, in)
	}
	return cmd
}

// createKey creates a key and prints it. If an account is named, it uses the admin token even if there is an API key.
func createKey(o *cli.ClientOptions, account string, in keyRequest) error {
	connect := o.AccountClient
	check := oldnodes.Check
	path := "/api/auth/credentials"
	if account != "" {
		connect = func() (*client.Client, error) { return operatorClientOrKey(o) }
		check = oldnodes.CheckCluster
		path = "/api/admin/accounts/" + url.PathEscape(account) + "/apikeys"
	}

	c, err := connect()
	switch {
	case errors.Is(err, cli.ErrNoKey):
		return exitcode.Usagef(`account: required with the admin token. To create a key for your own account instead, store a full-access key with "ringbin login"`)
	case err != nil:
		return err
	case in.Replace && in.API != accounts.APIJSONBin:
		return exitcode.Usagef("replace: applies only to --api jsonbin")
	case len(in.Scopes) > 0 && slices.Contains([]string{accounts.APIHashBin, accounts.APIPaste69, accounts.APIJSONBin}, in.API):
		// The operator's route of 1.4.0 would ignore them, and create an unrestricted key.
		return exitcode.Usagef("scopes: only keys for s3, pastewizard and jsonbin-access have scopes; --api hashbin-upload creates a key that only uploads")
	}

	if err := check(o.Cmd.Context(), c); err != nil {
		return err
	}

	if n := utf8.RuneCountInString(in.Secret); n > 0 && n < secretGood {
		cli.Warn(o.Cmd, "the secret has %d characters. Anyone who sees a presigned URL can guess a short secret offline: use %d random characters or more", n, secretGood)
	}

	replaces := account != "" && in.API == accounts.APIJSONBin && hasMasterKey(o, c, account)
	var k apiKey
	err = c.CallOnce(o.Cmd.Context(), http.MethodPost, path, in, &k)
	switch {
	case client.Unclear(err):
		return fmt.Errorf("%w. The key may have been created: see \"ringbin key list --all\"", err)
	case err != nil:
		return err
	}

	if replaces {
		cli.PrintNotice(o.Cmd, "the account's previous JSONBin master key was replaced, and no longer works")
	}
	if in.Policy != "" {
		var p storedPolicy
		policyPath := keysPath(account != "") + "/s3keys/" + url.PathEscape(k.ID) + "/policy"
		if err := c.Call(o.Cmd.Context(), http.MethodGet, policyPath, nil, &p); err == nil {
			p.printWarnings(o.Cmd)
		}
	}
	return printNewKey(o.Cmd, in.API, k)
}

// operatorClientOrKey also accepts the admin token in place of the API key, because a caller who sends it there is
// advised to run "key create --account".
func operatorClientOrKey(o *cli.ClientOptions) (*client.Client, error) {
	c, err := o.OperatorClient()
	if !errors.Is(err, cli.ErrNoSecret) {
		return c, err
	}

	if key, keyErr := o.APIKey(); keyErr == nil && accounts.KindOfSecret(key) == accounts.KindAdminToken {
		return o.AccountClient()
	}
	return nil, err
}

// hasMasterKey reports whether an account is known to have a JSONBin master key.
func hasMasterKey(o *cli.ClientOptions, c *client.Client, account string) bool {
	all, err := cli.FetchAllPages[credential](o.Cmd.Context(), c, accountPath(account)+"/credentials", "credentials")
	return err == nil && slices.ContainsFunc(all, func(k credential) bool { return k.Kind == string(accounts.KindMasterKey) })
}

// printNewKey prints a key. Scripts parse standard output, so the explanations go to standard error.
func printNewKey(cmd *cobra.Command, api string, k apiKey) error {
	line := k.Key
	what := "the key"
	if api == meta.APIS3 || api == accounts.APIS3Policy {
		line = k.ID + " " + k.Key
		what = "the access key ID is " + k.ID + ", followed by the secret key, which"
	}
	if err := cli.PrintResult(cmd, k, func(w io.Writer) { _, _ = fmt.Fprintln(w, line) }); err != nil {
		return err
	}

	expiry := "does not expire"
	if k.Expires != nil {
		expiry = "expires on " + k.Expires.Format(time.DateOnly) + " (see --days)"
	}
	cli.PrintHint(cmd, "%s is shown only once and %s", what, expiry)
	return nil
}
