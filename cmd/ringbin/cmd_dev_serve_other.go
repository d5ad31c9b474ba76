//go:build !linux

package main

import "syscall"

// childAttributes returns nil on this system. The nodes of "ringbin dev" exit when their standard input closes.
func childAttributes() *syscall.SysProcAttr { return nil }
