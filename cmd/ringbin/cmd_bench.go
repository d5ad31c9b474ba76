package main

import (
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"ringbin/cmd/ringbin/internal/bench"
	"ringbin/cmd/ringbin/internal/option"
)

func benchCommand() *cobra.Command {
	o := bench.Defaults()
	cmd := &cobra.Command{
		Use: "bench", Short: "Measure a running cluster, beside what this machine could do at most", Args: cobra.NoArgs,
		Long: "Measure puts and gets of several sizes, strong reads, memory and bytes written, beside a bare HTTP server, the fsync rate\n" +
			"and the SHA-512 speed of this machine in the same run. Every put is of new random content, for 30 days, and is charged.\n" +
			"What the nodes use is read from their admin URLs: CPU time of this command is in no figure, but it takes part of the machine.\n" +
			"It does not use what \"ringbin login\" stored, since it sends load and spends money.",
	}
	target := bindClient(cmd)
	cmd.Annotations = nil // ignore the stored login: others may use that cluster
	f := cmd.Flags()
	f.StringSliceVar(&o.AdminURLs, "admin-url", o.AdminURLs, "admin URLs of all nodes, in the order of url")
	option.TimeVar(f, &o.Duration, "duration", o.Duration, "time for each kind and size")
	f.Float64Var(&o.Rate, "rate", o.Rate, "requests to begin each second, whether or not others are answered; 0: the next one when one is answered")
	f.IntVar(&o.Concurrency, "concurrency", o.Concurrency, "requests under way at once; 0: 64, of more than 1 KiB 16, of more than 64 KiB 8, of more than 1 MiB 4")
	f.StringSliceVar(&o.Sizes, "sizes", o.Sizes, "sizes of content")
	f.StringSliceVar(&o.Workloads, "workloads", o.Workloads, "what to measure, of "+strings.Join(bench.Workloads(), ", "))
	f.IntVar(&o.Reads, "reads", o.Reads, "gets in a hundred requests of mixed")
	f.StringVar(&o.Keys, "keys", o.Keys, "which content is read: uniform, or zipf (some much more often)")
	f.BoolVar(&o.IdempotencyKeys, "idempotency-keys", o.IdempotencyKeys, "send one with each put, as the client's commands do")
	f.StringVar(&o.Dir, "dir", o.Dir, "directory for the fsync measurement and the nodes of self: on the disk to be measured")
	f.StringVar(&o.Profile, "profile", o.Profile, "directory for CPU, allocs, mutex and block profiles of each node in each workload")
	f.BoolVar(&o.Self, "self", o.Self, "start nodes on spare ports for it, each a process of its own, and stop them")
	f.IntVar(&o.Nodes, "nodes", o.Nodes, fmt.Sprintf("how many nodes self starts, %d at most; the goals are of %d", bench.NodesMax, o.Nodes))
	f.StringArrayVar(&o.NodeArgs, "node-arg", o.NodeArgs, "one more flag for the nodes of self")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		var err error
		if o.Program, err = os.Executable(); err != nil {
			return err
		}
		if o.Key, err = target.apiKey(); err != nil {
			return err
		}
		o.URLs = target.urls
		if w := cmd.ErrOrStderr(); isTerminal(w) {
			o.Progress = w
		}
		report, err := bench.Run(cmd.Context(), o)
		if report == nil {
			return err
		}
		return errors.Join(err, show(cmd, report, report.WriteText)) // after an error, the report is partial
	}
	cmd.AddCommand(&cobra.Command{
		Use: "floor-server", Short: "A server that answers from memory", Args: cobra.NoArgs, Hidden: true,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return bench.ServeFloor(cmd.Context(), cmd.OutOrStdout())
		},
	})
	return cmd
}
