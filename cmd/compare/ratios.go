package main

import (
	"fmt"
	"slices"
	"strings"
)

// spreadRunsMin is the number of runs from which their range says something about the noise.
const spreadRunsMin = 3

// pair is a build of ringbin and a system that it is compared with.
type pair struct{ ours, theirs systemResults }

func (p pair) String() string { return p.ours.Name + " / " + p.theirs.Name }

// pairs returns the pairs that were measured.
func (r *results) pairs() (all []pair) {
	index := func(name string) int {
		return slices.IndexFunc(r.Systems, func(s systemResults) bool { return s.Name == name && s.Runs != nil })
	}

	for _, names := range [][2]string{
		{ringbin1, minIO},
		{ringbin3, minIO3},
		{ringbin3, seaweedFS},
		{ringbin1, baseline1},
		{ringbin3, baseline3},
	} {
		if ours, theirs := index(names[0]), index(names[1]); ours >= 0 && theirs >= 0 {
			all = append(all, pair{r.Systems[ours], r.Systems[theirs]})
		}
	}
	return all
}

// ratio formats the median and the range of a figure's ratios, or returns "". It divides the values of the same run,
// which were measured one after the other.
func (p pair) ratio(f figure) string {
	ours := f.values(p.ours)
	theirs := f.values(p.theirs)

	var ratios []float64
	for i := range min(len(ours), len(theirs)) {
		if theirs[i] > 0 {
			ratios = append(ratios, ours[i]/theirs[i])
		}
	}
	if ratios == nil {
		return ""
	}
	return fmt.Sprintf("%.2f (%.2f to %.2f)", median(ratios), slices.Min(ratios), slices.Max(ratios))
}

// canRegress reports whether the pair has a baseline, and enough runs to tell a regression from noise.
func (p pair) canRegress() bool {
	return systemNamed(p.theirs.Name).isBaseline() && min(len(p.ours.Runs), len(p.theirs.Runs)) >= spreadRunsMin
}

// hasRegressed reports whether a figure is worse than the baseline's beyond the spread: even our best run is worse than
// the baseline's worst.
func (p pair) hasRegressed(f figure) bool {
	return p.canRegress() && p.ratio(f) != "" && slices.Min(f.values(p.ours)) > slices.Max(f.values(p.theirs))
}

// ratioTables divide every cost of ringbin by that of the systems that it is compared with. The last table repeats
// the regressions.
func (r *results) ratioTables() []table {
	pairs := r.pairs()
	regressions := table{{"Worse than the baseline beyond the spread", "Systems", "Ratio (range)"}}

	var tables []table
	for _, kind := range []struct {
		name    string
		figures []figure
	}{
		{"times", r.jobFigures(timeOf)},
		{"server CPU", r.jobFigures(cpuOf)},
		{"p50 latency", r.requestFigures(func(m measurement) float64 { return m.Requests.P50Millis })},
		{"p99 latency", r.requestFigures(func(m measurement) float64 { return m.Requests.P99Millis })},
		{"resources", slices.Concat(r.resourceFigures(), deviceFigures())},
	} {
		t := table{{"Ratio of " + kind.name + " (range)"}}
		for _, p := range pairs {
			t[0] = append(t[0], p.String())
		}

		for _, f := range kind.figures {
			cells := make([]string, len(pairs))
			for i, p := range pairs {
				cells[i] = p.ratio(f)
				if p.hasRegressed(f) {
					regressions.add(kind.name+": "+f.title, []string{p.String(), cells[i]})
					cells[i] += " WORSE"
				}
			}
			t.add(f.title, cells)
		}
		tables = append(tables, t)
	}

	if len(regressions) == 1 && slices.ContainsFunc(pairs, pair.canRegress) {
		regressions = append(regressions, []string{"none"})
	}
	return append(tables, regressions)
}

// jobFigures returns one cost of each job whose work is timed.
func (r *results) jobFigures(cost func(measurement) float64) (all []figure) {
	for _, j := range allJobs(r.Sizes) {
		if j.name != jobIdle && j.name != jobPowerCut {
			title := strings.TrimPrefix(j.hardware().group+": "+j.title, ": ")
			all = append(all, jobFigure(title, j.name, cost))
		}
	}
	return all
}

func (r *results) requestFigures(cost func(measurement) float64) (all []figure) {
	for _, j := range allJobs(r.Sizes) {
		if j.group == groupRequests {
			all = append(all, jobFigure(j.title, j.name, cost))
		}
	}
	return all
}
