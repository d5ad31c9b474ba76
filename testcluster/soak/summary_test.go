package soak

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"ringbin/storage"
	"ringbin/testcluster/internal/history"
	"ringbin/testcluster/workload"
)

// summary has the results of a run.
type summary struct {
	seed          uint64
	length, took  time.Duration // planned and actual time under load
	days          int64
	writes, reads int
	events        map[string]int
	coding        codingTotals
	warnings      map[string]warning
	usages        []usage // one for each round after the warm-up
	restored      int     // entries that were read from the restored backup
	live          int     // entries that were read through every node after the restart
	history       history.Verdict
	audit         workload.Audit
	drained       census
	replayed      int // log entries
}

// printSummary prints the results, also those of a run that has failed halfway.
func (s *soak) printSummary() {
	var w strings.Builder
	line := func(name, format string, args ...any) {
		fmt.Fprintf(&w, "  %-50s %s\n", name, fmt.Sprintf(format, args...))
	}
	fmt.Fprintf(&w, "soak: %d nodes, %d days in %.0f s, seed %d\n", nodes, s.days, s.took.Seconds(), s.seed)
	line("writes acknowledged, reads checked", "%d, %d", s.writes, s.reads)
	fmt.Fprintf(&w, "events, each required %d times\n", s.eventsMin())
	for _, event := range required {
		line(event, "%d", s.events[event])
	}
	fmt.Fprintln(&w, "erasure coding")
	for _, scheme := range []storage.Scheme{storage.Scheme42, storage.Scheme33, storage.Replicated} {
		name, c := "coded with "+scheme.String(), s.coding.converted[scheme]
		if !scheme.IsCoded() {
			name = "decoded"
		}
		line("objects and MiB "+name, "%d, %.1f", c.objects, float64(c.bytes)/mib)
	}
	line("growths to four nodes and back", "%d", s.coding.resizes)
	if len(s.usages) > 0 {
		first, last := s.usages[0], s.usages[len(s.usages)-1]
		fmt.Fprintf(&w, "%-52s %8s %8s\n", "resources", fmt.Sprint("day ", first.day), fmt.Sprint("day ", last.day))
		line("writes per second", "%8.0f %8.0f", first.rate, last.rate)
		for k, r := range first.readings {
			line(r.of+": "+r.name, "%8.0f %8.0f", r.value, last.readings[k].value)
		}
		line("the cluster: rows kept by design", "%8d %8d", first.kept.rows, last.kept.rows)
	}
	fmt.Fprintln(&w, "rows and bytes after the clean-up")
	for _, table := range slices.Sorted(maps.Keys(keptForEver)) {
		line("kept by design: "+keptForEver[table], "%d, %d", s.drained[table].rows, s.drained[table].bytes)
	}
	_, others := s.drained.sizes()
	line("all other tables", "%d, %d", others.rows, others.bytes)
	fmt.Fprintln(&w, "checks")
	line("entries read from the restored backup", "%d", s.restored)
	line("entries read through each node after the restart", "%d", s.live)
	line("objects in buckets, and wrong answers", "%d, %d", s.audit.Objects, s.audit.ObjectsWrong)
	line("ledger entries, double charges, lost charges", "%d, %d, %d", s.audit.Entries, s.audit.DoubleCharges, s.audit.LostCharges)
	line("operations in the history, violations, undecided", "%d, %d, %d", s.history.Operations, len(s.history.Violations), s.history.Undecided)
	line("pastes burned, got by more than one reader", "%d, %d", s.load.Burned.Load(), s.load.ReadMore.Load())
	line("copies after the clean-up, and garbage", "%d, %d", s.audit.Copies, s.audit.Garbage)
	line("log entries replayed", "%d", s.replayed)
	fmt.Fprintln(&w, "warnings and errors in the logs")
	for _, text := range slices.Sorted(maps.Keys(s.warnings)) {
		fmt.Fprintf(&w, "  %5d %s %.160q\n", s.warnings[text].count, text, s.warnings[text].err)
	}
	fmt.Print(w.String())
}
