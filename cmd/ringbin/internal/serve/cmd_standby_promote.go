package serve

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/node/datadir"
	"ringbin/node/standby"
)

func standbyPromoteCommand(newRoot func() *cobra.Command) *cobra.Command {
	cmd := &cobra.Command{
		Use: "promote", Short: "Make a standby the first node of a new cluster",
		Long: `Turn a stopped standby into a single-node cluster with the same keys, balances
and content. Then start it with "ringbin serve" and the same cluster secret.

After "ringbin cluster handover", the promotion fetches the last writes, and
nothing is lost. After a disaster, use --force, and keep the old primary off:
the writes of two clusters cannot be merged. The command asks all nodes of the
primary, and refuses if one of them still serves, or responds but cannot be asked.

Give the node's file as --config, and the command first checks that the node
can start with it. A fault fails the dry run and a planned promotion. With
--force, it is a warning.`,
	}

	c := cli.AddOperatorFlags(cmd)
	cmd.Args = c.WithTypedFlags(cobra.NoArgs)
	delete(cmd.Annotations, cli.AnnotationLogin)
	url := cmd.Flags().Lookup("url")
	url.Usage = "the primary's URLs; default: those that the standby has followed"
	url.DefValue = "[]"
	cmd.Flags().Lookup("cluster-secret-file").Usage = "file with the primary's cluster secret; RINGBIN_CLUSTER_SECRET can hold the secret itself"

	var o standby.PromoteOptions
	addStandbyDirFlag(cmd, &o.Options)
	cmd.Flags().BoolVar(&o.Force, "force", false, "promote without a handover, because the primary is lost; writes that the standby lacks are left behind")
	cmd.Flags().BoolVar(&o.AllowLost, "allow-lost", false, "continue even if some content is missing or damaged")
	cmd.Flags().BoolVar(&o.AllowLostSecret, "allow-lost-secret", false, "continue without the cluster secret; S3 keys and objects encrypted with SSE-S3 are then unusable")
	cmd.Flags().BoolVar(&o.DryRun, "dry-run", false, "only check that a promotion would work; also while the standby runs")

	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		o.Logger = cli.OfflineLogger(cmd)
		if err := connectToPrimary(c, &o); err != nil {
			return err
		}

		config := servingConfig(cmd, newRoot)
		hasOtherSite := config.file["other-site"] != nil
		warnings, err := checkServingConfig(config, o)
		if err != nil {
			return err
		}

		p, err := standby.Promote(cmd.Context(), o)
		if err != nil {
			return err
		}
		p.Warnings = append(p.Warnings, warnings...)
		return cli.PrintResult(cmd, p, func(w io.Writer) { printPromotion(w, p, hasOtherSite) })
	}
	return cmd
}

// connectToPrimary sets the secret and the source of a promotion. A URL from a file is ignored, because it may be this machine's.
func connectToPrimary(c *cli.ClientOptions, o *standby.PromoteOptions) error {
	link := datadir.PeekIdentity(o.DataDir).Standby.Link
	if !c.OnCommandLine["url"] {
		c.URLs = link.URLs
	}
	if !c.OnCommandLine["ca-file"] {
		c.CAFile = link.CAFile
	}

	token, err := cli.SecretOrFile(c.AdminToken, "admin-token-file", c.AdminTokenFile)
	if err != nil {
		return err
	}

	if c.Secret+c.SecretFile == "" { // a token hides the configured secret, but does not replace it here
		if c.Secret, c.SecretFile, err = configuredSecret(c.Cmd); err != nil {
			return err
		}
	}
	if c.Secret+c.SecretFile != "" {
		if o.Trust, err = c.LoadTrust(); err != nil {
			return err
		}
		if token == "" {
			token = o.Trust.BackupToken()
		}
	}

	o.Primary, err = connectToEach(c, token) // even without a token, a running node shows itself
	return err
}

func printPromotion(w io.Writer, p standby.Promotion, hasOtherSite bool) {
	line := func(format string, args ...any) { _, _ = fmt.Fprintf(w, format+"\n", args...) }

	line("from      cluster %s at index %d", p.From, p.Index)
	if p.Planned {
		line("has       every write that the primary has acknowledged")
	} else {
		line("has       the writes before %s", p.Reaches.Format(time.RFC3339))
	}
	if p.LostSecret {
		line("warning   S3 keys and objects encrypted with SSE-S3 are unusable without the primary's cluster secret")
	} else {
		line("secret    is the primary's")
	}
	if p.Checked > 0 {
		line("content   %d blobs, of which %d are missing", p.Checked, p.Lost)
	}
	for _, text := range p.Warnings {
		line("warning   %s", cli.SanitizeForTerminal(text))
	}

	if !p.Done {
		line("dry run   a promotion would succeed once the primary is handed over or off")
		return
	}

	if len(p.Drives) > 0 {
		line("drives    start the node with --drive %s", strings.Join(p.Drives, ","))
	}
	if p.DigestPaused {
		line(`mail      the expiry digest is paused until you run "ringbin s3 target resume"`)
	}
	if len(p.PausedWebhooks) > 0 {
		line(`events    are paused for %s until you run "ringbin s3 target resume"`, strings.Join(p.PausedWebhooks, ", "))
	}

	if p.Planned && hasOtherSite {
		line("promoted  node %s is the first of cluster %s: start it, and send the clients here", p.Node, p.Cluster)
		return
	}
	line("promoted  node %s is the first of cluster %s: start it, and keep the old primary off", p.Node, p.Cluster)
}
