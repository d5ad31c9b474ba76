package main

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"ringbin/api/client"
	"ringbin/cmd/ringbin/internal/exitcode"
	"ringbin/cmd/ringbin/internal/option"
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

func keyCommand() *cobra.Command {
	return groupCommand("key", "API keys", keyCreateCommand(), keyListCommand(), keyGrantCommand(), keyRevokeCommand())
}

// secretGood is the recommended minimum length of an S3 secret, in characters. keyCreateCommand warns of shorter ones.
const secretGood = 20

// keyCreateCommand returns the command that creates an API key. The request needs another key
// of the same account, or the operator's token.
func keyCreateCommand() *cobra.Command {
	var in struct {
		Name   string   `json:"name"`
		Days   *int     `json:"expiresInDays,omitempty"`
		API    string   `json:"api,omitempty"`
		Scopes []string `json:"scopes,omitempty"`
		Rate   *int64   `json:"rate_limit_per_minute,omitempty"`

		AccessKey string   `json:"access_key,omitempty"`
		Secret    string   `json:"secret,omitempty"`
		Buckets   []string `json:"buckets,omitempty"`
	}
	var accountID, secretFile string
	var days int
	var rate int64
	cmd := &cobra.Command{Use: "create", Short: "Create a key and print it once; for S3, print its id and secret", Args: cobra.NoArgs}
	o := addKeyAndTokenFlags(cmd)
	f := cmd.Flags()
	f.StringVar(&accountID, "account", "", "account id; requires the admin token")
	f.StringVar(&in.Name, "name", "", "name (required for hashbin, paste69 and s3)")
	ignoreEnvironment(f, "name")
	option.DaysVar(f, &days, "days", 0, "days until it expires; 0: 365 for hashbin, never for the others")
	f.StringVar(&in.API, "api", "hashbin", "API that the key is for: hashbin, paste69, jsonbin (replaces the account's master key), pastewizard or s3; requires the admin token")
	f.StringSliceVar(&in.Scopes, "scopes", nil, "permissions of the key; for pastewizard: read, write, admin; for s3: read, write, append (adds objects but cannot replace or delete them), get, list, put, delete, lock, publish, bypass; default: read and write")
	f.StringVar(&in.AccessKey, "access-key", "", "S3 access key id, 3 to 128 letters, digits and ._@-; default: random")
	f.StringVar(&secretFile, "secret-file", "", "file with the S3 secret key, 8 to 128 characters; default: random")
	f.StringSliceVar(&in.Buckets, "bucket", nil, "restrict an S3 key to BUCKET or BUCKET/PREFIX; can be given up to 20 times; default: all of the account's buckets")
	f.Int64Var(&rate, "rate-limit", 0, "requests per minute for a PasteWizard token; 0: unlimited; default: the cluster setting")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		path := "/api/auth/apikeys"
		c, err := o.client()
		if err == nil {
			in.Secret, err = secretOrFile("", "secret-file", secretFile)
		}
		switch {
		case err != nil:
			return err
		case accountID != "": // --account takes precedence, even if RINGBIN_KEY is set
			path = "/api/admin/accounts/" + url.PathEscape(accountID) + "/apikeys"
			c, err = o.operatorClient()
		case c.Key == "":
			return exitcode.Usagef("account: required with the admin token")
		case in.API != "hashbin" || in.Scopes != nil || cmd.Flags().Changed("rate-limit") || in.AccessKey != "" || in.Secret != "" || in.Buckets != nil:
			return exitcode.Usagef("account: required, together with the admin token, for a key of another API or a key with scopes or a limit")
		default:
			in.API = ""
		}
		if err != nil {
			return err
		}
		if days != 0 {
			in.Days = &days
		}
		if cmd.Flags().Changed("rate-limit") {
			in.Rate = &rate
		}
		if n := utf8.RuneCountInString(in.Secret); n > 0 && n < secretGood {
			_, _ = fmt.Fprintf(cmd.ErrOrStderr(), "ringbin: the secret has %d characters. Anyone who sees a presigned URL can guess a short secret offline: use %d random characters or more\n", n, secretGood)
		}
		var k apiKey
		if err := c.CallOnce(cmd.Context(), http.MethodPost, path, in, &k); client.Unclear(err) {
			return fmt.Errorf("%w. The key may have been created: see \"ringbin key list\"", err)
		} else if err != nil {
			return err
		}
		return printResult(cmd, k, func(w io.Writer) {
			if in.API == meta.APIS3 { // clients need the id as well
				_, _ = fmt.Fprint(w, k.ID, " ")
			}
			_, _ = fmt.Fprintln(w, k.Key)
		})
	}
	return cmd
}
