//go:build !linux

package main

import "syscall"

// childAttributes returns none: the nodes of "ringbin dev" end with their input.
func childAttributes() *syscall.SysProcAttr { return nil }
