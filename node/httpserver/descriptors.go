//go:build unix

package httpserver

import "syscall"

// DescriptorLimit returns how many files and connections this process may have
// open. Go raises that to the hard limit when a process starts.
func DescriptorLimit() int {
	var l syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &l); err != nil || l.Cur > descriptorsMax {
		return descriptorsMax
	}
	return int(l.Cur)
}
