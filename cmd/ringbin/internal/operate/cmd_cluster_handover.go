package operate

import (
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/spf13/cobra"

	"ringbin/api/client"
	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/node/service/operations"
)

func clusterHandoverCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "handover", Short: "Stop serving clients, so that a standby can take over without a loss", Args: cobra.NoArgs,
		Long: `Begin a planned switch to a standby. From then on, the cluster refuses all
requests of clients with status 503, also after a restart. Next, run "ringbin
standby promote" at the standby. Until then, --cancel resumes service.`,
	}

	o := cli.AddOperatorFlags(cmd)
	f := cmd.Flags()
	var body struct {
		To    string `json:"to,omitempty"`
		Force bool   `json:"force"`
	}
	f.StringVar(&body.To, "to", "", "name of the standby, as \"ringbin cluster status\" shows it")
	cancel := f.Bool("cancel", false, "serve clients again")
	f.BoolVar(&body.Force, "force", false, "hand over to a standby that is behind, while clients wait; with --cancel: although it was promoted, which leaves its writes behind")
	for _, name := range []string{"to", "cancel"} {
		cli.IgnoreEnvironment(f, name)
	}

	o.SetRunWithClient(o.OperatorClient, func(cmd *cobra.Command, c *client.Client, _ []string) error {
		if *cancel == (body.To != "") {
			return exitcode.Usagef("give either --to with the name of a standby, or --cancel")
		}

		if *cancel {
			return cli.PrintResponse(cmd, c, http.MethodPost, "/api/admin/cluster/handover/cancel", body, func(w io.Writer, _ map[string]bool) {
				_, _ = fmt.Fprintln(w, "the cluster serves clients")
			})
		}
		return cli.PrintResponse(cmd, c, http.MethodPost, "/api/admin/cluster/handover", body, printHandover)
	})
	return cmd
}

func printHandover(w io.Writer, h operations.HandoverStatus) {
	next := `stop that standby, and run "ringbin standby promote" there`
	if h.Successor != "" {
		next = "it is now cluster " + h.Successor
	}
	_, _ = fmt.Fprintln(w, cli.SanitizeForTerminal(fmt.Sprintf("handed over to %s at %s: %s", h.To, h.Since.Format(time.RFC3339), next)))
}
