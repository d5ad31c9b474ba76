package accounts

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringbin/api/client"
	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/node/service/accounts"
)

// KeyCommand returns the command "key".
func KeyCommand() *cobra.Command {
	return cli.ParentCommand("key", "Create, list and revoke API keys",
		keyCreateCommand(),
		keyImportCommand(),
		keyListCommand(),
		keyGrantCommand(),
		keyPolicyCommand(),
		keyRevokeCommand(),
		keyRotateCommand(),
	)
}

// credential is a key, token or login as the API returns it.
type credential struct {
	ID          string     `json:"id"`
	Kind        string     `json:"kind"`
	Name        string     `json:"name"`
	Scopes      []string   `json:"scopes"`
	Buckets     []string   `json:"buckets,omitempty"` // the buckets or prefixes that an S3 key is limited to
	HasPolicy   bool       `json:"has_policy,omitempty"`
	Imported    bool       `json:"imported,omitempty"`
	TokenID     *int64     `json:"token_id"`
	Created     time.Time  `json:"created"`
	Expires     *time.Time `json:"expires"`      // nil: never
	LastUsed    *string    `json:"last_used"`    // a day; nil: never
	CreatedWith *string    `json:"created_with"` // id of a key; nil: none, or not known
	Collection  string     `json:"collection,omitempty"`
}

// kindCell returns the key's kind for a table, followed by the collection that it is restricted to.
func (c credential) kindCell() string {
	if c.Collection == "" {
		return c.Kind
	}
	return c.Kind + ":" + cli.EscapeCell(c.Collection)
}

// addKeyAndTokenFlags adds the options for both an API key and the operator's token. A command uses the
// token when the user names an account.
func addKeyAndTokenFlags(cmd *cobra.Command) *cli.ClientOptions {
	o := cli.AddOperatorFlags(cmd)
	o.AddKeyFlags()
	return o
}

// addOwnOrOperatorFlags is addKeyAndTokenFlags for a command with these annotations.
func addOwnOrOperatorFlags(cmd *cobra.Command, ownOperands int, operatorFlags ...string) *cli.ClientOptions {
	o := addKeyAndTokenFlags(cmd)
	cmd.Annotations[cli.AnnotationOwnOperands] = strconv.Itoa(ownOperands)
	cmd.Annotations[cli.AnnotationOperatorFlags] = strings.Join(operatorFlags, " ")
	return o
}

// credentialsEndpoint returns a client and the path of an account's credentials. If account is
// empty, the path is for the account of the API key.
func credentialsEndpoint(o *cli.ClientOptions, account string) (c *client.Client, path string, err error) {
	if account == "" {
		c, err = o.AccountClient()
		return c, "/api/auth/credentials", err
	}
	c, err = o.OperatorClient()
	return c, "/api/admin/accounts/" + url.PathEscape(account) + "/credentials", err
}

// withOperatorForAccount checks the operands [ACCOUNT] ID of a command with --as-operator, which an ACCOUNT implies.
func withOperatorForAccount(cmd *cobra.Command, args []string) error {
	if len(args) != 2 {
		return cobra.RangeArgs(1, 2)(cmd, args)
	}
	if cmd.Flags().Changed("as-operator") && !cli.IsFlagTrue(cmd, "as-operator") {
		return errors.New("as-operator: cannot be false with an ACCOUNT, which requires the admin token")
	}
	return cmd.Flags().Set("as-operator", "true")
}

// checkKeyOwner returns an error if the operands [ACCOUNT] ID name an account that does not have the key.
func checkKeyOwner(cmd *cobra.Command, c *client.Client, args []string) error {
	if len(args) < 2 {
		return nil
	}

	owner, id := args[0], args[1]
	isListed, err := isKeyListed(cmd, c, accountPath(owner)+"/credentials", id)
	switch {
	case err != nil || isListed:
		return err
	case accounts.LooksLikeSecret(id):
		return errSecretAsID
	}
	return exitcode.Attach(exitcode.NotFound, fmt.Errorf(`%s has no key %q: "ringbin key list %[1]s" shows its keys`, owner, id))
}

func isKeyListed(cmd *cobra.Command, c *client.Client, listPath, id string) (bool, error) {
	keys, err := cli.FetchAllPages[credential](cmd.Context(), c, listPath, "credentials")
	return slices.ContainsFunc(keys, func(k credential) bool { return k.ID == id }), err
}

func keyListCommand() *cobra.Command {
	var all bool
	cmd := &cobra.Command{
		Use:   "list [ACCOUNT]",
		Short: "List the account's keys",
		Args:  cobra.MaximumNArgs(1),
		Long: `List your keys for all APIs with their kinds. The ID of an S3 key is its access key ID.
--all also lists browser sessions. When the output is piped or JSON, the command lists
only full-access (HashBin) keys unless you pass --all.

The operator passes an ACCOUNT, by ID or email address, to list its keys and sessions.`,
	}

	o := addOwnOrOperatorFlags(cmd, 0)
	cmd.ValidArgsFunction = o.RemoteCompletion(o.OperatorClient, false, completeAccountNames)
	cmd.Flags().BoolVar(&all, "all", false, "list the keys and tokens of all APIs, and open sessions")

	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		c, path, err := credentialsEndpoint(o, strings.Join(args, ""))
		if err != nil {
			return err
		}

		keysOnly := !all && len(args) == 0
		isForScript := cli.WantsJSON(cmd) || !cli.IsTerminal(cmd.OutOrStdout())
		if keysOnly && isForScript { // scripts parse this list
			cli.PrintHint(cmd, "listing only full-access keys; --all includes S3 access key IDs and all other kinds")
			return listHashBinKeys(cmd, c)
		}

		found, err := cli.FetchAllPages[credential](cmd.Context(), c, path, "credentials")
		if err != nil {
			return err
		}
		if keysOnly {
			found = slices.DeleteFunc(found, func(f credential) bool { return f.Kind == string(accounts.KindLogin) })
		}

		return cli.PrintList(cmd, found, "ID\tKIND\tNAME\tEXPIRES\tLAST USED\tCREATED WITH", func(f credential) []any {
			return []any{f.ID, f.kindCell(), cli.EscapeCell(f.Name), dateOrNever(f.Expires), cli.StringOr(f.LastUsed, "never"), cli.StringOr(f.CreatedWith, "-")}
		})
	}
	return cmd
}

func listHashBinKeys(cmd *cobra.Command, c *client.Client) error {
	var r struct {
		Keys []apiKey `json:"keys"`
	}
	if err := c.Call(cmd.Context(), http.MethodGet, "/api/auth/apikeys", nil, &r); err != nil {
		return err
	}

	return cli.PrintList(cmd, r.Keys, "ID\tNAME\tEXPIRES\tLAST USED", func(k apiKey) []any {
		used := "never"
		if k.LastUsed != nil {
			used = k.LastUsed.Format(time.RFC3339)
		}
		return []any{k.ID, cli.EscapeCell(k.Name), dateOrNever(k.Expires), used}
	})
}

func dateOrNever(t *time.Time) string {
	if t == nil {
		return "never"
	}
	return t.Format(time.DateOnly)
}

// splitKeyOperands reads the operands "[ACCOUNT] ID".
func splitKeyOperands(args []string) (account, id string) {
	if len(args) > 1 {
		return args[0], args[1]
	}
	return "", args[0]
}

var errSecretAsID = exitcode.Usagef(`nothing was changed, because the operand is a key's secret. Give its ID, which "ringbin key list --all" shows`)

// refuseSecretAsID keeps a secret out of URLs. An access key ID that its user has chosen can look like a secret, so it
// passes if the list of credentials has it.
func refuseSecretAsID(cmd *cobra.Command, c *client.Client, listPath, id string) error {
	if !accounts.LooksLikeSecret(id) {
		return nil
	}

	isListed, err := isKeyListed(cmd, c, listPath, id)
	if err != nil || isListed {
		return err
	}
	return errSecretAsID
}

func keyGrantCommand() *cobra.Command {
	var scopes []string
	cmd := &cobra.Command{
		Use:   "grant [ACCOUNT] ID",
		Short: "Allow an S3 key to lock or publish objects",
		Args:  cobra.RangeArgs(1, 2),
		Long: "Add the lock or publish scope to an S3 key that has scopes. The secret does not change, so clients do not need to be reconfigured. " +
			"To remove a scope, revoke the key. With the admin token, also specify the ACCOUNT by ID or email address.",
	}

	o := addOwnOrOperatorFlags(cmd, 1)
	cmd.Flags().StringSliceVar(&scopes, "scopes", nil, "scopes to add: lock, publish or both")

	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if len(scopes) == 0 {
			return exitcode.Usagef("scopes: required; pass lock, publish or both")
		}

		account, id := splitKeyOperands(args)
		c, path, err := credentialsEndpoint(o, account)
		if err != nil {
			return err
		}
		if err := refuseSecretAsID(cmd, c, path, id); err != nil {
			return err
		}
		path += "/" + url.PathEscape(id) + "/scopes"

		in := map[string][]string{"scopes": scopes}
		return cli.PrintResponse(cmd, c, http.MethodPost, path, in, func(w io.Writer, k credential) {
			_, _ = fmt.Fprintln(w, k.ID, "has the scopes", strings.Join(k.Scopes, ","))
		})
	}
	return cmd
}

// revocation is the API's response to revoking a key.
type revocation struct {
	ID      string `json:"id"`
	Revoked bool   `json:"revoked"`
	Created []struct {
		ID        string `json:"id"`
		AccountID string `json:"account_id"`
		Kind      string `json:"kind"`
		Name      string `json:"name"`
		Revoked   bool   `json:"revoked"`
	} `json:"created_keys"`
	More bool `json:"more_created_keys"`

	ServiceAccounts []string `json:"revoked_service_accounts,omitempty"`
	Review          []struct {
		Name     string   `json:"name"`
		Settings []string `json:"settings"`
	} `json:"buckets_to_review,omitempty"`
	KeysToReview []string `json:"keys_to_review,omitempty"`
}

// adviseReview names the settings that the key could have changed, and that its revocation leaves in effect.
func (r revocation) adviseReview(cmd *cobra.Command) {
	if len(r.KeysToReview) > 0 {
		cli.PrintNotice(cmd, `the key could change the policies of other keys. If it was leaked, run "ringbin key policy ID" for: %s`, strings.Join(r.KeysToReview, ", "))
	}
	if len(r.Review) == 0 {
		return
	}

	var buckets []string
	for _, b := range r.Review {
		buckets = append(buckets, b.Name+" ("+strings.Join(b.Settings, ", ")+")")
	}
	cli.PrintNotice(cmd, "members, policies and rules that the key may have set stay in effect in: %s", strings.Join(buckets, ", "))
	cli.PrintNotice(cmd, `if it was leaked, review them with "ringbin bucket show BUCKET", "ringbin bucket share BUCKET" and "ringbin bucket policy BUCKET". `+
		"The audit log also shows the single objects that it made public")
}

func keyRevokeCommand() *cobra.Command {
	var withCreated bool
	cmd := &cobra.Command{
		Use:   "revoke [ACCOUNT] ID",
		Short: "Revoke a key of the account",
		Args:  cobra.RangeArgs(1, 2),
		Long: "Revoke a key, token or session. The command lists the keys that were created with it, which stay valid unless " +
			"you pass --with-created. The service accounts of an imported MinIO user are always revoked with it; \"ringbin key rotate\" replaces only a leaked secret. " +
			"With the admin token, also specify the ACCOUNT by ID or email address.",
	}

	o := addOwnOrOperatorFlags(cmd, 1)
	cmd.Flags().BoolVar(&withCreated, "with-created", false, "also revoke the keys and tokens that were created with it")

	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		account, id := splitKeyOperands(args)
		c, path, err := credentialsEndpoint(o, account)
		if err != nil && account == "" {
			return fmt.Errorf(`%w. The operator runs "ringbin key revoke ACCOUNT ID"`, err)
		}
		if err != nil {
			return err
		}
		if err := refuseSecretAsID(cmd, c, path, id); err != nil {
			return err
		}

		query := ""
		if withCreated {
			query = "?with_created=true"
		}
		var r revocation
		err = c.Call(cmd.Context(), http.MethodDelete, path+"/"+url.PathEscape(id)+query, nil, &r)
		if err != nil {
			return err
		}

		err = cli.PrintResult(cmd, r, r.print)
		if len(r.ServiceAccounts) > 0 {
			cli.PrintNotice(cmd, "also revoked the service accounts of %s: %s", r.ID, strings.Join(r.ServiceAccounts, ", "))
		}
		r.adviseReview(cmd)
		return err
	}
	return cmd
}

func (r revocation) print(w io.Writer) {
	_, _ = fmt.Fprintln(w, "revoked", r.ID)

	left := r.More
	for _, k := range r.Created {
		state := "revoked, too"
		if !k.Revoked {
			state = "still works"
			left = true
		}
		_, _ = fmt.Fprintf(w, "%s (%s %q of %s), created with it: %s\n", k.ID, k.Kind, k.Name, k.AccountID, state)
	}

	if left {
		_, _ = fmt.Fprintln(w, "--with-created revokes what was created with it, too")
	}
}
