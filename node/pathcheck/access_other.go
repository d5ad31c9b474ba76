//go:build !linux

package pathcheck

// access finds no problem, because only Linux has the service whose view this package explains.
func access(string, uint32) error { return nil }

func ownerOf(string) string { return "another user" }
