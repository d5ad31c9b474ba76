package operate

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"ringbin/api/client"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/storage"
)

// reclaimWait lets a node list millions of files on a hard drive.
const reclaimWait = 10 * time.Minute

func driveReclaimCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "reclaim PATH", Short: "Erase a previous owner's blobs from a protected drive (operator)", Args: cobra.ExactArgs(1),
		Long: `Erase the blobs that a previous owner left on a protected drive.

A drive is protected if it might hold content from another cluster or from
another copy of the node's data directory. The node uses a protected drive, but
never deletes files from it.

By default, this command only shows how many blobs the cluster does not need.
With --yes, it lifts the protection, and the node erases those blobs within
about half an hour (or within the deletion grace period after a restore). This
cannot be undone, so make sure that the previous owner no longer needs them.`,
	}

	var member string
	o := cli.AddOperatorFlags(cmd)
	addMemberFlag(cmd, o, &member, "name or ID of the member; required if several members could have a drive at PATH")
	confirm := cmd.Flags().Bool("yes", false, "erase the blobs instead of only counting them")

	o.SetRunWithClient(o.OperatorClient, func(cmd *cobra.Command, c *client.Client, args []string) error {
		members, err := fetchMembers(cmd, c, member)
		if err != nil {
			return err
		}
		d, err := findDrive(members, args[0])
		if err != nil {
			return err
		}

		request := struct {
			Path    string `json:"path"`
			Confirm bool   `json:"confirm"`
		}{d.Name(), *confirm}
		if !cmd.Flags().Changed("timeout") {
			c.Timeout = reclaimWait
		}
		var r storage.DriveReclaim
		route := "/api/admin/cluster/nodes/" + url.PathEscape(d.NodeID) + "/reclaim-drive"
		if err := c.Call(cmd.Context(), http.MethodPost, route, request, &r); err != nil {
			return err
		}

		if err := cli.PrintResult(cmd, r, func(w io.Writer) { printDriveReclaim(w, r, d.Node) }); err != nil {
			return err
		}

		if r.Reclaimed || r.ProtectedFor == "" {
			return nil
		}
		return errNotSure
	})
	return cmd
}

func printDriveReclaim(w io.Writer, r storage.DriveReclaim, member string) {
	line := func(format string, args ...any) {
		_, _ = fmt.Fprintln(w, cli.SanitizeForTerminal(fmt.Sprintf(format, args...)))
	}

	if r.ProtectedFor == "" {
		line("%s on %s is not protected, so there is nothing to reclaim", r.Path, member)
		return
	}

	line("drive          %s on %s", r.Path, member)
	line("protected for  %s", r.ProtectedFor)
	line("holds          %d blobs (%s)", r.Blobs, humanize.IBytes(uint64(r.Bytes)))
	line("to be erased   %d blobs (%s) that this cluster does not refer to", r.UnneededBlobs, humanize.IBytes(uint64(r.UnneededBytes)))
	if r.Reclaimed {
		line("the drive is no longer protected, and the node is erasing these blobs in the background")
	}
}
