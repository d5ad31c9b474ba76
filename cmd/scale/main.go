// Command scale measures how the costs of a cluster grow with its number of objects. For each size it fills three real
// nodes, and measures requests, idle time, a restart, the replacement of a node and a backup. "make scale" calls it.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/dustin/go-humanize"

	"ringbin/cmd/internal/bench"
)

// Limits of -objects. The fill sorts them in memory.
const objectsMin, objectsMax = 1000, 1_000_000_000

// options are the command's flags.
type options struct {
	ringbin, dir    string
	sizes           []int
	requests        int
	writeRate       float64
	idle, backup    time.Duration
	follow, standby time.Duration
	disasters       int
	events          bool
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, os.Args[1:], os.Stdout, os.Stderr)
	stop()
	if err != nil && !errors.Is(err, flag.ErrHelp) {
		_, _ = fmt.Fprintln(os.Stderr, "scale:", err)
		os.Exit(1)
	}
}

func parseFlags(args []string, usage io.Writer) (*options, error) {
	o := &options{}
	f := flag.NewFlagSet("scale", flag.ContinueOnError)
	f.SetOutput(usage)
	sizes := f.String("objects", "1e5 1e6", "`numbers` of objects, separated by spaces; each object needs 3 KB of disk and 100 bytes of memory")
	f.StringVar(&o.ringbin, "ringbin", "bin/ringbin", "the ringbin `program`, built from the same source")
	f.StringVar(&o.dir, "dir", os.TempDir(), "`directory` on the disk to measure")
	f.IntVar(&o.requests, "requests", 10_000, "number of uploads, and of downloads")
	f.Float64Var(&o.writeRate, "write-rate", 50, "uploads per second during the restart, the replacement, -follow and -standby")
	f.DurationVar(&o.idle, "idle", 30*time.Second, "how long to watch the idle nodes")
	f.DurationVar(&o.backup, "backup", 10*time.Second, "how long the backup may copy content")
	f.DurationVar(&o.follow, "follow", 0, "measure only a continuous backup, for so long")
	f.DurationVar(&o.standby, "standby", 0, "measure only a standby: its lag for so long, then disasters, a planned switch and the way back")
	f.IntVar(&o.disasters, "disasters", 20, "with -standby: how often the primary is killed")
	f.BoolVar(&o.events, "events", true, "also measure the restart, the replacement and the backup")
	if err := f.Parse(args); err != nil {
		return nil, err
	}

	for text := range strings.FieldsSeq(*sizes) {
		n, err := strconv.ParseFloat(text, 64)
		isValid := err == nil && n == float64(int(n)) && n >= objectsMin && n <= objectsMax
		if !isValid {
			return nil, fmt.Errorf("-objects: expected whole numbers from %d to %d, such as \"1e5 250000\", but got %q", objectsMin, objectsMax, text)
		}
		o.sizes = append(o.sizes, int(n))
	}

	hasNonPositive := len(o.sizes) == 0 || o.requests < 1 || o.writeRate <= 0 || o.idle <= 0 || o.backup <= 0
	switch {
	case f.NArg() > 0:
		return nil, fmt.Errorf("unexpected argument %q; -help lists the flags", f.Arg(0))
	case hasNonPositive:
		return nil, errors.New("-objects, -requests, -write-rate, -idle and -backup must be greater than 0")
	case runtime.GOOS != "linux":
		return nil, errors.New("only Linux reports the usage of processes")
	}
	return o, nil
}

func run(ctx context.Context, args []string, stdout, stderr io.Writer) error {
	o, err := parseFlags(args, stderr)
	if err != nil {
		return err
	}

	results := newTable(stderr)
	for _, size := range o.sizes {
		results.add("Objects", humanize.Comma(int64(size)))
		err = bench.WithServers(o.dir, func(s *bench.Servers) error {
			t := &trial{o: o, objects: size, servers: s, results: results}
			err := t.measure(ctx)
			return errors.Join(err, s.Kill())
		})
		if err != nil {
			break
		}
	}

	_, printErr := io.WriteString(stdout, results.markdown())
	return errors.Join(err, printErr)
}

// table has a row for each figure, and a column for each size.
type table struct {
	rows     []string
	cells    map[string][]string
	progress io.Writer
}

func newTable(progress io.Writer) *table {
	return &table{cells: map[string][]string{}, progress: progress}
}

func (t *table) add(row, cell string) {
	if t.cells[row] == nil {
		t.rows = append(t.rows, row)
	}
	t.cells[row] = append(t.cells[row], cell)
	_, _ = fmt.Fprintf(t.progress, "%s  %s: %s\n", time.Now().Format(time.TimeOnly), row, cell)
}

func (t *table) markdown() string {
	var b strings.Builder
	for i, row := range t.rows {
		b.WriteString("| " + strings.Join(slices.Concat([]string{row}, t.cells[row]), " | ") + " |\n")
		if i == 0 {
			b.WriteString(strings.Repeat("|---", 1+len(t.cells[row])) + "|\n")
		}
	}
	return b.String()
}

func formatSeconds(s float64) string {
	switch {
	case s < 0.1:
		return fmt.Sprintf("%.3g ms", 1000*s)
	case s < 100:
		return fmt.Sprintf("%.3g s", s)
	}
	return fmt.Sprintf("%.0f s", s)
}

func formatBytes(n float64) string { return humanize.Bytes(uint64(max(n, 0))) }
