//go:build linux

package testcluster_test

import (
	"bufio"
	"cmp"
	"crypto/md5" // the ETag of S3
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// BenchmarkBigImport imports a bucket of tiny objects into one node, and then runs the import again. The source is a
// mock that generates them, because filling a real server would take most of the time:
//
//	RINGBIN_OBJECTS=100000 go test -run '^$' -bench BigImport -benchtime 1x -timeout 0 ./testcluster
//
// Each run reports the peak memory of the command, its requests to the source, and its duration.
func BenchmarkBigImport(b *testing.B) {
	n, err := strconv.Atoi(cmp.Or(os.Getenv("RINGBIN_OBJECTS"), "2000"))
	if err != nil || n <= 0 || n%bigFolder != 0 {
		b.Fatalf("RINGBIN_OBJECTS must be a positive multiple of %d", bigFolder)
	}
	var requests atomic.Int64
	source := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		serveGeneratedBucket(w, r, n)
	}))
	defer source.Close()
	g := newBigBucket(b, n)
	key := g.command(b, "key", "create", "--account", "big@example.com", "--name", "import")
	for _, phase := range []string{"first", "unchanged"} {
		cmd := exec.CommandContext(b.Context(), g.bin, "bucket", "import", "--from", source.URL, "--from-access-key", "id",
			"--url", "http://"+g.node.Addr(0), "--key", key, "--admin-token", g.node.OperatorToken(), "--quiet")
		cmd.Env = []string{"HOME=" + b.TempDir(), "TMPDIR=" + b.TempDir(), "RINGBIN_FROM_SECRET=none"}
		requests.Store(0)
		began := time.Now()
		var out strings.Builder
		cmd.Stdout, cmd.Stderr = &out, &out
		peak, err := runForPeakMemory(cmd)
		if err != nil || !strings.Contains(out.String(), strconv.Itoa(n)) {
			b.Fatalf("%v\n%s", err, &out)
		}
		b.Run(phase, bigFigures{"peak-MiB": peak, "requests": float64(requests.Load()), "wall-ms": inMillis(time.Since(began))}.report)
	}
}

// runForPeakMemory runs a command, and returns its peak resident memory in MiB. The figure in its resource usage would
// include the memory of this process, which it shares until it has started.
func runForPeakMemory(cmd *exec.Cmd) (peak float64, err error) {
	if err := cmd.Start(); err != nil {
		return 0, err
	}
	exited := make(chan error)
	go func() { exited <- cmd.Wait() }()
	for {
		select {
		case err := <-exited:
			return peak / 1024, err
		case <-time.After(20 * time.Millisecond):
			status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", cmd.Process.Pid)) // it may just have exited
			_, line, _ := strings.Cut(string(status), "VmHWM:")
			_, _ = fmt.Sscan(line, &peak)
		}
	}
}

// serveGeneratedBucket answers for an S3 server with one bucket of n objects, each of which contains its key.
func serveGeneratedBucket(w http.ResponseWriter, r *http.Request, n int) {
	key, isObject := strings.CutPrefix(r.URL.Path, "/generated/")
	switch query := r.URL.Query(); {
	case r.URL.Path == "/":
		_, _ = fmt.Fprint(w, "<ListAllMyBucketsResult><Buckets><Bucket><Name>generated</Name></Bucket></Buckets></ListAllMyBucketsResult>")
	case isObject && len(query) == 0:
		w.Header().Set("ETag", fmt.Sprintf(`"%x"`, md5.Sum([]byte(key))))
		_, _ = fmt.Fprint(w, key)
	case query.Has("list-type") || query.Has("max-keys"):
		page, _ := strconv.Atoi(query.Get("continuation-token"))
		out := bufio.NewWriter(w)
		_, _ = fmt.Fprintf(out, "<ListBucketResult><IsTruncated>%t</IsTruncated><NextContinuationToken>%d</NextContinuationToken>", (page+1)*bigFolder < n, page+1)
		for i := range bigFolder {
			key := fmt.Sprintf("photos/%06d/IMG_%04d.jpg", page, i)
			_, _ = fmt.Fprintf(out, "<Contents><Key>%s</Key><Size>%d</Size><ETag>%x</ETag><LastModified>2026-01-01T00:00:00Z</LastModified></Contents>", key, len(key), md5.Sum([]byte(key)))
		}
		_, _ = out.WriteString("</ListBucketResult>")
		_ = out.Flush()
	default:
		w.WriteHeader(http.StatusNotImplemented)
	}
}
