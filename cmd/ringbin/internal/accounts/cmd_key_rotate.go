package accounts

import (
	"crypto/rand"
	"fmt"
	"io"
	"net/http"
	"net/url"

	"github.com/spf13/cobra"

	"ringbin/api/client"
	"ringbin/cmd/ringbin/internal/cli"
)

func keyRotateCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "rotate ACCOUNT ID",
		Short: "Give a key from MinIO a new secret",
		Args:  cobra.ExactArgs(2),
		Long: "Give an imported S3 key a new random secret, and print its access key ID and that secret. The key keeps its rights and its service accounts. " +
			"The old secret stops working immediately, together with its temporary credentials and presigned URLs, and no import brings it back.\n\n" +
			"This requires the admin token. To replace any other key, create a new one and revoke the old one.",
	}
	setRunAsOperator(cmd, rotateKey)
	return cmd
}

func rotateKey(cmd *cobra.Command, c *client.Client, args []string) error {
	account, id := args[0], args[1]
	if err := checkKeyOwner(cmd, c, args); err != nil {
		return err
	}

	secret := rand.Text()
	path := accountPath(account) + "/imported-keys/" + url.PathEscape(id) + "/secret"
	err := c.Call(cmd.Context(), http.MethodPost, path, map[string]string{"secret": secret}, nil)
	switch {
	case client.Unclear(err):
		return fmt.Errorf("%w. The secret may have changed: run the command again", err)
	case err != nil:
		return err
	}

	key := map[string]string{"id": id, "key": secret}
	if err := cli.PrintResult(cmd, key, func(w io.Writer) { _, _ = fmt.Fprintln(w, id, secret) }); err != nil {
		return err
	}

	cli.PrintHint(cmd, "the access key ID is %s, followed by the new secret key, which is shown only once", id)
	cli.PrintNotice(cmd, "members, policies and rules that were set with the old secret stay in effect. If it was leaked, find them in the audit log")
	return nil
}
