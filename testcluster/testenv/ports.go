package testenv

import (
	"context"
	"errors"
	"net"
	"os"
	"strconv"
	"sync"
	"testing"
)

// Tests use ports below the ephemeral range. Otherwise an outgoing connection could take a killed
// node's port before the node restarts. The ports from portsEnd on are left to "ringbin bench".
const (
	portsFirst, portsEnd = 10_000, 32_000

	blockPorts = 200
	blocks     = (portsEnd - portsFirst) / blockPorts
	// ownBlocksMax leaves blocks for other processes. A process that has used up this many begins again with its first.
	ownBlocksMax = 20
)

var ports portAllocator

// portAllocator hands out ports from blocks that belong to one process. A process owns a block while it holds
// a UDP socket on the block's first port. So a port stays reserved while its node is down, and the system frees
// the block however the process exits.
type portAllocator struct {
	mu      sync.Mutex // protects the fields below
	owned   []portBlock
	current int // index in owned
	used    int // ports of the current block, including the first
}

type portBlock struct {
	first int
	guard net.PacketConn // never used, but the garbage collector would close it
}

// FreeAddr returns a loopback address whose port is free for TCP and UDP. No other test gets the
// port, whether it runs in this process or in another one.
func FreeAddr(tb testing.TB) string {
	tb.Helper()
	return loopback(FreePorts(tb, 1))
}

// Failer is the part of [testing.TB] that a test script has, too.
type Failer interface {
	Fatalf(format string, args ...any)
}

// FreePorts returns the first of n consecutive ports, each like that of [FreeAddr].
func FreePorts(t Failer, n int) int {
	first, ok := ports.take(n)
	if !ok {
		t.Fatalf("no %d consecutive ports are free from %d to %d", n, portsFirst, portsEnd-1)
	}
	return first
}

func (a *portAllocator) take(n int) (first int, ok bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for range ownBlocksMax + 1 {
		for free := 0; len(a.owned) > 0 && a.used < blockPorts; {
			port := a.owned[a.current].first + a.used
			a.used++
			if free++; !isFree(port) {
				free = 0
			}
			if free == n {
				return port - n + 1, true
			}
		}
		a.nextBlock()
	}
	return 0, false
}

// nextBlock continues in a new block, or else in the one that was used up longest ago.
func (a *portAllocator) nextBlock() {
	a.used = 1
	var lc net.ListenConfig
	for i := 0; i < blocks && len(a.owned) < ownBlocksMax; i++ {
		// Processes begin at different blocks, so that one rarely gets the ports that another has just left.
		first := portsFirst + (os.Getpid()+i)%blocks*blockPorts
		if guard, err := lc.ListenPacket(context.Background(), "udp", loopback(first)); err == nil {
			a.current, a.owned = len(a.owned), append(a.owned, portBlock{first, guard})
			return
		}
	}
	a.current = (a.current + 1) % max(len(a.owned), 1)
}

// isFree reports whether no program listens on a port. Programs other than tests know nothing of blocks.
func isFree(port int) bool {
	var lc net.ListenConfig
	ln, err := lc.Listen(context.Background(), "tcp", loopback(port))
	if err != nil {
		return false
	}
	pc, err := lc.ListenPacket(context.Background(), "udp", loopback(port))
	if err == nil {
		err = pc.Close()
	}
	return errors.Join(err, ln.Close()) == nil
}

func loopback(port int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(port)) }
