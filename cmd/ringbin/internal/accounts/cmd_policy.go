package accounts

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"ringbin/api/client"
	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/node/optionfile"
	"ringbin/node/service/accounts"
)

// storedPolicy is the policy of a key or a bucket as the API returns it.
type storedPolicy struct {
	Policy    *string  `json:"policy"`
	Scopes    []string `json:"scopes,omitempty"`
	Inherited string   `json:"parent_policy,omitempty"`
	Expiring  []string `json:"expiring_buckets,omitempty"`
	Warnings  []string `json:"warnings,omitempty"`
}

func (p storedPolicy) printWarnings(cmd *cobra.Command) {
	for _, warning := range p.Warnings {
		cli.Warn(cmd, "%s", warning)
	}
	if len(p.Expiring) > 0 {
		cli.Warn(cmd, "lifecycle rules can still delete what this policy protects in: %s", strings.Join(p.Expiring, ", "))
	}
}

// readPolicyFile returns the text of the file that a flag names. An empty name or file is an error, so that an unset
// variable in a script cannot drop the policy.
func readPolicyFile(flag string, paths []string) (string, error) {
	if len(paths) > 1 {
		return "", exitcode.Usagef("%s: takes one file, so put all statements into it", flag)
	}

	path := strings.Join(paths, "")
	if path == "" || strings.HasPrefix(strings.TrimSpace(path), "{") {
		return "", exitcode.Usagef("%s: expected the name of a file with the policy", flag)
	}
	if path == "-" {
		path = "/dev/stdin"
	}

	text, err := optionfile.Read(strings.TrimPrefix(path, "file://"))
	switch {
	case err != nil:
		return "", exitcode.Usagef("%s: %v", flag, err)
	case !utf8.ValidString(text):
		return "", exitcode.Usagef("%s: %s is not in UTF-8: save it in that encoding", flag, path)
	case strings.TrimSpace(text) == "":
		return "", exitcode.Usagef("%s: %s is empty", flag, path)
	}
	return text, nil
}

// addPolicyFlags adds --set and --remove, and returns the function that carries them out on the key or bucket at `path`.
func addPolicyFlags(cmd *cobra.Command) func(c *client.Client, path string) error {
	f := cmd.Flags()
	file := f.StringArray("set", nil, "replace the policy with the JSON in this `file`")
	remove := f.Bool("remove", false, "remove the policy")
	cli.IgnoreEnvironment(f, "set")
	cli.IgnoreEnvironment(f, "remove")

	return func(c *client.Client, path string) (err error) {
		path += "/policy"

		var p storedPolicy
		var text string
		switch {
		case f.Changed("set") && *remove:
			return exitcode.Usagef("set: cannot be combined with --remove")
		case f.Changed("set"):
			var policy string
			if policy, err = readPolicyFile("set", *file); err != nil {
				return err
			}
			err = c.Call(cmd.Context(), http.MethodPut, path, storedPolicy{Policy: &policy}, &p)
			text = "policy set"
		case *remove:
			err = c.Call(cmd.Context(), http.MethodDelete, path, nil, &p)
			text = "policy removed"
		default:
			err = c.Call(cmd.Context(), http.MethodGet, path, nil, &p)
			text = strings.TrimSpace(cli.StringOr(p.Policy, "no policy"))
		}
		if err != nil {
			return err
		}

		p.printWarnings(cmd)
		if len(p.Scopes) > 0 {
			cli.PrintHint(cmd, "the key is also limited to the scopes %s", strings.Join(p.Scopes, ","))
		}
		if p.Inherited != "" {
			cli.PrintNotice(cmd, "the key is also limited by the policy of its MinIO user: %s", cli.SanitizeForTerminal(p.Inherited))
		}
		return cli.PrintResult(cmd, p, func(w io.Writer) { _, _ = fmt.Fprintln(w, text) })
	}
}

func bucketPolicyCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "policy BUCKET",
		Short: "Show, set or remove a bucket's policy",
		Long:  "Show a bucket's policy, or change it with --set or --remove. This works even if the policy denies everything.",
	}
	setRunOnBucket(cmd, addPolicyFlags(cmd))
	return cmd
}

// keysPath returns the path below which an owner or the operator finds S3 keys.
func keysPath(operator bool) string {
	if operator {
		return "/api/admin"
	}
	return "/api/auth"
}

// setRunAsOwnerOrOperator makes a command use the API key or the admin token. `action` gets the result of [keysPath].
func setRunAsOwnerOrOperator(cmd *cobra.Command, action func(c *client.Client, base string, args []string) error) {
	o := addOwnOrOperatorFlags(cmd, 2, "as-operator")
	asOperator := cmd.Flags().Bool("as-operator", false, "use the admin token, which works for any account; the default if there is no API key")
	cli.IgnoreEnvironment(cmd.Flags(), "as-operator")

	cmd.RunE = func(_ *cobra.Command, args []string) error {
		c, operator, err := ownerOrOperatorClient(o, *asOperator)
		if err != nil {
			return err
		}
		return action(c, keysPath(operator), args)
	}
}

func keyPolicyCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "policy [ACCOUNT] ID",
		Short: "Show, set or remove an S3 key's policy",
		Args:  withOperatorForAccount,
		Long:  "Show the policy of the S3 key with this access key ID, or change it with --set or --remove. The key keeps its secret and its scopes.",
	}
	run := addPolicyFlags(cmd)

	setRunAsOwnerOrOperator(cmd, func(c *client.Client, base string, args []string) error {
		account, id := splitKeyOperands(args)
		var err error
		switch {
		case account != "":
			err = checkKeyOwner(cmd, c, args)
		case base == keysPath(false):
			err = refuseSecretAsID(cmd, c, base+"/credentials", id)
		case accounts.LooksLikeSecret(id): // the operator can list the keys of only one account
			err = fmt.Errorf("%w. If this is the ID, also give the ACCOUNT", errSecretAsID)
		}
		if err != nil {
			return err
		}
		return run(c, base+"/s3keys/"+url.PathEscape(id))
	})
	return cmd
}
