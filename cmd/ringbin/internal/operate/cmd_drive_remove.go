package operate

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
	"path"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"ringbin/api/client"
	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/node/service/operations"
	"ringbin/storage"
)

// drivePoll is the time between two queries while a drive is being removed.
const drivePoll = time.Second

func driveRemoveCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "remove PATH", Short: "Drain a drive and remove it from its node (operator)", Args: cobra.ExactArgs(1),
		Long: `Move all blobs from a drive to the node's other drives, or to its data directory
if it has no others. The node keeps serving requests, and resumes the removal if
it is restarted. Once the drive's state is "removed", delete PATH from the
node's options and unmount the drive.

If the drive is out of service, its blobs cannot be moved and the node only
stops tracking it. This requires --force until repair has replaced all of those
blobs. If another drive is now mounted at the same path, specify the old drive
by its ID from "ringbin drive list".`,
	}

	var member string
	var force, wait bool
	o := cli.AddOperatorFlags(cmd)
	addMemberFlag(cmd, o, &member, "name or ID of the member; required if several members could have a drive at PATH")
	cmd.Flags().BoolVar(&force, "force", false, "continue even if the blobs do not fit elsewhere or are damaged, if shards would share a drive, or if the drive is out of service and may hold their only copies")
	cmd.Flags().BoolVar(&wait, "wait", false, "show the progress, and wait until the drive is removed")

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
			Path  string `json:"path"`
			Force bool   `json:"force"`
		}{d.Name(), force}
		d.DriveStatus = storage.DriveStatus{} // the response omits empty fields
		route := "/api/admin/cluster/nodes/" + url.PathEscape(d.NodeID) + "/remove-drive"
		if err := c.Call(cmd.Context(), http.MethodPost, route, request, &d.DriveStatus); err != nil {
			return err
		}

		if wait {
			if d.DriveStatus, err = waitDriveRemoved(cmd, c, d); err != nil {
				return err
			}
		}

		return cli.PrintResult(cmd, d, func(w io.Writer) { printDriveRemoval(w, d) })
	})
	return cmd
}

// findDrive returns the only drive that the members have at a path. Members often use the
// same paths, so it does not guess, not even while one of them is unreachable.
func findDrive(members []operations.MemberStatus, at string) (memberDrive, error) {
	var found memberDrive
	var candidates []string
	for _, m := range members {
		d, has := operations.DriveAt(m.Drives, at)
		if !has {
			d, has = operations.DriveAt(m.Drives, path.Clean(at))
		}
		if has {
			found = memberDrive{m.Name, m.ID, d}
		}
		if has || !m.Alive {
			candidates = append(candidates, m.Name)
		}
	}

	names := strings.Join(candidates, ", ")
	switch {
	case len(candidates) == 0:
		return found, exitcode.Attach(exitcode.NotFound, fmt.Errorf(`there is no drive at %q: see "ringbin drive list"`, at))
	case len(candidates) > 1:
		return found, exitcode.Usagef("several members may have a drive at %q: select one of %s with --node", at, names)
	case found.Path == "":
		return found, fmt.Errorf("%s is unreachable: start it before you remove one of its drives", names)
	}
	return found, nil
}

// waitDriveRemoved polls the cluster's status until a drive is removed. It keeps waiting
// while the member restarts, and fails if the removal needs the operator.
func waitDriveRemoved(cmd *cobra.Command, c *client.Client, d memberDrive) (storage.DriveStatus, error) {
	bar := cli.NewProgress(cmd)
	defer bar.Hide()
	moving := bar.NewTask(d.Path, d.Bytes)

	for d.State != storage.DriveRemoved {
		needsOperator := d.Out() || d.Reason != "" && d.State == storage.DriveRemoving
		if needsOperator {
			return d.DriveStatus, fmt.Errorf("%d blobs are still on %s, which is %s. The removal continues when that is resolved", d.Blobs, d.Path, d.StateText())
		}

		select {
		case <-cmd.Context().Done():
			return d.DriveStatus, cmd.Context().Err()
		case <-time.After(drivePoll):
		}

		members, err := fetchMembers(cmd, c, d.NodeID)
		if err != nil {
			return d.DriveStatus, err
		}
		if !members[0].Alive {
			continue
		}

		now, found := operations.DriveAt(members[0].Drives, d.Path)
		if !found { // the node has restarted without it
			return storage.DriveStatus{Path: d.Path, ID: d.ID, State: storage.DriveRemoved, Since: time.Now()}, nil
		}
		moving.Add(d.Bytes-now.Bytes, 0)
		d.DriveStatus = now
	}
	return d.DriveStatus, nil
}

func printDriveRemoval(w io.Writer, d memberDrive) {
	name := cli.SanitizeForTerminal(d.Path + " on " + d.Node)
	if d.Displaced {
		_, _ = fmt.Fprintf(w, "drive %s, which was at %s, is removed\n", cli.SanitizeForTerminal(d.ID), name)
		return
	}
	if d.State == storage.DriveRemoved {
		_, _ = fmt.Fprintf(w, "%s is removed: delete it from the node's --drive option, and unmount it\n", name)
		return
	}
	_, _ = fmt.Fprintf(w, "%s is being removed, with %d blobs (%s) left to move: \"ringbin drive list --cached\" shows the progress\n",
		name, d.Blobs, humanize.IBytes(uint64(d.Bytes)))
}
