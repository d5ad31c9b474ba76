// Command figures writes the medians of benchmark reports into a Markdown file, between two marker comments. It
// reads the reports as JSON from standard input, one after the other. "make bench" calls it.
package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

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

// run updates the Markdown file args[0]. args[1] is the commit that was measured.
func run(args []string) error {
	if len(args) != 2 {
		return fmt.Errorf("%d arguments: give a page and a commit", len(args))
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
	return os.WriteFile(args[0], []byte(before+begin+figures(reports, args[1], time.Now())+end+after), 0o644)
}

// readReports returns all reports in a stream, at least one.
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
	}
}

// median returns the middle one of some values, or the higher of two middle ones.
func median[T any](all []T, of func(T) float64) float64 {
	return of(slices.SortedFunc(slices.Values(all), func(a, b T) int { return cmp.Compare(of(a), of(b)) })[len(all)/2])
}

// figures returns the machine and the goals of the reports as Markdown. Each number is a median by itself.
func figures(reports []bench.Report, commit string, at time.Time) string {
	var b strings.Builder
	fmt.Fprintf(&b, "Measured on %s at commit %s; runs: %d, with their medians. The machine has %d CPUs, does %.0f fsyncs a second, and\ncomputes %.0f MiB/s of SHA-512 on one core.\n\n",
		at.Format(time.DateOnly), commit, len(reports), reports[0].Machine.CPUs,
		median(reports, func(r bench.Report) float64 { return r.Machine.FsyncsPerSecond }),
		median(reports, func(r bench.Report) float64 { return r.Machine.SHA512MiBPerSec }))
	b.WriteString("| measured | figure | times the floor | goal |\n|---|---|---|---|\n")
	runs := map[string][]bench.Goal{}
	for _, r := range reports {
		for _, g := range r.Goals {
			runs[g.Name] = append(runs[g.Name], g)
		}
	}
	for _, g := range reports[0].Goals {
		g.Figure = median(runs[g.Name], func(g bench.Goal) float64 { return g.Figure })
		g.Ratio = median(runs[g.Name], func(g bench.Goal) float64 { return g.Ratio })
		g.Limit = median(runs[g.Name], func(g bench.Goal) float64 { return g.Limit })
		times := ""
		if g.Ratio > 0 {
			times = fmt.Sprintf("%.1f", g.Ratio)
		}
		fmt.Fprintf(&b, "| %s | %s | %s | %s |\n", g.Name, g.Value(), times, g.Want())
	}
	return b.String()
}
