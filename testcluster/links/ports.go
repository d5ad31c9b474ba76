package links

import (
	"context"
	"errors"
	"net"
	"os"
	"strconv"
	"sync/atomic"
	"testing"
)

// Nodes use ports below the ephemeral range. Otherwise an outgoing connection could take a killed
// node's port before the node restarts.
const portsFirst, portsEnd = 10_000, 20_000

var portsTaken atomic.Int32

// FreeAddr returns a loopback address whose port is free for TCP and UDP. No
// other test of this process gets the same address.
func FreeAddr(tb testing.TB) string {
	tb.Helper()
	var lc net.ListenConfig
	for range portsEnd - portsFirst {
		port := portsFirst + (os.Getpid()*31+int(portsTaken.Add(1)))%(portsEnd-portsFirst)
		addr := net.JoinHostPort("127.0.0.1", strconv.Itoa(port))
		ln, err := lc.Listen(context.Background(), "tcp", addr)
		if err != nil {
			continue
		}
		pc, err := lc.ListenPacket(context.Background(), "udp", addr)
		if err = errors.Join(err, ln.Close()); err != nil {
			continue
		}
		if err := pc.Close(); err == nil {
			return addr
		}
	}
	tb.Fatal("no free port")
	return ""
}

// FreeAddrOn returns an address on another host, such as one in a network namespace. No other node of
// this process gets the same port. FreeAddrOn does not check whether the port is free.
func FreeAddrOn(host string) string {
	port := portsFirst + int(portsTaken.Add(1))%(portsEnd-portsFirst)
	return net.JoinHostPort(host, strconv.Itoa(port))
}
