package links

import (
	"fmt"
	"net"
	"strconv"
	"testing"

	"ringbin/testcluster/testenv"
)

// FreeAddr returns a loopback address whose port is free for TCP and UDP.
//
// Deprecated: Use [testenv.FreeAddr].
func FreeAddr(tb testing.TB) string {
	tb.Helper()
	return testenv.FreeAddr(tb)
}

// FreeAddrOn returns an address on another host, with a port that no other test gets. It panics if there is none.
//
// Deprecated: Use [testenv.FreePorts].
func FreeAddrOn(host string) string {
	return net.JoinHostPort(host, strconv.Itoa(testenv.FreePorts(panicker{}, 1)))
}

type panicker struct{}

func (panicker) Fatalf(format string, args ...any) { panic(fmt.Sprintf(format, args...)) }
