//go:build !linux

package directfile

// setDirect reports whether direct I/O is in the requested state. On this system it is always off.
func setDirect(_ uintptr, on bool) bool { return !on }

func isRefused(error) bool { return false }
