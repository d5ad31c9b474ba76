package testcluster_test

import (
	"context"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"

	"ringbin/node"
	"ringbin/node/backup"
	nodehealth "ringbin/node/health"
	"ringbin/storage"
	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
)

// TestPruneInBucket prunes in stores with and without versions and DeleteObjects.
func TestPruneInBucket(t *testing.T) {
	testenv.Long(t)
	testcluster.Parallel(t)
	const blobs = 5
	c, store := testcluster.Start(t, 1, testcluster.Options{}), testcluster.Start(t, 1, testcluster.Options{})
	_, key := c.Account(1000)
	k, proxy := newBucketKey(t, store), newStoreProxy(t, store.Addr(0))
	s3 := k.client(t, store, 0, "").Client
	for bucket, test := range map[string]struct{ versioned, noBatches, protected bool }{
		"plain":            {},
		"single":           {noBatches: true},
		"versioned":        {versioned: true},
		"versioned-single": {versioned: true, noBatches: true},
		"protected":        {versioned: true, noBatches: true, protected: true},
	} {
		t.Run(bucket, func(t *testing.T) {
			err := s3.MakeBucket(t.Context(), bucket, minio.MakeBucketOptions{})
			if err == nil && test.versioned {
				err = s3.EnableVersioning(t.Context(), bucket)
			}
			if err != nil {
				t.Fatal(err)
			}
			stored := func(prefix string, versions bool) (n int) {
				for range s3.ListObjectsIter(t.Context(), bucket, minio.ListObjectsOptions{Prefix: prefix, Recursive: true, WithVersions: versions}) {
					n++
				}
				return n
			}
			var singles atomic.Int64
			var protected atomic.Bool
			protected.Store(test.protected)
			proxy.set(func(w http.ResponseWriter, r *http.Request, next http.Handler) {
				switch query := r.URL.Query(); {
				case query.Has("delete") && test.noBatches:
					w.WriteHeader(http.StatusNotImplemented)
				case query.Has("versionId") && protected.Load():
					w.WriteHeader(http.StatusForbidden)
				default:
					if r.Method == http.MethodDelete && strings.Contains(r.URL.Path, "/blobs/") {
						singles.Add(1)
					}
					next.ServeHTTP(w, r)
				}
			})
			prune := func() backup.CreateReport {
				r, err := backup.Create(t.Context(), backup.CreateOptions{
					Dir: "s3:" + proxy.url + "/" + bucket, Access: backup.Access{CredentialsFile: secretFile(t, k.ID+" "+k.Secret)}, Source: &source{c: c}, Prune: true,
				})
				if err != nil || r.NotPruned != "" {
					t.Fatalf("%+v: %v", r, err)
				}
				return r
			}
			for i := range uint64(blobs) {
				if _, _, err := c.Client(0, key).Put(content(i, 1000), 30); err != nil {
					t.Fatal(err)
				}
			}
			prune()
			for i := range uint64(blobs - 1) {
				if err := c.Client(0, key).Delete(storage.SumCID(content(i, 1000))); err != nil {
					t.Fatal(err)
				}
			}
			r := prune()
			if r.Pruned != blobs-1+2 || stored("blobs/", false) != 1 || (singles.Load() > 0) != test.noBatches || (r.VersionsKept != "") != test.protected {
				t.Errorf("%d single requests: %+v", singles.Load(), r)
			}
			if protected.Swap(false) {
				prune()
			}
			// The locks of the last run leave a version and a delete marker each.
			if got := [...]int{stored("blobs/", true), stored("snapshots/", true), stored("locks/", true)}; got[0] != 1 || got[1] > 4 || got[2] > 4 {
				t.Errorf("versions of blobs, snapshots and locks: %v", got)
			}
		})
	}
}

// lossySource is a cluster that has lost one blob.
type lossySource struct {
	*source

	lost storage.CID
}

func (s lossySource) Blob(ctx context.Context, cid storage.CID) (io.ReadCloser, error) {
	if cid == s.lost {
		return nil, storage.E("test", storage.KindNotFound, os.ErrNotExist)
	}
	return s.source.Blob(ctx, cid)
}

// TestIncompleteBackupIsRefused checks that lost content is missing, and that a restore does not quietly use an older backup.
func TestIncompleteBackupIsRefused(t *testing.T) {
	testenv.Long(t)
	testcluster.Parallel(t)
	c, dir := testcluster.Start(t, 1, testcluster.Options{}), t.TempDir()
	_, key := c.Account(1000)
	complete, lost := makeBackup(t, dir, &source{c: c}), content(1, 1000)
	if _, _, err := c.Client(0, key).Put(lost, 30); err != nil {
		t.Fatal(err)
	}
	incomplete, err := backup.Create(t.Context(), backup.CreateOptions{Dir: dir, Source: lossySource{&source{c: c}, storage.SumCID(lost)}, Prune: true})
	if err != nil || len(incomplete.Missing) != 1 || incomplete.Pruned != 0 {
		t.Fatalf("%+v: %v", incomplete, err)
	}
	if m, err := backup.LatestManifest(t.Context(), dir, backup.Access{}); err != nil || m.Name != complete.Name {
		t.Errorf("the last backup: %+v: %v", m, err)
	}
	o := backup.RestoreOptions{Dir: dir, DataDir: filepath.Join(t.TempDir(), "new")}
	if r, err := backup.Restore(t.Context(), o); !strings.Contains(backup.ErrorMessage(err), "--allow-lost") {
		t.Errorf("the default: %+v: %v", r, err)
	}
	o.Index = complete.Index
	if r, err := backup.Restore(t.Context(), o); err != nil || r.Index != complete.Index {
		t.Errorf("the complete backup: %+v: %v", r, err)
	}
	o.DataDir, o.Index, o.AllowLost = filepath.Join(t.TempDir(), "new"), 0, true
	if r, err := backup.Restore(t.Context(), o); err != nil || len(r.Lost) != 1 || r.Index != incomplete.Index {
		t.Errorf("the incomplete backup: %+v: %v", r, err)
	}
}

// TestFirstBackupIsRecorded starts a node whose second backup is a day away.
func TestFirstBackupIsRecorded(t *testing.T) {
	testcluster.Parallel(t)
	dir := t.TempDir()
	c := testcluster.Start(t, 1, testcluster.Options{Configure: func(_ int, cfg *node.Config) { cfg.Backup.To = dir }})
	c.WaitFor("the first backup in the status", func() bool { return c.Status(0).LastBackup != nil })
	if got := c.Status(0).LastBackup.Target; got != backup.TargetName(dir) {
		t.Errorf("its target is %q", got)
	}
}

// TestFailedPruningShowsInHealth lets a manifest of a newer version stop the pruning.
func TestFailedPruningShowsInHealth(t *testing.T) {
	testenv.Long(t)
	testcluster.Parallel(t)
	dir := t.TempDir()
	obstacle := filepath.Join(dir, "snapshots", "1.json")
	if err := os.Mkdir(filepath.Dir(obstacle), 0o700); err != nil {
		t.Fatal(err)
	}
	rewrite(t, obstacle, []byte(`{"format": 9}`))
	c := testcluster.Start(t, 1, testcluster.Options{Configure: func(_ int, cfg *node.Config) {
		cfg.Backup = node.BackupSchedule{To: dir, Every: time.Second, Keep: time.Second}
	}})
	c.SetGrace(time.Second) // an idle cluster's clock, by which backups expire, advances four times per grace period
	shown := func() bool {
		reasons, _ := readHealth(t, c.Node(0))
		_, found := reasons[nodehealth.CodeNotPruned]
		return found
	}
	c.WaitFor("the reason backup_not_pruned", shown)
	if err := os.Remove(obstacle); err != nil {
		t.Fatal(err)
	}
	c.WaitFor("the end of backup_not_pruned", func() bool { return !shown() })
}
