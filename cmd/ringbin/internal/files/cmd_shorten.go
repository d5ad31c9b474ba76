package files

import (
	"github.com/spf13/cobra"

	"ringbin/api/client"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/cmd/ringbin/internal/oldnodes"
)

// ShortenCommand returns the command "shorten".
func ShortenCommand() *cobra.Command {
	var in struct {
		URL     string `json:"url"`
		Title   string `json:"title,omitempty"`
		ID      string `json:"ending,omitempty"`
		Expires string `json:"expires_in,omitempty"`
	}
	cmd := &cobra.Command{
		Use:   "shorten URL",
		Short: "Create a short link and print it",
		Long: `Create a short link that redirects to URL, and print it. This requires a full-access
key or a Paste69 key. Anyone can follow the link, and "ringbin rm LINK" deletes it.`,
	}

	o := cli.AddClientFlags(cmd)
	o.AddPasteKeyFlags()
	cmd.Args = o.WithTypedFlags(cobra.ExactArgs(1))

	f := cmd.Flags()
	f.StringVar(&in.ID, "id", "", "last part of the short link; default: random")
	f.StringVar(&in.Title, "title", "", "title to show in the dashboard")
	addExpiresFlag(f, &in.Expires, "lifetime, such as 1h or 7d; default: never")
	for _, option := range []string{"id", "title", "expires"} {
		cli.IgnoreEnvironment(f, option)
	}

	o.SetRunWithClient(o.PasteClient, func(cmd *cobra.Command, c *client.Client, args []string) error {
		in.URL = args[0]
		if in.ID != "" {
			if err := oldnodes.Check(cmd.Context(), c); err != nil {
				return err
			}
		}

		link, err := createFromJSON(cmd.Context(), c, "link", "/u", in)
		if err != nil {
			return explainPasteError(err, c)
		}
		return link.print(cmd)
	})
	return cmd
}
