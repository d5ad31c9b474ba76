//go:build !linux

package cluster

import (
	"net"
	"time"
)

// setTCPUserTimeout sets TCP_USER_TIMEOUT on Linux, and does nothing on other systems. There, a request on a
// dead connection fails only at its deadline.
func setTCPUserTimeout(net.Conn, time.Duration) {}
