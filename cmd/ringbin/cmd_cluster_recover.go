package main

import (
	"fmt"
	"io"
	"log/slog"
	"time"

	"github.com/spf13/cobra"

	"ringbin/cmd/ringbin/internal/exitcode"
	"ringbin/node/offline"
)

// addDataDirFlag adds the option of commands that work on a data directory without a
// running node.
func addDataDirFlag(cmd *cobra.Command, dir *string) {
	cmd.Flags().StringVar(dir, "data-dir", "", "the data directory of the stopped node (required)")
}

// offlineLogger returns a logger that only writes errors.
func offlineLogger(cmd *cobra.Command) *slog.Logger {
	return slog.New(slog.NewTextHandler(cmd.ErrOrStderr(), &slog.HandlerOptions{Level: slog.LevelError}))
}

var errNotSure = exitcode.Usagef("nothing was changed: give --yes to do it")

func clusterRecoverCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "recover", Short: "Rebuild a cluster from one node after the others are permanently lost", Args: cobra.NoArgs,
		Long: `Rebuild a cluster from the node that survived, when so many others are lost for
ever that no majority can come back. Run it on the survivor's directory while no
node runs; without --yes it only says what it would do.

Of several survivors take the one with the highest last index and term, and run
"ringbin cluster rejoin" on the others: they come back as new members, with
their blobs at hand.

All other members are removed for ever: their disks are refused, should they
come back. Never do this while a majority may still come back: two clusters
would go on from one history. The command asks the other members first, and
changes nothing while one of them runs.`,
	}
	var o offline.RecoverOptions
	addDataDirFlag(cmd, &o.DataDir)
	cmd.Flags().BoolVar(&o.Do, "yes", false, "do it")
	cmd.Flags().BoolVar(&o.Force, "force", false, "proceed even though other members are running")
	cmd.Flags().StringVar(&o.LostFile, "lost-file", "", "file for the list of blobs without a replica on this node; default: lost-blobs.txt in the data directory")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		o.Logger = offlineLogger(cmd)
		r, err := offline.Recover(cmd.Context(), o)
		if err != nil {
			return err
		}
		if err := printResult(cmd, r, func(w io.Writer) { printRecovery(w, r) }); err != nil {
			return err
		}
		if o.Do {
			return nil
		}
		if err := r.Refusal(o); err != nil {
			return err
		}
		return errNotSure
	}
	return cmd
}

func printRecovery(w io.Writer, r offline.RecoverReport) {
	line := func(format string, args ...any) { _, _ = fmt.Fprintf(w, format+"\n", args...) }
	line("cluster     %s", r.Cluster)
	line("survivor    %s", r.Node)
	line("last entry  index %d of term %d, cluster time %s", r.LastIndex, r.LastTerm, r.LastTime.Format(time.RFC3339))
	if !r.Appended.IsZero() {
		line("            appended by a leader at %s", r.Appended.UTC().Format(time.RFC3339))
	}
	line("            changes that came later are lost, and nothing on this node shows which they were")
	if r.Unapplied > 0 {
		line("            the last %d entries were not known here to be committed; they count now", r.Unapplied)
	}
	line("keeps       %d accounts, %d references, %d blobs (%d bytes)", r.Accounts, r.References, r.Blobs-r.Lost, r.BlobBytes-r.LostBytes)
	line("lost        %d blobs (%d bytes) have no good copy on this node; listed in %s", r.Lost, r.LostBytes, r.LostFile)
	if r.BlobsBlank {
		line("            this node has no blob store")
	}
	for _, d := range r.AbsentDrives {
		line("drive       %s is %s", sanitizeForTerminal(d.Path), sanitizeForTerminal(d.StateText()))
		line("            its %d blobs (%d bytes) are not counted as lost, but cannot be read until it is mounted again", d.Blobs, d.Bytes)
	}
	if !r.Voter {
		line("            this node did not vote: it may be behind by more than another survivor")
	}
	for _, g := range r.Removed {
		line("removes     %s  %s  %s", g.ID, g.Name, g.RPC)
	}
	for _, g := range r.Running {
		line("runs        %s  %s  %s", g.ID, g.Name, g.RPC)
	}
	if len(r.Removed) < r.Majority {
		line("            the other %d members were no majority: if this node is well, \"ringbin cluster remove\" may be enough", len(r.Removed))
	}
	if r.Done {
		line("done        epoch %d begins at index %d: start this node as usual, then let new nodes join it", r.Epoch, r.Index)
	}
}

func clusterRejoinCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "rejoin", Short: "Turn an old data directory into a new node that keeps its blobs", Args: cobra.NoArgs,
		Long: `Make a node forget that it was a member: it loses its id, its log and its
metadata, and keeps its blobs. Started with --join it becomes a new member that
need not fetch what it has. For what is left beside the survivor that a cluster
was recovered from, and for removed nodes whose disks are still good.
The new node also keeps the drives.`,
	}
	var dir string
	var yes bool
	addDataDirFlag(cmd, &dir)
	cmd.Flags().BoolVar(&yes, "yes", false, "do it")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if !yes {
			return errNotSure
		}
		was, is, err := offline.ResetMembership(dir)
		if err != nil {
			return err
		}
		v := struct {
			Was string `json:"was"`
			Is  string `json:"is"`
		}{string(was), string(is)}
		return printResult(cmd, v, func(w io.Writer) { _, _ = fmt.Fprintf(w, "%s is %s now; start it with --join\n", v.Was, v.Is) })
	}
	return cmd
}
