package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"ringbin/cmd/internal/bench"
)

// sampleSystem returns a system with one run for each time, which all its jobs take.
func sampleSystem(name, version string, times ...float64) systemResults {
	s := systemResults{Name: name, Version: version}
	for _, seconds := range times {
		run := runResults{}
		for _, j := range allJobs(sizes{}) {
			m := measurement{Seconds: seconds, CPUSeconds: 2, MemoryBytes: 60 * mib, PeakMemoryBytes: 90 * mib, DiskBytes: 300, WrittenBytes: 700, UploadedBytes: 100}
			if j.group == groupRequests {
				m.Seconds, m.Requests = 1, &bench.Row{Ops: int64(8000 / seconds), OpsPerSec: 8000 / seconds, P50Millis: seconds, P99Millis: 50}
			}
			if j.runsOn(systemNamed(name)) {
				run[j.name] = m
			}
		}
		s.Runs = append(s.Runs, run)
	}
	return s
}

// runOnSample runs the command on saved results and copies of both pages. It returns the output and their joined text.
func runOnSample(t *testing.T, change func(*results)) (output, page string, err error) {
	t.Helper()
	r := &results{Sizes: sizes{SmallFiles: 3000, LargeBytes: 1 << 30}, Systems: []systemResults{
		sampleSystem(baseline1, "0.9", 8, 8, 8), sampleSystem(ringbin1, "7.0", 2, 8, 4), sampleSystem(minIO, "RELEASE.X", 1, 10, 8),
	}}
	change(r)
	dir := t.TempDir()
	saved := filepath.Join(dir, "results.json")
	if err := r.save(saved); err != nil {
		t.Fatal(err)
	}

	originals, err := readPages(manualDir + "performance.md,README.md")
	if err != nil {
		t.Fatal(err)
	}
	var copies []string
	for _, p := range originals {
		file := filepath.Join(dir, filepath.Base(p.file))
		if err := os.WriteFile(file, []byte(p.text), 0o600); err != nil {
			t.Fatal(err)
		}
		copies = append(copies, file)
	}
	files := strings.Join(copies, ",")

	var out strings.Builder
	runErr := run(t.Context(), []string{"-runs", "3", "-baseline", "", "-from", saved, "-page", files}, &out, &out) // as the Makefile does
	written, err := readPages(files)
	if err != nil {
		t.Fatal(err)
	}
	return regexp.MustCompile(`  +`).ReplaceAllString(out.String(), " | "), written[0].text + written[1].text, runErr
}

func expectLines(t *testing.T, text string, lines ...string) {
	t.Helper()
	for _, want := range lines {
		if !strings.Contains(text, "\n"+want+"\n") {
			t.Errorf("the line %q is missing in:\n%s", want, text)
		}
	}
}

func TestPageHasMediansWithoutBaseline(t *testing.T) {
	t.Parallel()
	output, page, err := runOnSample(t, func(*results) {})
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(output, " now omit ringbin-3, seaweedfs, garage, but ") {
		t.Errorf("the omitted systems are not named in:\n%s", output)
	}
	expectLines(t, page,
		"- Versions: ringbin 7.0, MinIO RELEASE.X.",
		"| Seconds | ringbin, 1 node | MinIO, 1 node |",
		"| Upload 3,000 small files | 4.00 ±75% | 8.00 ±56% |",
		"| HashBin upload, 1 KiB × 64 | 2,000 ±75% |  |",
		"| S3 download, 1 MiB × 8 | 4.00/50.0 | 8.00/50.0 |",
		"| S3 download, 1 MiB × 8 | 1.00 | 2.00 |",
		"| Peak memory (MiB) | 90.0 | 90.0 |",
		"| Bytes on disk per byte stored, large file | 3.00 | 3.00 |",
		"| Seconds with slow flushes | ringbin, 1 node | MinIO, 1 node |",
		"| Bytes written per byte stored, 200 KB | 7.00 | 7.00 |",
		"## Fault injection",
	)
	if got, want := strings.Count(page, endMarker), 4+len(simulatedGroups()); got != want {
		t.Errorf("the pages have %d generated parts, want each of the %d once", got, want)
	}
}

// TestRatiosPairTheRuns has a median of the ratios, 0.8, that differs from the ratio of the medians, 0.5.
func TestRatiosPairTheRuns(t *testing.T) {
	t.Parallel()
	output, _, err := runOnSample(t, func(*results) {})
	if err != nil {
		t.Fatal(err)
	}
	expectLines(t, output,
		"Ratio of times (range) | ringbin-1 / minio | ringbin-1 / baseline-1",
		"Upload 1 GiB | 0.80 (0.50 to 2.00) | 0.50 (0.25 to 1.00)",
		"S3 upload, 1 KiB × 64 | 0.80 (0.50 to 2.00) | 0.50 (0.25 to 1.00)",
	)
}

func TestOnlyRegressionsBeyondTheSpreadAreListed(t *testing.T) {
	t.Parallel()
	const heading = "Worse than the baseline beyond the spread | Systems | Ratio (range)\n"
	for want, seconds := range map[string][]float64{
		"none": {8, 12, 12},
		"times: slow-disk: Upload 60 files of 2 MB | ringbin-1 / baseline-1 | 1.50 (1.25 to 1.50)": {10, 12, 12},
	} {
		output, _, err := runOnSample(t, func(r *results) {
			for i, run := range r.Systems[1].Runs {
				m := run[jobSlowPhotos]
				m.Seconds = seconds[i]
				run[jobSlowPhotos] = m
			}
		})
		if err != nil || !strings.Contains(output, heading+want+"\n") || strings.Contains(output, "WORSE") == (want == "none") {
			t.Errorf("want %s, got %v and:\n%s", want, err, output)
		}
	}
}

func TestLossInOneRunIsOnThePage(t *testing.T) {
	t.Parallel()
	_, page, err := runOnSample(t, func(r *results) { r.Systems[2].Runs[0][jobPowerCut] = measurement{Seconds: 1, LostWrites: 1} })
	if err != nil {
		t.Fatal(err)
	}
	expectLines(t, page, "| Acknowledged PUTs lost | 0 of 60 | 1 of 60 |")
}

func TestIncompleteResultsLeaveThePage(t *testing.T) {
	t.Parallel()
	_, page, err := runOnSample(t, func(r *results) {
		for _, run := range r.Systems[2].Runs {
			delete(run, jobIdle)
		}
	})
	if err == nil || strings.Contains(page, "RELEASE.X") {
		t.Errorf("got %v, and the page:\n%s", err, page)
	}
}

func TestMedianOfEvenNumber(t *testing.T) {
	t.Parallel()
	if got := median([]float64{9, 1, 2, 4}); got != 3 {
		t.Errorf("got %g, want 3", got)
	}
}
