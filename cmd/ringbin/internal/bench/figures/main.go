// Command figures writes the medians of benchmark reports into a Markdown file, between two marker comments. It
// reads the reports as JSON from standard input, one after the other. It also draws the page's comparison
// table as a chart. "make bench" calls it.
package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"

	"ringbin/cmd/ringbin/internal/bench"
)

// The marker lines that enclose the generated figures in the Markdown file.
const (
	begin = "<!-- make bench writes from here -->\n"
	end   = "<!-- to here -->\n"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		_, _ = fmt.Fprintln(os.Stderr, "figures:", err)
		os.Exit(1)
	}
}

// run updates the Markdown file args[0].
func run(args []string) error {
	if len(args) != 1 {
		return fmt.Errorf("got %d arguments, want the path of one Markdown file", len(args))
	}
	reports, err := readReports(os.Stdin)
	if err != nil {
		return err
	}
	page, err := os.ReadFile(args[0])
	if err != nil {
		return err
	}
	before, rest, found := strings.Cut(string(page), begin)
	_, after, closed := strings.Cut(rest, end)
	if !found || !closed {
		return fmt.Errorf("%s has no lines %q and %q", args[0], strings.TrimSpace(begin), strings.TrimSpace(end))
	}
	chart, err := drawChart(string(page))
	if err != nil {
		return err
	}
	return errors.Join(
		os.WriteFile(args[0], []byte(before+begin+renderMarkdown(reports)+end+after), 0o644),
		os.WriteFile(filepath.Join(filepath.Dir(args[0]), chartFile), []byte(chart), 0o644),
	)
}

// readReports returns all reports in a stream, at least one. They must have the same workloads in the same order, and
// no failed requests, which would distort the figures.
func readReports(from io.Reader) ([]bench.Report, error) {
	var reports []bench.Report
	for in := json.NewDecoder(from); ; {
		var r bench.Report
		if err := in.Decode(&r); errors.Is(err, io.EOF) && len(reports) > 0 {
			return reports, nil
		} else if err != nil {
			return nil, fmt.Errorf("read report %d: %w", len(reports)+1, err)
		}
		reports = append(reports, r)
		if !slices.EqualFunc(r.Rows, reports[0].Rows, func(a, b bench.Row) bool { return a.Kind == b.Kind && a.SizeBytes == b.SizeBytes }) {
			return nil, fmt.Errorf("report %d has different workloads than report 1", len(reports))
		}
		if i := slices.IndexFunc(r.Rows, func(x bench.Row) bool { return x.Failed > 0 }); i >= 0 {
			return nil, fmt.Errorf("report %d has failed %s requests: %s", len(reports), r.Rows[i].Kind, r.Rows[i].FirstError)
		}
	}
}

// median returns the middle one of some values, or the higher of two middle ones.
func median[T any](all []T, of func(T) float64) float64 {
	return of(slices.SortedFunc(slices.Values(all), func(a, b T) int { return cmp.Compare(of(a), of(b)) })[len(all)/2])
}

// renderMarkdown returns the hardware and the results of the reports as Markdown. Each number is the median of the
// reports with the same number of nodes.
func renderMarkdown(reports []bench.Report) string {
	byNodes := map[int][]bench.Report{}
	for _, r := range reports {
		byNodes[r.Nodes] = append(byNodes[r.Nodes], r)
	}
	sizes := slices.Sorted(maps.Keys(byNodes))
	largest := byNodes[sizes[len(sizes)-1]]
	var b strings.Builder
	runs := "one run"
	if len(largest) > 1 {
		runs = fmt.Sprintf("the medians of %d runs", len(largest))
	}
	fmt.Fprintf(&b, "The tables show %s of `ringbin bench --self`. The machine had %d CPUs, and managed %.0f fsyncs per second and\n%.0f MiB/s of SHA-512 on one core.\n",
		runs, reports[0].Machine.CPUs,
		median(reports, func(r bench.Report) float64 { return r.Machine.FsyncsPerSecond }),
		median(reports, func(r bench.Report) float64 { return r.Machine.SHA512MiBPerSec }))
	for _, n := range sizes {
		fmt.Fprintf(&b, "\n### %s\n\n", english.Plural(n, "node", ""))
		writeRequestTable(&b, byNodes[n])
	}
	b.WriteString("\n### Resource use\n\n")
	writeResourceTable(&b, largest)
	return b.String()
}

// rowMedian returns the median of one value in row i of the reports.
func rowMedian(reports []bench.Report, i int, of func(bench.Row) float64) float64 {
	return median(reports, func(r bench.Report) float64 { return of(r.Rows[i]) })
}

// writeRequestTable writes the table of throughput, latency and CPU time.
func writeRequestTable(b *strings.Builder, reports []bench.Report) {
	b.WriteString("| Request | Size | Clients | Requests/s | MiB/s | p50 (ms) | p99 (ms) | CPU per request (ms) |\n|---|---|---|---|---|---|---|---|\n")
	for i, row := range reports[0].Rows {
		name := row.RequestName()
		if name == "" {
			continue
		}
		fmt.Fprintf(b, "| %s | %s | %d |", name, formatSize(float64(row.SizeBytes)), row.Concurrency)
		for _, of := range []func(bench.Row) float64{
			func(x bench.Row) float64 { return x.OpsPerSec },
			func(x bench.Row) float64 { return x.MiBPerSec },
			func(x bench.Row) float64 { return x.P50Millis },
			func(x bench.Row) float64 { return x.P99Millis },
			func(x bench.Row) float64 { return x.ServerCPUMicros / 1000 },
		} {
			fmt.Fprintf(b, " %s |", formatNumber(rowMedian(reports, i, of)))
		}
		b.WriteString("\n")
	}
}

// writeResourceTable writes the table of memory use, idle CPU time and write amplification.
func writeResourceTable(b *strings.Builder, reports []bench.Report) {
	fmt.Fprintf(b, "| Measurement, with %s | Result |\n|---|---|\n", english.Plural(reports[0].Nodes, "node", ""))
	fmt.Fprintf(b, "| Memory of an idle node | %s |\n", formatSize(median(reports, func(r bench.Report) float64 { return r.IdleBytes })))
	fmt.Fprintf(b, "| Memory of a node during 16 concurrent uploads of 64 MiB | %s |\n",
		formatSize(median(reports, func(r bench.Report) float64 { return r.BusyBytes })))
	fmt.Fprintf(b, "| CPU use of an idle node | %s%% of a core |\n",
		formatNumber(median(reports, func(r bench.Report) float64 { return 100 * r.IdleCPUs / float64(r.Nodes) })))
	for i, row := range reports[0].Rows {
		if row.Kind == "put" {
			fmt.Fprintf(b, "| Bytes written to disk per byte of each replica, for %s uploads | %s |\n",
				formatSize(float64(row.SizeBytes)), formatNumber(rowMedian(reports, i, func(x bench.Row) float64 { return x.WrittenPerByte })))
		}
	}
}

// formatSize formats a number of bytes, such as "64 KiB".
func formatSize(bytes float64) string {
	return strings.Replace(humanize.IBytes(uint64(bytes)), ".0 ", " ", 1)
}

// formatNumber formats a measurement with at least two significant digits, down to 0.1.
func formatNumber(v float64) string {
	switch {
	case v < 1:
		return fmt.Sprintf("%.2f", v)
	case v < 10:
		return fmt.Sprintf("%.1f", v)
	}
	return fmt.Sprintf("%.0f", v)
}
