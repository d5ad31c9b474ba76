// Package box gives tests disposable machines, on which they can run a container engine, a kubelet or systemd.
//
// A box has its own PID, mount, network, UTS, IPC and cgroup namespaces, and its root is an overlay of the Debian
// system that "make boxes" prepares. It has no route out, none of the host's sockets, and read-only machine-wide
// sysctls. That prevents accidents, but is no security boundary: its processes run as root.
//
// A box exists as long as a pipe from the test is open, so it is also removed when the test is killed.
package box

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"ringbin/testcluster/wait"
)

// Options describe a box.
type Options struct {
	Name    string // the host name, which need not be unique
	Systemd bool   // whether the box boots systemd
	Mounts  []Mount
}

// Mount makes a directory or a file of the host visible in a box.
type Mount struct {
	From     string
	To       string // the default is From
	ReadOnly bool
}

// Box is a running box.
type Box struct {
	dir string
	pid int

	supervisor *exec.Cmd
	lifeline   io.Closer
	complaints bytes.Buffer // the supervisor's standard error
}

// SourceRoot is the absolute path of the repository in which the test has started.
var SourceRoot = findSourceRoot()

func findSourceRoot() string {
	dir, err := os.Getwd()
	if err != nil {
		panic(err)
	}

	for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			break
		}
	}
	return dir
}

// script returns a call of box.sh. It has no deadline, because cleanups run commands too, and Close ends them all.
func script(args ...string) *exec.Cmd {
	return exec.CommandContext(context.Background(), filepath.Join(SourceRoot, "testcluster/internal/box/box.sh"), args...)
}

// Output runs a command, and returns its standard output without surrounding space. An error has all of its output.
func Output(cmd *exec.Cmd) (string, error) {
	var stderr bytes.Buffer
	cmd.Stderr = &stderr

	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%w\n%s%s", err, out, &stderr)
	}
	return strings.TrimSpace(string(out)), nil
}

// Lacks returns why this machine cannot run a box that has the given Debian packages, or "" if it can.
func Lacks(packages ...string) string {
	reason, err := Output(script(append([]string{"lacks", "catatonit"}, packages...)...))
	if err != nil {
		return "box.sh does not run: " + err.Error()
	}
	return reason
}

// Cache returns the directory that prepare.sh fills.
func Cache() (string, error) {
	return Output(script("cache"))
}

// Start starts a box for one test. It skips the test if this machine cannot run the box.
func Start(tb testing.TB, options Options) *Box {
	tb.Helper()
	var packages []string
	if options.Systemd {
		packages = []string{"systemd"}
	}
	if reason := Lacks(packages...); reason != "" {
		tb.Skip(reason)
	}

	b, err := New(options)
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() {
		if err := b.Close(); err != nil {
			tb.Error(err)
		}
	})

	if options.Systemd {
		wait.Until(tb, time.Minute, "systemd has booted", b.bootProblem)
	}
	return b
}

func (b *Box) bootProblem() string {
	const check = "systemctl is-system-running --wait || { systemctl --failed; exit 1; }"
	if _, err := Output(b.Command("sh", "-c", check)); err != nil {
		return err.Error()
	}
	return ""
}

// New starts a box that the caller must close. It does not wait for systemd.
func New(options Options) (*Box, error) {
	b := &Box{supervisor: script(options.arguments()...)}
	b.supervisor.Stderr = &b.complaints
	detach(b.supervisor)

	stdout, err := b.supervisor.StdoutPipe()
	if err != nil {
		return nil, err
	}
	b.lifeline, err = b.supervisor.StdinPipe()
	if err != nil {
		return nil, err
	}
	if err := b.supervisor.Start(); err != nil {
		return nil, err
	}

	if err := b.awaitBoot(stdout); err != nil {
		return nil, fmt.Errorf("starting the box %s: %w", options.Name, errors.Join(err, b.Close()))
	}
	return b, nil
}

func (o Options) arguments() []string {
	kind := "plain"
	if o.Systemd {
		kind = "systemd"
	}

	args := []string{"start", cmp.Or(o.Name, "box"), kind}
	for _, m := range o.Mounts {
		mode := "rw"
		if m.ReadOnly {
			mode = "ro"
		}
		args = append(args, m.From, cmp.Or(m.To, m.From), mode)
	}
	return args
}

func (b *Box) awaitBoot(stdout io.Reader) error {
	line, err := bufio.NewReader(stdout).ReadString('\n')
	if err != nil {
		return err
	}
	b.dir = strings.TrimSpace(line)

	pid, err := os.ReadFile(filepath.Join(b.dir, "pid"))
	if err != nil {
		return err
	}
	b.pid, err = strconv.Atoi(strings.TrimSpace(string(pid)))
	return err
}

// Close kills the box's processes, and removes its files and cgroups. A second call does nothing.
func (b *Box) Close() error {
	if b.supervisor.ProcessState != nil {
		return nil
	}
	if err := errors.Join(b.lifeline.Close(), b.supervisor.Wait()); err != nil {
		return fmt.Errorf("box.sh: %w\n%s", err, &b.complaints)
	}
	return nil
}

// Command returns a command that runs in the box, as root and in "/". It inherits no environment variables, but
// arguments of the form NAME=VALUE before the program set some.
func (b *Box) Command(args ...string) *exec.Cmd {
	return script(append([]string{"run", b.dir}, args...)...)
}

// HostCommand returns a command that runs a program of the host, such as a browser, in the network of the box.
// Close does not end it.
func (b *Box) HostCommand(args ...string) *exec.Cmd {
	return exec.CommandContext(context.Background(), "nsenter", append([]string{"--net=" + b.network()}, args...)...)
}

func (b *Box) network() string { return fmt.Sprintf("/proc/%d/ns/net", b.pid) }

// Sh runs Bash commands in the box, and returns what Output does. The test fails at their first error.
func (b *Box) Sh(tb testing.TB, commands string) string {
	tb.Helper()
	out, err := Output(b.Command("bash", "-euo", "pipefail", "-c", commands))
	if err != nil {
		tb.Fatalf("%s: %v", commands, err)
	}
	return out
}

// Link connects a box to a hub, and gives their interfaces eth0 the addresses, such as 10.9.0.1/24. The hub's
// interface is a bridge, so all boxes that are linked to it reach each other.
func Link(tb testing.TB, hub *Box, hubAddress string, other *Box, otherAddress string) {
	tb.Helper()

	// Without an address of its own, a bridge would take another one whenever a port is added.
	hub.Sh(tb, "[ -e /sys/class/net/eth0 ] || ip link add eth0 address 02:00:00:00:00:01 up type bridge")
	hub.Sh(tb, "ip address replace "+hubAddress+" dev eth0")

	cable := fmt.Sprintf("ip link add to%d up master eth0 type veth peer name eth0 netns %[1]d", other.pid)
	if _, err := Output(hub.HostCommand(strings.Fields(cable)...)); err != nil {
		tb.Fatalf("%s: %v", cable, err)
	}
	other.Sh(tb, "ip address add "+otherAddress+" dev eth0; ip link set eth0 up")
}
