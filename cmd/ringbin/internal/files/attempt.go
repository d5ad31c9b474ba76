package files

import (
	"sync"

	"ringbin/cmd/ringbin/internal/cli"
)

// attempt is an io.Writer that adds the bytes of one file's transfer to the progress of a task.
type attempt struct {
	task *cli.ProgressTask

	mu    sync.Mutex // the transport may still read the body of an attempt that has failed
	bytes int64
}

// Write implements io.Writer.
func (a *attempt) Write(p []byte) (int, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.bytes += int64(len(p))
	a.task.Add(int64(len(p)), 0)
	return len(p), nil
}

// resetProgress subtracts this attempt's bytes from the task's progress.
func (a *attempt) resetProgress() { a.setProgress(0) }

// setProgress replaces this attempt's bytes in the task's progress.
func (a *attempt) setProgress(bytes int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.task.Add(bytes-a.bytes, 0)
	a.bytes = bytes
}
