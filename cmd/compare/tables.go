package main

import (
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/dustin/go-humanize"
)

const mib = 1 << 20

// table is a heading followed by rows of cells.
type table [][]string

// add adds a row, unless it has no values.
func (t *table) add(title string, cells []string) {
	if strings.Join(cells, "") != "" {
		*t = append(*t, append([]string{title}, cells...))
	}
}

// newTable returns a table with a column for each system.
func (r *results) newTable(heading string) table {
	titles := r.cells(func(s systemResults) string { return systemNamed(s.Name).title() })
	return table{append([]string{heading}, titles...)}
}

func (r *results) cells(of func(systemResults) string) []string {
	cells := make([]string, len(r.Systems))
	for i, s := range r.Systems {
		cells[i] = of(s)
	}
	return cells
}

// jobTable returns a table with a row for each job of a group.
func (r *results) jobTable(heading, group string, cell func(s systemResults, job string) string) table {
	t := r.newTable(heading)
	for _, j := range allJobs(r.Sizes) {
		if j.group == group {
			t.add(j.title, r.cells(func(s systemResults) string { return cell(s, j.name) }))
		}
	}
	return t
}

// withSpread returns a function that formats the median and the spread of one value of a job.
func withSpread(of func(measurement) float64) func(systemResults, string) string {
	return func(s systemResults, job string) string { return formatSpread(s.values(job, of)) }
}

func timeOf(m measurement) float64 { return m.Seconds / m.operations() }

func cpuOf(m measurement) float64 { return m.CPUSeconds / m.operations() }

func (r *results) secondsTable() table { return r.jobTable("Seconds", groupRclone, withSpread(timeOf)) }

func (r *results) requestTables() []table {
	return []table{
		r.jobTable("Requests per second", groupRequests, withSpread(func(m measurement) float64 { return m.Requests.OpsPerSec })),
		r.jobTable("Latency in ms, p50/p99", groupRequests, func(s systemResults, job string) string {
			p50 := formatMedian(s.values(job, func(m measurement) float64 { return m.Requests.P50Millis }))
			if p50 == "" {
				return ""
			}
			p99 := formatMedian(s.values(job, func(m measurement) float64 { return m.Requests.P99Millis }))
			return p50 + "/" + p99
		}),
		r.jobTable("Server CPU per request in ms", groupRequests, func(s systemResults, job string) string {
			return formatMedian(s.values(job, func(m measurement) float64 { return 1000 * cpuOf(m) }))
		}),
	}
}

// figure is a row with a cost, of which less is better.
type figure struct {
	title  string
	values func(systemResults) []float64 // one for each run
}

func jobFigure(title, job string, of func(measurement) float64) figure {
	return figure{title, func(s systemResults) []float64 { return s.values(job, of) }}
}

func (r *results) medianTable(heading string, figures []figure) table {
	t := r.newTable(heading)
	for _, f := range figures {
		t.add(f.title, r.cells(func(s systemResults) string { return formatMedian(f.values(s)) }))
	}
	return t
}

func (r *results) resourceTable() table {
	return r.medianTable("Total for all processes", r.resourceFigures())
}

func (r *results) resourceFigures() []figure {
	jobs := allJobs(r.Sizes)
	peaks := func(s systemResults) []float64 {
		all := make([]float64, len(s.Runs))
		for i, run := range s.Runs {
			for _, j := range jobs {
				if !j.hardware().isSimulated() {
					all[i] = max(all[i], run[j.name].PeakMemoryBytes/mib)
				}
			}
		}
		return all
	}
	occupied := func(m measurement) float64 { return m.DiskBytes / m.UploadedBytes }

	return []figure{
		jobFigure("Idle memory (MiB)", jobIdle, func(m measurement) float64 { return m.MemoryBytes / mib }),
		{"Peak memory (MiB)", peaks},
		jobFigure("Idle CPU (ms per second)", jobIdle, func(m measurement) float64 { return 1000 * m.CPUSeconds / m.Seconds }),
		jobFigure("Bytes on disk per byte stored, small files", jobUploadSmall, occupied),
		jobFigure("Bytes on disk per byte stored, large file", jobUploadLarge, occupied),
	}
}

func deviceFigures() []figure {
	written := func(m measurement) float64 { return m.WrittenBytes / m.UploadedBytes }
	return []figure{
		jobFigure("Bytes written per byte stored, small files", jobSlowSmall, written),
		jobFigure("Bytes written per byte stored, 200 KB", jobSlowMedium, written),
		jobFigure("Bytes written per byte stored, 2 MB", jobSlowPhotos, written),
		jobFigure("Bytes written per byte stored, large file", jobSlowVideo, written),
		jobFigure("Flushes per small file", jobSlowSmall, func(m measurement) float64 { return m.Flushes / fewFiles }),
		jobFigure("Flushes per file of 2 MB", jobSlowPhotos, func(m measurement) float64 { return m.Flushes / photoFiles }),
	}
}

// simulatedTables returns the tables of the jobs on some simulated hardware.
func (r *results) simulatedTables(h hardware) []table {
	if h.losesPower {
		return []table{r.jobTable(h.heading, h.group, formatLosses)}
	}

	tables := []table{r.jobTable(h.heading, h.group, withSpread(timeOf))}
	if h.group == groupSlowDisk {
		tables = append(tables, r.medianTable("At the devices", deviceFigures()))
	}
	return tables
}

// printResults prints all tables that have rows.
func printResults(w io.Writer, r *results) {
	_, _ = fmt.Fprint(w, "\n", r.describe())

	plain := r.on(hardware{})
	tables := slices.Concat(
		[]table{plain.secondsTable(), plain.jobTable("Server CPU seconds", groupRclone, withSpread(cpuOf))},
		plain.requestTables(),
		[]table{plain.resourceTable()},
	)
	for _, h := range simulatedHardware() {
		tables = append(tables, r.on(h).simulatedTables(h)...)
	}
	tables = append(tables, r.ratioTables()...)

	for _, t := range tables {
		if len(t) == 1 {
			continue
		}

		tw := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
		for _, row := range t {
			_, _ = fmt.Fprint(tw, "\n", strings.Join(row, "\t"))
		}
		_, _ = fmt.Fprintln(tw)
		_ = tw.Flush() // there is no other place to report an error
	}
}

// describe returns a paragraph about the machine, the versions and the runs.
func (r *results) describe() string {
	var versions []string
	runs := math.MaxInt
	for _, s := range r.Systems {
		runs = min(runs, len(s.Runs))
		v := systemNamed(s.Name).product + " " + s.Version
		if !slices.Contains(versions, v) {
			versions = append(versions, v)
		}
	}
	if r.Rclone != "" {
		versions = append(versions, "rclone "+r.Rclone)
	}

	return fmt.Sprintf("- Machine: %s\n- Versions: %s.\n- Runs: %d, with %s for each kind of request.\n",
		r.Machine.describe(), strings.Join(versions, ", "), runs, r.Sizes.Duration)
}

func (m machine) describe() string {
	var memory string
	if m.MemoryBytes > 0 {
		memory = fmt.Sprintf(" %.0f GiB of memory,", m.MemoryBytes/(1<<30))
	}
	return fmt.Sprintf("%d CPUs (%s),%s %s fsyncs per second, and %s MiB/s of SHA-512 on one core.",
		m.CPUs, m.Processor, memory, formatNumber(m.FsyncsPerSecond), formatNumber(m.SHA512MiBPerSec))
}

// formatMedian formats the median of values. It returns "" if nothing was measured.
func formatMedian(values []float64) string {
	if len(values) == 0 || median(values) == 0 {
		return ""
	}
	return formatNumber(median(values))
}

// formatSpread adds half the range of several values to their median, such as "9.40 ±3%".
func formatSpread(values []float64) string {
	text := formatMedian(values)
	if text == "" || len(values) == 1 {
		return text
	}

	percent := 100 * (slices.Max(values) - slices.Min(values)) / 2 / math.Abs(median(values))
	return fmt.Sprintf("%s ±%.0f%%", text, percent)
}

// formatNumber formats a measurement with three significant digits, but with at most two decimals.
func formatNumber(v float64) string {
	switch {
	case v < 10:
		return fmt.Sprintf("%.2f", v)
	case v < 100:
		return fmt.Sprintf("%.1f", v)
	}
	return humanize.Comma(int64(math.Round(v)))
}

// formatSize formats a number of bytes, such as "64 KiB".
func formatSize(bytes int64) string {
	return strings.Replace(humanize.IBytes(uint64(bytes)), ".0 ", " ", 1)
}
