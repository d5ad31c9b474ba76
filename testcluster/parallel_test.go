package testcluster_test

import (
	"testing"

	"ringbin/testcluster/internal/leaks"
)

// runBesideOthers is t.Parallel for a test that may start a browser or a server before its cluster. It postpones the
// search for leaked goroutines until those have stopped, too.
//
// Tests that measure time, keep all cores busy or create network namespaces do not call it, and run alone.
func runBesideOthers(t *testing.T) {
	t.Helper()
	t.Parallel()
	leaks.Watch(t)
}
