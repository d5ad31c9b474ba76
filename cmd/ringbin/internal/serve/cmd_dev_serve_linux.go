package serve

import "syscall"

// childProcAttr puts a node in its own process group, so that Ctrl-C reaches only "ringbin dev",
// which then closes the nodes one by one. It also makes the kernel kill the node when its parent
// dies, because a frozen node would not notice that its standard input has closed.
func childProcAttr() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}
