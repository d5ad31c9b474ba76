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
	o := bench.DefaultOptions()
	cmd := &cobra.Command{
		Use: "bench", Short: "Benchmark a running cluster and compare it with this machine's limits", Args: cobra.NoArgs,
		Long: "Measure puts and gets of several sizes, strong reads, memory and bytes written, beside a bare HTTP server, the fsync rate\n" +
			"and the SHA-512 speed of this machine in the same run. Every put is of new random content, for 30 days, and is charged.\n" +
			"What the nodes use is read from their admin URLs: CPU time of this command is in no figure, but it takes part of the machine.\n" +
			"It does not use what \"ringbin login\" stored, since it sends load and spends money.",
	}
	target := addClientFlags(cmd)
	cmd.Annotations = nil // ignore the stored login: others may use that cluster
	f := cmd.Flags()
	f.StringSliceVar(&o.AdminURLs, "admin-url", o.AdminURLs, "admin URLs of all nodes, in the order of url")
	option.DurationVar(f, &o.Duration, "duration", o.Duration, "duration of each workload and size")
	f.Float64Var(&o.Rate, "rate", o.Rate, "requests to start per second, regardless of responses; 0: start the next when one completes")
	f.IntVar(&o.Concurrency, "concurrency", o.Concurrency, "concurrent requests; 0: 64, or 16 above 1 KiB, 8 above 64 KiB, and 4 above 1 MiB")
	f.StringSliceVar(&o.Sizes, "sizes", o.Sizes, "content sizes")
	f.StringSliceVar(&o.Workloads, "workloads", o.Workloads, "what to measure, of "+strings.Join(bench.WorkloadNames(), ", "))
	f.IntVar(&o.Reads, "reads", o.Reads, "percentage of reads in the mixed workload")
	f.StringVar(&o.Keys, "keys", o.Keys, "distribution of reads: uniform or zipf")
	f.BoolVar(&o.IdempotencyKeys, "idempotency-keys", o.IdempotencyKeys, "send an Idempotency-Key with each upload, as the client commands do")
	f.StringVar(&o.Dir, "dir", o.Dir, "directory on the disk to measure, for the fsync test and the nodes of --self")
	f.StringVar(&o.Profile, "profile", o.Profile, "directory for CPU, allocs, mutex and block profiles of each node in each workload")
	f.BoolVar(&o.Self, "self", o.Self, "start a temporary cluster of separate processes on free ports")
	f.IntVar(&o.Nodes, "nodes", o.Nodes, fmt.Sprintf("how many nodes self starts, %d at most; the goals are of %d", bench.NodesMax, o.Nodes))
	f.StringArrayVar(&o.NodeArgs, "node-arg", o.NodeArgs, "additional flag for the nodes of --self")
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
		return errors.Join(err, printResult(cmd, report, report.WriteText)) // after an error, the report is partial
	}
	cmd.AddCommand(&cobra.Command{
		Use: "floor-server", Short: "Run the in-memory baseline server", Args: cobra.NoArgs, Hidden: true,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return bench.ServeBaseline(cmd.Context(), cmd.OutOrStdout())
		},
	})
	return cmd
}
