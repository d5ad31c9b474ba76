package bench

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
)

// Report is the result of a benchmark.
type Report struct {
	Machine Machine `json:"machine"`
	Nodes   int     `json:"nodes"` // in the cluster
	// Floors are the results of a bare HTTP server that answers from memory.
	Floors []Row `json:"floors"`
	Rows   []Row `json:"rows"`
	// IdleBytes and BusyBytes are the highest memory use of any node, when idle and during large
	// uploads. IdleCPUs is the number of CPUs that all idle nodes together keep busy. 0: not measured.
	IdleBytes float64 `json:"memory_idle_bytes,omitempty"`
	IdleCPUs  float64 `json:"cpus_idle,omitempty"`
	BusyBytes float64 `json:"memory_large_uploads_bytes,omitempty"`
	Goals     []Goal  `json:"goals"`
}

// Row is the result of one workload for one size. -1 means that a value is
// not known.
type Row struct {
	Kind        string  `json:"kind"`
	SizeBytes   int64   `json:"size_bytes"`
	Concurrency int     `json:"concurrency"`
	Rate        float64 `json:"rate_per_second,omitempty"` // set only if requests are sent at a fixed rate
	Ops         int64   `json:"ops"`
	Failed      int64   `json:"failed"`
	FirstError  string  `json:"first_error,omitempty"`
	OpsPerSec   float64 `json:"ops_per_second"`
	MiBPerSec   float64 `json:"mib_per_second"`
	P50Millis   float64 `json:"p50_ms"`
	P99Millis   float64 `json:"p99_ms"`
	P999Millis  float64 `json:"p999_ms"`
	MaxMillis   float64 `json:"max_ms"`
	// ServerCPUMicros is the CPU time per request that all nodes used while the load ran.
	// AfterCPUMicros is the CPU time per request that they used afterwards, until background
	// replication and compactions had finished. It includes their idle CPU use in that period.
	ServerCPUMicros float64 `json:"server_cpu_us_per_op"`
	AfterCPUMicros  float64 `json:"server_cpu_after_us_per_op"`
	// WrittenPerByte is the write amplification: the bytes that the nodes wrote per stored byte. Bytes
	// that are still only in a write-ahead log count twice, because they will be written at least once
	// more. StoreWrittenPerByte breaks down the blob stores' share of it by cause, such as compaction.
	WrittenPerByte      float64            `json:"written_per_stored_byte"`
	StoreWrittenPerByte map[string]float64 `json:"store_written_per_stored_byte,omitempty"`
	// CommandsPerRound is the average number of commands in one append to the Raft log.
	CommandsPerRound float64 `json:"commands_per_log_append"`
}

// RequestName returns a name such as "S3 upload" if the row measures a single kind of upload or download, and otherwise "".
func (r *Row) RequestName() string {
	return map[string]string{
		S3Upload:        "S3 upload",
		S3Download:      "S3 download",
		HashBinUpload:   "HashBin upload",
		HashBinDownload: "HashBin download",
	}[r.Kind]
}

func newRow(kind string, size int64, l load, r loadResult) Row {
	row := Row{
		Kind:             kind,
		SizeBytes:        size,
		Concurrency:      l.concurrency,
		Rate:             l.rate,
		Ops:              r.ops,
		Failed:           r.failed,
		OpsPerSec:        float64(r.ops) / r.elapsed.Seconds(),
		P50Millis:        microsToMillis(r.hist.ValueAtQuantile(50)),
		P99Millis:        microsToMillis(r.hist.ValueAtQuantile(99)),
		P999Millis:       microsToMillis(r.hist.ValueAtQuantile(99.9)),
		MaxMillis:        microsToMillis(r.hist.Max()),
		ServerCPUMicros:  -1,
		AfterCPUMicros:   -1,
		WrittenPerByte:   -1,
		CommandsPerRound: -1,
	}
	row.MiBPerSec = row.OpsPerSec * float64(size) / mib
	if r.firstErr != nil {
		row.FirstError = strings.ReplaceAll(r.firstErr.Error(), "\n", "; ")
	}
	return row
}

func microsToMillis(micros int64) float64 { return float64(micros) / 1000 }

// setCPUUsage fills in the row's CPU time per request and its commands per Raft append, from two samples of the nodes'
// metrics.
func (r *Row) setCPUUsage(before, after sample) {
	r.ServerCPUMicros = microsPerOp(metricIncrease(before, after, metricCPU), r.Ops)
	if rounds := metricIncrease(before, after, metricRounds); rounds > 0 {
		r.CommandsPerRound = metricIncrease(before, after, metricCommands) / rounds
	}
}

func microsPerOp(seconds float64, ops int64) float64 {
	if seconds < 0 {
		return -1
	}
	return seconds * 1e6 / float64(ops)
}

// setBackgroundCost fills in the row's background CPU time and write amplification. It needs three samples of
// the nodes' metrics: before the load, right after it, and once the nodes are idle again.
func (r *Row) setBackgroundCost(before, after, settled sample) {
	if strings.HasPrefix(r.Kind, "floor") {
		return
	}
	r.AfterCPUMicros = microsPerOp(metricIncrease(after, settled, metricCPU), r.Ops)

	stored := metricIncrease(before, settled, metricStored)
	written := metricIncrease(before, settled, metricWritten)
	if stored <= 0 || written < 0 {
		return
	}

	from, _ := before.sumMetric(metricUnflushed)
	to, _ := settled.sumMetric(metricUnflushed)
	r.WrittenPerByte = (written + to - from) / stored
	r.StoreWrittenPerByte = map[string]float64{"unflushed": (to - from) / stored}
	for by, bytes := range bytesWrittenByReason(before, settled) {
		r.StoreWrittenPerByte[by] = bytes / stored
	}
}

// WriteText writes the report as tables for people.
func (r *Report) WriteText(w io.Writer) {
	_, _ = fmt.Fprintf(w, "nodes: %d; this machine: %d CPUs, %.0f fsyncs/s (4 KiB appends), SHA-512 %.0f MiB/s on one core\n\n",
		r.Nodes, r.Machine.CPUs, r.Machine.FsyncsPerSecond, r.Machine.SHA512MiBPerSec)
	r.writeSummary(w)

	writeTable(w, "KIND\tSIZE\tCLIENTS\tOPS\tFAILED\tOPS/S\tMIB/S\tP50 MS\tP99 MS\tP99.9 MS\tSERVER CPU US/OP\tAFTER\tWRITTEN/BYTE\tCOMMANDS/APPEND", func(line func(string, ...any)) {
		for _, x := range slices.Concat(r.Floors, r.Rows) {
			line("%s\t%s\t%d\t%d\t%d\t%.0f\t%.1f\t%.2f\t%.2f\t%.2f\t%s\t%s\t%s\t%s",
				x.Kind, formatSize(x.SizeBytes), x.Concurrency, x.Ops, x.Failed,
				x.OpsPerSec, x.MiBPerSec, x.P50Millis, x.P99Millis, x.P999Millis,
				formatIfKnown("%.0f", x.ServerCPUMicros), formatIfKnown("%.0f", x.AfterCPUMicros),
				formatIfKnown("%.2f", x.WrittenPerByte), formatIfKnown("%.1f", x.CommandsPerRound))
		}
	})

	for _, x := range slices.Concat(r.Floors, r.Rows) {
		if x.Failed > 0 {
			_, _ = fmt.Fprintf(w, "%s %s: %d failed, first error: %s\n", x.Kind, formatSize(x.SizeBytes), x.Failed, x.FirstError)
		}
	}

	if r.IdleBytes > 0 {
		_, _ = fmt.Fprintf(w, "when idle, the largest node uses %.0f MiB, and all nodes together use %.3f CPUs\n", r.IdleBytes/mib, r.IdleCPUs)
	}
}

// WriteGoals writes the table that compares the report with the performance goals.
func (r *Report) WriteGoals(w io.Writer) {
	if len(r.Goals) == 0 {
		return
	}

	_, _ = fmt.Fprintln(w)
	writeTable(w, "GOAL\tFIGURE\tFLOOR\tRATIO\tGOAL\tRESULT", func(line func(string, ...any)) {
		for _, g := range r.Goals {
			line("%s\t%s\t%s\t%s\t%s\t%s", g.Name, g.Value(), g.formatValue(g.Floor), formatIfKnown("%.1fx", g.Ratio), g.LimitText(), g.verdict())
		}
	})
}

// writeSummary writes the quantities that clients notice, for the workloads that have a [Row.RequestName].
func (r *Report) writeSummary(w io.Writer) {
	rows := slices.DeleteFunc(slices.Clone(r.Rows), func(x Row) bool { return x.RequestName() == "" })
	if len(rows) == 0 {
		return
	}

	writeTable(w, "REQUEST\tSIZE\tCLIENTS\tREQUESTS/S\tMIB/S\tP50 MS\tP99 MS\tFAILED", func(line func(string, ...any)) {
		for _, x := range rows {
			line("%s\t%s\t%d\t%.1f\t%.1f\t%.1f\t%.1f\t%d",
				x.RequestName(), formatSize(x.SizeBytes), x.Concurrency, x.OpsPerSec, x.MiBPerSec, x.P50Millis, x.P99Millis, x.Failed)
		}
	})
	_, _ = fmt.Fprint(w, "\nDetails, with a bare HTTP server (\"floor\") for comparison:\n")
}

// formatIfKnown formats a number; "-" if it is not known.
func formatIfKnown(format string, v float64) string {
	if v < 0 {
		return "-"
	}
	return fmt.Sprintf(format, v)
}

func writeTable(w io.Writer, head string, rows func(line func(format string, args ...any))) {
	tw := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	_, _ = fmt.Fprintln(tw, head)
	rows(func(format string, args ...any) { _, _ = fmt.Fprintf(tw, format+"\n", args...) })
	_ = tw.Flush() // to a terminal or a pipe: there is no other place to report an error
}
