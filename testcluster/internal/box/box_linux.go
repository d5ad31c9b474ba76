package box

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// detach keeps signals for the test's process group from a command, so that it can still clean up.
func detach(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
}

// DialContext connects from the network of the box to an IP address or to localhost.
func (b *Box) DialContext(ctx context.Context, network, address string) (conn net.Conn, err error) {
	if port, ok := strings.CutPrefix(address, "localhost:"); ok {
		address = "127.0.0.1:" + port
	}

	// A name would be resolved and dialed by other threads, which are in the host's network.
	if _, err := netip.ParseAddrPort(address); err != nil {
		return nil, fmt.Errorf("a box dials only IP addresses: %w", err)
	}

	done := make(chan struct{})
	go func() {
		defer close(done)
		runtime.LockOSThread()

		var host *os.File
		host, err = os.Open("/proc/thread-self/ns/net")
		if err != nil {
			return
		}
		conn, err = b.dialOnThisThread(ctx, network, address)

		// A thread that stays locked ends with its goroutine, so nothing else runs in the wrong network.
		if enterAndClose(host) == nil {
			runtime.UnlockOSThread()
		}
	}()
	<-done
	return conn, err
}

func (b *Box) dialOnThisThread(ctx context.Context, network, address string) (net.Conn, error) {
	namespace, err := os.Open(b.network())
	if err != nil {
		return nil, err
	}
	if err := enterAndClose(namespace); err != nil {
		return nil, err
	}
	return new(net.Dialer).DialContext(ctx, network, address)
}

func enterAndClose(namespace *os.File) error {
	return errors.Join(unix.Setns(int(namespace.Fd()), unix.CLONE_NEWNET), namespace.Close())
}
