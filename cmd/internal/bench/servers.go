package bench

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// Limits of the servers that a benchmark starts.
const (
	serverReady   = 2 * time.Minute
	serverStop    = 30 * time.Second // as long as "ringbin serve" may take to stop
	serverPoll    = 50 * time.Millisecond
	serverLogTail = 2000 // bytes of each log that an error includes
)

// Servers are the processes that a benchmark has started. As separate processes, their CPU time and memory do not
// include the load generator.
type Servers struct {
	Dir   string // temporary directory for their data and logs
	procs []*process
}

// process is one server.
type process struct {
	name   string
	env    []string // in addition to [Environment]
	cmd    *exec.Cmd
	log    string        // path of the log file
	exited chan struct{} // closed once cmd has exited and err is set
	err    error
	missed bool // CheckRunning has reported the exit
}

// WithServers calls use with a new directory below parent. Then it stops the servers that use has started, and removes
// the directory. An error includes the ends of their logs.
func WithServers(parent string, use func(*Servers) error) error {
	parent, err := filepath.Abs(parent)
	if err != nil {
		return err
	}
	s := &Servers{}
	if s.Dir, err = os.MkdirTemp(parent, "ringbin-bench-"); err != nil {
		return err
	}

	if err = use(s); err != nil {
		err = errors.Join(err, s.logTails())
	}
	return errors.Join(err, s.stop(), os.RemoveAll(s.Dir))
}

// Start starts a server, whose command line is args. It adds env to the server's [Environment].
func (s *Servers) Start(ctx context.Context, name string, env []string, args ...string) error {
	p := &process{
		name:   name,
		env:    env,
		log:    filepath.Join(s.Dir, strings.ReplaceAll(name, " ", "-")+".log"),
		exited: make(chan struct{}),
	}
	log, err := os.OpenFile(p.log, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	defer func() { _ = log.Close() }() // the process has its own descriptor

	// A cancelled context would kill the process immediately, whereas stop allows a graceful shutdown.
	p.cmd = exec.CommandContext(context.WithoutCancel(ctx), args[0], args[1:]...)
	p.cmd.Stdout = log
	p.cmd.Stderr = log
	p.cmd.Env = append(Environment(s.Dir), env...)
	if err := p.cmd.Start(); err != nil {
		return err
	}

	go func() {
		p.err = p.cmd.Wait()
		close(p.exited)
	}()
	s.procs = append(s.procs, p)
	return nil
}

// Stop ends the server with an index of [Servers.PIDs] by a signal, and waits for it.
func (s *Servers) Stop(i int, signal os.Signal) error {
	p := s.procs[i]
	if err := p.cmd.Process.Signal(signal); err != nil {
		return fmt.Errorf("%s: %w", p.name, err)
	}

	<-p.exited
	p.err = nil
	p.missed = true
	return nil
}

// Restart starts a stopped server again, with further arguments. It keeps its index.
func (s *Servers) Restart(ctx context.Context, i int, more ...string) error {
	if err := s.Start(ctx, s.procs[i].name, s.procs[i].env, append(s.procs[i].cmd.Args, more...)...); err != nil {
		return err
	}

	last := len(s.procs) - 1
	s.procs[i] = s.procs[last]
	s.procs = s.procs[:last]
	return nil
}

// Usage is what servers use, in bytes. All values are 0 on other systems than Linux.
type Usage struct {
	Resident float64 // a page counts once for each process that maps it
	Peak     float64 // the sum of each process's highest Resident
	// Proportional is the proportional set size (PSS), in which a page is divided among the processes that map it.
	Proportional  float64
	Written, Disk float64
}

// ProportionalPeak is Peak without the repeated counts of the pages that are shared now. Linux keeps no peak of the PSS,
// and sampling it would stall the servers.
func (u Usage) ProportionalPeak() float64 { return u.Peak - (u.Resident - u.Proportional) }

// RuntimeVariables returns the names of the Go runtime's environment variables that child processes inherit.
func RuntimeVariables() []string { return []string{"GOGC", "GOMEMLIMIT", "GODEBUG", "GOMAXPROCS"} }

// Environment returns the environment for a child process. It passes on PATH and the [RuntimeVariables]. It drops all
// others, because they could change the process's options.
func Environment(tmp string) []string {
	env := []string{"PATH=" + os.Getenv("PATH"), "HOME=" + tmp, "TMPDIR=" + tmp}
	for _, name := range RuntimeVariables() {
		if v, ok := os.LookupEnv(name); ok {
			env = append(env, name+"="+v)
		}
	}
	return env
}

// PIDs returns the ids of the processes.
func (s *Servers) PIDs() []int {
	pids := make([]int, len(s.procs))
	for i, p := range s.procs {
		pids[i] = p.cmd.Process.Pid
	}
	return pids
}

// WaitFor calls check until it succeeds. It fails if a server exits, or after two minutes.
func (s *Servers) WaitFor(ctx context.Context, what string, check func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, serverReady)
	defer cancel()

	for {
		err := check(ctx)
		if err == nil {
			return nil
		}
		if err := s.CheckRunning(); err != nil {
			return err
		}
		if !sleep(ctx, serverPoll) {
			return errors.Join(fmt.Errorf("waiting for %s: %w", what, ctx.Err()), err)
		}
	}
}

// CheckRunning returns an error for each server that has exited, but only once.
func (s *Servers) CheckRunning() error {
	var errs []error
	for _, p := range s.procs {
		select {
		case <-p.exited:
			if !p.missed {
				errs = append(errs, fmt.Errorf("%s exited", p.name))
			}
			p.missed = true
		default:
		}
	}
	return errors.Join(errs...)
}

// logTails returns the ends of the logs as errors.
func (s *Servers) logTails() error {
	var errs []error
	for _, p := range s.procs {
		if b, err := os.ReadFile(p.log); err == nil && len(b) > 0 {
			errs = append(errs, fmt.Errorf("last log lines of %s: %s", p.name, b[max(0, len(b)-serverLogTail):]))
		}
	}
	return errors.Join(errs...)
}

// Kill kills the servers, which saves the time of a graceful shutdown. It fails if one had exited unnoticed.
func (s *Servers) Kill() error {
	err := s.CheckRunning()
	for _, p := range s.procs {
		_ = p.cmd.Process.Kill() // it fails only if the process has exited
		<-p.exited
		p.err = nil
	}
	return err
}

// stop stops the servers gracefully and waits for them.
func (s *Servers) stop() error {
	var errs []error

	for _, p := range s.procs {
		if err := p.cmd.Process.Signal(syscall.SIGTERM); err != nil && !errors.Is(err, os.ErrProcessDone) {
			errs = append(errs, err)
		}
	}

	for _, p := range s.procs {
		select {
		case <-p.exited:
		case <-time.After(serverStop):
			errs = append(errs, p.cmd.Process.Kill())
			<-p.exited
		}
		errs = append(errs, p.err)
	}
	return errors.Join(errs...)
}

// The servers' ports lie below the range of ephemeral ports. So the operating system gives none of
// them to another program before the server listens on it.
const sparePortsFirst, sparePortsEnd = 32_000, 32_768

// FreeAddresses returns n different loopback addresses that are free now.
func FreeAddresses(ctx context.Context, n int) ([]string, error) {
	var lc net.ListenConfig
	var addrs []string
	for _, i := range rand.Perm(sparePortsEnd - sparePortsFirst) {
		if len(addrs) == n {
			return addrs, nil
		}
		addr := net.JoinHostPort("127.0.0.1", strconv.Itoa(sparePortsFirst+i))
		ln, err := lc.Listen(ctx, "tcp", addr)
		if err != nil {
			continue // another program has the port
		}
		_ = ln.Close() // nobody connected to it
		addrs = append(addrs, addr)
	}
	return nil, fmt.Errorf("fewer than %d free ports from %d to %d", n, sparePortsFirst, sparePortsEnd-1)
}
