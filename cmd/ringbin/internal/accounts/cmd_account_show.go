package accounts

import (
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"ringbin/api/client"
	"ringbin/cmd/ringbin/internal/cli"
)

// accountDetails is an account with its contents, as the API returns it.
type accountDetails struct {
	account

	GraceSeconds int64 `json:"deletion_grace_seconds"`
	Contents     struct {
		Buckets     int64 `json:"buckets"`
		Objects     int64 `json:"objects"`
		OldVersions int64 `json:"old_versions"`
		Locked      locks `json:"locked"`
		Files       int64 `json:"files"`
		Pastes      int64 `json:"pastes"`
		Links       int64 `json:"links"`
		PasteWizard int64 `json:"pastewizard_pastes"`
		Bins        int64 `json:"bins"`
		Collections int64 `json:"collections"`
		Schemas     int64 `json:"schemas"`
		Keys        int64 `json:"keys"`

		Shared []string `json:"shared_buckets,omitempty"`
	} `json:"contents"`
}

// contentFields returns the account's size, and the number of each kind of item that it has.
func (a accountDetails) contentFields() [][2]string {
	n := a.Contents
	kinds := []struct {
		name  string
		count int64
	}{
		{"buckets", n.Buckets},
		{"objects", n.Objects},
		{"old versions", n.OldVersions},
		{"HashBin files", n.Files},
		{"pastes", n.Pastes + n.PasteWizard},
		{"short links", n.Links},
		{"JSON bins", n.Bins},
		{"collections", n.Collections},
		{"schemas", n.Schemas},
		{"keys", n.Keys},
	}

	fields := [][2]string{{"stored data", cli.FormatBytes(a.UsedBytes)}}
	for _, kind := range kinds {
		if kind.count > 0 {
			fields = append(fields, [2]string{kind.name, humanize.Comma(kind.count)})
		}
	}
	return fields
}

// describeQuotas names each quota in effect, and where it comes from.
func (a account) describeQuotas() string {
	if len(a.Quotas) == 0 {
		return "none"
	}

	texts := make([]string, len(a.Quotas))
	for i, q := range a.Quotas {
		texts[i] = fmt.Sprintf("%s (%s)", cli.FormatBytes(q.Bytes), q.Name())
	}
	return strings.Join(texts, ", ")
}

func accountShowCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "show ACCOUNT",
		Short: "Show an account's usage, quotas and contents",
		Args:  cobra.ExactArgs(1),
		Long: "Show an account with its balance, the quotas in effect, and the number of buckets, objects and other items. " +
			"\"ringbin bucket list --account ACCOUNT\" lists its buckets, and \"ringbin key list ACCOUNT\" lists its keys.",
	}

	o := cli.AddOperatorFlags(cmd)
	cmd.ValidArgsFunction = o.RemoteCompletion(o.OperatorClient, false, completeAccountNames)

	o.SetRunWithClient(o.OperatorClient, func(cmd *cobra.Command, c *client.Client, args []string) error {
		return cli.PrintResponse(cmd, c, http.MethodGet, accountPath(args[0]), nil, func(w io.Writer, a accountDetails) {
			state := a.state()
			if a.Deletion != nil {
				state = a.Deletion.String()
			}

			fields := append([][2]string{
				{"id", a.ID},
				{"email", a.Email},
				{"name", a.Name},
				{"role", a.Role},
				{"state", state},
				{"created", cli.FormatMoment(a.Created)},
				{"balance", cli.FormatDollars(a.BalanceCents)},
				{"quota", a.describeQuotas()},
			}, a.contentFields()...)
			if a.UnverifiedEmail != "" {
				fields = append(fields, [2]string{"unverified", a.UnverifiedEmail + " (no login link opens this account)"})
			}
			if l := a.Contents.Locked; l.Versions > 0 {
				fields = append(fields, [2]string{"locked versions", l.String()})
			}
			if shared := a.Contents.Shared; len(shared) > 0 {
				fields = append(fields, [2]string{"shared buckets", strings.Join(shared, ", ")})
			}

			cli.PrintFields(w, fields)
		})
	})
	return cmd
}
