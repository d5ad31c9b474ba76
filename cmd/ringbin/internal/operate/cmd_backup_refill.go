package operate

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"ringbin/api/client"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/node/backup"
	"ringbin/node/datadir"
	"ringbin/node/service/operations"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

func backupRefillCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "refill DIR", Short: "Copy lost content from a standby or a backup into the running cluster",
		Long: `Copy lost content from a standby or a backup into the running cluster.

The command searches all backups in DIR for the content that "ringbin cluster
lost" reports. Each blob is verified against its CID. Metadata, newer writes,
balances and quotas are not affected.

If you have a standby, run the command on its machine first, with its data
directory as DIR. The standby may keep running, and --url and --ca-file default
to those of its primary.

Any content that could not be recovered is listed with the reason. The exit
status is 0 only if everything was recovered. It is safe to run the command
again, for example after an interruption or with a different DIR.` + aboutLocations,
	}

	o := cli.AddOperatorFlags(cmd)
	var access backup.Access
	cli.AddBackupAccessFlags(cmd.Flags(), &access)
	cmd.Args = o.WithTypedFlags(cobra.ExactArgs(1))

	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if id := datadir.PeekIdentity(args[0]); id.Format == datadir.FormatStandby {
			return refillFromStandby(cmd, o, args[0], id)
		}

		c, err := o.OperatorClient()
		if err != nil {
			return err
		}
		source, err := backup.OpenRefiller(cmd.Context(), args[0], access, cli.OfflineLogger(cmd))
		if err != nil {
			return err
		}
		defer source.Close()

		return newRefill(cmd, source, c).run(cmd)
	}
	return cmd
}

// refillSource is a backup or a standby.
type refillSource interface {
	Refill(ctx context.Context, cids []storage.CID, upload backup.Upload) (map[storage.CID]backup.Outcome, error)
}

// refill is one run of "ringbin backup refill".
type refill struct {
	source  refillSource
	cluster *client.Client

	blobs, bytes int64     // refilled so far
	left         *lostList // what could not be refilled
	advice       string    // about that
}

func newRefill(cmd *cobra.Command, source refillSource, c *client.Client) *refill {
	return &refill{
		source:  source,
		cluster: c,
		left:    newLostList(cmd, `{"lost": `),
		advice:  "Fix the listed cause and run the command again, or try another backup. Ask the owners to upload or delete only the items of which no copy is left",
	}
}

func (r *refill) run(cmd *cobra.Command) error {
	ctx := cmd.Context()
	err := forEachLostPage(ctx, r.cluster, func(page []operations.LostContent) error { return r.refillPage(ctx, page) })
	counts := fmt.Sprintf(`, "refilled_blobs": %d, "refilled_bytes": %d}`, r.blobs, r.bytes)
	if err = r.left.finish(err, counts); err != nil {
		if r.blobs > 0 {
			cli.Warn(cmd, "refilled %d blobs (%d bytes) so far: run the command again to continue", r.blobs, r.bytes)
		}
		return err
	}

	r.scheduleRepair(cmd) // even if nothing was refilled, because an interrupted run has not done it
	if !r.left.json {
		_, _ = fmt.Fprintf(r.left.out, "refilled  %d blobs (%d bytes)\nleft      %d items\n", r.blobs, r.bytes, r.left.lost+r.left.unknown)
	}

	r.left.loadAdvice(ctx, r.cluster)
	return r.left.result(r.advice)
}

// refillPage refills the blobs of one page, and lists those that are still lost.
func (r *refill) refillPage(ctx context.Context, page []operations.LostContent) error {
	cids := make([]storage.CID, len(page))
	for i, l := range page {
		cids[i] = l.CID
	}
	slices.SortFunc(cids, storage.CID.Compare)

	outcomes, err := r.source.Refill(ctx, slices.Compact(cids), r.upload)
	for cid, outcome := range outcomes {
		if outcome == backup.Refilled {
			r.blobs++
			r.bytes += cid.Size()
		}
	}
	if err != nil {
		return err
	}

	for _, l := range page {
		if outcome := outcomes[l.CID]; outcome != backup.Refilled && outcome != backup.Deleted {
			r.left.add(l, outcome)
		}
	}
	return r.left.out.Err
}

// upload implements backup.Upload.
func (r *refill) upload(ctx context.Context, cid storage.CID, open func() (io.ReadCloser, error)) (backup.Outcome, error) {
	resp, err := r.cluster.Clone().Do(ctx, client.Request{
		Method: http.MethodPut,
		Path:   "/api/admin/cluster/lost/" + cid.String(),
		Header: map[string]string{"Content-Type": "application/octet-stream"},
		Body: func() (io.ReadCloser, int64, error) {
			body, err := open()
			return body, cid.Size(), err
		},
	})
	if err == nil {
		_, _ = io.Copy(io.Discard, io.LimitReader(resp.Body, cli.ResponseMax)) // keeps the connection usable
		_ = resp.Body.Close()                                                  // the status is the whole result
		return backup.Refilled, nil
	}

	e, ok := errors.AsType[*client.Error](err)
	if !ok {
		return "", err
	}
	switch e.Code() {
	case errcode.ContentNotFound:
		return backup.Deleted, nil
	case errcode.InsufficientStorage:
		return backup.NoRoom, nil
	case errcode.Conflict:
		return backup.NoOwner, nil
	default:
		return "", err
	}
}

// scheduleRepair makes the members notice the refilled content. A failure only delays that until their next pass.
func (r *refill) scheduleRepair(cmd *cobra.Command) {
	var response struct {
		Unanswered []string `json:"unanswered"`
	}
	const late = "may report refilled content as lost until the next repair pass"
	if err := r.cluster.Call(cmd.Context(), http.MethodPost, "/api/admin/cluster/repair", nil, &response); err != nil {
		cli.Warn(cmd, "the cluster %s: %v", late, err)
		return
	}
	if len(response.Unanswered) > 0 {
		cli.Warn(cmd, "%s %s", cli.SanitizeForTerminal(strings.Join(response.Unanswered, ", ")), late)
	}
}
