//go:build !linux

package directfile

// setDirectIO reports whether direct I/O is in the requested state. On this system it is always off.
func setDirectIO(_ uintptr, on bool) bool { return !on }

func isDirectIOUnsupported(error) bool { return false }

func writeBack(uintptr) error { return nil }
