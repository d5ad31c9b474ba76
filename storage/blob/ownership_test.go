package blob

import (
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"ringbin/storage"
	"ringbin/storage/drive"
)

func TestJudge(t *testing.T) {
	t.Parallel()
	takenFrom := func(cluster string, node storage.NodeID) func(*encounter) {
		return func(e *encounter) { e.marker, e.issued = drive.Marker{Cluster: cluster, FormerNode: node}, false }
	}
	// Each case changes the encounter of a member with its own, listed drive.
	for name, tt := range map[string]struct {
		change func(*encounter)
		want   string
	}{
		"own":                          {func(*encounter) {}, "ok writable"},
		"own, after a rejoin":          {func(e *encounter) { e.self, e.known.Node = "new", testNode }, "ok writable"},
		"own, in fsck":                 {func(e *encounter) { e.member, e.offline = nil, true }, "ok"},
		"unlisted":                     {func(e *encounter) { e.listed = false }, "ok"},
		"unlisted, being removed":      {func(e *encounter) { e.listed, e.known.Removal = false, drive.RemovalStarted }, "removing writable"},
		"removed, with an old marker":  {func(e *encounter) { e.known.Removal = drive.RemovalFinished }, "removed"},
		"older data directory":         {func(e *encounter) { e.issued = false }, "foreign data_dir_copy"},
		"emptied by a copy":            {func(e *encounter) { e.issued, e.marker.Removal = false, drive.RemovalFinished }, "foreign data_dir_copy"},
		"original is running":          {func(e *encounter) { e.other = drive.OwnerRunning }, "foreign in_use"},
		"running at the same path":     {func(e *encounter) { e.locked = true }, "foreign in_use"},
		"a newer copy is running":      {func(e *encounter) { e.locked, e.issued = true, false }, "foreign in_use"},
		"original is stopped":          {func(e *encounter) { e.other = drive.OwnerStopped }, "ok writable protected"},
		"original is absent":           {func(e *encounter) { e.other = drive.OwnerAbsent }, "ok writable protected"},
		"removed by another node":      {func(e *encounter) { e.marker.Node, e.marker.Removal, e.known.ID = "other", drive.RemovalFinished, 1 }, "foreign"},
		"another member's":             {func(e *encounter) { e.marker.Node = "running" }, "foreign"},
		"a removed member's":           {func(e *encounter) { e.marker.Node = "removed" }, "ok writable claim"},
		"a removed member's, unlisted": {func(e *encounter) { e.marker.Node, e.listed = "removed", false }, "foreign"},
		"another cluster's":            {func(e *encounter) { e.marker.Cluster, e.marker.Node = "b", "removed" }, "foreign"},
		"new, while starting":          {func(e *encounter) { e.marker, e.member = drive.Marker{}, nil }, "waiting"},
		"new, unlisted":                {func(e *encounter) { e.marker, e.listed = drive.Marker{}, false }, "missing"},
		"without its first marker":     {takenFrom("", ""), "ok writable claim protected"},
		"taken from another cluster":   {takenFrom("b", "other"), "ok writable claim protected"},
		"taken from a member":          {takenFrom(testCluster, "other"), "ok writable claim"},
		"taken from a newer copy":      {takenFrom(testCluster, testNode), "ok writable claim protected"},
		"taken from itself":            {func(e *encounter) { e.marker.Node, e.marker.FormerNode = "", testNode }, "ok writable claim"},

		"removed, by its marker":       {func(e *encounter) { e.marker.Removal = drive.RemovalFinished }, "removed"},
		"being removed, by its marker": {func(e *encounter) { e.marker.Removal = drive.RemovalStarted }, "removing writable"},
		"removed, and never known":     {func(e *encounter) { e.marker = drive.Marker{Node: "other", Removal: drive.RemovalFinished} }, "removed"},
		"a former id, unrecorded":      {func(e *encounter) { e.self = "new" }, "foreign"},
		"another's, while starting":    {func(e *encounter) { e.self, e.member = "new", nil }, "waiting"},
		"another's, starting unlisted": {func(e *encounter) { e.self, e.member, e.listed = "new", nil, false }, "foreign"},
		"another's, in fsck":           {func(e *encounter) { e.self, e.member, e.offline = "new", nil, true }, "foreign"},
		"new, in fsck":                 {func(e *encounter) { e.marker, e.member, e.offline = drive.Marker{}, nil, true }, "waiting"},
		"taken from the original": {func(e *encounter) {
			e.marker = drive.Marker{Cluster: testCluster, FormerNode: testNode}
			e.other = drive.OwnerAbsent
		}, "ok writable claim protected"},
	} {
		e := encounter{marker: drive.Marker{Cluster: testCluster, Node: testNode}, issued: true, listed: true, self: testNode, member: &testMembership}
		tt.change(&e)
		v := e.judge()
		got := strings.TrimSpace(string(v.state) + " " + string(v.conflict))
		for i, set := range []bool{v.writable, v.claim, v.protectFor != ""} {
			if set {
				got += []string{" writable", " claim", " protected"}[i]
			}
		}
		if got != tt.want {
			t.Errorf("%s: %s, want %s", name, got, tt.want)
		}
	}
}

func TestShowsOtherCopy(t *testing.T) {
	t.Parallel()
	own := drive.Marker{Node: testNode}
	for name, tt := range map[string]struct {
		e    encounter
		want bool
	}{
		"own stamp":               {encounter{marker: own, issued: true}, false},
		"locked":                  {encounter{marker: own, issued: true, locked: true}, true},
		"unknown stamp":           {encounter{marker: own}, true},
		"taken from this node":    {encounter{marker: drive.Marker{FormerNode: testNode}}, true},
		"taken from another node": {encounter{marker: drive.Marker{FormerNode: "other"}}, false},
		"claimed by another node": {encounter{marker: drive.Marker{Node: "other", FormerNode: testNode}}, false},
	} {
		tt.e.self = testNode
		if got := tt.e.showsOtherCopy(); got != tt.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}

// copyTree copies a directory as cp -a does.
func (m *machine) copyTree(t *testing.T, from, to string) {
	t.Helper()
	_, err := vfs.Clone(m.mem, m.mem, from, to)
	must(t, err)
}

// startCopy opens the store in the data directory "copy".
func (m *machine) startCopy(t *testing.T, paths ...string) (*Store, func()) {
	t.Helper()
	o := m.options(paths...)
	o.DataDir = "copy"
	s, err := Open(path.Join(o.DataDir, path.Base(testDir)), o)
	must(t, err)
	stop := sync.OnceFunc(func() { must(t, s.Close()) })
	t.Cleanup(stop)
	attach(t, s)
	return s, stop
}

func eraseAll(t *testing.T, s *Store, blobs [][]byte) {
	t.Helper()
	for _, b := range blobs {
		_, err := s.Erase(storage.SumCID(b), 1<<40)
		must(t, err)
	}
}

func countFiles(m *machine) (n int) {
	for _, p := range testDrives {
		n += len(filesOn(m.mem, p))
	}
	return n
}

func TestUnlistedDriveIsOnlyRead(t *testing.T) {
	t.Parallel()
	m, _, stop, blobs := startWithDrives(t)
	stop()
	m.copyTree(t, "data", "copy")
	m.forbidWrites(t, testDrives...)
	s, stop := m.startCopy(t)
	mustHoldAll(t, s, blobs)
	if st := statusAt(s, testDrives[0]); !st.Unlisted || !strings.Contains(st.Reason, "of which this one is a copy") {
		t.Errorf("status: %+v", st)
	}
	eraseAll(t, s, blobs)
	put(t, s, content(99, 900), Mark{}) // into the data directory
	mustHoldAll(t, s, [][]byte{content(99, 900)})
	stop()
	for _, p := range testDrives {
		m.setFault(p, nil)
	}
	s, _ = m.start(t, m.options(testDrives...))
	mustHoldAll(t, s, blobs)
}

func TestUnlistedDriveCanBeRemoved(t *testing.T) {
	t.Parallel()
	m, _, stop, blobs := startWithDrives(t)
	stop()
	s, _ := m.start(t, m.options(testDrives[1]))
	must(t, s.RemoveDrive(testDrives[0]))
	attach(t, s)
	waitState(t, s, testDrives[0], storage.DriveRemoved)
	mustHoldAll(t, s, blobs)
	if left := filesOn(m.mem, testDrives[0]); len(left) > 0 {
		t.Errorf("left: %q", left)
	}
}

// TestCopyOfDataDirectory starts a copy with the original's drives, and then the original again.
func TestCopyOfDataDirectory(t *testing.T) {
	t.Parallel()
	m, _, stop, blobs := startWithDrives(t)
	stop()
	m.copyTree(t, "data", "copy")
	s, stop := m.startCopy(t, testDrives...)
	eraseAll(t, s, blobs)
	newer := content(99, 900)
	put(t, s, newer, Mark{})
	if st := statusAt(s, testDrives[0]); !strings.Contains(st.ProtectedFor, "data directory data") || countFiles(m) != len(blobs)+1 {
		t.Errorf("%d files are left: %+v", countFiles(m), st)
	}
	stop()

	m.forbidWrites(t, testDrives...)
	s, _ = m.start(t, m.options(testDrives...))
	attach(t, s)
	for _, p := range testDrives {
		if st := statusAt(s, p); st.Conflict != storage.ConflictDataDirCopy {
			t.Errorf("status: %+v", st)
		}
		m.setFault(p, nil)
		_, err := drive.Add(m, p, drive.AddOptions{TakeOver: true})
		must(t, err)
	}
	attach(t, s)
	mustHoldAll(t, s, append(slices.Clone(blobs), newer))
	eraseAll(t, s, [][]byte{newer})
	if countFiles(m) != len(blobs)+1 {
		t.Fatal("the copy's blob was erased without a confirmation")
	}
	for _, p := range testDrives {
		must(t, s.EndProtection(p))
	}
	attach(t, s)
	eraseAll(t, s, [][]byte{newer})
	mustHoldAll(t, s, blobs)
	mustAgreeWithFiles(t, s, m.mem)
}

// TestCopyClaimsReleasedDrives: the original has not claimed its drives again after a takeover, but it still needs them.
func TestCopyClaimsReleasedDrives(t *testing.T) {
	t.Parallel()
	m, _, stop, blobs := startWithDrives(t)
	stop()
	m.copyTree(t, "data", "copy")
	for _, p := range testDrives {
		_, err := drive.Add(m, p, drive.AddOptions{TakeOver: true})
		must(t, err)
	}
	s, _ := m.startCopy(t, testDrives...)
	mustHoldAll(t, s, blobs)
	if eraseAll(t, s, blobs); countFiles(m) != len(blobs) {
		t.Errorf("%d of %d files are left: %+v", countFiles(m), len(blobs), s.Drives())
	}
}

// TestCopyOfRunningNode: the copy is refused while the original runs, and afterwards because it lacks the last writes.
func TestCopyOfRunningNode(t *testing.T) {
	t.Parallel()
	m, original, stopOriginal, blobs := startWithDrives(t)
	lock, err := m.Lock(path.Join("data", drive.LockFile))
	must(t, err)
	original.AttachAndRefreshDrives(t.Context(), testMembership)
	must(t, m.mem.MkdirAll("copy", 0o700))
	m.copyTree(t, path.Join("data", drive.StampsFile), path.Join("copy", drive.StampsFile))
	s, stop := m.startCopy(t, testDrives...)
	if st := statusAt(s, testDrives[0]); st.Conflict != storage.ConflictInUse {
		t.Errorf("beside the original: %+v", st)
	}
	stop()
	for before := statusAt(original, testDrives[0]).Blobs; statusAt(original, testDrives[0]).Blobs == before; {
		blobs = append(blobs, content(uint64(len(blobs)), 901))
		put(t, original, blobs[len(blobs)-1], Mark{})
	}
	mustHoldAll(t, original, blobs)
	stopOriginal()
	must(t, lock.Close())
	s, _ = m.startCopy(t, testDrives...)
	if st := statusAt(s, testDrives[0]); st.Conflict != storage.ConflictDataDirCopy {
		t.Errorf("after the original has stopped: %+v", st)
	}
}

// TestSnapshotAtTheSamePath starts a snapshot of an idle node's data directory in another container. It gets the drives
// neither while the original runs nor afterwards, and the original needs no takeover.
func TestSnapshotAtTheSamePath(t *testing.T) {
	t.Parallel()
	m, original, stopOriginal, blobs := startWithDrives(t)
	original.AttachAndRefreshDrives(t.Context(), testMembership)
	container := containerFS{FS: m, root: "container"}
	must(t, m.mem.MkdirAll("container/data", 0o700))
	m.copyTree(t, path.Join("data", drive.StampsFile), path.Join("container/data", drive.StampsFile))
	o := m.options(testDrives...)
	o.DriveFS = container
	trial, err := Open(path.Join(container.root, testDir), o)
	must(t, err)
	defer func() { must(t, trial.Close()) }()
	mustConflict := func(want storage.DriveConflict) {
		t.Helper()
		attach(t, trial)
		eraseAll(t, trial, blobs)
		for _, p := range testDrives {
			if st := statusAt(trial, p); st.Conflict != want || countFiles(m) != len(blobs) {
				t.Fatalf("%d of %d files are left; want %s: %+v", countFiles(m), len(blobs), want, st)
			}
		}
	}
	mustConflict(storage.ConflictInUse)
	original.ProbeDrives()
	mustHoldAll(t, original, blobs)
	stopOriginal()
	mustConflict(storage.ConflictDataDirCopy)
	original, _ = m.start(t, m.options(testDrives...))
	mustHoldAll(t, original, blobs)
	mustBeUnprotected(t, original)
}

// containerFS has its own directory "data", for the operations that the stamps need, and shares everything else.
type containerFS struct {
	vfs.FS
	root string
}

func (c containerFS) resolve(name string) string {
	if strings.HasPrefix(name, "data") {
		return path.Join(c.root, name)
	}
	return name
}

func (c containerFS) Open(name string, o ...vfs.OpenOption) (vfs.File, error) {
	return c.FS.Open(c.resolve(name), o...)
}

func (c containerFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	return c.FS.Create(c.resolve(name), category)
}

func (c containerFS) Rename(from, to string) error {
	return c.FS.Rename(c.resolve(from), c.resolve(to))
}

func mustBeUnprotected(t *testing.T, s *Store) {
	t.Helper()
	for _, p := range testDrives {
		if st := statusAt(s, p); st.State != storage.DriveOK || st.ProtectedFor != "" {
			t.Errorf("status: %+v", st)
		}
	}
}

// TestDriveIsLockedOnlyInService: a lock would keep the operator from unmounting a drive that is removed or has failed.
func TestDriveIsLockedOnlyInService(t *testing.T) {
	t.Parallel()
	m, s, _, _ := startWithDrives(t)
	isLocked := func(p string) bool {
		d := drive.New(p, drive.Options{FS: m.mem})
		must(t, d.LoadMarker())
		return d.IsLocked()
	}
	if !isLocked(testDrives[0]) {
		t.Error("a drive in service is not locked")
	}
	must(t, s.RemoveDrive(testDrives[0]))
	waitState(t, s, testDrives[0], storage.DriveRemoved)
	m.setFault(testDrives[1], rejectWrites)
	s.ProbeDrives()
	attach(t, s)
	for _, p := range testDrives {
		if isLocked(p) {
			t.Errorf("still locked: %+v", statusAt(s, p))
		}
	}
}

// TestOlderCopyProtectsAllDrives restores a copy at the original's path. The original has since stamped only the
// first drive, but it needs its blobs on the second one too.
func TestOlderCopyProtectsAllDrives(t *testing.T) {
	t.Parallel()
	for name, takeOver := range map[string]bool{"foreign": false, "taken over": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m, _, stop, blobs := startWithDrives(t)
			stop()
			m.copyTree(t, "data", "copy")
			_, stop = m.start(t, m.options(testDrives[0]))
			stop()
			m.rename(t, "data", "original")
			m.rename(t, "copy", "data")
			if takeOver {
				_, err := drive.Add(m, testDrives[0], drive.AddOptions{TakeOver: true})
				must(t, err)
			}
			_, stop = m.start(t, m.options(testDrives...))
			stop()

			m.rename(t, testDrives[0], "drive-unmounted") // the protection outlasts the evidence
			s, _ := m.start(t, m.options(testDrives[1]))
			attach(t, s)
			had := len(filesOn(m.mem, testDrives[1]))
			eraseAll(t, s, blobs)
			if st := statusAt(s, testDrives[1]); st.ProtectedFor == "" || had == 0 || len(filesOn(m.mem, testDrives[1])) != had {
				t.Fatalf("%d of %d files are left: %+v", len(filesOn(m.mem, testDrives[1])), had, st)
			}
			must(t, s.EndProtection(testDrives[1]))
			attach(t, s)
			eraseAll(t, s, blobs)
			if left := filesOn(m.mem, testDrives[1]); len(left) > 0 {
				t.Errorf("left after the confirmation: %q", left)
			}
		})
	}
}

// TestMovedDataDirectoryProtectsItsDrives: a move looks like a copy whose original is renamed or unmounted.
func TestMovedDataDirectoryProtectsItsDrives(t *testing.T) {
	t.Parallel()
	m, _, stop, blobs := startWithDrives(t)
	stop()
	m.rename(t, "data", "copy")
	s, _ := m.startCopy(t, testDrives...)
	mustHoldAll(t, s, blobs)
	if eraseAll(t, s, blobs); countFiles(m) != len(blobs) {
		t.Fatalf("%d of %d files are left: %+v", countFiles(m), len(blobs), s.Drives())
	}
	for _, p := range testDrives {
		must(t, s.EndProtection(p))
	}
	attach(t, s)
	if eraseAll(t, s, blobs); countFiles(m) > 0 {
		t.Errorf("%d files are left: %+v", countFiles(m), s.Drives())
	}
}

// TestCloneNeverWins lists a drive and its clone in both orders.
func TestCloneNeverWins(t *testing.T) {
	t.Parallel()
	m, _, stop, blobs := startWithDrives(t)
	stop()
	m.copyTree(t, testDrives[0], "drive-3")
	m.forbidWrites(t, "drive-3")
	paths := []string{"drive-3", testDrives[0], testDrives[1]}
	for i := range 4 {
		s, stop := m.start(t, m.options(paths...))
		attach(t, s)
		if st := statusAt(s, "drive-3"); st.Conflict != storage.ConflictClone || st.Reason != "it is a copy of "+testDrives[0] || st.Blobs != 0 {
			t.Errorf("the clone: %+v", st)
		}
		blobs = append(blobs, content(uint64(i), 901))
		put(t, s, blobs[len(blobs)-1], Mark{})
		mustHoldAll(t, s, blobs)
		stop()
		slices.Reverse(paths)
	}
}

// TestIncompleteCloneIsFilledFromTheOriginal: the node has used a clone that lacks a file, and then gets both.
func TestIncompleteCloneIsFilledFromTheOriginal(t *testing.T) {
	t.Parallel()
	m, s, stop, blobs := startWithDrives(t)
	b := blobsAt(s, testDrives[0], blobs)[0]
	file := fileOf(s, b)
	stop()
	m.copyTree(t, testDrives[0], "drive-3")
	must(t, m.mem.Remove("drive-3"+strings.TrimPrefix(file, testDrives[0])))
	_, stop = m.start(t, m.options("drive-3", testDrives[1]))
	stop()
	s, _ = m.start(t, m.options(testDrives[0], "drive-3", testDrives[1]))
	attach(t, s)
	if _, err := readAll(s, storage.SumCID(b)); err != nil || statusAt(s, testDrives[0]).Conflict != storage.ConflictClone {
		t.Errorf("reading: %v; drives: %+v", err, s.Drives())
	}
	if n, err := s.CountBlobsOnlyOnClone(t.Context(), testDrives[0]); n != 1 || err != nil {
		t.Errorf("%d blobs only on the clone: %v", n, err)
	}
	must(t, s.SalvageBlob(t.Context(), storage.SumCID(b)))
	if n, err := s.CountBlobsOnlyOnClone(t.Context(), testDrives[0]); n != 0 || err != nil {
		t.Errorf("%d blobs only on the clone after the copy: %v", n, err)
	}
	mustHoldAll(t, s, blobs)
}

// TestDriveCopiedOntoAnother: the second drive is gone, but its directory is on the first.
func TestDriveCopiedOntoAnother(t *testing.T) {
	t.Parallel()
	m, s, stop, blobs := startWithDrives(t)
	id, guests := statusAt(s, testDrives[1]).ID, blobsAt(s, testDrives[1], blobs)
	stop()
	m.copyTree(t, path.Join(testDrives[1], id), path.Join(testDrives[0], id))
	m.rename(t, testDrives[1], "drive-unmounted")
	s, _ = m.start(t, m.options(testDrives...))
	attach(t, s)
	for _, b := range guests {
		_, err := readAll(s, storage.SumCID(b))
		must(t, err)
		must(t, s.SalvageBlob(t.Context(), storage.SumCID(b)))
	}
	mustHoldAll(t, s, blobs)
}

func TestCopyWithoutEmptyDirectories(t *testing.T) {
	t.Parallel()
	m, s, stop, blobs := startWithDrives(t)
	root := path.Join(testDrives[0], statusAt(s, testDrives[0]).ID)
	stop()
	names, err := m.mem.List(root)
	must(t, err)
	for _, name := range names {
		_ = m.mem.Remove(path.Join(root, name)) // fails unless it is empty
	}
	s, _ = m.start(t, m.options(testDrives...))
	if st := statusAt(s, testDrives[0]); st.State != storage.DriveOK {
		t.Fatalf("status: %+v", st)
	}
	mustHoldAll(t, s, blobs)
}

// TestPowerLossWhileStamping cuts the power before each write of a start, a stamp after a write, and a stop. The
// data directory always keeps its drive. A copy from before the start never gets a drive that has a new blob.
func TestPowerLossWhileStamping(t *testing.T) {
	t.Parallel()
	disk, rng := newCrashDisk(), rand.New(rand.NewPCG(5, 6))
	addDrives(t, disk, testDrives[0])
	open := func(fs vfs.FS, dataDir string) *Store {
		o := testOptions(fs)
		o.Node, o.Drives, o.DataDir = testNode, testDrives[:1], dataDir
		s, err := Open(path.Join(dataDir, "blobs"), o)
		must(t, err)
		return s
	}
	s := open(disk, "data")
	attach(t, s)
	put(t, s, content(0, 900), Mark{})
	must(t, s.Close())
	_, err := vfs.Clone(disk, disk, "data", "copy", vfs.CloneSync)
	must(t, err)
	var mu sync.Mutex // protects crashes and rng
	var crashes []*crashDisk
	s = open(errorfs.Wrap(disk, errorfs.InjectorFunc(func(op errorfs.Op) error {
		mu.Lock()
		defer mu.Unlock()
		if isWrite(op) && !strings.HasPrefix(op.Path, testDir) {
			crashes = append(crashes, disk.losePower(0, rng), disk.losePower(50, rng))
		}
		return nil
	})), "data")
	put(t, s, content(1, 900), Mark{})
	s.AttachAndRefreshDrives(t.Context(), testMembership)
	put(t, s, content(2, 900), Mark{})
	must(t, s.Close())
	refused := 0
	for i, crash := range crashes {
		hasNewBlob := slices.ContainsFunc(filesOn(crash, testDrives[0]), func(name string) bool { return path.Base(name) == storage.SumCID(content(1, 900)).String() })
		stale := open(crash.losePower(100, rng), "copy")
		st := statusAt(stale, testDrives[0])
		if st.Conflict == storage.ConflictDataDirCopy {
			refused++
		} else if hasNewBlob || st.ProtectedFor == "" {
			t.Errorf("power loss %d: the copy has %+v", i, st)
		}
		must(t, stale.Close())
		s := open(crash, "data")
		if st := statusAt(s, testDrives[0]); st.State != storage.DriveOK || st.ProtectedFor != "" {
			t.Errorf("power loss %d: the original has %+v", i, st)
		}
		mustHold(t, s, content(0, 900))
		must(t, s.Close())
	}
	if refused == 0 || refused == len(crashes) {
		t.Errorf("the copy was refused after %d of %d power losses, so they do not span the first stamp", refused, len(crashes))
	}
}
