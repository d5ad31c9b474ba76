package bench

import (
	"bufio"
	"context"
	"crypto/rand"
	"crypto/sha512"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"
)

// Limits and sizes of the measurements of this machine and of the bare HTTP server.
const (
	fsyncsMeasured  = 200
	hashedBytes     = 256 * mib
	floorStopWithin = 5 * time.Second
	floorHeader     = 10 * time.Second
)

// Machine holds the measured hardware limits of the machine that runs the benchmark.
type Machine struct {
	CPUs            int     `json:"cpus"`
	FsyncsPerSecond float64 `json:"fsyncs_per_second"`
	SHA512MiBPerSec float64 `json:"sha512_mib_per_second"`
}

// MeasureMachine measures the CPU, and the disk that holds dir.
func MeasureMachine(dir string) (Machine, error) {
	fsyncs, err := fsyncRate(dir)
	return Machine{CPUs: runtime.NumCPU(), FsyncsPerSecond: fsyncs, SHA512MiBPerSec: hashSpeed()}, err
}

// fsyncRate returns how many appends per second the disk makes durable.
func fsyncRate(dir string) (float64, error) {
	f, err := os.CreateTemp(dir, "ringbin-bench-fsync-")
	if err != nil {
		return 0, err
	}
	defer func() { _ = errors.Join(f.Close(), os.Remove(f.Name())) }() // the measurement is done

	block := make([]byte, 4096)
	start := time.Now()
	for range fsyncsMeasured {
		if _, err := f.Write(block); err != nil {
			return 0, err
		}
		if err := f.Sync(); err != nil {
			return 0, err
		}
	}
	return fsyncsMeasured / time.Since(start).Seconds(), nil
}

// hashSpeed returns the speed of SHA-512 on one core, in MiB per second.
func hashSpeed() float64 {
	block := make([]byte, mib)
	h := sha512.New()
	start := time.Now()
	for range hashedBytes / mib {
		_, _ = h.Write(block) // never fails
	}
	return hashedBytes / mib / time.Since(start).Seconds()
}

// measureBaseline measures the baseline, with the same client that measures the nodes. The baseline ("floor") is a bare
// HTTP server in a separate process that answers from memory. The result is the cost of HTTP alone on this machine.
func (b *Generator) measureBaseline(ctx context.Context) ([]Row, error) {
	url, stop, err := startBaselineServer(ctx, b.o.Program)
	if err != nil {
		return nil, err
	}
	b.nodes = &nodes{urls: []string{url}, floor: true}

	var rows []Row
	for _, size := range []int64{kib, mib} {
		workloads := []struct {
			kind string
			op   func(*loadWorker) (send, error)
		}{
			{workGet, b.client.baselineDownloadRequest(url, size)},
			{workPut, b.client.baselineUploadRequest(url, size)},
		}
		for _, w := range workloads {
			l := load{concurrency: b.concurrency(size), duration: b.o.Duration, rate: b.o.Rate, prepare: w.op}
			row, err := b.measureWorkload(ctx, "floor "+w.kind, size, l)
			if err != nil {
				return nil, errors.Join(err, stop())
			}
			rows = append(rows, row)
		}
	}
	return rows, stop()
}

// startBaselineServer starts the bare HTTP server that is the benchmark's baseline, as a child
// process. It returns the server's URL and a function that stops it.
func startBaselineServer(ctx context.Context, program string) (url string, stop func() error, err error) {
	ctx, cancel := context.WithCancel(ctx)
	cmd := exec.CommandContext(ctx, program, "bench", "floor-server")
	cmd.Env = Environment(os.TempDir())
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.WaitDelay = floorStopWithin
	cmd.Stderr = os.Stderr

	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		cancel()
		return "", nil, err
	}

	stop = func() error {
		cancel()
		if err := cmd.Wait(); err != nil && !errors.Is(err, context.Canceled) {
			return fmt.Errorf("floor server: %w", err)
		}
		return nil
	}

	line, err := bufio.NewReader(out).ReadString('\n')
	if err != nil {
		return "", nil, errors.Join(err, stop())
	}
	return "http://" + strings.TrimSpace(line), stop, nil
}

// ServeBaseline runs the bare HTTP server until ctx ends. It listens on a free loopback port and
// prints the address to out. It answers GET /N with N bytes from memory, other GETs with its
// metrics, and POST with a few bytes. Run starts it as a separate process, with the command
// "ringbin bench floor-server".
func ServeBaseline(ctx context.Context, out io.Writer) error {
	var lc net.ListenConfig
	ln, err := lc.Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}

	s := &http.Server{Handler: baselineHandler(), ReadHeaderTimeout: floorHeader}
	done := context.AfterFunc(ctx, func() { _ = s.Close() }) // no request is open by then
	defer done()

	if _, err := fmt.Fprintln(out, ln.Addr()); err != nil {
		return err
	}
	if err := s.Serve(ln); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

func baselineHandler() http.Handler {
	block := make([]byte, mib)
	_, _ = rand.Read(block) // never fails

	registry := prometheus.NewRegistry()
	registry.MustRegister(collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	metrics := promhttp.HandlerFor(registry, promhttp.HandlerOpts{})

	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost {
			if _, err := io.Copy(io.Discard, r.Body); err == nil {
				_, _ = io.WriteString(w, "{}\n")
			}
			return
		}

		size, err := strconv.Atoi(filepath.Base(r.URL.Path))
		if err != nil || size < 0 || size > len(block) {
			metrics.ServeHTTP(w, r)
			return
		}

		w.Header().Set("Content-Type", "application/octet-stream")
		w.Header().Set("Content-Length", strconv.Itoa(size))
		_, _ = w.Write(block[:size])
	})
}
