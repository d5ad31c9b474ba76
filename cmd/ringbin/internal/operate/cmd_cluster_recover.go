package operate

import (
	"cmp"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/node/offline"
	"ringbin/storage"
)

// addDataDirFlag adds the option of commands that work on a data directory without a
// running node.
func addDataDirFlag(cmd *cobra.Command, dir *string) {
	cmd.Flags().StringVar(dir, "data-dir", "", "the data directory of the stopped node (required)")
}

var errNotSure = exitcode.Usagef("nothing was changed: run the command again with --yes to proceed")

func clusterRecoverCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "recover", Short: "Rebuild a cluster from one node after the others are permanently lost", Args: cobra.NoArgs,
		Long: `Rebuild a cluster from a surviving node after quorum has been permanently lost.

Stop the node and run this command on its data directory. Without --yes, the
command only shows what it would do. If several nodes survived, choose the one
with the highest last index and term. Once it is running again, run
"ringbin cluster rejoin" on the others. They keep their blobs and join as new
members. Erasure-coded content is unreadable until enough of their shards are back.

All other members are permanently removed and cannot rejoin under their old IDs.
Do not use this command if a quorum might still come back, because the result
would be two diverging clusters. As a safeguard, it contacts the other members
first and refuses to continue if any of them is running.`,
	}

	var o offline.RecoverOptions
	addDataDirFlag(cmd, &o.DataDir)
	cmd.Flags().BoolVar(&o.Do, "yes", false, "perform the recovery instead of a dry run")
	cmd.Flags().BoolVar(&o.Force, "force", false, "continue even if other members are running")
	cmd.Flags().StringVar(&o.LostFile, "lost-file", "", "write the list of blobs that this node lacks to this file; default: lost-blobs.txt in the data directory")

	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		o.Logger = cli.OfflineLogger(cmd)
		r, err := offline.Recover(cmd.Context(), o)
		if err != nil {
			return err
		}

		if err := cli.PrintResult(cmd, r, func(w io.Writer) { printRecovery(w, r) }); err != nil {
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
	line("            any later changes are lost, and this node has no record of them")
	if r.JournalDamage != "" {
		line("            the Raft log's journal is damaged, and may have had later ones: %s", r.JournalDamage)
		line("            if the file exists, the recovery keeps a copy of it in the folder raft")
	}
	if r.LogDamage != "" {
		line("damaged     %s", r.LogDamage)
		line("            the recovery continues from the metadata and the intact entries, and keeps the damaged files in the folder raft")
	}
	if r.Stranded > 0 {
		line("            %d intact entries follow a lost one, and cannot be applied", r.Stranded)
	}
	if r.Remedy != "" && !r.Done {
		line("            if the other members are intact, do not recover this node: %s", r.Remedy)
	}
	if r.Unapplied > 0 {
		line("            the last %d entries were not known to be committed, and are now treated as committed", r.Unapplied)
	}

	keptBlobs := r.Blobs - r.Lost - r.Coded
	keptBytes := r.BlobBytes - r.LostBytes - r.CodedBytes
	line("keeps       %d accounts, %d references, %d blobs (%d bytes)", r.Accounts, r.References, keptBlobs, keptBytes)
	line("lost        %d blobs (%d bytes) have no good copy on this node; listed in %s", r.Lost, r.LostBytes, r.LostFile)
	if r.BlobsBlank {
		line("            this node has no blob store")
	}
	if r.Coded > 0 {
		line("coded       %d more blobs (%d bytes) have too few shards on this node, and cannot be read after the recovery", r.Coded, r.CodedBytes)
		line("            do not wipe the other members: \"ringbin cluster rejoin\" on them, or adding their drives to a member, brings this content back")
		line("            if their disks are gone, use \"ringbin cluster lost\" and \"ringbin backup refill\"")
	}

	for _, d := range r.AbsentDrives {
		line("drive       %s is %s", cli.SanitizeForTerminal(d.Path), cli.SanitizeForTerminal(d.StateText()))
		if d.State == storage.DriveForeign {
			line("            it may have content that is counted as lost: keep it, and run \"ringbin doctor\" once the node has started")
		} else {
			line("            its %d blobs (%d bytes) are not counted as lost, but cannot be read until it is mounted again", d.Blobs, d.Bytes)
		}
	}

	if !r.Voter {
		line("            this node was not a voter, so it may be further behind than other survivors")
	}
	for _, g := range r.Removed {
		line("removes     %s  %s  %s", g.ID, g.Name, g.RPC)
	}
	for _, g := range r.Running {
		line("runs        %s  %s  %s", g.ID, g.Name, g.RPC)
	}
	if r.Voter && r.Majority == 1 && len(r.Removed) > 0 { // a removal needs a majority of the voters
		line("            this node is the only voter: if it is healthy, \"ringbin cluster remove\" may be enough")
	}

	if r.Done {
		line("done        epoch %d begins at index %d: start this node, then add new nodes. Rejoin the former members before you start them", r.Epoch, r.Index)
	}
}

func clusterRejoinCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "rejoin", Short: "Reset a node so that it can join as a new member, keeping its blobs", Args: cobra.NoArgs,
		Long: `Reset a stopped node so that it can join a cluster as a new member.

The node's ID, Raft log and metadata are deleted. Its blobs and drives are kept,
so it does not have to download that content again. Afterwards, start the node
with --join. Without --yes, the command only shows what it would discard.

Use this command for the remaining nodes after "ringbin cluster recover", or to
reuse a removed node whose disks are still intact. It refuses to erase what may
be the only copy of acknowledged writes, so start the other members first.`,
	}

	var dir string
	var yes, force bool
	addDataDirFlag(cmd, &dir)
	cmd.Flags().BoolVar(&yes, "yes", false, "confirm that the node should be reset")
	cmd.Flags().BoolVar(&force, "force", false, "reset the node even if it may have the only copy of the metadata")
	operator := &cli.ClientOptions{Cmd: cmd}
	operator.AddSecretFlags("for asking the other members whether they have this node's last writes")

	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if !yes || !force {
			if err := confirmRejoin(operator, dir, yes, force); err != nil {
				return err
			}
		}

		was, is, err := offline.ResetMembership(dir)
		if err != nil {
			return err
		}

		v := struct {
			Was string `json:"was"`
			Is  string `json:"is"`
		}{string(was), string(is)}
		return cli.PrintResult(cmd, v, func(w io.Writer) {
			_, _ = fmt.Fprintf(w, "%s is %s now; start it with --join, and with --replace NAME if the cluster still lists the old member under that name\n", v.Was, v.Is)
		})
	}
	return cmd
}

// confirmRejoin returns nil if the reset may proceed. Otherwise it prints what the reset would discard.
func confirmRejoin(operator *cli.ClientOptions, dir string, yes, force bool) error {
	cmd := operator.Cmd
	if err := cli.UseOptionsOfDataDir(cmd, dir, "cluster-secret", "cluster-secret-file"); err != nil {
		return err
	}
	o := offline.RejoinOptions{DataDir: dir, Secret: []byte(operator.Secret), SecretFile: operator.SecretFile}
	r, err := offline.CheckRejoin(cmd.Context(), o)
	if err != nil {
		return err
	}

	var refusal error
	if !force {
		refusal = r.Refusal()
	}
	if yes && refusal == nil {
		return nil
	}

	if err := cli.PrintResult(cmd, r, func(w io.Writer) { printRejoin(w, r) }); err != nil {
		return err
	}
	return cmp.Or(refusal, errNotSure)
}

func printRejoin(w io.Writer, r offline.RejoinReport) {
	line := func(format string, args ...any) { _, _ = fmt.Fprintf(w, format+"\n", args...) }
	line("node        %s", r.Node)
	if r.Cluster == "" {
		line("cluster     none: this node is not a member")
		return
	}

	line("cluster     %s", r.Cluster)
	if h := r.Discards; h != nil {
		line("discards    %d accounts, %d references, %d objects, balances of %s", h.Accounts, h.References, h.Objects, cli.FormatDollars(h.BalanceCents))
	} else {
		line("discards    unknown, because the state cannot be read: %s", cli.SanitizeForTerminal(r.Unreadable))
	}

	switch {
	case r.Removed:
		line("members     this node was removed from the cluster")
	case len(r.Others) == 0:
		line("members     this node is the only member")
	default:
		line("members     %d of the %d other members respond (%s)", r.Responding, len(r.Others), cli.SanitizeForTerminal(strings.Join(r.Others, ", ")))
	}
	if r.Confirmed != "" {
		line("            the member at %s works without this node", cli.SanitizeForTerminal(r.Confirmed))
	}
	if r.Original != "" {
		line("            a node with the same ID is running at %s", cli.SanitizeForTerminal(r.Original))
	}
	if r.Successor != "" {
		line("            the cluster has handed over to cluster %s", cli.SanitizeForTerminal(r.Successor))
	}
}
