package operate

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"ringbin/cluster"
	"ringbin/cmd/ringbin/internal/cli"
)

// aboutFileOwner is the last paragraph in the help of commands that call cli.WriteServiceSecret.
const aboutFileOwner = `

If root writes the file beside the node's configuration, the node's user owns it.`

// SecretCommand returns the command "secret".
func SecretCommand() *cobra.Command {
	var file string
	var force bool
	cmd := &cobra.Command{
		Use: "secret", Short: "Generate a cluster secret", Args: cobra.NoArgs,
		Long: `Generate a secret for a new cluster. The secret is printed to standard output,
or written with -o to a file that only its owner can read.

All nodes of a cluster need the same secret. Keep it safe, because anyone who
has it controls the cluster. With s3.encryption, it is also the key to the
encrypted objects.` + aboutFileOwner,
	}

	cmd.Flags().StringVarP(&file, "file", "o", "", "write to this new file, with mode 0600; default or -: standard output")
	cmd.Flags().BoolVar(&force, "force", false, "replace the file if it exists")
	cmd.AddCommand(secretRecoverCommand())

	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		s := cluster.NewSecret()
		if file != "" {
			return cli.WriteServiceSecret(cmd, file, s, force)
		}
		return cli.PrintResult(cmd, map[string]string{"secret": s}, func(w io.Writer) { _, _ = fmt.Fprintln(w, s) })
	}
	return cmd
}
