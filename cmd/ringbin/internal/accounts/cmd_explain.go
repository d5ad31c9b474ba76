package accounts

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"

	"github.com/spf13/cobra"

	"ringbin/api/client"
	"ringbin/cmd/ringbin/internal/cli"
)

// explanation is a decision about access as the API returns it.
type explanation struct {
	Allowed bool `json:"allowed"`
	Reasons []struct {
		Layer     string          `json:"layer"`
		Text      string          `json:"text"`
		Number    int             `json:"statement_number,omitempty"`
		Statement json.RawMessage `json:"statement,omitempty"`
	} `json:"reasons"`
}

// ExplainCommand returns the command "explain".
func ExplainCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "explain ACTION [BUCKET[/KEY]]",
		Short: "Show why an S3 request is allowed or refused",
		Args:  cobra.RangeArgs(1, 2),
		Long: "Decide an S3 request without sending it, and show the deciding statement if you may read its policy. " +
			"ACTION is named as in policies, such as GetObject, PutObject or ListBucket. For a listing, KEY is the prefix. " +
			"The exit status is 0 whether or not the request is allowed.",
	}

	f := cmd.Flags()
	f.String("access-key", "", "access key `ID` of the S3 key that sends the request; default: an anonymous client")
	f.String("from", "", "IP `address` of the client; default: unknown, which satisfies every Deny by address and no Allow")
	f.Bool("tls", true, "whether the client uses TLS")
	f.String("referrer", "", "`URL` in the Referer header")
	f.String("delimiter", "", "delimiter of a listing")
	names := []string{"access-key", "from", "tls", "referrer", "delimiter"}
	for _, name := range names {
		cli.IgnoreEnvironment(f, name)
	}

	setRunAsOwnerOrOperator(cmd, func(c *client.Client, base string, args []string) error {
		resource := strings.TrimPrefix(strings.Join(args[1:], ""), "s3://")
		query := url.Values{"action": {args[0]}, "resource": {resource}}
		for _, name := range names {
			query.Set(strings.ReplaceAll(name, "-", "_"), f.Lookup(name).Value.String())
		}

		return cli.PrintResponse(cmd, c, http.MethodGet, base+"/explain?"+query.Encode(), nil, func(w io.Writer, e explanation) {
			verdict := "refused"
			if e.Allowed {
				verdict = "allowed"
			}
			_, _ = fmt.Fprintln(w, verdict, "for", cmp.Or(query.Get("access_key"), "an anonymous client"))

			for _, r := range e.Reasons {
				_, _ = fmt.Fprintln(w, r.Text)
				if r.Number > 0 {
					_, _ = fmt.Fprintf(w, "  statement %d: %s\n", r.Number, r.Statement)
				}
			}
		})
	})
	return cmd
}
