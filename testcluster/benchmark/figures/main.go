// Command figures writes a benchmark report into a Markdown file, between two marker comments. It
// reads the report as JSON from standard input. "make bench" calls it.
package main

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"time"

	"ringbin/testcluster/benchmark"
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
	var r benchmark.Report
	if err := json.NewDecoder(os.Stdin).Decode(&r); err != nil {
		return fmt.Errorf("read the report: %w", err)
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
	return os.WriteFile(args[0], []byte(before+begin+figures(&r, args[1], time.Now())+end+after), 0o644)
}

// figures returns the machine and the goals of a report as Markdown.
func figures(r *benchmark.Report, commit string, at time.Time) string {
	var b strings.Builder
	fmt.Fprintf(&b, "Measured on %s at commit %s. The machine has %d CPUs, does %.0f fsyncs a second, and computes %.0f MiB/s of SHA-512\non one core.\n\n",
		at.Format(time.DateOnly), commit, r.Machine.CPUs, r.Machine.FsyncsPerSecond, r.Machine.SHA512MiBPerSec)
	b.WriteString("| measured | figure | times the floor | goal |\n|---|---|---|---|\n")
	for _, g := range r.Goals {
		times := ""
		if g.Ratio > 0 {
			times = fmt.Sprintf("%.1f", g.Ratio)
		}
		fmt.Fprintf(&b, "| %s | %s | %s | %s |\n", g.Name, g.Value(), times, g.Want())
	}
	return b.String()
}
