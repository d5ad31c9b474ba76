package bench

import "fmt"

// Goal is a performance goal with its measured value.
type Goal struct {
	Name   string  `json:"name"`
	Unit   string  `json:"unit"`
	Figure float64 `json:"figure"`
	Floor  float64 `json:"floor"` // baseline: the same measurement for a bare HTTP server; -1: none
	Ratio  float64 `json:"ratio"` // Figure / Floor; -1: no floor
	// Limit is the upper bound for Figure, the measured value. If Least is true, it is the lower bound.
	Limit float64 `json:"limit"`
	Times float64 `json:"times_floor,omitempty"` // Limit / Floor, where the goal is relative
	Least bool    `json:"least,omitempty"`
	Met   bool    `json:"met"`
}

// goalNodes is the cluster size that the performance goals assume.
const goalNodes = 3

// Units of goals.
const (
	unitMicros  = "us"
	unitMiB     = "MiB"
	unitIdle    = "ms/s"
	unitWritten = "B/B"
	unitCount   = ""
)

// evaluateGoals compares a report with the goals. Goals without a measured value are
// left out.
func evaluateGoals(r *Report) []Goal {
	var goals []Goal
	add := func(g Goal) {
		if g.Figure < 0 {
			return // not measured
		}

		g.Ratio = -1
		if g.Floor > 0 {
			g.Ratio = g.Figure / g.Floor
		} else {
			g.Floor = -1
		}

		if g.Times > 0 {
			g.Limit = g.Times * g.Floor
		}
		g.Met = g.Figure <= g.Limit
		if g.Least {
			g.Met = g.Figure >= g.Limit
		}

		goals = append(goals, g)
	}

	getKiB := cpuPerRequest(r.Floors, "floor "+workGet, kib)
	putKiB := cpuPerRequest(r.Floors, "floor "+workPut, kib)
	getMiB := cpuPerRequest(r.Floors, "floor "+workGet, mib)
	putMiB := cpuPerRequest(r.Floors, "floor "+workPut, mib)
	cpu := func(kind string, size int64, g Goal) {
		g.Name = fmt.Sprintf("CPU of %s %s", kind, formatSize(size))
		g.Unit = unitMicros
		g.Figure = cpuPerRequest(r.Rows, kind, size)
		add(g)
	}

	// Goal.Times is the CPU limit as a multiple of what a bare HTTP server needs. Its first factor is the
	// multiple measured for SeaweedFS, a comparable store, with three replicas and fsync.
	// Its second factor is ringbin's target relative to SeaweedFS: 0.8 means 20 % less CPU.
	cpu(workPut, kib, Goal{Floor: putKiB, Times: 24 * 0.8})
	cpu(workGet, kib, Goal{Floor: getKiB, Times: 2.6 * 0.9})
	cpu(workPut, 64*kib, Goal{Floor: putKiB, Times: 45 * 1.0})
	cpu(workGet, 64*kib, Goal{Floor: getKiB, Times: 3.5 * 0.9})
	cpu(workPut, mib, Goal{Floor: putMiB, Times: 27 * 0.7})
	cpu(workGet, mib, Goal{Floor: getMiB, Times: 1.0 * 1.1})
	cpu(workPut, 16*mib, Goal{Floor: 16 * putMiB, Times: 46 * 0.25})
	cpu(workGet, 16*mib, Goal{Floor: 16 * getMiB, Times: 0.9 * 1.1})

	for _, x := range r.Rows {
		limit := 3.0
		if x.SizeBytes >= mib {
			limit = 1.1
		}
		if x.Kind == workPut {
			add(Goal{Name: "written per byte, " + formatSize(x.SizeBytes), Unit: unitWritten, Figure: x.WrittenPerByte, Limit: limit})
		}
		if x.Kind == workPut && x.SizeBytes == kib {
			add(Goal{Name: "commands in a log append", Unit: unitCount, Figure: x.CommandsPerRound, Limit: 24, Least: true})
		}
	}

	if r.IdleBytes > 0 {
		add(Goal{Name: "memory, idle", Unit: unitMiB, Figure: r.IdleBytes / mib, Limit: 60})
		add(Goal{Name: "CPU of an idle node", Unit: unitIdle, Figure: 1000 * r.IdleCPUs / goalNodes, Limit: 5})
	}
	if r.BusyBytes > 0 {
		add(Goal{Name: "memory, 16 uploads of 64 MiB", Unit: unitMiB, Figure: r.BusyBytes / mib, Limit: 300})
	}
	add(Goal{Name: "CPU of a strong read", Unit: unitMicros, Figure: cpuPerRequest(r.Rows, workBalance, 0), Limit: 20})
	return goals
}

func cpuPerRequest(rows []Row, kind string, size int64) float64 {
	for _, x := range rows {
		if x.Kind == kind && x.SizeBytes == size {
			return x.ServerCPUMicros
		}
	}
	return -1
}

func (g Goal) formatValue(v float64) string {
	switch {
	case v < 0:
		return "-"
	case v < 10:
		return fmt.Sprintf("%.2f %s", v, g.Unit)
	}
	return fmt.Sprintf("%.0f %s", v, g.Unit)
}

// Value returns the measured value with its unit.
func (g Goal) Value() string { return g.formatValue(g.Figure) }

// LimitText returns the goal's limit as text, such as "<= 60 MiB".
func (g Goal) LimitText() string {
	if g.Least {
		return ">= " + g.formatValue(g.Limit)
	}
	if g.Times > 0 {
		return fmt.Sprintf("<= %.3gx = %s", g.Times, g.formatValue(g.Limit))
	}
	return "<= " + g.formatValue(g.Limit)
}

// verdict describes whether a goal is met, or by how much it is missed.
func (g Goal) verdict() string {
	if g.Met {
		return "met"
	}
	return fmt.Sprintf("missed: %.2f times the goal", g.Figure/g.Limit)
}
