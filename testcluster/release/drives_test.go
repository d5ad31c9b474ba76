package release_test

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/node"
	"ringbin/node/service/operations"
	"ringbin/storage"
	"ringbin/storage/drive"
	"ringbin/storage/meta"
	"ringbin/testcluster/testenv"
	"ringbin/testcluster/wait"
)

// The sizes from which a blob is stored on a drive, without and with medium_blobs_on_drives.
const (
	driveBlobBytes  = 512 << 10
	mediumBlobBytes = 64<<10 + 1
)

// newDrive returns the path of an empty drive. It is on the volume of the data directories, so blobs move by hard link.
func newDrive(t *testing.T) string {
	t.Helper()
	path := t.TempDir()
	if _, err := drive.Add(vfs.Default, path, drive.AddOptions{MinFree: 1}); err != nil { // the machine's disk may be nearly full
		t.Fatal(err)
	}
	return path
}

// TestFixturesMoveToDrives opens the data of each release with two drives. All large blobs must move there,
// and a restarted node must read them from there.
func TestFixturesMoveToDrives(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for name, f := range fixtures(t) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir, drives := extractArchive(t, f.archive("data")), []string{newDrive(t), newDrive(t)}
			withDrives := func(c *node.Config) { c.Drives, c.DriveCheckEvery = drives, 100*time.Millisecond }
			t.Run("move", func(t *testing.T) {
				r, _ := f.open(t, dir, f.Time, withDrives)
				data.RunFile(t, r, f.script("members"), maps.Clone(f.Vars))
				wait.Until(t, time.Minute, "move to the drives", func() string { return unmoved(t, r.Node) })
			})
			fsck(t, dir)
			t.Run("read", func(t *testing.T) {
				r, _ := f.open(t, dir, f.Time, withDrives)
				f.play(t, r, f.reads(f.script("write"))...)
			})
			fsck(t, dir)
		})
	}
}

// driveStages names the archives of a node with two drives, with the state in which the first drive must end up.
var driveStages = map[string]storage.DriveState{
	"moving":   storage.DriveOK,      // killed while it moved blobs from the data directory to both drives
	"medium":   storage.DriveOK,      // killed while it moved the medium blobs, too (since 1.4.0)
	"drives":   storage.DriveOK,      // stopped after those moves
	"removing": storage.DriveRemoved, // killed while it moved blobs from the first drive to the second
}

// machinePaths returns the data directory and the drives in the folder that an archive of [driveStages] contains.
func machinePaths(machine string) (dir string, drives []string) {
	return filepath.Join(machine, "data"), []string{filepath.Join(machine, "drive-1"), filepath.Join(machine, "drive-2")}
}

// TestFixtureDrives opens the data directories and drives of each release at other paths than those that the release
// remembered. The drives must be recognized, an interrupted move must finish, and all content must be there.
func TestFixtureDrives(t *testing.T) {
	t.Parallel()
	for name, f := range fixtures(t) {
		if f.Level < meta.Level4 {
			continue
		}
		for stage, first := range driveStages {
			if stage == "medium" && f.Level < meta.Level7 {
				continue
			}
			t.Run(name+"-"+stage, func(t *testing.T) {
				if stage != "removing" {
					testenv.Long(t)
				}
				t.Parallel()
				f.checkDrives(t, stage, first)
			})
		}
	}
}

func (f *fixture) checkDrives(t *testing.T, stage string, first storage.DriveState) {
	t.Helper()
	dir, drives := machinePaths(extractArchive(t, f.archive(stage)))
	withDrives := func(c *node.Config) { c.Drives, c.DriveCheckEvery = drives, 100*time.Millisecond }
	t.Run("open", func(t *testing.T) {
		r, _ := f.open(t, dir, f.Time, withDrives)
		f.play(t, r, f.reads()...) // the other members are absent, so no repair hides a lost blob
		wait.Until(t, time.Minute, "end of the move", func() string {
			if d, _ := operations.DriveAt(r.Node.Drives(), drives[0]); d.State != first {
				return fmt.Sprintf("the first drive is %+v, want %s", d, first)
			}
			return unmoved(t, r.Node)
		})
	})
	fsck(t, dir)
	if first == storage.DriveRemoved { // as the manual says, the operator now takes it away
		if err := os.RemoveAll(drives[0]); err != nil {
			t.Fatal(err)
		}
		drives = drives[1:]
	}
	t.Run("restart", func(t *testing.T) {
		r, _ := f.open(t, dir, f.Time.Add(time.Minute), withDrives)
		f.play(t, r, f.script("read-large"), f.script("members"), f.script("write"))
	})
	fsck(t, dir)
}

// unmoved describes the blobs of a node that belong on its drives and are not there, or returns "".
func unmoved(t *testing.T, n *node.Node) string {
	t.Helper()
	held, err := n.Held(nil, 10_000)
	if err != nil {
		t.Fatal(err)
	}
	var settings struct {
		Medium bool `json:"medium_blobs_on_drives"`
	}
	if err := getJSON("http://"+n.Addresses().HTTP+"/api/admin/settings", n.AdminToken(), &settings); err != nil {
		t.Fatal(err)
	}

	var large int64
	for _, b := range held {
		if size := b.CID.Size(); size >= driveBlobBytes || settings.Medium && size >= mediumBlobBytes {
			large++
		}
	}
	if moved := blobsOn(n.Drives()); large == 0 || moved != large {
		return fmt.Sprintf("%d of %d large blobs are on %+v", moved, large, n.Drives())
	}
	return ""
}

// blobsOn returns the number of blobs on the drives that are in service.
func blobsOn(drives []storage.DriveStatus) (blobs int64) {
	for _, d := range drives {
		if d.State == storage.DriveOK {
			blobs += d.Blobs
		}
	}
	return blobs
}
