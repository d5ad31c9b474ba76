// Command compare measures ringbin beside other S3 servers, or beside another build of ringbin. It runs jobs with rclone
// and single requests with the load generator of "ringbin bench". It prints the results, saves them as JSON, and can
// write them into the manual. "make compare" and "make bench" call it.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"ringbin/cmd/internal/bench"
	"ringbin/storage/quantity"
)

// options are the command's flags.
type options struct {
	ringbin, baseline string
	nodeArgs          []string
	systems, jobs     []string
	runs              int
	sizes             sizes
	idle              time.Duration
	dir, profiles     string
	out, from, page   string
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	for _, name := range bench.RuntimeVariables() {
		_ = os.Unsetenv(name) // servers run with their defaults; the name is valid
	}

	err := run(ctx, os.Args[1:], os.Stdout, os.Stderr)
	stop()
	if err != nil && !errors.Is(err, flag.ErrHelp) {
		_, _ = fmt.Fprintln(os.Stderr, "compare:", err)
		os.Exit(1)
	}
}

func parseFlags(args []string, usage io.Writer) (*options, error) {
	o := &options{sizes: sizes{LargeBytes: 1 << 30}}
	f := flag.NewFlagSet("compare", flag.ContinueOnError)
	f.SetOutput(usage)

	list := func(to *[]string) func(string) error {
		return func(s string) error {
			*to = strings.Split(s, ",")
			return nil
		}
	}

	f.StringVar(&o.ringbin, "ringbin", "bin/ringbin", "the ringbin `program` to measure")
	f.StringVar(&o.baseline, "baseline", "", "another ringbin `program`, for the systems baseline-1 and baseline-3")
	f.Func("node-arg", "additional `flag` for the nodes of -ringbin, but not of -baseline", func(s string) error {
		o.nodeArgs = append(o.nodeArgs, s)
		return nil
	})
	f.Func("systems", "comma-separated `names` from "+strings.Join(systemNames(), ", ")+" (default: all that are installed)", list(&o.systems))
	f.Func("jobs", "comma-separated `names` from "+strings.Join(jobNames(), ", ")+"; a job includes the upload that it needs (default: all)", list(&o.jobs))
	f.IntVar(&o.runs, "runs", 3, "number of runs, each with new servers")
	f.IntVar(&o.sizes.SmallFiles, "files", 3000, "number of small files")
	f.Func("large", "`size` of the large file (default 1GiB)", func(s string) (err error) {
		o.sizes.LargeBytes, err = quantity.ParseSize(s)
		return err
	})
	f.DurationVar(&o.sizes.Duration, "duration", 2*time.Second, "duration of each kind of request")
	f.DurationVar(&o.idle, "idle", 2*time.Second, "duration of the job idle")
	f.StringVar(&o.dir, "dir", os.TempDir(), "`directory` on the disk to measure")
	f.StringVar(&o.profiles, "profiles", "", "`directory` for a CPU profile of each ringbin node in each job and run")
	f.StringVar(&o.out, "out", "bin/compare.json", "`file` for the raw results")
	f.StringVar(&o.from, "from", "", "`file` with raw results to use instead of measuring")
	f.StringVar(&o.page, "page", "", "comma-separated Markdown `files` whose tables to rewrite; the first has the jobs and the chart")

	if err := f.Parse(args); err != nil {
		return nil, err
	}
	hasMakefileFlags := len(args) > 4 && slices.Equal(args[:4], []string{"-runs", args[1], "-baseline", ""})
	if o.from != "" && hasMakefileFlags {
		return parseFlags(args[4:], usage) // the Makefile always passes these two flags
	}

	allPositive := o.runs > 0 && o.sizes.SmallFiles > 0 && o.sizes.LargeBytes > 0 && o.sizes.Duration > 0 && o.idle > 0
	namesOtherJobs := slices.ContainsFunc(o.jobs, func(name string) bool { return !slices.Contains(simulatedGroups(), name) })
	switch {
	case f.NArg() > 0:
		return nil, fmt.Errorf("unexpected argument %q; -help lists the flags", f.Arg(0))
	case !allPositive:
		return nil, errors.New("-runs, -files, -large, -duration and -idle must be greater than 0")
	case o.page != "" && namesOtherJobs:
		return nil, errors.New("-page needs all jobs, or only some of " + strings.Join(simulatedGroups(), ", ") + "; remove the others from -jobs")
	}

	if err := errors.Join(checkNames("-systems", o.systems, systemNames()), checkNames("-jobs", o.jobs, jobNames())); err != nil {
		return nil, err
	}

	errs := []error{o.checkJobs()}
	f.Visit(func(given *flag.Flag) { errs = append(errs, o.checkEffect(given.Name)) })
	return o, errors.Join(errs...)
}

// mayMeasure reports whether -systems allows a system for which is returns true.
func (o *options) mayMeasure(is func(system) bool) bool {
	return o.systems == nil || slices.ContainsFunc(o.systems, func(name string) bool { return is(systemNamed(name)) })
}

// checkEffect fails if the other flags leave the named one without an effect.
func (o *options) checkEffect(name string) error {
	isCurrentBuild := func(s system) bool { return s.isRingbin() && !s.isBaseline() }
	isOnPage := func(s system) bool { return !s.isBaseline() }

	switch {
	case o.from != "" && name != "from" && name != "page":
		return fmt.Errorf("-%s has no effect with -from, which measures nothing", name)
	case name == "baseline" && o.baseline != "" && !o.mayMeasure(system.isBaseline):
		return errors.New("-baseline has no effect; add baseline-1 or baseline-3 to -systems")
	case (name == "ringbin" || name == "node-arg") && !o.mayMeasure(isCurrentBuild),
		name == "profiles" && o.profiles != "" && !o.mayMeasure(system.isRingbin),
		name == "page" && o.page != "" && !o.mayMeasure(isOnPage):
		return fmt.Errorf("-%s has no effect; add ringbin-1 or ringbin-3 to -systems", name)
	}
	return nil
}

// checkJobs fails if a named job runs on none of the systems, or a named system runs none of the jobs.
func (o *options) checkJobs() error {
	jobs := selectJobs(o)
	for _, j := range jobs {
		if slices.Contains(o.jobs, j.name) && !o.mayMeasure(j.runsOn) {
			return fmt.Errorf("-jobs: %s runs on none of the systems; add ringbin-3 to -systems", j.name)
		}
	}

	for _, name := range o.systems {
		if !slices.ContainsFunc(jobs, func(j job) bool { return j.runsOn(systemNamed(name)) }) {
			return fmt.Errorf("-systems: none of the jobs runs on %s; remove it, or add an S3 job to -jobs", name)
		}
	}
	return nil
}

func checkNames(option string, names, known []string) error {
	for _, name := range names {
		if !slices.Contains(known, name) {
			return fmt.Errorf("%s: %q is not one of %s", option, name, strings.Join(known, ", "))
		}
	}
	return nil
}

func run(ctx context.Context, args []string, stdout, stderr io.Writer) error {
	o, err := parseFlags(args, stderr)
	if err != nil {
		return err
	}
	if o.page != "" {
		if err := checkPages(o.page); err != nil {
			return fmt.Errorf("-page: %w", err)
		}
	}

	var r *results
	if o.from != "" {
		r, err = readResults(o.from)
	} else {
		r, err = measureAll(ctx, o, stderr)
	}
	if err != nil {
		return err
	}

	printResults(stdout, r)
	if o.page == "" {
		return nil
	}

	if err := writePages(o.page, r); err != nil {
		return err
	}
	if omitted := r.omittedSystems(); omitted != nil && len(r.on(hardware{}).Systems) > 0 {
		_, _ = fmt.Fprintf(stderr, "Note: the tables and the chart of %s now omit %s, but the text may still discuss them. Measure all systems before you commit it.\n",
			o.page, strings.Join(omitted, ", "))
	}
	return nil
}
