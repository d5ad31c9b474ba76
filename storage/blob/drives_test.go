package blob

import (
	"bytes"
	"context"
	"io"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"ringbin/storage"
	"ringbin/storage/drive"
	"ringbin/storage/durable"
	"ringbin/storage/pebbledb"
)

const (
	testNode    storage.NodeID = "node-a"
	testCluster string         = "cluster-a"
	// adoptedGeneration is what attach gives to files that the index lacks.
	adoptedGeneration = 50
)

var (
	testDrives     = []string{"drive-1", "drive-2"}
	testMembership = Membership{Cluster: testCluster, Node: testNode, WasRemoved: func(id storage.NodeID) bool { return id == "removed" }}
)

func addDrives(t tester, fs vfs.FS, paths ...string) {
	t.Helper()
	for _, p := range paths {
		err := durable.MkdirAll(fs, p)
		if err == nil {
			_, err = drive.Add(fs, p, drive.AddOptions{})
		}
		if err != nil {
			t.Fatalf("adding %s: %v", p, err)
		}
	}
}

// attach does what a node does at cluster level 4.
func attach(t tester, s *Store) {
	t.Helper()
	err := s.EnableIndex()
	s.AttachAndRefreshDrives(context.Background(), testMembership)
	if err == nil {
		err = s.IndexDriveFiles(context.Background(), Mark{Generation: adoptedGeneration})
	}
	if err != nil {
		t.Fatalf("attaching the drives: %v", err)
	}
}

func statusAt(s *Store, p string) storage.DriveStatus {
	for _, d := range s.Drives() {
		if d.Name() == p {
			return d
		}
	}
	return storage.DriveStatus{}
}

func waitState(t tester, s *Store, p string, want storage.DriveState) {
	t.Helper()
	waitFor(t, p+" is "+string(want), func() bool { return statusAt(s, p).State == want })
}

// filesOn returns the paths of the blobs' files on a drive.
func filesOn(fs vfs.FS, p string) []string {
	marker, _ := drive.ReadMarker(fs, p)
	root := path.Join(p, marker.ID.String())
	dirs, _ := fs.List(root)
	var files []string
	for _, dir := range dirs {
		names, _ := fs.List(path.Join(root, dir))
		for _, name := range names {
			files = append(files, path.Join(root, dir, name))
		}
	}
	return files
}

// mustAgreeWithFiles waits until each drive in service has exactly the files that the index counts,
// and the database has only the tables that it counts.
func mustAgreeWithFiles(t tester, s *Store, fs vfs.FS) {
	t.Helper()
	waitFor(t, "agreement of the index and the files", func() bool {
		snapshot := s.db.NewSnapshot()
		defer func() { _ = snapshot.Close() }()
		tables, err := s.listSizeClass(snapshot, classLarge, span{}, 1000)
		return err == nil && s.Stats().Counted && int64(len(tables)) == s.IndexStatus().LargeBlobs &&
			!slices.ContainsFunc(s.Drives(), func(d storage.DriveStatus) bool {
				return d.State.InService() && int64(len(filesOn(fs, d.Path))) != d.Blobs
			})
	})
}

// machine is a file system on which each top-level directory is a volume that can fail.
type machine struct {
	vfs.FS
	mem *vfs.MemFS

	mu     sync.Mutex
	faults map[string]func(errorfs.Op) error // by volume
	sizes  map[string]uint64                 // by volume; without one, usage is unknown
	ops    atomic.Int64                      // on drives
}

func newMachine() *machine {
	m := &machine{mem: vfs.NewMem(), faults: map[string]func(errorfs.Op) error{}, sizes: map[string]uint64{}}
	m.FS = errorfs.Wrap(m.mem, errorfs.InjectorFunc(m.inject))
	return m
}

func (m *machine) inject(op errorfs.Op) error {
	volume, _, _ := strings.Cut(op.Path, "/")
	if strings.HasPrefix(volume, "drive") {
		m.ops.Add(1)
	}
	m.mu.Lock()
	fault := m.faults[volume]
	m.mu.Unlock()
	if fault == nil {
		return nil
	}
	return fault(op)
}

func (m *machine) setFault(volume string, fault func(errorfs.Op) error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.faults[volume] = fault
}

// GetDiskUsage implements vfs.FS. Every blob's file counts as 1000 bytes.
func (m *machine) GetDiskUsage(p string) (vfs.DiskUsage, error) {
	volume, _, _ := strings.Cut(p, "/")
	m.mu.Lock()
	size := m.sizes[volume]
	m.mu.Unlock()
	if size == 0 {
		return m.FS.GetDiskUsage(p)
	}
	return vfs.DiskUsage{TotalBytes: size, AvailBytes: size - 1000*uint64(len(filesOn(m.mem, volume)))}, nil
}

func (m *machine) rename(t *testing.T, from, to string) {
	t.Helper()
	if err := m.mem.Rename(from, to); err != nil {
		t.Fatal(err)
	}
}

// unmount leaves an empty mount point, and keeps the drive under the name that it returns.
func (m *machine) unmount(t *testing.T, p string) string {
	t.Helper()
	m.rename(t, p, "shelf-"+p)
	if err := m.mem.MkdirAll(p, 0o700); err != nil {
		t.Fatal(err)
	}
	return "shelf-" + p
}

// mount puts a drive on an empty mount point. It fails the test if something was written there.
func (m *machine) mount(t *testing.T, shelf, p string) {
	t.Helper()
	if err := m.mem.Remove(p); err != nil {
		t.Fatalf("the mount point was written to: %v", err)
	}
	m.rename(t, shelf, p)
}

func (m *machine) options(paths ...string) Options {
	o := testOptions(m)
	o.Node, o.Drives, o.DataDir = testNode, paths, path.Dir(testDir)
	return o
}

// start opens a store on the machine, and returns it with the function that closes it early.
func (m *machine) start(t *testing.T, o Options) (*Store, func()) {
	t.Helper()
	s, err := Open(testDir, o)
	if err != nil {
		t.Fatal(err)
	}
	stop := sync.OnceFunc(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(stop)
	return s, stop
}

// startWithDrives opens a store with two new drives, and fills it until each has at least three blobs.
func startWithDrives(t *testing.T) (m *machine, s *Store, stop func(), blobs [][]byte) {
	t.Helper()
	m = newMachine()
	addDrives(t, m, testDrives...)
	s, stop = m.start(t, m.options(testDrives...))
	attach(t, s)
	completeIndex(t, s)
	for min(statusAt(s, testDrives[0]).Blobs, statusAt(s, testDrives[1]).Blobs) < 3 {
		blobs = append(blobs, content(uint64(len(blobs)), 900))
		put(t, s, blobs[len(blobs)-1], Mark{Generation: 2})
	}
	return m, s, stop, blobs
}

// blobsAt returns those of the blobs that are on the drive at a path.
func blobsAt(s *Store, p string, blobs [][]byte) [][]byte {
	id, _ := s.DriveAt(p)
	return slices.DeleteFunc(slices.Clone(blobs), func(b []byte) bool { return s.DriveIDOf(storage.SumCID(b)) != id })
}

func mustHoldAll(t *testing.T, s *Store, blobs [][]byte) {
	t.Helper()
	for _, b := range blobs {
		mustHold(t, s, b)
	}
	waitCounted(t, s)
	if infos, err := s.List(nil, 1000); err != nil || len(infos) != len(blobs) || s.Stats().Blobs != int64(len(blobs)) {
		t.Fatalf("List has %d blobs and Stats %d, want %d: %v", len(infos), s.Stats().Blobs, len(blobs), err)
	}
}

func fileOf(s *Store, b []byte) string {
	cid := storage.SumCID(b)
	return s.drives.activeDrive(s.DriveIDOf(cid)).BlobPath(cid)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func isWrite(op errorfs.Op) bool {
	return op.Kind.ReadOrWrite() == errorfs.OpIsWrite && op.Kind != errorfs.OpFileClose
}

// rejectWrites is the fault of a volume that is mounted read-only.
func rejectWrites(op errorfs.Op) error {
	if isWrite(op) {
		return syscall.EROFS
	}
	return nil
}

// forbidWrites fails the test if anything is written to the given volumes.
func (m *machine) forbidWrites(t *testing.T, volumes ...string) {
	t.Helper()
	for _, volume := range volumes {
		m.setFault(volume, func(op errorfs.Op) error {
			if isWrite(op) && path.Base(op.Path) != drive.LockFile { // in memory, testing the lock opens a file
				t.Errorf("operation %d on %s, which is not the store's own", op.Kind, op.Path)
			}
			return nil
		})
	}
}

// TestPulledDriveCostsOnlyItsBlobs: the blobs of an unmounted drive count as missing, repair stores
// them on the other drive, and the duplicates are deleted when the drive returns.
func TestPulledDriveCostsOnlyItsBlobs(t *testing.T) {
	t.Parallel()
	m, s, _, blobs := startWithDrives(t)
	gone, kept := blobsAt(s, testDrives[0], blobs), blobsAt(s, testDrives[1], blobs)
	shelf := m.unmount(t, testDrives[0])
	if _, err := readAll(s, storage.SumCID(gone[0])); storage.KindOf(err) != storage.KindNotFound {
		t.Fatalf("reading from an unmounted drive: %v", err)
	}
	s.AttachAndRefreshDrives(t.Context(), testMembership)
	if st := statusAt(s, testDrives[0]); st.State != storage.DriveMissing || st.Blobs != int64(len(gone)) {
		t.Fatalf("status: %+v", st)
	}
	mustHoldAll(t, s, kept)
	if _, ok, err := s.Confirm(storage.SumCID(gone[1]), Mark{Generation: 3}); ok || err != nil {
		t.Fatalf("I3: a receipt for a blob on an absent drive: %t, %v", ok, err)
	}
	put(t, s, gone[0], Mark{Generation: 1})
	put(t, s, gone[1], Mark{Generation: 3})
	if info := mustHold(t, s, gone[0]); info.Generation != 2 {
		t.Errorf("the generation fell to %d", info.Generation)
	}
	// The file that the index names is now the bad one of two.
	flip(t, m.mem, fileOf(s, gone[1]), 200)

	m.mount(t, shelf, testDrives[0])
	attach(t, s)
	waitFor(t, "the search for duplicates", func() bool { return len(s.drives.activeDrivesMatching(needsScan)) == 1 })
	attach(t, s)
	mustAgreeWithFiles(t, s, m.mem)
	mustHoldAll(t, s, blobs)
}

// TestReadOnlyDriveIsSalvaged: a drive that rejects writes gives no receipts, but its blobs can be read and copied off it.
func TestReadOnlyDriveIsSalvaged(t *testing.T) {
	t.Parallel()
	m, s, _, blobs := startWithDrives(t)
	there := blobsAt(s, testDrives[0], blobs)
	flip(t, m.mem, fileOf(s, there[0]), 200)
	m.setFault(testDrives[0], rejectWrites)
	s.ProbeDrives() // reads must work from this instant, not only after the next attempt to attach the drive
	waitState(t, s, testDrives[0], storage.DriveFailed)
	for i, b := range there {
		cid, bad := storage.SumCID(b), i == 0
		if _, ok, err := s.Confirm(cid, Mark{}); ok || err != nil {
			t.Errorf("I3: a receipt for a blob on a failed drive: %t, %v", ok, err)
		}
		if got, err := readAll(s, cid); (err != nil) != bad || !bad && !bytes.Equal(got, b) {
			t.Errorf("reading blob %d: %v", i, err)
		}
		if err := s.SalvageBlob(t.Context(), cid); (err != nil) != bad {
			t.Errorf("adopting blob %d: %v", i, err)
		}
		if status, err := s.CopyStatus(cid); err != nil || (status == storage.CopyGood) == bad {
			t.Errorf("status of blob %d: %v, %v", i, status, err)
		}
	}
	put(t, s, there[0], Mark{})
	mustHoldAll(t, s, blobs)
}

func TestWriteMovesOnToTheNextDrive(t *testing.T) {
	t.Parallel()
	m, s, _, _ := startWithDrives(t)
	shelf := m.unmount(t, testDrives[0])
	for i := 0; statusAt(s, testDrives[0]).State == storage.DriveOK; i++ {
		put(t, s, content(uint64(i), 901), Mark{})
	}
	m.setFault(testDrives[1], func(errorfs.Op) error { return syscall.EIO })
	b := content(1, 902)
	_, err := s.Put(t.Context(), storage.SumCID(b), bytes.NewReader(b), Mark{})
	if storage.KindOf(err) != storage.KindUnavailable || s.IndexStatus().LargeBlobs != 0 {
		t.Errorf("without a drive in service: %v, and %d large blobs in the database", err, s.IndexStatus().LargeBlobs)
	}
	if st := statusAt(s, testDrives[1]); st.State != storage.DriveFailed || !strings.Contains(st.Reason, "input/output") {
		t.Errorf("status: %+v", st)
	}
	put(t, s, content(1, 200), Mark{}) // small blobs need no drive
	m.mount(t, shelf, testDrives[0])
}

// TestNoReceiptWithoutFile (invariants I3, I13): an index row alone proves nothing.
func TestNoReceiptWithoutFile(t *testing.T) {
	t.Parallel()
	m, s, _, blobs := startWithDrives(t)
	for _, b := range blobs[:3] {
		if err := m.mem.Remove(fileOf(s, b)); err != nil {
			t.Fatal(err)
		}
	}
	writeFile(t, m.mem, fileOf(s, blobs[3]), []byte("truncated"))
	for _, b := range [][]byte{blobs[0], blobs[3]} {
		if _, ok, err := s.Confirm(storage.SumCID(b), Mark{Generation: 3}); ok || err != nil {
			t.Errorf("I3: a receipt for a blob without its file: %t, %v", ok, err)
		}
	}
	if status, err := s.CopyStatus(storage.SumCID(blobs[1])); status != storage.CopyCorrupt || err != nil {
		t.Errorf("I13: the status of a blob without its file is %v, %v", status, err)
	}
	for _, b := range blobs[:4] {
		put(t, s, b, Mark{Generation: 4})
	}
	mustHoldAll(t, s, blobs)
	mustAgreeWithFiles(t, s, m.mem)
}

func TestReadErrorCostsOnlyItsBlob(t *testing.T) {
	t.Parallel()
	m, s, _, blobs := startWithDrives(t)
	bad := blobsAt(s, testDrives[0], blobs)[0]
	file := fileOf(s, bad)
	m.setFault(testDrives[0], func(op errorfs.Op) error {
		if op.Path == file && op.Kind == errorfs.OpFileReadAt {
			return syscall.EIO
		}
		return nil
	})
	if _, err := readAll(s, storage.SumCID(bad)); storage.KindOf(err) != storage.KindCorrupt {
		t.Errorf("reading a bad sector: %v", err)
	}
	if st := statusAt(s, testDrives[0]); st.State != storage.DriveOK {
		t.Errorf("status: %+v", st)
	}
	m.setFault(testDrives[0], nil)
	put(t, s, bad, Mark{Generation: 3})
	mustHoldAll(t, s, blobs)
	mustAgreeWithFiles(t, s, m.mem)
}

// TestHangingDrive hangs each kind of operation. The caller returns after the timeout, the other drive
// keeps working, and the drive is not used again before the operation has returned.
func TestHangingDrive(t *testing.T) {
	t.Parallel()
	kinds := map[string]errorfs.OpKind{
		"create": errorfs.OpCreate, "write": errorfs.OpFileWrite, "sync": errorfs.OpFileSync, "rename": errorfs.OpRename,
		"open": errorfs.OpOpen, "read": errorfs.OpFileReadAt, "stat": errorfs.OpStat, "remove": errorfs.OpRemove,
	}
	for name, kind := range kinds {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) { hangOperation(t, kind) })
		})
	}
}

func hangOperation(t *testing.T, kind errorfs.OpKind) {
	t.Helper()
	m, s, _, blobs := startWithDrives(t)
	there, kept := blobsAt(s, testDrives[0], blobs), blobsAt(s, testDrives[1], blobs)
	release := make(chan struct{})
	m.setFault(testDrives[0], func(op errorfs.Op) error {
		if op.Kind == kind {
			<-release
		}
		return nil
	})
	// One of these calls hangs and fails.
	_, _ = readAll(s, storage.SumCID(there[0]))
	_, _, _ = s.Confirm(storage.SumCID(there[0]), Mark{Generation: 3})
	_, _ = s.Erase(storage.SumCID(there[1]), 9)
	for i := 0; statusAt(s, testDrives[0]).State == storage.DriveOK; i++ {
		b := content(uint64(i), 901)
		_, _ = s.Put(t.Context(), storage.SumCID(b), bytes.NewReader(b), Mark{})
	}
	s.AttachAndRefreshDrives(t.Context(), testMembership)
	if st := statusAt(s, testDrives[0]); st.State != storage.DriveFailed || !strings.Contains(st.Reason, "did not return") {
		t.Errorf("status: %+v", st)
	}
	for _, b := range kept {
		mustHold(t, s, b)
	}
	close(release)
	synctest.Wait()
	attach(t, s)
	mustHold(t, s, there[0])
	mustAgreeWithFiles(t, s, m.mem)
}

func TestHangingDriveDoesNotBlockClose(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m, s, stop, blobs := startWithDrives(t)
		release := make(chan struct{})
		defer close(release)
		m.setFault(testDrives[0], func(errorfs.Op) error { <-release; return nil })
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := s.Verify(ctx, storage.SumCID(blobsAt(s, testDrives[0], blobs)[0])); err == nil {
			t.Error("a hanging drive was read")
		}
		start := time.Now()
		if stop(); time.Since(start) > 2*time.Second {
			t.Errorf("Close took %s of virtual time", time.Since(start))
		}
	})
}

func TestDrivesAreKnownByTheirMarkers(t *testing.T) {
	t.Parallel()
	swap := func(t *testing.T, m *machine) {
		t.Helper()
		m.rename(t, testDrives[0], "shelf")
		m.rename(t, testDrives[1], testDrives[0])
		m.rename(t, "shelf", testDrives[1])
	}
	for name, change := range map[string]func(*testing.T, *machine, *Options){
		"swapped paths":    func(t *testing.T, m *machine, _ *Options) { t.Helper(); swap(t, m) },
		"forgotten option": func(_ *testing.T, _ *machine, o *Options) { o.Drives = nil },
		"new node id":      func(_ *testing.T, _ *machine, o *Options) { o.Node = "node-b" },
		"read-only":        func(_ *testing.T, _ *machine, o *Options) { o.Drives, o.ReadOnly = nil, true },
		"new mount point": func(t *testing.T, m *machine, o *Options) {
			t.Helper()
			m.rename(t, testDrives[0], "drive-3")
			o.Drives = []string{"drive-3", testDrives[1]}
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m, _, stop, blobs := startWithDrives(t)
			stop()
			o := m.options(testDrives...)
			change(t, m, &o)
			s, _ := m.start(t, o)
			for _, b := range blobs {
				mustHold(t, s, b)
			}
			moved := name == "swapped paths" || name == "new mount point" // another path may be an incomplete copy
			if drives := s.Drives(); len(drives) != 2 || drives[0].Unlisted != (o.Drives == nil) || s.HasUnscannedDrives() != moved {
				t.Errorf("drives: %+v; a scan is needed: %t", drives, s.HasUnscannedDrives())
			}
		})
	}
	t.Run("swapped while running", func(t *testing.T) {
		t.Parallel()
		m, s, _, blobs := startWithDrives(t)
		swap(t, m)
		s.ProbeDrives()
		attach(t, s)
		mustHoldAll(t, s, blobs)
	})
}

// TestLostDatabase: a store without its database adopts the files of its own drives and of a removed
// node's, and does not touch any other drive.
func TestLostDatabase(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		cluster string
		node    storage.NodeID
		want    storage.DriveState
	}{
		"same node":       {testCluster, testNode, storage.DriveOK},
		"removed node":    {testCluster, "removed", storage.DriveOK},
		"another node":    {testCluster, "running", storage.DriveForeign},
		"another cluster": {"cluster-b", "removed", storage.DriveForeign},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m, s, stop, blobs := startWithDrives(t)
			s.AttachAndRefreshDrives(t.Context(), Membership{Cluster: tt.cluster, Node: tt.node})
			stop()
			if err := m.mem.RemoveAll(testDir); err != nil {
				t.Fatal(err)
			}
			if tt.want == storage.DriveForeign {
				m.forbidWrites(t, testDrives...)
			}
			s, _ = m.start(t, m.options(testDrives...))
			attach(t, s)
			if st := statusAt(s, testDrives[0]); st.State != tt.want {
				t.Fatalf("status: %+v", st)
			}
			if tt.want == storage.DriveForeign {
				mustHoldAll(t, s, nil)
				for _, p := range testDrives {
					m.setFault(p, nil)
					if _, err := drive.Add(m, p, drive.AddOptions{TakeOver: true}); err != nil {
						t.Fatal(err)
					}
				}
				attach(t, s)
			}
			mustHoldAll(t, s, blobs)
			if info := mustHold(t, s, blobs[0]); info.Generation != adoptedGeneration {
				t.Errorf("I13: an adopted file has generation %d", info.Generation)
			}
		})
	}
}

// TestScanQuarantinesBadFiles: a scan finds a row without its file and a truncated file without a row, and deletes nothing.
func TestScanQuarantinesBadFiles(t *testing.T) {
	t.Parallel()
	m, s, _, blobs := startWithDrives(t)
	there := blobsAt(s, testDrives[0], blobs)
	truncated := fileOf(s, there[0])
	if _, err := s.Erase(storage.SumCID(there[0]), 9); err != nil {
		t.Fatal(err)
	}
	writeFile(t, m.mem, truncated, []byte("truncated"))
	if err := m.mem.Remove(fileOf(s, there[1])); err != nil {
		t.Fatal(err)
	}
	id, _ := s.DriveAt(testDrives[0])
	s.RequestScan(id)
	attach(t, s)
	for i, b := range there {
		if info, ok, err := s.Stat(storage.SumCID(b)); !ok || err != nil || info.Corrupt != (i < 2) {
			t.Errorf("blob %d: %+v, %t, %v", i, info, ok, err)
		}
	}
	if _, err := m.mem.Stat(truncated); err != nil {
		t.Errorf("the truncated file: %v", err)
	}
}

// TestDisplacedDriveIsRemembered: a drive whose path has a new one is listed until its blobs are replaced or given up.
func TestDisplacedDriveIsRemembered(t *testing.T) {
	t.Parallel()
	for name, end := range map[string]func(t *testing.T, s *Store, id drive.ID, lost [][]byte){
		"repaired": func(t *testing.T, s *Store, _ drive.ID, lost [][]byte) {
			t.Helper()
			for _, b := range lost {
				put(t, s, b, Mark{})
			}
		},
		"deleted": func(t *testing.T, s *Store, _ drive.ID, lost [][]byte) {
			t.Helper()
			for _, b := range lost {
				must(t, s.ForgetAbsentCopy(t.Context(), storage.SumCID(b)))
			}
		},
		"removed": func(t *testing.T, s *Store, id drive.ID, _ [][]byte) { t.Helper(); must(t, s.RemoveDrive(id.String())) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m, s, stop, blobs := startWithDrives(t)
			old, _ := s.DriveAt(testDrives[0])
			lost := blobsAt(s, testDrives[0], blobs)
			m.unmount(t, testDrives[0])
			addDrives(t, m, testDrives[0])
			s.ProbeDrives()
			attach(t, s)
			stop()
			s, _ = m.start(t, m.options(testDrives...))
			waitCounted(t, s)
			drives := s.Drives()
			if len(drives) != 3 || drives[0].State != storage.DriveOK || drives[0].Blobs != 0 || drives[2].Name() != old.String() || drives[2].Blobs != int64(len(lost)) {
				t.Fatalf("drives: %+v", drives)
			}
			end(t, s, old, lost)
			waitFor(t, "the end of the old drive", func() bool { return s.StatsOfDrive(old).Blobs == 0 && len(s.Drives()) == 2 })
			if st := statusAt(s, testDrives[0]); st.State != storage.DriveOK {
				t.Errorf("the new drive: %+v", st)
			}
		})
	}
}

func TestRemovingAnAbsentDrive(t *testing.T) {
	t.Parallel()
	m, s, _, blobs := startWithDrives(t)
	shelf := m.unmount(t, testDrives[0])
	s.ProbeDrives()
	if err := s.RemoveDrive(testDrives[0]); err != nil {
		t.Fatal(err)
	}
	attach(t, s)
	waitState(t, s, testDrives[0], storage.DriveRemoved)
	// If it returns after all, its blobs are moved off it.
	m.mount(t, shelf, testDrives[0])
	attach(t, s)
	waitState(t, s, testDrives[0], storage.DriveRemoved)
	mustHoldAll(t, s, blobs)
	if err := s.RemoveDrive("drive-9"); storage.KindOf(err) != storage.KindNotFound {
		t.Errorf("removing an unknown path: %v", err)
	}
}

// TestMoveToDrives: tables move by hard link if they can, and a reader follows the blob.
func TestMoveToDrives(t *testing.T) {
	t.Parallel()
	for name, links := range map[string]bool{"same volume": true, "another volume": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := newMachine()
			addDrives(t, m, testDrives[0])
			s, _ := m.start(t, m.options(testDrives[0]))
			blobs := [][]byte{content(1, 3000), content(2, 401), content(3, 900), content(4, 200)}
			for _, b := range blobs {
				put(t, s, b, Mark{Generation: 7, Time: 8})
			}
			r, err := s.Open(t.Context(), storage.SumCID(blobs[0]), 0, -1)
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = r.Close() }()
			var copies atomic.Int64
			m.setFault(testDrives[0], func(op errorfs.Op) error {
				if op.Kind == errorfs.OpFileWrite && s.drives.activeDrivesMatching(acceptsNewBlobs) != nil {
					copies.Add(1)
				}
				return nil
			})
			m.setFault("data", func(op errorfs.Op) error {
				if op.Kind == errorfs.OpLink && !links && strings.HasPrefix(op.Path, testDir+"/db/") {
					return syscall.EXDEV
				}
				return nil
			})
			attach(t, s)
			waitFor(t, "the move", func() bool { return statusAt(s, testDrives[0]).Blobs == 3 })
			mustAgreeWithFiles(t, s, m.mem)
			if (copies.Load() == 0) != links {
				t.Errorf("%d writes to the drive", copies.Load())
			}
			if got, err := io.ReadAll(r); err != nil || !bytes.Equal(got, blobs[0]) {
				t.Errorf("a reader from before the move: %v", err)
			}
			mustHoldAll(t, s, blobs)
			if info := mustHold(t, s, blobs[0]); info.Generation != 7 || info.Time != 8 {
				t.Errorf("after the move: %+v", info)
			}
		})
	}
}

func TestDrivesFillEvenly(t *testing.T) {
	t.Parallel()
	m := newMachine()
	paths := []string{"drive-1", "drive-2", "drive-4"}
	m.sizes = map[string]uint64{paths[0]: 50_000, paths[1]: 100_000, paths[2]: 200_000}
	addDrives(t, m, paths...)
	s, _ := m.start(t, m.options(paths...))
	attach(t, s)
	var err error
	for i := 0; err == nil; i++ {
		b := content(uint64(i), 1000)
		_, err = s.Put(t.Context(), storage.SumCID(b), bytes.NewReader(b), Mark{})
		if i == 200 && slices.ContainsFunc(s.Drives(), func(d storage.DriveStatus) bool { return d.Blobs < 5 || d.FreeBytes < d.TotalBytes/10 }) {
			t.Errorf("at 57 %% of the space: %+v", s.Drives())
		}
	}
	for _, d := range s.Drives() {
		if storage.KindOf(err) != storage.KindFull || d.State != storage.DriveOK || d.FreeBytes != d.TotalBytes/100*drive.DefaultMinFreePercent {
			t.Errorf("after %v: %+v", err, d)
		}
	}
}

// TestListingReadsNoBlob: with the index, listings and look-ups open no large blob's table, and leave the drives alone.
func TestListingReadsNoBlob(t *testing.T) {
	t.Parallel()
	m, s, _, blobs := startWithDrives(t)
	s.AttachAndRefreshDrives(t.Context(), testMembership)
	before := m.ops.Load()
	s.AttachAndRefreshDrives(t.Context(), testMembership)
	infos, err := s.List(nil, 1000)
	if _, ok, _ := s.Stat(storage.SumCID(blobs[0])); !ok || err != nil || len(infos) != len(blobs) || len(s.Drives()) != 2 || m.ops.Load() != before {
		t.Errorf("%d operations on drives for a list of %d: %v", m.ops.Load()-before, len(infos), err)
	}

	m = newMachine()
	s, stop := m.start(t, m.options())
	for _, b := range blobs {
		put(t, s, b, Mark{})
	}
	completeIndex(t, s)
	stop()
	s, _ = m.start(t, m.options())
	waitCounted(t, s)
	stats := func() int64 { c := pebbledb.Unwrap(s.db).Metrics().FileCache; return c.Hits + c.Misses }
	waitFor(t, "Pebble's statistics", func() bool { return pebbledb.Unwrap(s.db).Metrics().Table.InitialStatsCollectionComplete })
	before = stats()
	infos, err = s.List(nil, 1000)
	if used := stats() - before; err != nil || len(infos) != len(blobs) || used > 2 { // the index's own table, for marks and rows
		t.Errorf("a list of %d used tables %d times: %v", len(infos), used, err)
	}
}

// TestCorruptIndexRow: a blob whose index row is unreadable counts as corrupt, and a new copy replaces the row.
func TestCorruptIndexRow(t *testing.T) {
	t.Parallel()
	m, s, _, blobs := startWithDrives(t)
	cid := storage.SumCID(blobs[0])
	if err := s.db.Set(indexKey(cid), []byte("rot"), pebble.Sync); err != nil {
		t.Fatal(err)
	}
	infos, err := s.List(nil, 1000)
	if i := slices.IndexFunc(infos, func(info storage.BlobInfo) bool { return info.CID == cid }); err != nil || i < 0 || !infos[i].Corrupt {
		t.Errorf("List: %+v, %v", infos, err)
	}
	if _, err := readAll(s, cid); storage.KindOf(err) != storage.KindCorrupt {
		t.Errorf("reading: %v", err)
	}
	put(t, s, blobs[0], Mark{Generation: 3})
	mustHoldAll(t, s, blobs)
	if n := len(filesOn(m.mem, testDrives[0])) + len(filesOn(m.mem, testDrives[1])); n < len(blobs) {
		t.Errorf("%d files for %d blobs", n, len(blobs))
	}
}
