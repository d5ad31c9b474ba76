package testcluster_test

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/minio/minio-go/v7"

	"ringbin/cluster/peer"
	"ringbin/node"
	"ringbin/node/backup"
	"ringbin/node/offline"
	"ringbin/storage"
	"ringbin/storage/drive"
	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
)

// The tools in this file work on real files, so their clusters run in real time.

// startCodedOnDisk starts three nodes with one real drive each, and uploads content that the caller can code. The
// nodes that join later get the drives of those in `rejoining`.
func startCodedOnDisk(t *testing.T, contents int, rejoining ...int) (c *codedRig, drives []string) {
	t.Helper()
	testenv.Long(t)
	testcluster.Parallel(t)
	for range 3 {
		drives = append(drives, t.TempDir())
		addDrive(t, drives[len(drives)-1], false)
	}
	driveOf := append([]int{0, 1, 2}, rejoining...)
	o := testcluster.Options{Configure: func(i int, cfg *node.Config) {
		cfg.Drives = []string{drives[driveOf[i]]}
	}}
	c = &codedRig{driveRig: &driveRig{Cluster: testcluster.Start(t, 3, o), t: t}, contents: map[storage.CID][]byte{}}
	_, c.key = c.Account(simOpening)
	for i := range contents {
		c.upload(content(uint64(i), codedBytes))
	}
	return c, drives
}

func addDrive(t *testing.T, path string, takeOver bool) {
	t.Helper()
	if _, err := drive.Add(vfs.Default, path, drive.AddOptions{TakeOver: takeOver, MinFree: 1}); err != nil {
		t.Fatal(err)
	}
}

// filesUnder returns the sorted paths of the files below a directory whose names contain a string.
func filesUnder(t *testing.T, dir, part string) (paths []string) {
	t.Helper()
	err := filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() && strings.Contains(e.Name(), part) {
			paths = append(paths, path)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return paths
}

// startRestored starts the node that a restore has made. The result has c's content.
func (c *codedRig) startRestored(o backup.RestoreOptions) *codedRig {
	c.t.Helper()
	restored := testcluster.Start(c.t, 1, testcluster.Options{Later: 2, Secret: c.Config(0).Secret, Configure: func(i int, cfg *node.Config) {
		if i == 0 {
			cfg.DataDir, cfg.Drives = o.DataDir, o.Drives
		}
	}})
	return &codedRig{driveRig: &driveRig{Cluster: restored, t: c.t, key: c.key, cids: c.cids}, contents: c.contents}
}

// putMultipart stores an S3 object in two parts, of which the first is large enough to be coded.
func (c *codedRig) putMultipart(k bucketKey, bucket, key string) (parts [][]byte) {
	c.t.Helper()
	ctx, s3 := c.t.Context(), k.client(c.t, c.Cluster, 0, "")
	must := func(err error) {
		c.t.Helper()
		if err != nil {
			c.t.Fatal(err)
		}
	}
	must(s3.MakeBucket(ctx, bucket, minio.MakeBucketOptions{}))
	id, err := s3.NewMultipartUpload(ctx, bucket, key, minio.PutObjectOptions{})
	must(err)
	parts = [][]byte{content(101, 5<<20), content(102, 1000)}
	var sent []minio.CompletePart
	for i, b := range parts {
		p, err := s3.PutObjectPart(ctx, bucket, key, id, i+1, bytes.NewReader(b), int64(len(b)), minio.PutObjectPartOptions{})
		must(err)
		sent = append(sent, minio.CompletePart{PartNumber: p.PartNumber, ETag: p.ETag})
	}
	_, err = s3.CompleteMultipartUpload(ctx, bucket, key, id, sent, minio.PutObjectOptions{})
	must(err)
	return parts
}

// TestBackupOfCodedClusterIsRestoredAndGrows takes the backup while M shards of all content are unreachable.
func TestBackupOfCodedClusterIsRestoredAndGrows(t *testing.T) {
	c, _ := startCodedOnDisk(t, 3)
	k := newBucketKey(t, c.Cluster)
	parts := c.putMultipart(k, "films", "a.mov")
	c.Code(storage.Scheme42)
	if c.Shards(storage.SumCID(parts[0])) == nil {
		t.Fatal("the first part is not coded")
	}
	c.Stop(2)
	c.WaitLeader()
	o := backup.RestoreOptions{Dir: t.TempDir(), DataDir: filepath.Join(t.TempDir(), "restored"), Secret: c.Config(0).Secret}
	made, err := backup.Create(t.Context(), backup.CreateOptions{Dir: o.Dir, Source: &source{c: c.Cluster, nodes: 2}})
	if want := int64(3*codedBytes + len(parts[0]) + len(parts[1])); err != nil || made.FetchedBytes != want || len(made.Missing) > 0 {
		t.Fatalf("backup: %v, %+v; want %d bytes", err, made, want)
	}
	if v := verify(t, o.Dir); v.Checked != 5 || len(v.Problems) > 0 {
		t.Errorf("verify: %+v", v)
	}
	if r, err := backup.Restore(t.Context(), o); err != nil || r.BlobBytes != made.FetchedBytes {
		t.Fatalf("restore: %v, %+v", err, r)
	}

	restored := c.startRestored(o)
	restored.passGracePeriods(3)
	restored.Join(1)
	restored.Join(2)
	restored.WaitReady()
	restored.WaitConverged()
	restored.readEverywhere()
	for i := range 3 {
		k.wants(t, restored.Cluster, i, "films", "a.mov", bytes.Join(parts, nil))
	}
}

// TestRestoreUsesShardsOnReusedDrives restores a backup that lacks some content to the drives of the coded cluster.
func TestRestoreUsesShardsOnReusedDrives(t *testing.T) {
	c, drives := startCodedOnDisk(t, 2)
	c.Code(storage.Scheme42)
	o := backup.RestoreOptions{Dir: t.TempDir(), AllowLost: true}
	makeBackup(t, o.Dir, &source{c: c.Cluster})
	if err := os.Remove(filesUnder(t, filepath.Join(o.Dir, "blobs"), "")[0]); err != nil {
		t.Fatal(err)
	}
	restoreTo := func(originals ...string) backup.RestoreReport {
		o.DataDir, o.Drives = filepath.Join(t.TempDir(), "restored"), nil
		for _, original := range originals {
			path := t.TempDir()
			if err := os.CopyFS(path, os.DirFS(original)); err != nil {
				t.Fatal(err)
			}
			addDrive(t, path, true)
			o.Drives = append(o.Drives, path)
		}
		r, err := backup.Restore(t.Context(), o)
		if err != nil {
			t.Fatal(err)
		}
		return r
	}
	if r := restoreTo(drives[0]); len(r.Lost) != 1 || r.Blobs != 1 || r.Reused != 0 {
		t.Errorf("with two shards: %+v", r)
	}
	if r := restoreTo(drives[:2]...); len(r.Lost) != 0 || r.Blobs != 2 || r.Reused != 1 {
		t.Errorf("with four shards: %+v", r)
	}
	restored := c.startRestored(o)
	restored.readEverywhere()
	for _, path := range o.Drives {
		if _, err := restored.Node(0).Service().Operations.ReclaimOwnDrive(t.Context(), peer.ReclaimDriveRequest{Path: path, Confirm: true}); err != nil {
			t.Fatal(err)
		}
	}
	restored.passGracePeriods(2)
	restored.restart(0)
	restored.readEverywhere()
}

// recoverFrom loses all other nodes and recovers the survivor, which stays down. It returns the report of the dry run.
func (c *codedRig) recoverFrom(survivor int) offline.RecoverReport {
	c.t.Helper()
	c.Kill(survivor)
	for _, i := range c.running() {
		c.Lose(i)
	}
	o := offline.RecoverOptions{DataDir: c.DataDir(survivor)}
	dry, err := offline.Recover(c.t.Context(), o)
	if listed, readErr := os.ReadFile(dry.LostFile); err != nil || readErr != nil || dry.Lost != 0 || len(listed) > 0 {
		c.t.Fatalf("dry run: %v, %v, %+v; listed as lost: %q", err, readErr, dry, listed)
	}
	o.Do = true
	if _, err := offline.Recover(c.t.Context(), o); err != nil {
		c.t.Fatal(err)
	}
	return dry
}

// TestRecoveryKeepsShardsUntilTheOthersRejoin reads all content after each of the two rejoins.
func TestRecoveryKeepsShardsUntilTheOthersRejoin(t *testing.T) {
	for survivor, scheme := range []storage.Scheme{storage.Scheme42, storage.Scheme33, storage.Scheme42} {
		t.Run(fmt.Sprintf("%v from node %d", scheme, survivor), func(t *testing.T) {
			others := []int{(survivor + 1) % 3, (survivor + 2) % 3}
			c, drives := startCodedOnDisk(t, 3, others...)
			c.Code(scheme)
			c.upload(content(100, 1000))
			c.WaitConverged()
			if r := c.recoverFrom(survivor); r.Blobs != 4 || r.Coded != 3 || r.CodedBytes != 3*codedBytes {
				t.Errorf("dry run: %+v", r)
			}
			shards := filesUnder(t, drives[survivor], ".shard")
			c.Restart(survivor)
			c.WaitReady()
			c.passGracePeriods(3)
			if now := filesUnder(t, drives[survivor], ".shard"); len(shards) != 6 || !slices.Equal(now, shards) {
				t.Fatalf("the survivor had %q, and has %q", shards, now)
			}
			if lost := c.listLost(survivor); len(lost) != 3 {
				t.Errorf("listed as lost: %v", lost)
			}
			for _, i := range others {
				if _, _, err := offline.ResetMembership(c.DataDir(i)); err != nil {
					t.Fatal(err)
				}
				c.JoinThrough(survivor, c.DataDir(i))
				c.WaitReady()
				c.WaitConverged()
				c.passGracePeriods(1)
				c.readAll(survivor)
			}
		})
	}
}

// TestRecoveryFromEnoughShardsLosesNothing recovers one of two nodes with 3+3.
func TestRecoveryFromEnoughShardsLosesNothing(t *testing.T) {
	c, _ := startCodedOnDisk(t, 2)
	c.Leave(2, true)
	c.Code(storage.Scheme33)
	if r := c.recoverFrom(0); r.Blobs != 2 || r.Coded != 0 {
		t.Errorf("dry run: %+v", r)
	}
	c.Restart(0)
	c.WaitReady()
	c.readEverywhere()
}

func TestFsckChecksShards(t *testing.T) {
	c, drives := startCodedOnDisk(t, 3)
	c.Code(storage.Scheme42)
	if err := c.Client(0, c.key).Delete(c.cids[2]); err != nil {
		t.Fatal(err)
	}
	delete(c.contents, c.cids[2])
	c.cids = c.cids[:2]
	c.WaitConverged()
	ring, _ := c.Node(0).Rings()
	own := slices.DeleteFunc(c.Shards(c.cids[0]), func(shard storage.CID) bool { return !ring.Owns(c.ID(0), shard) })
	c.Stop(0)
	check := func() offline.FsckReport {
		r, err := offline.Fsck(t.Context(), offline.FsckOptions{DataDir: c.DataDir(0), Blobs: true})
		if err != nil {
			t.Fatal(err)
		}
		return r
	}
	if r := check(); len(r.Problems) > 0 || r.Hashed != 6 || r.Orphans != 2 || r.Unheld != 0 {
		t.Errorf("intact, with one deleted content: %+v", r)
	}
	fileOf := func(shard storage.CID) string { return filesUnder(t, drives[0], shard.String())[0] }
	b, err := os.ReadFile(fileOf(own[0]))
	if err != nil {
		t.Fatal(err)
	}
	b[len(b)/2] ^= 1
	if err := errors.Join(os.WriteFile(fileOf(own[0]), b, 0o600), os.Remove(fileOf(own[1]))); err != nil {
		t.Fatal(err)
	}
	r := check()
	for _, shard := range own {
		if !strings.Contains(strings.Join(r.Problems, "\n"), shard.String()) {
			t.Errorf("%s is not among the problems: %+v", shard, r)
		}
	}
	c.Restart(0)
	c.WaitReady()
	c.readEverywhere()
}
