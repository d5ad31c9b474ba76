package schema

import (
	"time"

	"golang.org/x/sys/unix"
)

// threadCPUTime returns the CPU time that the calling thread has used.
func threadCPUTime() time.Duration {
	var t unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &t) // on failure, only the caller's timeout applies
	return time.Duration(t.Nano())
}
