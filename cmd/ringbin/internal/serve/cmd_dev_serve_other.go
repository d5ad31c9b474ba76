//go:build !linux

package serve

import "syscall"

// childProcAttr returns nil on this system. The nodes of "ringbin dev" exit when their standard input closes.
func childProcAttr() *syscall.SysProcAttr { return nil }
