package soak

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/storage"
	"ringbin/storage/drive"
	"ringbin/testcluster/internal/simdisk"
)

// The drives of node 0 have faults. Node 1 has no drives, and each new node 2 adopts those of its predecessor.
// A drive is a plain directory, so it can't hang or fill up; the simulated drives of other tests do.
const faultyNode = 0

var drivesPerNode = [nodes]int{2, 0, 2}

// addDrives creates the drives of all nodes, and returns their paths by node.
func addDrives(t *testing.T) (paths [nodes][]string) {
	t.Helper()
	for i, n := range drivesPerNode {
		for range n {
			path := t.TempDir()
			addDrive(t, path)
			paths[i] = append(paths[i], path)
		}
	}
	return paths
}

func addDrive(t *testing.T, path string) {
	t.Helper()
	if _, err := drive.Add(vfs.Default, path, drive.AddOptions{MinFree: 1}); err != nil { // the machine's disk may be nearly full
		t.Fatal(err)
	}
}

// driveFlags returns the flags that give a node its drives.
func (s *soak) driveFlags(i int) (flags []string) {
	for _, path := range s.drives[i] {
		flags = append(flags, "--drive", path)
	}
	return flags
}

// injectDriveFault causes the next kind of fault on a drive, and returns when the node has recovered.
func (s *soak) injectDriveFault(round int) {
	faults := []func(path string){s.pullAndReturnDrive, s.corruptDrive, s.replaceDrive, s.swapDrives}
	paths := s.drives[faultyNode]
	faults[(s.seed+uint64(round))%uint64(len(faults))](paths[s.r.IntN(len(paths))])
	for _, path := range paths {
		s.waitInService(path)
	}
	s.waitForAllCopies()
	s.watcher.count(eventDriveFault)
}

func (s *soak) pullAndReturnDrive(path string) {
	s.logf("a drive is pulled and returns")
	away := s.pullDrive(path)
	s.must(os.Remove(path), os.Rename(away, path)) // Remove fails if the node has written to the empty mount point
}

func (s *soak) replaceDrive(path string) {
	s.logf("a drive is replaced")
	s.must(os.RemoveAll(s.pullDrive(path)))
	addDrive(s.t, path)
}

// pullDrive moves a drive away, and leaves an empty directory. It returns the drive's new path once repair has finished.
func (s *soak) pullDrive(path string) (away string) {
	away = path + ".away"
	s.must(os.Rename(path, away), os.Mkdir(path, 0o700))
	s.waitFor("drive out of service", func() string {
		drives := s.reportedDrives()
		if slices.ContainsFunc(drives, func(d storage.DriveStatus) bool { return d.Path == path && !d.State.InService() }) {
			return ""
		}
		s.load.UploadLarge(1)
		return fmt.Sprintf("%+v", drives)
	})
	s.waitForAllCopies()
	return away
}

func (s *soak) swapDrives(string) {
	s.logf("two drives swap paths")
	a, b := s.drives[faultyNode][0], s.drives[faultyNode][1]
	s.must(os.Rename(a, a+".away"), os.Rename(b, a), os.Rename(a+".away", b))
}

// corruptDrive flips a bit in a new blob, and waits until a read or the scrub has found it and the node has repaired it.
func (s *soak) corruptDrive(path string) {
	s.logf("a blob on a drive is damaged")
	s.calendar.hold.Lock() // the blob must not expire, because repair skips expired content
	defer s.calendar.hold.Unlock()
	var file string
	s.waitFor("live blob on a drive", func() string {
		s.load.UploadLarge(1)
		s.load.More(5)
		defer s.load.Pause()()
		live := s.load.Inventory().Uploads()
		for cid, name := range blobFiles(s.t, path) {
			if slices.Contains(live, cid) {
				file = name
				return ""
			}
		}
		return "it has none"
	})
	defer s.load.Pause()() // while nothing expires, uploads would pile up
	s.waitConverged()
	s.watcher.count(eventCorruption)
	damaged, err := os.ReadFile(file)
	s.must(err, simdisk.ChangeMiddleByte(vfs.Default, file, func(b byte) byte { return b ^ 1 }))
	damaged[len(damaged)/2] ^= 1
	s.waitFor("repair of a damaged blob", func() string {
		if now, err := os.ReadFile(file); err == nil && bytes.Equal(now, damaged) {
			return file + " is unchanged"
		}
		return ""
	})
}

// blobFiles returns the paths of the replicas and shards on a drive.
func blobFiles(t *testing.T, path string) map[storage.CID]string {
	t.Helper()
	names, err := filepath.Glob(filepath.Join(path, "*", "??", "*"))
	if err != nil {
		t.Fatal(err)
	}
	files := map[storage.CID]string{}
	for _, name := range names {
		if cid, err := storage.ParseBlobName(filepath.Base(name)); err == nil {
			files[cid] = name
		}
	}
	return files
}

// waitInService waits until the node uses the drive that is now at a path.
func (s *soak) waitInService(path string) {
	marker, err := drive.ReadMarker(vfs.Default, path)
	s.must(err)
	s.waitFor("drive in service", func() string {
		drives := s.reportedDrives()
		for _, d := range drives {
			if d.Path == path && d.State == storage.DriveOK {
				if d.ID == marker.ID.String() {
					return ""
				}
				s.load.UploadLarge(1) // the node notices a swap at its next access
			}
		}
		return fmt.Sprintf("%+v", drives)
	})
}

// reportedDrives returns the drives of faultyNode, or none if it does not respond.
func (s *soak) reportedDrives() []storage.DriveStatus {
	status, _ := s.p.Status(faultyNode) // callers wait for a result
	for _, m := range status.Nodes {
		if m.HTTP == s.p.Addr(faultyNode) {
			return m.Drives
		}
	}
	return nil
}

// waitForAllCopies pauses the clients until each node has all content, so that the next fault can lose nothing.
func (s *soak) waitForAllCopies() {
	defer s.load.Pause()()
	s.waitConverged()
}

// checkDriveFiles compares the files on the drives of a stopped node with what its index places there.
func (s *soak) checkDriveFiles(i int, drives []storage.DriveStatus) {
	if len(drives) != len(s.drives[i]) {
		s.t.Errorf("node %d has %d drives, and reports %+v", i, len(s.drives[i]), drives)
	}
	for _, d := range drives {
		staged, err := filepath.Glob(filepath.Join(d.Path, "*", "staging", "*"))
		if files := len(blobFiles(s.t, d.Path)); err != nil || len(staged) > 0 || int64(files) != d.Blobs {
			s.t.Errorf("I13: a drive of node %d has %d blobs and %d unfinished files, and its status is %+v: %v", i, files, len(staged), d, err)
		}
	}
	for _, path := range s.drives[i] {
		s.p.Clients().Secrets.SearchFiles(s.t, path)
	}
}

// must ends the test if a step has failed.
func (s *soak) must(errs ...error) {
	s.t.Helper()
	if err := errors.Join(errs...); err != nil {
		s.t.Fatal(err)
	}
}
