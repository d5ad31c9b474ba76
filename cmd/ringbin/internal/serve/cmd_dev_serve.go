package serve

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/cmd/ringbin/internal/watchdog"
	"ringbin/node"
)

// Each node of "ringbin dev" is a child process that runs "ringbin dev serve NAME". Pipes connect it to its parent:
//
//   - The parent writes one line with a [devNode] to the child's stdin. Any further byte asks the child to shut down.
//   - If the parent dies, even by SIGKILL, the child's stdin closes, and the child exits at once.
//   - The child writes one byte to its stdout for each startup stage that it reaches.

// The startup stages that a node's process reports to "ringbin dev".
const (
	stageOpen  = 1 // it has its ports and its directory
	stageReady = 2 // it serves reads and writes
)

// devNode is the configuration that "ringbin dev" passes to the child process of a node. It
// contains the cluster secret, so it is sent through standard input, not on the command line.
type devNode struct {
	Dir, Name                string
	HTTP, RPC, Gossip, Admin string
	S3                       string // "": no S3 port
	Secret, LogLevel         string
	Join                     []string
	Found                    int // number of blank nodes that make a new cluster; 0: the node joins one
}

func devServeCommand() *cobra.Command {
	return &cobra.Command{
		Use: "serve NAME", Short: "Run one node of \"ringbin dev\"", Hidden: true, Args: cobra.ExactArgs(1),
		PersistentPreRun: func(*cobra.Command, []string) {}, // ignore the user's environment and configuration files
		RunE: func(cmd *cobra.Command, _ []string) error {
			in := bufio.NewReader(cmd.InOrStdin())
			var c devNode
			line, err := in.ReadBytes('\n')
			if err == nil {
				err = json.Unmarshal(line, &c)
			}
			if err != nil {
				return exitcode.Usagef("only \"ringbin dev\" runs this command: use \"ringbin dev start\"")
			}

			ctx, stop := context.WithCancel(cmd.Context())
			defer stop()

			// The process exits as soon as either of these two goroutines ends.
			ended := make(chan error, 2)
			go func() { ended <- c.serve(ctx, cmd.Root().Version, cmd.OutOrStdout(), cmd.ErrOrStderr()) }()
			go func() {
				for {
					if _, err := in.ReadByte(); err != nil {
						break
					}
					stop()
				}
				ended <- errors.New("\"ringbin dev\" has ended")
			}()
			return <-ended
		},
	}
}

// serve runs the node until ctx ends or the node fails. If the node has left the cluster or was removed
// from it, the error has the code exitcode.Removed.
func (c devNode) serve(ctx context.Context, version string, stages, errOut io.Writer) error {
	log, err := newLogger(errOut, "text", c.LogLevel)
	if err != nil {
		return err
	}

	for {
		n, err := openWatchedNode(ctx, node.Config{
			DataDir:         c.Dir,
			Name:            c.Name,
			HTTP:            c.HTTP,
			S3:              c.S3,
			RPC:             c.RPC,
			Gossip:          c.Gossip,
			Admin:           c.Admin,
			Join:            c.Join,
			BootstrapExpect: c.Found,
			Secret:          []byte(c.Secret),
			FreeFloorBytes:  -1,
			Logger:          log.With("at", c.Name),
			Version:         version,
		})
		if err != nil {
			return err
		}

		_, _ = fmt.Fprintln(stages) // it fails only if the parent has ended
		if n.WaitReady(ctx) == nil {
			_, _ = fmt.Fprintln(stages) // as above
		}

		select {
		case <-ctx.Done():
			return closeNode(n, cli.CloseWithin-cli.CloseRest)
		case err = <-n.Failed():
		}

		disarm := watchdog.Arm(ctx, faultDrain+cli.CloseRest, err)
		closeErr := closeNode(n, faultDrain)
		disarm()

		if errors.Is(err, node.ErrRemoved) || errors.Is(err, node.ErrLeft) {
			return exitcode.Attach(exitcode.Removed, err)
		}
		if closeErr != nil || !errors.Is(err, node.ErrReopen) {
			return errors.Join(err, closeErr)
		}
	}
}

// devProcess is the parent's handle for the child process that runs one node.
type devProcess struct {
	cmd     *exec.Cmd
	input   io.Writer
	stage   atomic.Int64
	changed chan<- struct{} // signaled without blocking after each stage and on exit
	exited  chan struct{}   // closed once the process has ended; err is set before
	err     error           // has the message and the exit code of the child
}

// startDevProcess starts a child, and copies its log to errOut.
func startDevProcess(ctx context.Context, c devNode, errOut io.Writer, changed chan<- struct{}) (*devProcess, error) {
	program, err := os.Executable()
	if err != nil {
		return nil, err
	}

	p := &devProcess{changed: changed, exited: make(chan struct{})}
	// Detach the child from ctx: only p.close and p.kill may end it.
	p.cmd = exec.CommandContext(context.WithoutCancel(ctx), program, "dev", "serve", c.Name) //nolint:gosec // this program itself
	p.cmd.Stdout = p
	p.cmd.SysProcAttr = childProcAttr()
	if p.input, err = p.cmd.StdinPipe(); err != nil {
		return nil, err
	}
	log, err := p.cmd.StderrPipe()
	if err != nil {
		return nil, err
	}

	started := make(chan error)
	go func() {
		runtime.LockOSThread() // Linux kills the child when the thread that started it ends
		defer runtime.UnlockOSThread()

		err := p.cmd.Start()
		started <- err
		if err != nil {
			return
		}

		p.err = p.relayLog(log, errOut)
		close(p.exited)
		p.signalChange()
	}()
	if err := <-started; err != nil {
		return nil, err
	}

	_ = json.NewEncoder(p.input).Encode(c) //nolint:gosec // a pipe to the child. It fails if the child has ended, which wait reports
	return p, nil
}

// relayLog copies the child's log to errOut line by line, so that the lines of several nodes do not
// mix. It returns once the process has ended.
func (p *devProcess) relayLog(log io.Reader, errOut io.Writer) error {
	var message string
	lines := bufio.NewReader(log)
	for {
		line, err := lines.ReadSlice('\n')
		if text, last := strings.CutPrefix(string(line), "ringbin: "); last {
			message = strings.TrimSpace(text)
		} else {
			_, _ = errOut.Write(line) // an error here can't be reported anywhere
		}
		if err != nil && !errors.Is(err, bufio.ErrBufferFull) {
			break
		}
	}

	err := p.cmd.Wait()
	if err != nil && message != "" {
		return exitcode.Attach(max(p.cmd.ProcessState.ExitCode(), exitcode.Failed), errors.New(message))
	}
	return err
}

// Write receives the child's standard output. Each byte means that the child has reached its next startup stage.
func (p *devProcess) Write(b []byte) (int, error) {
	p.stage.Add(int64(len(b)))
	p.signalChange()
	return len(b), nil
}

func (p *devProcess) signalChange() {
	select {
	case p.changed <- struct{}{}:
	default:
	}
}

func (p *devProcess) hasExited() bool {
	select {
	case <-p.exited:
		return true
	default:
		return false
	}
}

// kill ends the process as a crash would, and waits for its end.
func (p *devProcess) kill() {
	_ = p.cmd.Process.Kill() // it may have ended already
	<-p.exited
}

// close asks the process to end, and kills it if it takes too long.
func (p *devProcess) close() error {
	if p.hasExited() {
		return nil
	}

	_, _ = fmt.Fprintln(p.input) // it may have ended just now
	select {
	case <-p.exited:
	case <-time.After(cli.CloseWithin):
		p.kill()
	}
	return p.err
}
