package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"ringbin/cmd/internal/exitcode"
	"ringbin/node"
	"ringbin/node/backup"
	"ringbin/node/health"
	"ringbin/storage"
	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
)

const driveBlobBytes = 512 << 10 // the smallest blob that is stored on a drive

// objectRig is a cluster whose nodes have two drives each, with objects in the bucket "bkt".
type objectRig struct {
	*testcluster.Cluster

	t       *testing.T
	s3      *minio.Client
	objects map[string]storage.CID
}

func newObjectRig(t *testing.T, nodes int) *objectRig {
	t.Helper()
	testenv.Long(t)
	c := testcluster.Start(t, nodes, testcluster.Options{
		Drives:    func(int) []int64 { return []int64{1 << 30, 1 << 30} },
		Configure: func(_ int, c *node.Config) { c.DriveCheckEvery = time.Hour }, // only the commands look for drives
	})
	t.Cleanup(func() { // the cluster's final check expects pulled drives to return
		c.HealDrives(0)
		c.Node(0).ProbeDrives(context.Background()) // t.Context has ended
	})
	r := &objectRig{Cluster: c, t: t, objects: map[string]storage.CID{}}
	id, secret, _ := strings.Cut(r.must("key", "create", "--account="+r.must("account", "create", "--email=ann@example.com"), "--name=k", "--api=s3"), " ")
	var err error
	r.s3, err = minio.New(c.Addr(0), &minio.Options{
		Creds: credentials.NewStaticV4(id, secret, ""), Region: "ringbin", BucketLookup: minio.BucketLookupPath, Transport: c.Transport(), MaxRetries: 1,
	})
	if err == nil {
		err = r.s3.MakeBucket(t.Context(), "bkt", minio.MakeBucketOptions{})
	}
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// run runs an operator's command through node 0.
func (r *objectRig) run(args ...string) (code int, out, problems string) {
	return failing(append(args, "--url=http://"+r.Addr(0), "--admin-token="+r.AdminToken())...)
}

func (r *objectRig) must(args ...string) string {
	r.t.Helper()
	code, out, problems := r.run(args...)
	if code != 0 {
		r.t.Fatalf("%q exits with %d: %s%s", args, code, out, problems)
	}
	return strings.TrimSpace(out)
}

func (r *objectRig) put(key string, size int) {
	r.t.Helper()
	b := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{byte(len(r.objects)), byte(len(r.objects) >> 8)}).Read(b) // never fails
	if _, err := r.s3.PutObject(r.t.Context(), "bkt", key, bytes.NewReader(b), int64(size), minio.PutObjectOptions{}); err != nil {
		r.t.Fatal(err)
	}
	r.objects[key] = storage.SumCID(b)
}

// keysOnDrive returns the sorted keys with a prefix whose blobs are on a drive of node 0.
func (r *objectRig) keysOnDrive(d int, prefix string) (keys []string) {
	cids := r.BlobsOnDrive(0, d)
	for key, cid := range r.objects {
		if strings.HasPrefix(key, prefix) && slices.Contains(cids, cid) {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return keys
}

// putOnBothDrives writes objects with a prefix until each drive of node 0 has n of them.
func (r *objectRig) putOnBothDrives(prefix string, n int) {
	for len(r.keysOnDrive(0, prefix)) < n || len(r.keysOnDrive(1, prefix)) < n {
		r.put(fmt.Sprintf("%s%03d", prefix, len(r.objects)), driveBlobBytes)
	}
}

// unreadable returns the sorted keys of the objects that are not intact.
func (r *objectRig) unreadable() (keys []string) {
	for key, cid := range r.objects {
		o, err := r.s3.GetObject(r.t.Context(), "bkt", key, minio.GetObjectOptions{})
		if err != nil {
			r.t.Fatal(err)
		}
		if b, err := io.ReadAll(o); err != nil || storage.SumCID(b) != cid {
			keys = append(keys, key)
		}
		_ = o.Close() // it was only read
	}
	slices.Sort(keys)
	return keys
}

// wantLost checks the keys, their state and the exit code of "cluster lost".
func (r *objectRig) wantLost(state string, want []string) {
	r.t.Helper()
	code, out, problems := r.run("cluster", "lost", "--output=json")
	var items []lostJSON
	if err := json.Unmarshal([]byte(out), &items); err != nil || code != map[string]int{"lost": exitcode.Failed, "unknown": exitcode.Unavailable}[state] {
		r.t.Fatalf("exit code %d: %v\n%s%s", code, err, out, problems)
	}
	var got []string
	for _, i := range items {
		got = append(got, i.Key)
		cid := r.objects[i.Key]
		if i.State != state || i.Bucket != "bkt" || i.Email != "ann@example.com" || i.Size != cid.Size() || !slices.Equal(i.CIDs, []storage.CID{cid}) {
			r.t.Errorf("%+v", i)
		}
	}
	if !slices.Equal(got, want) {
		r.t.Fatalf("%s: %q, want %q", state, got, want)
	}
}

// refill runs "backup refill", and returns the number of refilled blobs and the reason for each key that is left.
func (r *objectRig) refill(args ...string) (refilled int, left map[string]backup.Outcome) {
	r.t.Helper()
	code, out, problems := r.run(append([]string{"backup", "refill", "--output=json"}, args...)...)
	var report struct {
		Lost     []lostJSON `json:"lost"`
		Refilled int        `json:"refilled_blobs"`
	}
	if err := json.Unmarshal([]byte(out), &report); err != nil || (code == 0) != (len(report.Lost) == 0) {
		r.t.Fatalf("exit code %d: %v\n%s%s", code, err, out, problems)
	}
	left = map[string]backup.Outcome{}
	for _, i := range report.Lost {
		left[i.Key] = i.Reason
	}
	return report.Refilled, left
}

func (r *objectRig) waitHealthLost(lost bool) {
	r.t.Helper()
	r.WaitFor(fmt.Sprintf("the health reason lost to be %t", lost), func() bool {
		return lost == slices.ContainsFunc(r.Node(0).Service().Health().Reasons, func(reason health.Reason) bool { return reason.Code == health.CodeLost })
	})
}

func withOutcome(outcome backup.Outcome, keys ...string) map[string]backup.Outcome {
	all := map[string]backup.Outcome{}
	for _, key := range keys {
		all[key] = outcome
	}
	return all
}

// TestSingleNodeRecoversFromBackup destroys one of two drives while it is idle. After a refill, only the objects that
// were on that drive and are newer than the backup are lost.
func TestSingleNodeRecoversFromBackup(t *testing.T) { //nolint:paralleltest // a whole cluster, which looks for leaked goroutines
	r := newObjectRig(t, 1)
	dir, key := filepath.Join(t.TempDir(), "backup"), filepath.Join(t.TempDir(), "key")
	ringbin(t, "", "backup", "key", "-o", key)
	key = "--backup-key-file=" + key
	r.putOnBothDrives("old", 8)
	r.must("backup", "create", dir, key)
	r.putOnBothDrives("new", 2)
	if out := r.must("cluster", "lost"); out != "No content is lost." {
		t.Error(out)
	}
	older, newer := r.keysOnDrive(0, "old"), r.keysOnDrive(0, "new")
	r.must("settings", "set", "free_quota_bytes=1") // a refill needs neither quota nor balance

	r.PullDrive(0, 0)
	r.wantLost("lost", slices.Concat(newer, older))
	r.ReturnDrive(0, 0)
	r.wantLost("", nil)
	r.PullDrive(0, 0)
	r.wantLost("lost", slices.Concat(newer, older))
	r.waitHealthLost(true)

	r.FillDrive(0, 1)
	want := withOutcome(backup.NoOwner, older...) // a node with a missing drive does not count as full
	maps.Copy(want, withOutcome(backup.NotInBackup, newer...))
	if refilled, left := r.refill(dir, key); refilled != 0 || !maps.Equal(left, want) {
		t.Errorf("without room, %d blobs were refilled, and these are left: %v", refilled, left)
	}
	r.HealDrives(0)
	r.PullDrive(0, 0)

	for _, want := range []int{len(older), 0} {
		if refilled, left := r.refill(dir, key); refilled != want || !maps.Equal(left, withOutcome(backup.NotInBackup, newer...)) {
			t.Errorf("%d blobs were refilled, want %d; left: %v", refilled, want, left)
		}
	}
	r.wantLost("lost", newer)
	if got := r.unreadable(); !slices.Equal(got, newer) {
		t.Errorf("unreadable: %q, want %q", got, newer)
	}
	if state := r.DriveStatus(0, 0).State; state != storage.DriveMissing {
		t.Errorf("the drive is %s", state)
	}
}

// TestClusterRecoversFromBackup loses all replicas of the large blobs, which is certain only once all members are up.
func TestClusterRecoversFromBackup(t *testing.T) { //nolint:paralleltest // a whole cluster, which looks for leaked goroutines
	r := newObjectRig(t, 3)
	dir := filepath.Join(t.TempDir(), "backup")
	r.putOnBothDrives("large", 1)
	large := slices.Sorted(maps.Keys(r.objects))
	r.put("small", 1000)
	r.WaitConverged()
	r.must("backup", "create", dir)
	r.Stop(1) // otherwise repair could copy from a drive that is not replaced yet
	r.Stop(2)
	for i := range 3 {
		r.ReplaceDrive(i, 0)
		r.ReplaceDrive(i, 1)
	}
	r.Restart(1)
	r.wantLost("unknown", large)
	r.Restart(2)
	r.WaitReady()
	r.wantLost("lost", large)
	r.waitHealthLost(true)

	for i := range 3 {
		r.FillDrive(i, 0)
		r.FillDrive(i, 1)
	}
	if refilled, left := r.refill(dir); refilled != 0 || !maps.Equal(left, withOutcome(backup.NoRoom, large...)) {
		t.Errorf("without room, %d blobs were refilled, and these are left: %v", refilled, left)
	}
	for i := range 3 {
		r.HealDrives(i)
	}
	if refilled, left := r.refill(dir); refilled != len(large) || len(left) > 0 {
		t.Errorf("%d blobs were refilled; left: %v", refilled, left)
	}
	r.waitHealthLost(false)
	r.WaitConverged()
	r.Stop(2)
	r.wantLost("", nil)
	if got := r.unreadable(); len(got) > 0 {
		t.Errorf("unreadable: %q", got)
	}
}

// TestLostListHasManyPages lists the copies of one object on several pages, and refills them with one blob.
func TestLostListHasManyPages(t *testing.T) { //nolint:paralleltest // a whole cluster, which looks for leaked goroutines
	r := newObjectRig(t, 1)
	dir := filepath.Join(t.TempDir(), "backup")
	const first = "a\x1b[2J\tb\nc"
	r.must("settings", "set", "free_quota_bytes=0")
	r.put(first, driveBlobBytes)
	for i := range 600 {
		key := fmt.Sprintf("copy%03d", i)
		if _, err := r.s3.CopyObject(t.Context(), minio.CopyDestOptions{Bucket: "bkt", Object: key}, minio.CopySrcOptions{Bucket: "bkt", Object: first}); err != nil {
			t.Fatal(err)
		}
		r.objects[key] = r.objects[first]
	}
	r.must("backup", "create", dir)
	r.PullDrive(0, len(r.BlobsOnDrive(0, 1)))
	r.wantLost("lost", slices.Sorted(maps.Keys(r.objects)))
	r.waitHealthLost(true)
	_, table, _ := r.run("cluster", "lost")
	lines := strings.Split(strings.TrimSpace(table), "\n")
	if got := strings.Join(strings.Fields(lines[1]), " "); len(lines) != 1+len(r.objects) || got != `lost object 512 KiB ann@example.com - s3://bkt/a\x1b[2J\tb\nc` {
		t.Errorf("%d lines, the second is %q", len(lines), got)
	}

	// A search that breaks off looks neither empty nor complete.
	next := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: r.Addr(0)})
	next.Transport = &http.Transport{DisableKeepAlives: true}
	var pages atomic.Int64
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		if pages.Add(-1) < 0 {
			w.WriteHeader(http.StatusInternalServerError)
			return
		}
		next.ServeHTTP(w, req)
	}))
	defer front.Close()
	for n := range int64(2) {
		pages.Store(n)
		code, out, problems := failing("cluster", "lost", "--output=json", "--url="+front.URL, "--admin-token="+r.AdminToken())
		if code == 0 || json.Valid([]byte(out)) || !strings.Contains(problems, "incomplete") {
			t.Errorf("after %d pages: exit code %d\n%s%s", n, code, out, problems)
		}
	}

	if refilled, left := r.refill(dir); refilled != 1 || len(left) > 0 {
		t.Errorf("%d blobs were refilled; left: %v", refilled, left)
	}
	r.waitHealthLost(false)
}
