// Package testenv gives tests what depends on their machine and run: ports, time limits and seeds. It
// also separates quick tests, which "go test ./..." runs, from long tests, which also need the
// environment variable RINGBIN_TEST_LONG=1.
//
// A test is long if it starts a process or a browser, waits in real time, or computes for more than
// about half a second. One smoke test of each kind stays quick.
package testenv

import (
	"os"
	"runtime/debug"
	"slices"
	"testing"
)

// IsLong reports whether long tests are enabled. CI does not repeat a test that has passed without them, so a test
// that can do more should skip a subtest with [Long] instead of asking this.
func IsLong() bool { return os.Getenv("RINGBIN_TEST_LONG") == "1" }

// Long skips the test unless long tests are enabled. Call it in the test itself, because a skip in
// a shared helper would silently drop every test that uses the helper.
func Long(tb testing.TB) {
	tb.Helper()
	if !IsLong() {
		tb.Skip("long test: set RINGBIN_TEST_LONG=1 or run make check")
	}
}

// SmallDiskReserves returns the environment variables that scale down the disk space that a node's process reserves.
// The defaults grow with the volume, so on a large disk that is nearly full, the node would reject all uploads.
func SmallDiskReserves() []string {
	return []string{"RINGBIN_FREE_FLOOR_BYTES=16MiB", "RINGBIN_BALLAST_BYTES=1MiB"}
}

// HasRaceDetector reports whether the test was built with -race. Limits on CPU time and allocations do not hold
// then, because the detector multiplies CPU time and makes sync.Pool drop a quarter of its items.
func HasRaceDetector() bool {
	info, ok := debug.ReadBuildInfo()
	return ok && slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"})
}
