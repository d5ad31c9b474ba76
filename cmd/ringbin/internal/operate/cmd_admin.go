package operate

import (
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"ringbin/cluster"
	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
)

// AdminCommand returns the command "admin".
func AdminCommand() *cobra.Command {
	token := tokenCommand("Print the admin token", (*cluster.Trust).AdminToken)
	token.Long = "Print the token for the admin API and the pages at /admin. It is derived from the cluster secret, so this command does not contact a node."
	return cli.ParentCommand("admin", "Manage operator tokens, abuse reports and takedowns",
		token,
		paymentTokenCommand(),
		adminRemoveCommand(),
		adminReportsCommand(),
	)
}

// tokenCommand returns a command that prints a token. The function `of` derives it from the cluster secret.
func tokenCommand(short string, of func(*cluster.Trust) string) *cobra.Command {
	var o cli.ClientOptions
	var file string
	cmd := &cobra.Command{
		Use: "token", Short: short, Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			o.Cmd = cmd
			if o.Secret+o.SecretFile == "" && !cmd.Flags().Changed("config") {
				if err := o.UsePackagedNode(cli.PackagedConfig); err != nil {
					return err
				}
			}
			if err := o.UseContainerSecret(); err != nil {
				return err
			}
			if o.Secret+o.SecretFile == "" {
				return exitcode.Usagef("cluster-secret-file: required")
			}

			trust, err := o.LoadTrust()
			if err != nil {
				return err
			}
			t := of(trust)

			if file != "" {
				return writeTokenFile(cmd, file, t)
			}
			return cli.PrintResult(cmd, map[string]string{"token": t}, func(w io.Writer) { _, _ = fmt.Fprintln(w, t) })
		},
	}

	cli.AddSecretOption(cmd.Flags(), &o.Secret, "cluster-secret", "cluster-secret-file", "the cluster secret")
	cmd.Flags().StringVar(&o.SecretFile, "cluster-secret-file", "", "file with the cluster secret (required)")
	cmd.Flags().StringVarP(&file, "file", "o", "", "write to this new file, with mode 0600; default or -: standard output")
	cli.IgnoreEnvironment(cmd.Flags(), "file")
	return cmd
}

func writeTokenFile(cmd *cobra.Command, file, token string) error {
	if _, err := os.Lstat(file); err == nil {
		return fmt.Errorf("%s already exists: choose another file, or remove it if it holds an old token", file)
	}
	return cli.WriteServiceSecret(cmd, file, token, false)
}
