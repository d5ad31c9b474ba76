package main

import "syscall"

// childAttributes keeps Ctrl-C from the nodes of "ringbin dev", which closes one after the other. The kernel
// kills them when their parent dies: a node that was frozen would not notice the end of its input.
func childAttributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}
