package cluster

import (
	"net"
	"syscall"
	"time"
)

// tcpUserTimeout is TCP_USER_TIMEOUT of tcp(7), which package syscall lacks.
const tcpUserTimeout = 18

// setTCPUserTimeout sets a timeout for unacknowledged data: TCP closes the connection if the
// other machine acknowledges nothing for d. Otherwise TCP resends the data after pauses that
// double. A request that was in flight when the network failed would then stay stuck after the
// network is back, for about as long as the failure lasted.
func setTCPUserTimeout(c net.Conn, d time.Duration) {
	tcp, ok := c.(syscall.Conn)
	if !ok {
		return // simulated
	}
	if raw, err := tcp.SyscallConn(); err == nil {
		// If the kernel refuses the option, the deadline of the request still
		// applies.
		_ = raw.Control(func(fd uintptr) {
			_ = syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, tcpUserTimeout, int(d.Milliseconds()))
		})
	}
}
