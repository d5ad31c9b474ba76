package files

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"ringbin/api/client"
	"ringbin/cmd/ringbin/internal/cli"
)

// expiringPath lists all uploads that can be extended, by expiry.
const expiringPath = "/api/expiring?include_expired=true"

// listByExpiry prints the uploads that args select, including those that have just expired.
func listByExpiry(cmd *cobra.Command, c *client.Client, args []string) error {
	all, err := listUploads(cmd.Context(), c, args, true, extendableFiles)
	if err != nil {
		return err
	}
	slices.SortStableFunc(all, func(a, b metadata) int { return a.Expires.Compare(b.Expires) })

	return cli.PrintList(cmd, all, "EXPIRES\tSTATE\tSIZE\tCID\tNAME", func(m metadata) []any {
		return []any{m.Expires.Format(time.DateOnly), m.retentionState(), humanize.IBytes(uint64(m.Size)), m.CID, m.Filename}
	})
}

func (m metadata) isExpired() bool { return m.Status == "expired" }

// mayReturn reports whether an upload can be served again after its expiry without an extension.
func (m metadata) mayReturn() bool { return m.RenewalDays > 0 || m.KeptWhileLost }

func (m metadata) retentionState() string {
	switch {
	case m.KeptWhileLost:
		return "lost; kept until a copy returns"
	case m.isExpired() && m.RenewalUnpaid:
		return "expired; renews after a deposit"
	case m.isExpired():
		return "expired; can be extended"
	case m.RenewalUnpaid:
		return "balance too low to renew"
	case m.RenewalDays > 0:
		return fmt.Sprintf("renews for %d days", m.RenewalDays)
	}
	return "no renewal"
}

// fetchSoonestExpiring returns the first page of the list by expiry.
func fetchSoonestExpiring(ctx context.Context, c *client.Client) ([]metadata, error) {
	var page struct {
		Items []metadata `json:"items"`
	}
	err := c.Call(ctx, http.MethodGet, expiringPath, nil, &page)
	return page.Items, err
}

// hintAtExpiredUploads tells a user at a terminal about the uploads that the ordinary list omits.
func hintAtExpiredUploads(cmd *cobra.Command, c *client.Client) {
	if !cli.IsTerminal(cmd.OutOrStdout()) {
		return
	}
	soonest, _ := fetchSoonestExpiring(cmd.Context(), c) // the hint is optional
	if slices.ContainsFunc(soonest, metadata.isExpired) {
		cli.PrintHint(cmd, `some uploads have expired, but can still be extended: see "ringbin ls --by-expiry"`)
	}
}

// fetchOwnUpload returns the account's upload of a CID, also if it has just expired.
func fetchOwnUpload(ctx context.Context, c *client.Client, cid string) (own metadata, err error) {
	err = c.Call(ctx, http.MethodGet, "/api/content/"+cid+"/renewal", nil, &own)
	return own, err
}

// fetchRenewalDays returns the period of an upload's renewal, or 0 if the node knows of no such upload or renewal.
func fetchRenewalDays(ctx context.Context, c *client.Client, cid string) (int, error) {
	own, err := fetchOwnUpload(ctx, c, cid)
	if cli.HasStatus(err, http.StatusNotFound) {
		return 0, nil
	}
	return own.RenewalDays, err
}
