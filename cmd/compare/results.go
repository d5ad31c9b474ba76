package main

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"time"

	"ringbin/cmd/internal/bench"
)

// results are the raw results, from which all tables are computed.
type results struct {
	Machine machine         `json:"machine"`
	Rclone  string          `json:"rclone,omitempty"` // its version
	Sizes   sizes           `json:"sizes"`
	Systems []systemResults `json:"systems"`
}

// machine describes the hardware.
type machine struct {
	bench.Machine

	Processor   string  `json:"processor"`
	MemoryBytes float64 `json:"memory_bytes"`
}

// sizes say how much work the jobs do.
type sizes struct {
	SmallFiles int           `json:"small_files"`
	LargeBytes int64         `json:"large_bytes"`
	Duration   time.Duration `json:"duration_ns"` // of each kind of request
}

// systemResults are the results of one system.
type systemResults struct {
	Name    string       `json:"name"`
	Version string       `json:"version"`
	Runs    []runResults `json:"runs"`
}

// runResults are the measurements of one run of one system, by the name of the job.
type runResults map[string]measurement

// measurement is the cost of one job. Except for Seconds, the values are totals for the servers' processes.
type measurement struct {
	Seconds         float64    `json:"seconds"`
	CPUSeconds      float64    `json:"cpu_seconds"`
	CPUAfterSeconds float64    `json:"cpu_after_seconds"` // after the job, until the servers were quiet
	MemoryBytes     float64    `json:"memory_bytes"`      // proportional set size at that time
	PeakMemoryBytes float64    `json:"peak_memory_bytes"` // since the servers started; see [bench.Usage.ProportionalPeak]
	WrittenBytes    float64    `json:"written_bytes"`     // at the simulated disks, like Flushes
	Flushes         float64    `json:"flushes,omitempty"`
	DiskBytes       float64    `json:"disk_bytes"` // growth of the space that their files occupy
	UploadedBytes   float64    `json:"uploaded_bytes,omitempty"`
	LostWrites      int        `json:"lost_writes,omitempty"`
	Requests        *bench.Row `json:"requests,omitempty"`
}

// operations returns the number of requests, or 1 for a job with a fixed amount of work.
func (m measurement) operations() float64 {
	if m.Requests == nil {
		return 1
	}
	return float64(m.Requests.Ops)
}

// values returns one value of a job from each run that has the job.
func (s systemResults) values(job string, of func(measurement) float64) []float64 {
	var all []float64
	for _, r := range s.Runs {
		if m, ok := r[job]; ok {
			all = append(all, of(m))
		}
	}
	return all
}

// on returns the results of the systems that have run any job on some hardware.
func (r *results) on(h hardware) *results {
	some := *r
	some.Systems = slices.DeleteFunc(slices.Clone(r.Systems), func(s systemResults) bool {
		hasRun := func(j job) bool { return h.has(j) && s.values(j.name, timeOf) != nil }
		return !slices.ContainsFunc(allJobs(r.Sizes), hasRun)
	})
	return &some
}

// median returns the median of at least one value.
func median(values []float64) float64 {
	sorted := slices.Sorted(slices.Values(values))
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
}

func readResults(file string) (*results, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}

	var r results
	if err := json.Unmarshal(text, &r); err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	if len(r.Systems) == 0 {
		return nil, fmt.Errorf("%s has no results of make compare", file)
	}
	return &r, nil
}

func (r *results) save(file string) error {
	text, err := json.MarshalIndent(r, "", "\t")
	if err != nil {
		return err
	}
	return os.WriteFile(file, append(text, '\n'), 0o644)
}
