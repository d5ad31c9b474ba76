package operate

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"ringbin/cmd/internal/bench"
	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/cmd/ringbin/internal/option"
	"ringbin/node/optionfile"
)

const benchHelp = `Measure throughput, latency and resource use. With --self, the command starts a
temporary cluster, whose nodes inherit GOGC, GOMEMLIMIT, GODEBUG and GOMAXPROCS.
To measure an existing cluster, pass --url and --key, and --admin-url for the
nodes' resource use. The benchmark uploads random data, which is stored and billed
for 30 days. To prevent accidental charges, it ignores any stored login.

To measure any other S3 server, pass --s3-url, and set AWS_ACCESS_KEY_ID,
AWS_SECRET_ACCESS_KEY and, if needed, AWS_SESSION_TOKEN and AWS_REGION. The
command uploads below a random prefix, and afterwards deletes only those objects.

Workloads:
  put, get  HashBin uploads and downloads
  mixed     both together; see --reads and --keys
  reread    one upload, followed by ten downloads of it
  s3        S3 uploads and downloads; requires --self or --s3-url
  balance   linearizable reads through a follower
  memory    memory use when idle and during large uploads

The report starts with a summary of put, get and s3. The detailed table adds the
other workloads and a baseline, labelled "floor", from a bare HTTP server that
serves from memory and discards uploads. It has these additional columns:

  SERVER CPU US/OP  microseconds of CPU time per request, on all nodes together
  AFTER             the same for replication and compaction after the load
  WRITTEN/BYTE      bytes written to disk per byte of each replica
  COMMANDS/APPEND   metadata writes that shared one append to the Raft log

The figures exclude this command's own CPU time, but it competes with any nodes
on the same machine. To read the results of --profile, run:

  go tool pprof -top ringbin DIR/put-1KiB-n*-cpu.pb.gz`

// BenchCommand returns the command "bench".
func BenchCommand() *cobra.Command {
	o := bench.DefaultOptions()
	cmd := &cobra.Command{
		Use: "bench", Short: "Benchmark a cluster or any S3 server", Long: benchHelp,
	}
	target := cli.AddClientFlags(cmd)
	cmd.Args = target.WithTypedFlags(cobra.NoArgs)
	cmd.Annotations = nil // ignore the stored login: others may use that cluster

	f := cmd.Flags()
	f.StringSliceVar(&o.AdminURLs, "admin-url", o.AdminURLs, "admin URLs of all nodes, in the same order as --url; with --s3-url, they must belong to the cluster that serves it")
	option.DurationVar(f, &o.Duration, "duration", o.Duration, "duration of each workload and size")
	f.Float64Var(&o.Rate, "rate", o.Rate, "requests to start per second, regardless of responses, so that queueing counts as latency; 0: start each when the previous one completes")
	f.IntVar(&o.Concurrency, "concurrency", o.Concurrency, "concurrent requests; 0: 64, or 16 above 1 KiB, 8 above 64 KiB, and 4 above 1 MiB")
	f.StringSliceVar(&o.Sizes, "sizes", o.Sizes, "content sizes")
	f.StringSliceVar(&o.Workloads, "workloads", o.Workloads, "workloads to run: "+strings.Join(bench.WorkloadNames(), ", "))
	f.IntVar(&o.Reads, "reads", o.Reads, "percentage of downloads in the mixed workload")
	f.StringVar(&o.Keys, "keys", o.Keys, "distribution of downloads: uniform, or zipf to favor popular content")
	f.BoolVar(&o.IdempotencyKeys, "idempotency-keys", o.IdempotencyKeys, "send an Idempotency-Key with each upload, as the client commands do")
	f.StringVar(&o.Dir, "dir", o.Dir, "directory on the disk to measure, for the fsync test and the nodes of --self")
	f.StringVar(&o.Profile, "profile", o.Profile, "directory for CPU, allocs, mutex and block profiles of each node and workload; the last two need nodes with --profile-waits")
	f.BoolVar(&o.Self, "self", o.Self, "start a temporary cluster of separate processes on free ports")
	f.IntVar(&o.Nodes, "nodes", o.Nodes, fmt.Sprintf("number of nodes for --self, from 1 to %d", bench.NodesMax))
	f.StringArrayVar(&o.NodeArgs, "node-arg", o.NodeArgs, "additional flag for the nodes of --self")
	f.StringSliceVar(&o.S3.URLs, "s3-url", nil, "URLs of an S3 server to measure, without a bucket; requests use them in turn")
	f.StringVar(&o.S3.Bucket, "s3-bucket", "", "existing bucket for --s3-url; without it, a temporary bucket is created")
	cli.IgnoreEnvironment(f, "s3-url")
	cli.IgnoreEnvironment(f, "s3-bucket")
	goals := f.Bool("goals", false, "also compare the results with the developers' performance goals for three nodes; a missed goal is not a fault")

	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := setBenchTarget(&o, target); err != nil {
			return err
		}
		if *goals && o.Nodes != bench.DefaultOptions().Nodes {
			return exitcode.Usagef("goals: they apply only to three nodes; remove --goals or --nodes")
		}

		var err error
		if o.Program, err = os.Executable(); err != nil {
			return err
		}
		if w := cmd.ErrOrStderr(); cli.IsTerminal(w) {
			o.Progress = w
		}

		report, err := bench.Run(cmd.Context(), o)
		if report == nil {
			return err
		}

		printErr := cli.PrintResult(cmd, report, func(w io.Writer) { // after an error, the report is partial
			report.WriteText(w)
			if *goals {
				report.WriteGoals(w)
			}
		})
		return errors.Join(err, printErr)
	}

	cmd.AddCommand(&cobra.Command{
		Use: "floor-server", Short: "Run the in-memory baseline server", Args: cobra.NoArgs, Hidden: true,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return bench.ServeBaseline(cmd.Context(), cmd.OutOrStdout())
		},
	})
	return cmd
}

// setBenchTarget stores in o how to reach the cluster, or the S3 server of --s3-url.
func setBenchTarget(o *bench.Options, target *cli.ClientOptions) (err error) {
	endpoint := target.OnCommandLine["s3-url"]
	if target.CAFile != "" {
		o.Roots, err = optionfile.ReadRoots(target.CAFile)
		if err != nil {
			return exitcode.Usagef("ca-file %w", err)
		}
	}

	if !endpoint {
		o.URLs = target.URLs
		o.Key, err = target.APIKey()
		return err
	}

	if len(o.S3.URLs) == 0 {
		return exitcode.Usagef("s3-url: is empty; give a URL such as http://127.0.0.1:9000")
	}
	// Only typed flags are refused, because the environment and the configuration file also serve other commands.
	for _, name := range []string{"url", "key", "key-file", "timeout", "node-arg", "nodes", "goals", "reads", "idempotency-keys"} {
		if target.OnCommandLine[name] {
			return exitcode.Usagef("%s: has no effect with --s3-url; remove --%[1]s", name)
		}
	}

	o.S3.ReadEnvironment()
	if !target.Cmd.Flags().Changed("workloads") {
		o.Workloads = []string{"s3"}
	}
	return nil
}
