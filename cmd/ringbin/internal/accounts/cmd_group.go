package accounts

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringbin/api/client"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/node/service/objects"
)

// accountGroup is a group as the API returns it. Lists have only the first two fields.
type accountGroup struct {
	Name     string       `json:"name"`
	Role     *string      `json:"role"`
	Accounts []membership `json:"accounts,omitempty"`
	Buckets  []string     `json:"buckets,omitempty"`
}

// membership is an account in a group, or a group of an account.
type membership struct {
	Name  string     `json:"name"`
	Until *time.Time `json:"until"`
}

func (m membership) String() string {
	if m.Until == nil {
		return m.Name
	}
	return fmt.Sprintf("%s (until %s without a new login)", m.Name, m.Until.Format(time.DateOnly))
}

func printGroup(w io.Writer, g accountGroup) {
	fields := [][2]string{
		{"name", g.Name},
		{"role", cli.StringOr(g.Role, "")},
		{"buckets", strings.Join(g.Buckets, ", ")},
	}
	for _, m := range g.Accounts {
		fields = append(fields, [2]string{"account", m.String()})
	}
	cli.PrintFields(w, fields)
}

const groupsPath = "/api/admin/groups"

func groupPath(name string) string {
	return groupsPath + "/" + url.PathEscape(strings.TrimPrefix(name, objects.GroupPrefix))
}

// GroupCommand returns the command "group".
func GroupCommand() *cobra.Command {
	list := &cobra.Command{Use: "list", Short: "List the groups", Args: cobra.NoArgs}
	setRunAsOperator(list, func(cmd *cobra.Command, c *client.Client, _ []string) error {
		var all struct{ Groups []accountGroup }
		if err := c.Call(cmd.Context(), http.MethodGet, groupsPath, nil, &all); err != nil {
			return err
		}
		return cli.PrintList(cmd, all.Groups, "NAME\tROLE", func(g accountGroup) []any {
			return []any{g.Name, cli.StringOr(g.Role, "")}
		})
	})

	show := &cobra.Command{Use: "show GROUP", Short: "Show a group's accounts and buckets", Args: cobra.ExactArgs(1)}
	setRunAsOperator(show, func(cmd *cobra.Command, c *client.Client, args []string) error {
		return cli.PrintResponse(cmd, c, http.MethodGet, groupPath(args[0]), nil, printGroup)
	})

	cmd := cli.ParentCommand("group", "Manage groups of accounts",
		groupCreateCommand(),
		list,
		show,
		groupChangeCommand("add", "Add accounts to a group"),
		groupChangeCommand("remove", "Remove accounts from a group"),
		groupDeleteCommand(),
	)
	cmd.Long = `Manage groups of accounts. Owners share a bucket with one by "ringbin bucket share BUCKET --read group:NAME".`
	return cmd
}

func setRunAsOperator(cmd *cobra.Command, action func(cmd *cobra.Command, c *client.Client, args []string) error) {
	o := cli.AddOperatorFlags(cmd)
	o.SetRunWithClient(o.OperatorClient, action)
}

func groupCreateCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "create GROUP",
		Short: "Create a group",
		Args:  cobra.ExactArgs(1),
		Long: "Create an empty group. With --role, people join it at their next single sign-on with that role. " +
			"They leave it when they log in without the role, or after 30 days without a login.",
	}

	role := cmd.Flags().String("role", "", "follow this role of the OpenID Connect provider")
	cli.IgnoreEnvironment(cmd.Flags(), "role")

	setRunAsOperator(cmd, func(cmd *cobra.Command, c *client.Client, args []string) error {
		in := accountGroup{Name: args[0], Role: role}
		return cli.PrintResponse(cmd, c, http.MethodPost, groupsPath, in, func(w io.Writer, g accountGroup) {
			_, _ = fmt.Fprintln(w, "created", objects.GroupPrefix+g.Name)
		})
	})
	return cmd
}

func groupChangeCommand(verb, short string) *cobra.Command {
	cmd := &cobra.Command{Use: verb + " GROUP ACCOUNT...", Short: short, Args: cobra.MinimumNArgs(2)}
	setRunAsOperator(cmd, func(cmd *cobra.Command, c *client.Client, args []string) error {
		in := map[string][]string{verb: args[1:]}
		return cli.PrintResponse(cmd, c, http.MethodPatch, groupPath(args[0]), in, func(w io.Writer, g accountGroup) {
			printGroup(w, g)
			if g.Role != nil {
				cli.Warn(cmd, "the next login adds them again, unless you remove the role at the identity provider")
			}
		})
	})
	return cmd
}

func groupDeleteCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "delete GROUP",
		Short: "Delete a group",
		Args:  cobra.ExactArgs(1),
		Long:  "Delete a group, and remove it from the members of its buckets. A later group of the same name has no access to them.",
	}
	yes := cli.AddYesFlag(cmd)

	setRunAsOperator(cmd, func(cmd *cobra.Command, c *client.Client, args []string) error {
		var g accountGroup
		if err := c.Call(cmd.Context(), http.MethodGet, groupPath(args[0]), nil, &g); err != nil {
			return err
		}

		if len(g.Accounts)+len(g.Buckets) > 0 {
			printGroup(cmd.ErrOrStderr(), g)
			if err := cli.Confirm(cmd, *yes, "Delete this group and its access?", "nothing was deleted"); err != nil {
				return err
			}
		}

		return cli.PrintResponse(cmd, c, http.MethodDelete, groupPath(g.Name), nil, func(w io.Writer, _ map[string]bool) {
			_, _ = fmt.Fprintln(w, "deleted", objects.GroupPrefix+g.Name)
		})
	})
	return cmd
}
