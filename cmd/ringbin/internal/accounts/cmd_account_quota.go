package accounts

import (
	"fmt"
	"io"
	"net/http"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/cmd/ringbin/internal/option"
	"ringbin/cmd/ringbin/internal/transfer"
	"ringbin/storage/quantity"
)

func accountQuotaCommand() *cobra.Command {
	var more transfer.Load
	var own int64
	cmd := &cobra.Command{
		Use:   "quota [ACCOUNT]",
		Short: "Show or set an account's quotas, or check whether a migration fits",
		Args:  cobra.MaximumNArgs(1),
		Long: "Show your account's quotas and how much of them is used. With --bytes or --items, exit with status 5 if that much more data " +
			"would not fit. With the admin token, name an ACCOUNT to see its quotas, or add --set to override the default quotas for it.",
	}

	o := addOwnOrOperatorFlags(cmd, 0)
	f := cmd.Flags()
	cmd.ValidArgsFunction = o.RemoteCompletion(o.OperatorClient, false, completeAccountNames)
	option.SizeVar(f, &more.Bytes, "bytes", 0, "size of a migration, to check whether it fits")
	f.Int64Var(&more.Items, "items", 0, "number of objects, pastes and bins in a migration, to check whether they fit")
	option.SizeVar(f, &own, "set", 0, "quota for ACCOUNT that overrides the cluster settings; 0: use the settings again")
	for _, name := range []string{"bytes", "items", "set"} {
		cli.IgnoreEnvironment(f, name)
	}

	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if f.Changed("set") {
			if len(args) == 0 {
				return exitcode.Usagef("set: requires an ACCOUNT, and the admin token")
			}
			warnOfTinyQuota(cmd, own)
			return setQuota(cmd, o, args[0], own)
		}

		limits, err := readLimits(cmd, o, args)
		if err != nil {
			return err
		}
		if err := cli.PrintResult(cmd, limits, func(w io.Writer) { printQuotas(w, limits.Quotas) }); err != nil {
			return err
		}
		return limits.Check(more, transfer.Load{})
	}
	return cmd
}

// readLimits returns the limits of the account in args, or else those of the API key's account.
func readLimits(cmd *cobra.Command, o *cli.ClientOptions, args []string) (limits transfer.Limits, err error) {
	if len(args) == 0 {
		c, err := o.AccountClient()
		if err != nil {
			return limits, err
		}
		return transfer.ReadLimits(cmd.Context(), c)
	}

	c, err := o.OperatorClient()
	if err != nil {
		return limits, err
	}

	var a account
	var settings struct {
		Price int64 `json:"price_cents_per_gib_month"`
	}
	err = c.Call(cmd.Context(), http.MethodGet, accountPath(args[0]), nil, &a)
	if err == nil {
		err = c.Call(cmd.Context(), http.MethodGet, "/api/admin/settings", nil, &settings)
	}
	return transfer.Limits{Account: a.ID, Quotas: a.Quotas, Price: settings.Price}, err
}

func printQuotas(w io.Writer, all []transfer.Quota) {
	if len(all) == 0 {
		_, _ = fmt.Fprintln(w, "the account has no quota")
		return
	}
	cli.PrintTable(w, "QUOTA\tSIZE\tUSED\tITEMS\tUSED", all, func(q transfer.Quota) []any {
		return []any{q.Name(), humanize.IBytes(uint64(q.Bytes)), humanize.IBytes(uint64(q.UsedBytes)), q.Items, q.UsedItems}
	})
}

func setQuota(cmd *cobra.Command, o *cli.ClientOptions, id string, size int64) error {
	c, err := o.OperatorClient()
	if err != nil {
		return err
	}

	in := map[string]int64{"quota_bytes": size}
	return cli.PrintResponse(cmd, c, http.MethodPatch, accountPath(id), in, func(w io.Writer, a account) {
		quota := "as in the settings"
		if size != 0 {
			quota = quantity.FormatSize(size)
		}
		_, _ = fmt.Fprintf(w, "%s quota: %s\n", a.ID, quota)
	})
}
