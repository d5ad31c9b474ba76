//go:build cgo

package timerslack

import (
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// TestThreads checks that the threads of Go's runtime have the value.
func TestThreads(t *testing.T) {
	t.Parallel()
	slack, err := unix.PrctlRetInt(unix.PR_GET_TIMERSLACK, 0, 0, 0, 0)
	if err != nil || time.Duration(slack) != time.Millisecond {
		t.Errorf("a thread may wake up %v late, want 1ms: %v", time.Duration(slack), err)
	}
}
