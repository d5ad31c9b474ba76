package serve

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"ringbin/api/chaos"
	"ringbin/api/client"
	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
)

// killFault is the one fault of "ringbin dev chaos" that no relay injects.
const killFault chaos.Fault = "kill"

const (
	killPauseMax   = 3 * time.Second // between a restart and the next kill
	killedForMax   = time.Second
	clientExitWait = 5 * time.Second // after an interrupt, and for the output of the client's own children
	randomSeedsMax = 1_000_000
	findingsShown  = 5 // of each kind, unless the output is JSON
)

type devChaosOptions struct {
	seed    uint64
	faults  []string
	percent int
}

func devChaosCommand() *cobra.Command {
	var o devChaosOptions
	cmd := &cobra.Command{
		Use: "chaos COMMAND...", Short: "Test a client against the \"ringbin dev\" cluster with faults",
		Long: `Run a client against the running "ringbin dev" cluster, with faults on its link and
killed nodes. The client gets the variables that "ringbin dev" prints, but their URLs
lead through a relay before each node. When it exits, the command reports lost writes,
duplicates and wrong charges of the demo account. It fails if there are any, or if the
client has failed.`,
		Args: cobra.MinimumNArgs(1),
	}

	dir := addDevDirFlags(cmd)
	f := cmd.Flags()
	f.SetInterspersed(false) // flags after the client's name are its own
	f.Uint64Var(&o.seed, "seed", 0, "number that determines the order of the faults; default: a new one")
	f.StringSliceVar(&o.faults, "faults", nil, "faults to inject, separated by commas: "+strings.Join(devFaultNames(), ", ")+"; default: all")
	f.IntVar(&o.percent, "fault-percent", 25, "percentage of the requests that a fault hits")

	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := o.complete(); err != nil {
			return err
		}
		if _, err := exec.LookPath(args[0]); err != nil {
			return exitcode.Usagef("cannot run the client: %w", err)
		}

		result, err := o.run(cmd, dir(), args)
		if err != nil {
			return err
		}
		if err := cli.PrintResult(cmd, result, result.print); err != nil {
			return err
		}
		return result.failure()
	}
	return cmd
}

func devFaultNames() []string {
	var names []string
	for _, f := range chaos.Faults {
		names = append(names, string(f))
	}
	return append(names, string(killFault))
}

// complete checks the options, and fills in their defaults.
func (o *devChaosOptions) complete() error {
	if o.percent < 0 || o.percent > 100 {
		return exitcode.Usagef("fault-percent: %d is not 0 to 100", o.percent)
	}
	for _, name := range o.faults {
		if !slices.Contains(devFaultNames(), name) {
			return exitcode.Usagef("faults: %.40q is not one of: %s", name, strings.Join(devFaultNames(), ", "))
		}
	}

	if len(o.faults) == 0 {
		o.faults = devFaultNames()
	}
	if o.seed == 0 {
		o.seed = 1 + rand.Uint64N(randomSeedsMax) //nolint:gosec // no secret
	}
	return nil
}

func (o *devChaosOptions) has(f chaos.Fault) bool { return slices.Contains(o.faults, string(f)) }

func (o *devChaosOptions) linkFaults() []chaos.Fault {
	return slices.DeleteFunc(slices.Clone(chaos.Faults), func(f chaos.Fault) bool { return !o.has(f) })
}

// run runs the client whose command line is args, and returns the verdict.
func (o *devChaosOptions) run(cmd *cobra.Command, dir string, args []string) (devChaosResult, error) {
	ctx := cmd.Context()
	result := devChaosResult{Seed: o.seed}
	d, running, err := findRunningDev(ctx, dir)
	if err != nil {
		return result, err
	}

	account, err := client.New(d.publicURLs(), d.state.Key, devReady)
	if err != nil {
		return result, err
	}
	journal := chaos.NewJournal()
	if err := journal.SetBaseline(ctx, account); err != nil {
		return result, err
	}

	relay := chaos.NewRelay(o.seed, journal)
	relay.Inject(float64(o.percent)/100, o.linkFaults()...)
	relays, err := startDevRelays(ctx, d, relay)
	if err != nil {
		return result, err
	}

	clientRuns, clientExited := context.WithCancel(ctx)
	var killing errgroup.Group
	var kills int
	if o.has(killFault) {
		killing.Go(func() (err error) {
			kills, err = killDevNodes(clientRuns, dir, running, o.seed)
			return err
		})
	}

	result.ClientExitCode, err = runDevClient(cmd, args, d.exports(relays.urls, relays.urls[0]))
	clientExited()
	if err := errors.Join(err, relays.close(), killing.Wait()); err != nil {
		return result, err
	}

	result.Requests, result.Faults = relay.Counts()
	if kills > 0 {
		result.Faults[killFault] = kills
	}
	result.Verdict, err = journal.Check(ctx, account)
	result.OK = result.failure() == nil
	return result, err
}

// findRunningDev waits until the "ringbin dev" in dir is ready. It returns its state, and the names of its running nodes.
func findRunningDev(ctx context.Context, dir string) (d *devCluster, running []string, err error) {
	status, err := sendControlRequest(ctx, dir, devOrder{})
	if err != nil {
		return nil, nil, err
	}
	if len(status.Running) <= status.Nodes/2 {
		return nil, nil, exitcode.Attach(exitcode.Unavailable,
			fmt.Errorf("only %d of %d nodes are running: start the others with \"ringbin dev start\"", len(status.Running), status.Nodes))
	}

	d = &devCluster{o: devOptions{dir: dir}}
	if err := d.loadState(); err != nil {
		return nil, nil, err
	}
	d.o.httpPort = d.state.HTTPPort
	return d, status.Running, d.deriveToken()
}

// runDevClient returns the client's exit code. With --output json, standard output is reserved for the verdict.
func runDevClient(cmd *cobra.Command, args []string, variables []devExport) (code int, err error) {
	p := exec.CommandContext(cmd.Context(), args[0], args[1:]...) //nolint:gosec // the user's own command
	p.Cancel = func() error { return p.Process.Signal(os.Interrupt) }
	p.WaitDelay = clientExitWait
	p.Stdin, p.Stdout, p.Stderr = cmd.InOrStdin(), cmd.OutOrStdout(), cmd.ErrOrStderr()
	if cli.WantsJSON(cmd) {
		p.Stdout = p.Stderr
	}
	p.Env = os.Environ()
	for _, v := range variables {
		p.Env = append(p.Env, v.name+"="+v.value)
	}

	err = p.Run()
	if p.ProcessState == nil {
		return 0, fmt.Errorf("cannot run the client: %w", err)
	}
	return p.ProcessState.ExitCode(), nil
}

// killDevNodes kills and restarts one node after another until ctx ends. It never leaves one stopped.
func killDevNodes(ctx context.Context, dir string, nodes []string, seed uint64) (kills int, err error) {
	rng := rand.New(rand.NewPCG(seed, 1)) //nolint:gosec // a seed must repeat the faults
	pause := func(longest time.Duration) {
		select {
		case <-ctx.Done():
		case <-time.After(time.Duration(rng.Int64N(int64(longest)))):
		}
	}

	orders := context.WithoutCancel(ctx)
	for pause(killPauseMax); ctx.Err() == nil; pause(killPauseMax) {
		victim := []string{nodes[rng.IntN(len(nodes))]}
		if _, err := sendControlRequest(orders, dir, devOrder{Nodes: victim}); err != nil {
			return kills, err
		}
		kills++

		pause(killedForMax)
		if _, err := sendControlRequest(orders, dir, devOrder{Start: true, Nodes: victim}); err != nil {
			return kills, err
		}
	}
	return kills, nil
}

// devChaosResult is the output of "ringbin dev chaos".
type devChaosResult struct {
	OK             bool                `json:"ok"`
	Seed           uint64              `json:"seed"`
	ClientExitCode int                 `json:"client_exit_code"` // -1: a signal has ended it
	Requests       int                 `json:"requests"`
	Faults         map[chaos.Fault]int `json:"faults"`

	chaos.Verdict
}

func (r devChaosResult) failure() error {
	var reason string
	switch {
	case r.ClientExitCode != 0:
		reason = fmt.Sprintf("the client exited with code %d", r.ClientExitCode)
	case r.Requests == 0:
		return errors.New("no request reached the relays: the client must take its URLs from RINGBIN_URL")
	case len(r.Findings()) > 0:
		reason = "some writes did not take effect exactly once"
	default:
		return nil
	}
	return fmt.Errorf("%s; --seed %d repeats the faults", reason, r.Seed)
}

func (r devChaosResult) print(w io.Writer) {
	var faults []string
	for _, f := range slices.Sorted(maps.Keys(r.Faults)) {
		faults = append(faults, fmt.Sprintf("%d %s", r.Faults[f], f))
	}
	if len(faults) == 0 {
		faults = []string{"none"}
	}

	_, _ = fmt.Fprintf(w, "Seed %d: %d requests, %d acknowledged writes\n", r.Seed, r.Requests, r.Acknowledged)
	_, _ = fmt.Fprintf(w, "Faults: %s\n", strings.Join(faults, ", "))
	printDevFindings(w, "Lost writes", r.Lost)
	printDevFindings(w, "Duplicates", r.Duplicates)
	printDevFindings(w, "Wrong charges", r.WrongCharges)
}

func printDevFindings(w io.Writer, title string, findings []string) {
	_, _ = fmt.Fprintf(w, "%s: %d\n", title, len(findings))
	for _, f := range findings[:min(len(findings), findingsShown)] {
		_, _ = fmt.Fprintf(w, "  %s\n", f)
	}
	if more := len(findings) - findingsShown; more > 0 {
		_, _ = fmt.Fprintf(w, "  and %d more, which --output json lists\n", more)
	}
}
