package main

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/pprof"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"ringbin/cmd/internal/bench"
)

func TestOrderAlternates(t *testing.T) {
	t.Parallel()
	if got := slices.Concat(order(3, 0), order(3, 1), order(3, 2)); !slices.Equal(got, []int{0, 1, 2, 2, 1, 0, 0, 1, 2}) {
		t.Errorf("got %v", got)
	}
}

func TestJobsIncludeTheirUploads(t *testing.T) {
	t.Parallel()
	for names, want := range map[string]string{
		"delete":             "upload-small delete",
		"s3-get-1MiB-8,idle": "idle s3-put-1MiB-8 s3-get-1MiB-8",
		"rclone":             "upload-small list download-small delete upload-large download-large",
	} {
		var got []string
		for _, j := range selectJobs(&options{jobs: strings.Split(names, ",")}) {
			got = append(got, j.name)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: got %q, want %s", names, got, want)
		}
	}
}

func TestInvalidFlags(t *testing.T) {
	t.Parallel()
	for args, want := range map[string]string{
		"-jobs upload":         `-jobs: "upload" is not one of rclone, `,
		"-systems ceph":        `-systems: "ceph" is not one of `,
		"-systems baseline-1":  "requires -baseline",
		"-runs 0":              "must be greater than 0",
		"-jobs list -page a":   "-page needs all jobs",
		"-ringbin ./not-there": "ringbin-1: ",
		"delete":               "unexpected argument",

		"-ringbin true -systems ringbin-1 -out no/dir/out.json": "-out: ",
		"-ringbin true -systems ringbin-1 -out .":               "-out: ",
		"-ringbin true -systems ringbin-1 -profiles main.go":    "-profiles: ",
		"-page missing.md": "-page: ",
		"-page README.md,../../docs/reference/performance.md": "README.md lacks the table of jobs",
		"-page main.go":                                      "-page: main.go: expected the lines",
		"-baseline ./nope -systems ringbin-1":                "-baseline has no effect",
		"-systems minio -node-arg a":                         "-node-arg has no effect",
		"-systems minio -profiles a":                         "-profiles has no effect",
		"-from a -systems minio":                             "-systems has no effect with -from",
		"-from a -out b":                                     "-out has no effect with -from",
		"-from a -runs 5":                                    "-runs has no effect with -from",
		"-systems minio -jobs hashbin-put-1KiB-64":           "runs on none of the systems",
		"-systems minio,ringbin-1 -jobs hashbin-put-1KiB-64": "none of the jobs runs on minio",
	} {
		if err := run(t.Context(), strings.Fields(args), io.Discard, io.Discard); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", args, err, want)
		}
	}
}

func TestCheckOfOutputChangesNothing(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	old := filepath.Join(dir, "old")
	if err := errors.Join(os.WriteFile(old, []byte("kept"), 0o600), checkWritable(old), checkWritable(filepath.Join(dir, "new"))); err != nil {
		t.Fatal(err)
	}
	text, _ := os.ReadFile(old)
	if left, err := os.ReadDir(dir); len(left) != 1 || string(text) != "kept" {
		t.Errorf("got %q and the files %v, %v", text, left, err)
	}
}

func TestOnlyBuildsOfRingbinAreCopied(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	systems := []system{{name: baseline1, program: "false"}, {name: ringbin1, program: "true"}, {name: minIO, program: "minio"}}
	if err := copyPrograms(systems, dir); err != nil {
		t.Fatal(err)
	}

	for i, isCopy := range []bool{true, true, false} {
		if program := systems[i].program; (filepath.Dir(program) == dir) != isCopy {
			t.Errorf("%s runs %s", systems[i].name, program)
		}
	}
	for i, fails := range []bool{true, false} {
		if _, err := version(t.Context(), systems[i].program, "version"); (err != nil) != fails {
			t.Errorf("the copy for %s: %v", systems[i].name, err)
		}
	}
}

func TestExitIsReportedOnce(t *testing.T) {
	t.Parallel()
	tr := newTrial(t)
	tr.system.program, tr.system.replicas, tr.system.start = "true", 1, bench.StartCluster
	if _, err := tr.measure(t.Context(), nil); err == nil || err.Error() != "node 1 exited" {
		t.Errorf("got %v", err)
	}
}

func TestErrorOfSilentCommand(t *testing.T) {
	t.Parallel()
	if _, err := version(t.Context(), "false", "version"); err == nil || err.Error() != "false version: exit status 1" {
		t.Errorf("got %q", err)
	}
}

func TestChangedDownloadsAreNoticed(t *testing.T) {
	t.Parallel()
	o := &options{sizes: sizes{SmallFiles: 40, LargeBytes: 100}, jobs: []string{groupRclone}}
	for name, change := range map[string]func(file string) error{
		"":        func(string) error { return nil },
		"missing": os.Remove,
		"zeroed":  func(file string) error { return os.WriteFile(file, make([]byte, smallMin), 0o600) },
		"added":   func(file string) error { return os.WriteFile(file+"x", nil, 0o600) },
	} {
		a, b := &files{dir: t.TempDir()}, &files{dir: t.TempDir()}
		if err := errors.Join(a.create(o.sizes, selectJobs(o)), b.create(o.sizes, selectJobs(o)), change(filepath.Join(b.dir, smallDir, "0", "0"))); err != nil {
			t.Fatal(err)
		}
		if err := compareTrees(a.dir, b.dir); (err == nil) != (name == "") {
			t.Errorf("%q: got %v", name, err)
		}
	}
}

// newTrial returns a trial of a system that accepts every request, serves this process's profiles, and has one process.
func newTrial(t *testing.T) *trial {
	t.Helper()
	if runtime.GOOS != "linux" {
		t.Skip("only Linux reports the usage of processes")
	}
	mux := http.NewServeMux()
	mux.HandleFunc("PUT /", func(http.ResponseWriter, *http.Request) {})
	mux.HandleFunc("GET /debug/pprof/profile", pprof.Profile)
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	start := func(ctx context.Context, s *bench.Servers, o *bench.Options) error {
		o.S3, o.AdminURLs = newS3(server.Listener.Addr().String()), []string{server.URL}
		return s.Start(ctx, "server", nil, "sleep", "600")
	}
	o := &options{dir: t.TempDir(), sizes: sizes{Duration: 100 * time.Millisecond}}
	return &trial{o: o, system: system{name: "fake", start: start}, run: 1, progress: io.Discard}
}

func TestTrialMeasuresJobs(t *testing.T) {
	t.Parallel()
	tr := newTrial(t)
	tr.o.profiles = t.TempDir()
	write := job{name: "write", run: func(_ context.Context, tr *trial, _ *measurement) error {
		data := &files{dir: tr.servers.Dir}
		return data.create(sizes{LargeBytes: mib}, []job{{uploads: largeDir}})
	}}
	got, err := tr.measure(t.Context(), []job{write, requestJobs("s3", 1024, 1)[0], requestJobs("hashbin", 1024, 1)[0]})
	if err != nil {
		t.Fatal(err)
	}
	if m := got["write"]; m.Seconds <= 0 || m.DiskBytes < mib || m.DiskBytes > 2*mib || m.MemoryBytes <= 0 || m.PeakMemoryBytes < m.MemoryBytes {
		t.Errorf("write: got %+v", m)
	}
	if m := got["s3-put-1KiB-1"]; len(got) != 2 || m.Requests == nil || m.Requests.Ops == 0 || m.DiskBytes != 0 {
		t.Errorf("got %+v", got)
	}
	if profile, err := os.ReadFile(filepath.Join(tr.o.profiles, "fake-write-run1-n1.pb.gz")); !strings.HasPrefix(string(profile), "\x1f\x8b") {
		t.Errorf("the profile is not a gzip file: %q, %v", profile, err)
	}
	if bench.CPUSeconds([]int{os.Getpid()}) <= 0 {
		t.Error("this process has used no CPU time")
	}
}

func TestFailedTrialLeavesNothing(t *testing.T) {
	t.Parallel()
	tr := newTrial(t)
	_, err := tr.measure(t.Context(), []job{{
		name:   "download",
		run:    func(context.Context, *trial, *measurement) error { return nil },
		verify: func(context.Context, *trial) error { return errors.New("differs") },
	}})
	if err == nil || !strings.Contains(err.Error(), "download: differs") {
		t.Errorf("got %v", err)
	}
	if left, err := os.ReadDir(tr.o.dir); err != nil || len(left) > 0 {
		t.Errorf("got files %v, %v", left, err)
	}
	if bench.CPUSeconds(tr.servers.PIDs()) != 0 {
		t.Error("the server still runs")
	}
}
