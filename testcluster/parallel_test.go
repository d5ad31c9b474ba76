package testcluster_test

import (
	"testing"

	"ringbin/testcluster/internal/leaks"
)

// runBesideOthers is t.Parallel for a test that may start a server or a command before its cluster. It postpones the
// search for leaked goroutines until those have stopped, too.
//
// A test runs alone if it measures time, creates network namespaces, or keeps all cores busy, as a browser does.
func runBesideOthers(t *testing.T) {
	t.Helper()
	t.Parallel()
	leaks.Watch(t)
}
