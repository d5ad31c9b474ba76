package operate

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"ringbin/api/client"
	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/cmd/ringbin/internal/option"
	"ringbin/node/offline"
	"ringbin/node/service/operations"
	"ringbin/storage"
)

// DriveCommand returns the command "drive".
func DriveCommand() *cobra.Command {
	return cli.ParentCommand("drive", "Manage the drives that store a node's large blobs",
		driveAddCommand(),
		driveListCommand(),
		driveReclaimCommand(),
		driveRemoveCommand(),
	)
}

func driveAddCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "add PATH", Short: "Prepare a local directory for use as a drive", Args: cobra.ExactArgs(1),
		Long: `Prepare a directory for use as a drive by writing a marker file to it. Nodes
never write to a path without a marker, so an unmounted drive cannot fill up the
system disk. Run this command on the node's machine. The node can keep running.

If PATH is already in the node's --drive option, run "ringbin drive list"
afterwards so that the node detects the new drive. Otherwise, add PATH to
--drive and restart the node.

Use --min-free to set the minimum free space, even on a drive that is in use.

Use --take-over to release a drive from its current node. The next node to use
the drive adopts its blobs. If they might belong to another cluster, they are
not erased until you run "ringbin drive reclaim".

When run as root, the command also changes the directory's owner to the user
given by --owner. The default is the owner of --data-dir, or otherwise the user
"ringbin" if it exists.`,
	}

	var o offline.AddDriveOptions
	var listed []string
	f := cmd.Flags()
	option.SizeVar(f, &o.MinFree, "min-free", 0, "minimum free space on this drive; 0: 2 % of its volume")
	f.BoolVar(&o.TakeOver, "take-over", false, "take over another node's drive; blobs from another cluster are kept until \"ringbin drive reclaim\"")
	f.BoolVar(&o.SameVolume, "same-volume", false, "allow a directory on the same volume as the system or the data directory")
	f.StringVar(&o.Owner, "owner", "", "name or id of the user that runs the node")
	f.StringVar(&o.DataDir, "data-dir", "", "the node's data directory")
	option.AbsolutePathsVar(f, &listed, "drive", "the node's drives")
	f.Lookup("drive").Hidden = true // it comes from the node's configuration file, and only selects the advice
	for _, name := range []string{"min-free", "take-over", "same-volume", "owner"} {
		cli.IgnoreEnvironment(f, name)
	}

	cmd.RunE = func(cmd *cobra.Command, args []string) (err error) {
		if err := option.CheckPath(args[0]); err != nil {
			return exitcode.Usagef("%q %w", args[0], err)
		}
		if o.Path, err = filepath.Abs(args[0]); err != nil {
			return err
		}
		if args[0] == "" || strings.Contains(o.Path, ",") {
			return exitcode.Usagef("%q: the path of a drive must not be empty or contain a comma", args[0])
		}

		if _, err := user.Lookup(cli.PackagedUser); err == nil && os.Geteuid() == 0 {
			o.DefaultOwner = cli.PackagedUser
		}
		if owner := cli.ServiceOwner(cmd, o.DataDir); !owner.IsRoot() && os.Geteuid() == 0 {
			o.DefaultOwner = strconv.Itoa(owner.UID)
		}

		added, err := offline.AddDrive(o)
		if err != nil {
			return err
		}

		if added.MountPoint != "" {
			cli.Warn(cmd, "%s is not a mount point, but a directory on the volume at %s. If a drive should be mounted there, mount it and repeat this command",
				cli.SanitizeForTerminal(added.Path), cli.SanitizeForTerminal(added.MountPoint))
		}
		if o.TakeOver {
			cli.PrintNotice(cmd, "if you will restore a backup to this drive, keep the node stopped until the restore has finished. "+
				"A single node that starts with an empty data directory now creates an empty cluster")
		}
		return cli.PrintResult(cmd, added, func(w io.Writer) { printAddedDrive(w, added, slices.Contains(listed, o.Path)) })
	}
	return cmd
}

// printAddedDrive prints a new drive and the next step. `listed` is whether the node's options are known to have its path.
func printAddedDrive(w io.Writer, d offline.AddedDrive, listed bool) {
	line := func(format string, args ...any) { _, _ = fmt.Fprintf(w, format+"\n", args...) }
	line("drive  %s (id %s)", cli.SanitizeForTerminal(d.Path), d.ID)
	line("space  %s free of %s", humanize.IBytes(uint64(d.FreeBytes)), humanize.IBytes(uint64(d.TotalBytes)))
	if d.Owner != "" {
		line("owner  %s (if the node runs as another user, repeat the command with --owner)", d.Owner)
	}

	if d.InUse {
		line(`next   run "ringbin drive list", which makes the node apply the new minimum free space`)
		return
	}

	if d.Blobs > 0 {
		line("holds  %d blobs (%s) of cluster %s", d.Blobs, humanize.IBytes(uint64(d.Bytes)), cli.SanitizeForTerminal(cmp.Or(d.FormerCluster, "unknown")))
		line(`       a node of another cluster will erase none of them until you run "ringbin drive reclaim"`)
	}

	if listed {
		line(`next   restart the node, unless it already runs with this path; then run "ringbin drive list"`)
		return
	}
	line(`next   unless the node already runs with this path, add it to --drive (in a file: drive = [%q]) and restart the node`, d.Path)
	line(`       then run "ringbin drive list"`)
}

// memberDrive is a drive and the member that has it.
type memberDrive struct {
	Node   string `json:"node"`
	NodeID string `json:"node_id"`

	storage.DriveStatus
}

// drivesOf returns the drives of some members. Members that are unreachable report none.
func drivesOf(members []operations.MemberStatus) []memberDrive {
	all := []memberDrive{}
	for _, m := range members {
		for _, d := range m.Drives {
			all = append(all, memberDrive{m.Name, m.ID, d})
		}
	}
	return all
}

// addMemberFlag adds the option that selects a member.
func addMemberFlag(cmd *cobra.Command, o *cli.ClientOptions, member *string, usage string) {
	cmd.Flags().StringVar(member, "node", "", usage)
	cli.IgnoreEnvironment(cmd.Flags(), "node")
	cli.CompleteFlag(cmd, "node", o.RemoteCompletion(o.OperatorClient, true, completeMemberNames))
}

// fetchMembers returns the member with the given id or name, or all members if ref is empty.
func fetchMembers(cmd *cobra.Command, c *client.Client, ref string) ([]operations.MemberStatus, error) {
	var s operations.ClusterStatus
	if err := c.Call(cmd.Context(), http.MethodGet, "/api/admin/cluster", nil, &s); err != nil {
		return s.Nodes, err
	}
	if ref == "" {
		return s.Nodes, nil
	}

	m, err := findMember(s, ref)
	return []operations.MemberStatus{m}, err
}

func driveListCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "list", Short: "Show the drives of all members (operator)", Args: cobra.NoArgs,
		Long: `Test the drives of all members and show their state and usage.

The test spins up idle drives, detects drives that were added, removed or
swapped, and retries files that were missing or unreadable. Use --cached to skip
the test and show the last known values.`,
	}

	var member string
	o := cli.AddOperatorFlags(cmd)
	addMemberFlag(cmd, o, &member, "show only the member with this name or id")
	cached := addCachedFlag(cmd)

	o.SetRunWithClient(o.OperatorClient, func(cmd *cobra.Command, c *client.Client, _ []string) error {
		members, err := fetchMembers(cmd, c, member)
		if err != nil {
			return err
		}

		if !*cached && len(drivesOf(members)) > 0 {
			if err := probeDrives(cmd, c, member); err != nil {
				return err
			}
			members, err = fetchMembers(cmd, c, member)
			if err != nil {
				return err
			}
		}

		for _, m := range members {
			if !m.Alive {
				cli.Warn(cmd, "%s is unreachable, so its drives are not listed", cli.SanitizeForTerminal(m.Name))
			}
		}

		drives := drivesOf(members)
		return cli.PrintResult(cmd, drives, func(w io.Writer) {
			if len(drives) == 0 {
				_, _ = fmt.Fprintln(w, `no drives: all content is in the data directories; see "ringbin drive add --help"`)
				return
			}
			printDrives(w, drives)
		})
	})
	return cmd
}

func addCachedFlag(cmd *cobra.Command) *bool {
	return cmd.Flags().Bool("cached", false, "do not test the drives, so that idle ones stay spun down")
}

// probeDrives makes the member with the given id or name, or all members if ref is empty, test their drives.
func probeDrives(cmd *cobra.Command, c *client.Client, ref string) error {
	request := struct {
		Node string `json:"node,omitempty"`
	}{ref}
	var response struct {
		Unfinished []string `json:"unfinished"`
	}
	err := c.Call(cmd.Context(), http.MethodPost, "/api/admin/cluster/probe-drives", request, &response)

	for _, name := range response.Unfinished {
		cli.Warn(cmd, "%s has not finished testing its drives, so their state may be outdated", cli.SanitizeForTerminal(name))
	}
	return err
}

// printDrives prints a table of drives, and below it the reasons for their states.
func printDrives(w io.Writer, drives []memberDrive) {
	cli.PrintTable(w, "NODE\tDRIVE\tSTATE\tBLOBS\tSTORED\tFREE\tSIZE\tSCRUBBED", drives, func(d memberDrive) []any {
		state := string(d.State)
		if d.Full() {
			state = "full"
		}
		if d.Unlisted {
			state += ", unlisted"
		}
		if d.ProtectedFor != "" {
			state += ", protected"
		}

		free, size := "-", "-"
		if d.TotalBytes > 0 {
			free = humanize.IBytes(uint64(d.FreeBytes))
			size = humanize.IBytes(uint64(d.TotalBytes))
		}

		scrubbed := "-"
		if !d.Scrubbed.IsZero() {
			scrubbed = d.Scrubbed.UTC().Format("2006-01-02")
		}

		return []any{d.Node, d.Name(), state, d.Blobs, humanize.IBytes(uint64(d.Bytes)), free, size, scrubbed}
	})

	for _, d := range drives {
		for _, note := range d.Notes() {
			if note != string(d.State) {
				_, _ = fmt.Fprintln(w, cli.SanitizeForTerminal(fmt.Sprintf("%s on %s is %s", d.Path, d.Node, note)))
			}
		}
	}
}
