//go:build linux

package testcluster_test

import (
	"bytes"
	"cmp"
	"context"
	"crypto/md5" // S3 requires it for DeleteObjects
	"encoding/base64"
	"encoding/json"
	"encoding/xml"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/minio/minio-go/v7/pkg/signer"
	"golang.org/x/sync/errgroup"

	"ringbin/api/s3"
	"ringbin/node/backup"
	"ringbin/testcluster/processes"
	"ringbin/testcluster/wait"
)

const (
	bigFolder  = 1000 // objects in a folder, and in a page of a list
	bigWriters = 256  // concurrent uploads that fill the bucket
)

// BenchmarkBigBucket fills one bucket of one node with small objects, and measures the operations whose cost
// depends on their number. Compare the figures per object of two sizes to see what grows faster than the bucket:
//
//	RINGBIN_OBJECTS=100000 go test -run '^$' -bench BigBucket -benchtime 1x -timeout 0 ./testcluster
//
// RINGBIN_OBJECTS is the number of objects, a multiple of 1,000. A pattern such as 'BigBucket/(list|restart)'
// selects phases; the bucket is always filled. Each phase runs once, and reports:
//
//	cpu-us/object    CPU time of the node, and of the backup command if it runs
//	after-us/object  CPU time of the node from the end of the phase until it is idle
//	wall-ms          duration of the phase
func BenchmarkBigBucket(b *testing.B) {
	n, err := strconv.Atoi(cmp.Or(os.Getenv("RINGBIN_OBJECTS"), "2000"))
	if err != nil || n <= 0 || n%bigFolder != 0 {
		b.Fatalf("RINGBIN_OBJECTS must be a positive multiple of %d", bigFolder)
	}
	g := newBigBucket(b, n)
	filled := g.measure(b, g.fill)
	b.Run("fill", filled.report)
	backups := b.TempDir()
	fetch := n // the first backup fetches all blobs, the second none
	backUp := func(b *testing.B, f bigFigures) {
		b.Helper()
		g.backup(b, f, backups, fetch)
		fetch = 0
	}
	for _, phase := range []struct {
		name string
		run  func(*testing.B, bigFigures)
	}{
		{"list", g.listObjects},
		{"list-folders", g.listFolders},
		{"restart", g.restart},
		{"snapshot", g.snapshot},
		{"backup", backUp},
		{"backup-again", backUp},
		{"purge", g.purge},
	} {
		b.Run(phase.name, func(b *testing.B) { g.measure(b, phase.run).report(b) })
	}
}

// bigFigures are the results of a phase, by unit.
type bigFigures map[string]float64

func (f bigFigures) report(b *testing.B) {
	b.Helper()
	for b.Loop() { // keeps the testing package from running the phase again
	}
	for unit, v := range f {
		b.ReportMetric(v, unit)
	}
	b.ReportMetric(0, "ns/op") // hides a meaningless number
}

func inMillis(d time.Duration) float64 { return d.Seconds() * 1000 }

// bigBucket is a node with the buckets "big" and "other", and an S3 client for it.
type bigBucket struct {
	n          int // objects in the bucket "big"
	bin        string
	node       *processes.Cluster
	client     *http.Client
	id, secret string        // the access key
	exited     time.Duration // CPU time of stopped node processes and finished commands
}

func newBigBucket(b *testing.B, n int) *bigBucket {
	b.Helper()
	g := &bigBucket{n: n, bin: processes.Build(b), client: &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: bigWriters}}}
	g.node = processes.Start(b, g.bin, 1, processes.Options{Args: func(int) []string { return []string{"--log-level", "warn"} }})
	b.Cleanup(g.client.CloseIdleConnections)
	g.command(b, "settings", "set", "concurrent_requests_key=0", "free_quota_bytes=0", "rate_limit_ip_per_minute=0")
	account := g.command(b, "account", "create", "--email", "big@example.com", "--name", "Big")
	g.id, g.secret, _ = strings.Cut(g.command(b, "key", "create", "--account", account, "--api", "s3", "--name", "big"), " ")
	g.must(b, http.MethodPut, "/big", nil, http.StatusOK, nil)
	g.must(b, http.MethodPut, "/other", nil, http.StatusOK, nil)
	return g
}

// command runs an operator's command and returns its output.
func (g *bigBucket) command(b *testing.B, args ...string) string {
	b.Helper()
	cmd := exec.CommandContext(b.Context(), g.bin, append(args, "--url", "http://"+g.node.Addr(0), "--admin-token", g.node.OperatorToken())...)
	var stderr bytes.Buffer
	cmd.Env, cmd.Stderr = []string{"HOME=" + b.TempDir(), "TMPDIR=" + b.TempDir()}, &stderr
	out, err := cmd.Output()
	if err != nil {
		b.Fatalf("%q: %v\n%s", args, err, &stderr)
	}
	g.exited += cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	return strings.TrimSpace(string(out))
}

// nodeCPU returns the CPU time of the running node process.
func (g *bigBucket) nodeCPU(b *testing.B) time.Duration {
	b.Helper()
	return processCPU(b, g.node.Pid(0))
}

// measure runs a phase. It then waits until the node is idle, so that background work does not count for the next phase.
func (g *bigBucket) measure(b *testing.B, phase func(*testing.B, bigFigures)) bigFigures {
	b.Helper()
	const window, idle, waitMax = 500 * time.Millisecond, 25 * time.Millisecond, 30 * time.Second
	cpu := func() time.Duration { return g.exited + g.nodeCPU(b) }
	f, before, began := bigFigures{}, cpu(), time.Now()
	phase(b, f)
	after, ended := cpu(), time.Now()
	for last := after - idle; cpu()-last >= idle && time.Since(ended) < waitMax; time.Sleep(window) {
		last = cpu()
	}
	f["wall-ms"] = inMillis(ended.Sub(began))
	f["cpu-us/object"] = inMillis(after-before) * 1000 / float64(g.n)
	f["after-us/object"] = inMillis(cpu()-after) * 1000 / float64(g.n)
	return f
}

// send sends an S3 request and checks the status of the answer. It decodes the answer unless `into` is nil.
func (g *bigBucket) send(ctx context.Context, method, path string, body []byte, status int, into any) error {
	req, err := http.NewRequestWithContext(ctx, method, "http://"+g.node.Addr(0)+path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("X-Amz-Content-Sha256", "UNSIGNED-PAYLOAD")
	if method == http.MethodPost {
		sum := md5.Sum(body)
		req.Header.Set("Content-MD5", base64.StdEncoding.EncodeToString(sum[:]))
	}
	resp, err := g.client.Do(signer.SignV4(*req, g.id, g.secret, "", s3.Region))
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }()
	answer, err := io.ReadAll(resp.Body)
	switch {
	case err != nil:
		return err
	case resp.StatusCode != status:
		return fmt.Errorf("%s %s: %d %s", method, path, resp.StatusCode, answer)
	case into != nil:
		return xml.Unmarshal(answer, into)
	}
	return nil
}

// must is like send, and fails the benchmark after an error.
func (g *bigBucket) must(b *testing.B, method, path string, body []byte, status int, into any) {
	b.Helper()
	if err := g.send(b.Context(), method, path, body, status, into); err != nil {
		b.Fatal(err)
	}
}

// bigKey returns the key of object number i. Keys sort by their numbers.
func bigKey(i int) string { return fmt.Sprintf("%06d/%03d", i/bigFolder, i%bigFolder) }

// put uploads an object with content of its own. Its 100 bytes are too long to fit into the CID, so the node stores a blob.
func (g *bigBucket) put(ctx context.Context, path string) error {
	return g.send(ctx, http.MethodPut, path, fmt.Appendf(nil, "%100s", path), http.StatusOK, nil)
}

func (g *bigBucket) fill(b *testing.B, _ bigFigures) {
	b.Helper()
	var next atomic.Int64
	writers, ctx := errgroup.WithContext(b.Context())
	for range bigWriters {
		writers.Go(func() error {
			for i := int(next.Add(1)) - 1; i < g.n; i = int(next.Add(1)) - 1 {
				if err := g.put(ctx, "/big/"+bigKey(i)); err != nil {
					return err
				}
			}
			return nil
		})
	}
	if err := writers.Wait(); err != nil {
		b.Fatal(err)
	}
}

// bigPage is an answer of ListObjectsV2.
type bigPage struct {
	Keys    []string `xml:"Contents>Key"`
	Folders []string `xml:"CommonPrefixes>Prefix"`
	Next    string   `xml:"NextContinuationToken"`
}

// pages lists the bucket and calls `each` for every page.
func (g *bigBucket) pages(b *testing.B, query url.Values, each func(bigPage)) {
	b.Helper()
	query.Set("list-type", "2")
	for {
		var page bigPage
		g.must(b, http.MethodGet, "/big?"+query.Encode(), nil, http.StatusOK, &page)
		each(page)
		if page.Next == "" {
			return
		}
		query.Set("continuation-token", page.Next)
	}
}

func (g *bigBucket) listObjects(b *testing.B, _ bigFigures) {
	b.Helper()
	listed := 0
	g.pages(b, url.Values{}, func(page bigPage) {
		for _, key := range page.Keys {
			if key != bigKey(listed) {
				b.Fatalf("the list has %s, want %s", key, bigKey(listed))
			}
			listed++
		}
	})
	if listed != g.n {
		b.Fatalf("the list has %d objects, want %d", listed, g.n)
	}
}

func (g *bigBucket) listFolders(b *testing.B, _ bigFigures) {
	b.Helper()
	folders, keys := 0, 0
	g.pages(b, url.Values{"delimiter": {"/"}}, func(page bigPage) {
		folders += len(page.Folders)
		keys += len(page.Keys)
	})
	if folders != g.n/bigFolder || keys != 0 {
		b.Fatalf("the list has %d folders and %d objects, want %d and 0", folders, keys, g.n/bigFolder)
	}
}

// restart stops the node with SIGTERM and starts it. The CPU time omits the stop. ready-ms is the time from the
// start until /readyz succeeds.
func (g *bigBucket) restart(b *testing.B, f bigFigures) {
	b.Helper()
	g.client.CloseIdleConnections()
	g.exited += g.nodeCPU(b)
	g.node.Stop(0)
	began := time.Now()
	g.node.Start(0)
	wait.For(b, 10*time.Minute, "ready node", func() bool { return g.node.Ready(0) })
	f["ready-ms"] = inMillis(time.Since(began))
	g.must(b, http.MethodGet, "/big/"+bigKey(g.n-1), nil, http.StatusOK, nil)
}

// snapshot downloads the metadata by the route that backups use.
func (g *bigBucket) snapshot(b *testing.B, f bigFigures) {
	b.Helper()
	req, err := http.NewRequestWithContext(b.Context(), http.MethodGet, "http://"+g.node.Addr(0)+"/api/admin/backup/snapshot", http.NoBody)
	if err != nil {
		b.Fatal(err)
	}
	req.Header.Set("Authorization", "Bearer "+g.node.OperatorToken())
	resp, err := g.client.Do(req)
	if err != nil {
		b.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	size, err := io.Copy(io.Discard, resp.Body)
	const hashBytes = 64 // each object has a hash of its own, which can't be compressed
	if err != nil || resp.StatusCode != http.StatusOK || size < int64(g.n)*hashBytes {
		b.Fatalf("snapshot: status %d, %d bytes, error %v", resp.StatusCode, size, err)
	}
	f["B/object"] = float64(size) / float64(g.n)
}

// backup makes or updates the backup in dir, which must fetch the given number of blobs. command-us/object is the
// command's share of the CPU time.
func (g *bigBucket) backup(b *testing.B, f bigFigures, dir string, fetch int) {
	b.Helper()
	before := g.exited
	var r backup.CreateReport
	if err := json.Unmarshal([]byte(g.command(b, "backup", "create", dir, "--output", "json")), &r); err != nil {
		b.Fatal(err)
	}
	if r.Blobs != int64(g.n) || r.Fetched != int64(fetch) || r.Kept != int64(g.n-fetch) {
		b.Fatalf("the backup has %d blobs, %d fetched and %d kept; want %d, %d of them fetched", r.Blobs, r.Fetched, r.Kept, g.n, fetch)
	}
	f["command-us/object"] = inMillis(g.exited-before) * 1000 / float64(g.n)
}

// purge deletes the bucket as "rclone purge" does: one DeleteObjects for each page of a list, then DeleteBucket.
// Another client writes to the other bucket throughout. Additional figures:
//
//	first-page-ms     a new list before the last page is deleted; it has to skip all deleted keys
//	delete-bucket-ms  the DeleteBucket request
//	other-max-ms      the slowest upload of the other client
func (g *bigBucket) purge(b *testing.B, f bigFigures) {
	b.Helper()
	var done atomic.Bool
	var longest time.Duration
	var other errgroup.Group
	other.Go(func() error {
		// The pause keeps these uploads a small part of the node's CPU time.
		for i := 0; !done.Load(); i++ {
			began := time.Now()
			if err := g.put(b.Context(), "/other/"+bigKey(i)); err != nil {
				return err
			}
			longest = max(longest, time.Since(began))
			time.Sleep(20 * time.Millisecond)
		}
		return nil
	})
	defer func() {
		done.Store(true)
		if err := other.Wait(); err != nil {
			b.Error(err)
		}
		f["other-max-ms"] = inMillis(longest)
	}()

	deleted := 0
	g.pages(b, url.Values{}, func(page bigPage) {
		if page.Next == "" {
			var first bigPage
			began := time.Now()
			g.must(b, http.MethodGet, "/big?list-type=2", nil, http.StatusOK, &first)
			f["first-page-ms"] = inMillis(time.Since(began))
			if len(first.Keys) != g.n-deleted || first.Keys[0] != bigKey(deleted) {
				b.Fatalf("the first page has %d objects, want the %d from %s on", len(first.Keys), g.n-deleted, bigKey(deleted))
			}
		}
		body := "<Delete><Object><Key>" + strings.Join(page.Keys, "</Key></Object><Object><Key>") + "</Key></Object></Delete>"
		var result struct {
			Keys []string `xml:"Deleted>Key"`
		}
		g.must(b, http.MethodPost, "/big?delete=", []byte(body), http.StatusOK, &result)
		deleted += len(result.Keys)
	})
	if deleted != g.n {
		b.Fatalf("%d objects were deleted, want %d", deleted, g.n)
	}
	began := time.Now()
	g.must(b, http.MethodDelete, "/big", nil, http.StatusNoContent, nil)
	f["delete-bucket-ms"] = inMillis(time.Since(began))
	g.must(b, http.MethodHead, "/big", nil, http.StatusNotFound, nil)
}
