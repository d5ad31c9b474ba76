package operate

import (
	"fmt"
	"io"
	"log/slog"

	"github.com/spf13/cobra"

	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/node/offline"
)

// FsckCommand returns the command "fsck".
func FsckCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "fsck", Short: "Check the data directory of a stopped node", Args: cobra.NoArgs,
		Long: `Check the data directory of a stopped node for corruption. Nothing is modified.

The command verifies the Raft log, the metadata and the ledger, and checks every
replica and shard against its hash, including those on the node's drives. It
prints one line for each problem, and the remedies. The exit status is 0 if
none was found.`,
	}

	var o offline.FsckOptions
	addDataDirFlag(cmd, &o.DataDir)
	cmd.Flags().BoolVar(&o.Blobs, "blobs", true, "also read and hash every replica and shard")

	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		o.Logger = slog.New(slog.DiscardHandler) // the report lists the problems
		r, err := offline.Fsck(cmd.Context(), o)
		if err != nil {
			return err
		}

		if err := cli.PrintResult(cmd, r, func(w io.Writer) { printFsck(w, r, o.Blobs) }); err != nil {
			return err
		}

		if n := len(r.Problems); n > 0 {
			return fmt.Errorf("%d problems", n)
		}
		return nil
	}
	return cmd
}

func printFsck(w io.Writer, r offline.FsckReport, blobs bool) {
	line := func(format string, args ...any) { _, _ = fmt.Fprintf(w, format+"\n", args...) }
	for _, p := range r.Problems {
		line("PROBLEM   %s", p)
	}
	for _, remedy := range r.Remedies {
		line("REMEDY    %s", remedy)
	}

	line("node      %s of cluster %s, incarnation %d, epoch %d", r.Node, r.Cluster, r.Incarnation, r.Epoch)
	line("raft log  entries %d to %d, term %d, newest snapshot at %d", r.Log.First, r.Log.Last, r.Log.Term, r.Log.Snapshot)
	if r.NotStarted {
		line("metadata  only its checksum was verified, because this restored node has not started yet. For a full check, start it once and run fsck again")
	} else {
		line("metadata  index %d: %d accounts, %d keys, %d references, %d ledger entries", r.Applied, r.Counts.Accounts, r.Counts.Keys, r.Counts.References, r.Counts.Entries)
	}

	if blobs {
		line("content   %d copies, %d hashed (%d bytes), %d orphans, %d owned and not held", r.Blobs, r.Hashed, r.HashedBytes, r.Orphans, r.Unheld)
	}
	for _, d := range r.Drives {
		line("drive     %s: %s, %d copies (%d bytes)", cli.SanitizeForTerminal(d.Path), d.State, d.Blobs, d.Bytes)
	}
}
