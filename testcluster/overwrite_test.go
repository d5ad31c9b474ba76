//go:build !quick

package testcluster_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/minio/minio-go/v7"

	"ringbin/node/backup"
	"ringbin/storage"
	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
)

// quotaBucket is the bucket "state" of an account with a quota, in a simulated cluster.
type quotaBucket struct {
	t       *testing.T
	c       *testcluster.Cluster
	account string
	s3      []minio.Core // by node
}

func simulateQuota(t *testing.T, nodes, quota int, test func(*testing.T, quotaBucket)) {
	t.Helper()
	testenv.Long(t)
	testcluster.Simulate(t, 1, func(t *testing.T) {
		t.Helper()
		c := testcluster.Start(t, nodes, testcluster.Options{})
		k := newBucketKey(t, c)
		b := quotaBucket{t: t, c: c, account: k.Account}
		for i := range nodes {
			b.s3 = append(b.s3, k.client(t, c, i, ""))
		}
		call(t, c.Operator(0), http.MethodPatch, "/api/admin/accounts/"+k.Account, fmt.Sprintf(`{"quota_bytes":%d}`, quota), nil)
		if err := b.s3[0].MakeBucket(t.Context(), "state", minio.MakeBucketOptions{}); err != nil {
			t.Fatal(err)
		}
		test(t, b)
	})
}

func (b quotaBucket) put(node int, data []byte) error {
	_, err := b.s3[node].PutObject(b.t.Context(), "state", "app.db", bytes.NewReader(data), int64(len(data)), "", "", minio.PutObjectOptions{DisableContentSha256: true})
	return err
}

// overwrite writes the object once for each seed from `first` to `last`.
func (b quotaBucket) overwrite(node int, first, last uint64, size int) {
	b.t.Helper()
	for seed := first; seed <= last; seed++ {
		if err := b.put(node, content(seed, size)); err != nil {
			b.t.Errorf("write %d: %v", seed, err)
			return
		}
	}
}

func (b quotaBucket) wantStoredAtMost(limit int64) {
	b.t.Helper()
	time.Sleep(5 * time.Second) // virtual time, in which all nodes apply the log and erase
	for i := range b.s3 {
		if got := b.c.Node(i).StoreStats().Bytes; got > limit {
			b.t.Errorf("node %d stores %d bytes, want at most %d", i, got, limit)
		}
	}
}

func TestSimThousandOverwrites(t *testing.T) {
	const size, quota, overwrites = 1 << 20, 10 << 20, 1000
	simulateQuota(t, 1, quota, func(t *testing.T, b quotaBucket) {
		t.Helper()
		var peak int64
		for seed := range uint64(1 + overwrites) {
			if err := b.put(0, content(seed, size)); err != nil {
				t.Fatalf("write %d: %v", seed, err)
			}
			synctest.Wait()
			peak = max(peak, b.c.Node(0).StoreStats().Bytes-size)
		}
		t.Logf("%d overwrites, none refused; at most %d MiB of deleted content, %.1f times the quota", overwrites, peak>>20, float64(peak)/quota)
		if peak > quota+size {
			t.Error("the deleted content exceeds the quota by more than one object")
		}
	})
}

// TestSimConcurrentOverwrites lets writers on all nodes compete for the room. They write the same contents, so deleted
// content comes back while it is being condemned.
func TestSimConcurrentOverwrites(t *testing.T) {
	const size, quota = 10_000, 100_000
	simulateQuota(t, 3, quota, func(t *testing.T, b quotaBucket) {
		t.Helper()
		var wg sync.WaitGroup
		for i := range 12 {
			wg.Go(func() { b.overwrite(i%3, uint64(2*i), uint64(2*i+40), size) })
		}
		wg.Wait()
		b.wantStoredAtMost(2 * quota)
		b.c.Stop(2)
		b.overwrite(0, 100, 130, size)
		b.c.Restart(2)
		b.c.WaitReady()
	})
}

// TestSimDownloadOutlivesOverwrites overwrites an object of two parts through one node while another serves the first.
func TestSimDownloadOutlivesOverwrites(t *testing.T) {
	const part, quota = 12 << 20, 16 << 20
	simulateQuota(t, 3, quota, func(t *testing.T, b quotaBucket) {
		t.Helper()
		data := content(0, part+1000)
		if _, err := b.s3[0].Client.PutObject(t.Context(), "state", "app.db", bytes.NewReader(data), int64(len(data)), minio.PutObjectOptions{PartSize: part}); err != nil {
			t.Fatal(err)
		}
		body, _, _, err := b.s3[1].GetObject(t.Context(), "state", "app.db", minio.GetObjectOptions{})
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = body.Close() }()
		b.overwrite(0, 1, 1, 2<<20)
		time.Sleep(6 * time.Second) // until the sweep has deleted the parts
		b.overwrite(0, 2, 8, 2<<20)
		b.wantStoredAtMost(quota + 4<<20)
		if got, err := io.ReadAll(body); err != nil || !bytes.Equal(got, data) {
			t.Errorf("the download has %d of %d bytes: %v", len(got), len(data), err)
		}
		b.overwrite(0, 9, 11, 2<<20)
		b.wantStoredAtMost(part) // the finished download protects nothing
	})
}

// TestSimMultipartOverwrites replaces a multipart object faster than the leader sweeps the old parts.
func TestSimMultipartOverwrites(t *testing.T) {
	const size, quota = 40_000, 100_000
	simulateQuota(t, 1, quota, func(t *testing.T, b quotaBucket) {
		t.Helper()
		s3, ctx := b.s3[0], t.Context()
		for seed := range uint64(20) {
			id, err := s3.NewMultipartUpload(ctx, "state", "app.db", minio.PutObjectOptions{})
			if err != nil {
				t.Fatal(err)
			}
			part, err := s3.PutObjectPart(ctx, "state", "app.db", id, 1, bytes.NewReader(content(seed, size)), size, minio.PutObjectPartOptions{})
			if err == nil {
				_, err = s3.CompleteMultipartUpload(ctx, "state", "app.db", id, []minio.CompletePart{{PartNumber: 1, ETag: part.ETag}}, minio.PutObjectOptions{})
			}
			if err != nil {
				t.Fatalf("write %d: %v", seed, err)
			}
		}
		b.wantStoredAtMost(2 * quota)
	})
}

// overtakenSource is a source whose snapshots are outdated before the backup reads them.
type overtakenSource struct {
	*source

	afterSnapshot func()
}

func (s overtakenSource) Snapshot(ctx context.Context) (io.ReadCloser, string, error) {
	defer s.afterSnapshot()
	return s.source.Snapshot(ctx)
}

// TestSimBackupOutlivesOverwrites makes backups of an object that takes the whole quota, so that the content of an
// earlier backup must give way.
func TestSimBackupOutlivesOverwrites(t *testing.T) {
	const quota = 100_000
	simulateQuota(t, 3, quota, func(t *testing.T, b quotaBucket) {
		t.Helper()
		b.overwrite(0, 0, 0, quota)
		var snapshots uint64
		from := overtakenSource{&source{c: b.c}, func() {
			snapshots++
			b.overwrite(0, 10*snapshots, 10*snapshots+9, quota)
			b.wantStoredAtMost(3 * quota)
		}}
		for run := range uint64(3) {
			r, err := backup.Create(t.Context(), backup.CreateOptions{Dir: t.TempDir(), Source: from})
			if err != nil || r.Fetched != 1 || snapshots != run+1 {
				t.Fatalf("backup %d has %d blobs after %d snapshots: %v", run, r.Fetched, snapshots, err)
			}
		}
	})
}

func TestSimFullQuotaIsFinalInEveryAPI(t *testing.T) {
	simulateQuota(t, 1, 5000, func(t *testing.T, b quotaBucket) {
		t.Helper()
		const figures = "1000 of 5000 bytes are in use"
		b.c.Configure(`{"price_cents_per_gib_month":0}`)
		body := `{"content":"` + strings.Repeat("x", 6000) + `"}`
		if e := minio.ToErrorResponse(b.put(0, []byte(body))); e.StatusCode != http.StatusForbidden || !strings.Contains(e.Message, "0 of 5000 bytes") {
			t.Errorf("s3: %d %s", e.StatusCode, e.Message)
		}
		b.overwrite(0, 0, 20, 1000)
		for _, tt := range []struct {
			key, path string
			status    int
		}{
			{`"api":"hashbin"`, "/api/content", http.StatusInsufficientStorage},
			{`"api":"paste69"`, "/p", http.StatusForbidden},
			{`"api":"jsonbin"`, "/v3/b", http.StatusForbidden},
			{`"api":"pastewizard","scopes":["write"]`, "/api/v1/paste_create.php", http.StatusForbidden},
		} {
			var made struct{ Key string }
			call(t, b.c.Operator(0), http.MethodPost, "/api/admin/accounts/"+b.account+"/apikeys", `{"name":"test",`+tt.key+`}`, &made)
			header := map[string]string{
				"Content-Type": "application/json", "X-Master-Key": made.Key,
				"X-Content-Hash": storage.SumCID([]byte(body)).String(), "X-Retention-Days": "30",
			}
			if tt.path == "/api/content" {
				header["Content-Type"] = "application/octet-stream"
			}
			a, err := b.c.Client(0, made.Key).Do(http.MethodPost, tt.path, header, strings.NewReader(body))
			if err != nil || a.Status != tt.status || a.Header.Get("Retry-After") != "" || !bytes.Contains(a.Body, []byte(figures)) {
				t.Errorf("%s: %d %s, Retry-After %q, %v", tt.path, a.Status, a.Body, a.Header.Get("Retry-After"), err)
			}
		}
	})
}
