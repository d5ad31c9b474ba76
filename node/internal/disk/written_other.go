//go:build !linux

package disk

// ProcessBytesWritten returns how many bytes this process has caused to be written to
// disks; known is false on this system.
func ProcessBytesWritten() (written uint64, known bool) { return 0, false }
