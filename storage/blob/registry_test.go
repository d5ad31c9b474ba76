package blob

import (
	"errors"
	"path"
	"slices"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"ringbin/storage"
	"ringbin/storage/drive"
	"ringbin/storage/durable"
)

// registryRig runs a driveRegistry without a store. Tests change its fields between two starts.
type registryRig struct {
	*machine

	t         *testing.T
	opts      Options
	known     []knownDrive // as last saved
	saveErr   error
	unindexed []storage.CID

	r *driveRegistry
}

// rigBlob has a file on the first drive of a registryRig.
var rigBlob = storage.SumCID(content(0, 900))

// newRegistryRig returns a rig whose registry has claimed and scanned some drives, and was closed cleanly.
func newRegistryRig(t *testing.T, paths ...string) *registryRig {
	t.Helper()
	g := &registryRig{machine: newMachine(), t: t}
	g.opts = g.options(paths...).withDefaults()
	must(t, durable.MkdirAll(g, g.opts.DataDir))
	addDrives(t, g, paths...)

	g.open()
	g.join(testMembership)
	for _, d := range g.r.activeDrivesMatching(anySlot) {
		g.r.setScanStage(d, scanDone)
	}
	g.addFile(rigBlob)
	g.close()
	return g
}

func (g *registryRig) save(list []byte) error {
	if g.saveErr == nil {
		g.known = parseKnownDrives(list)
	}
	return g.saveErr
}

func (g *registryRig) lacks(cid storage.CID, _ drive.ID) bool {
	return slices.Contains(g.unindexed, cid)
}

func (g *registryRig) open() {
	g.t.Helper()
	g.r = newDriveRegistry(g.opts, g.save, newSignal())
	g.t.Cleanup(g.r.closeDrives)
	if err := g.r.open(slices.Clone(g.known), g.lacks); !errors.Is(err, g.saveErr) {
		g.t.Fatal(err)
	}
}

func (g *registryRig) join(m Membership) {
	g.r.attachDrives(g.t.Context(), &m, g.lacks)
	g.r.refreshDrives(m)
}

func (g *registryRig) close() {
	g.t.Helper()
	g.r.closeDrives()
	must(g.t, g.r.saveClosedDrives())
}

// first returns the most recent handle of the first drive.
func (g *registryRig) first() *drive.Drive { return g.r.slotAt(testDrives[0]).handle }

func (g *registryRig) addFile(cid storage.CID) {
	g.t.Helper()
	must(g.t, durable.WriteFile(g.mem, g.first().BlobPath(cid), nil))
}

// editMarker changes the first drive's marker as another process would.
func (g *registryRig) editMarker(change func(*drive.Marker)) {
	g.t.Helper()
	d := drive.New(testDrives[0], drive.Options{FS: g.mem})
	must(g.t, d.LoadMarker())
	must(g.t, d.UpdateMarker(change))
}

func (g *registryRig) protectByMarker() {
	g.editMarker(func(m *drive.Marker) { m.ProtectedFor = "cluster b" })
}

func (g *registryRig) moveDataDir() {
	g.rename(g.t, g.opts.DataDir, "moved")
	g.opts.DataDir = "moved"
}

func (g *registryRig) fillDrive() {
	g.setFault(testDrives[0], func(op errorfs.Op) error {
		if op.Kind == errorfs.OpFileWrite {
			return syscall.ENOSPC
		}
		return nil
	})
}

func TestMayDeleteFile(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		change    func(*registryRig)
		want      bool
		reclaimed bool // the result after endProtection
	}{
		"own drive":                 {func(*registryRig) {}, true, true},
		"unlisted":                  {func(g *registryRig) { g.opts.Drives = nil }, false, false},
		"read-only store":           {func(g *registryRig) { g.opts.ReadOnly = true }, false, false},
		"the node has a new id":     {func(g *registryRig) { g.opts.Node = "new" }, false, false},
		"protected by the marker":   {(*registryRig).protectByMarker, false, true},
		"protected by the database": {func(g *registryRig) { g.known[0].Protected = true }, false, true},
		"moved data directory":      {(*registryRig).moveDataDir, false, true},
		"the file is kept":          {func(g *registryRig) { g.known[0].Kept = []string{rigBlob.String()} }, false, true},
		"another file is kept":      {func(g *registryRig) { g.known[0].Kept = []string{"other"} }, true, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			g := newRegistryRig(t, testDrives[0])
			tt.change(g)
			g.open()
			if got := g.r.mayDeleteFile(g.first(), rigBlob); got != tt.want {
				t.Errorf("got %t", got)
			}

			err := g.r.endProtection(testDrives[0])
			if got := g.r.mayDeleteFile(g.first(), rigBlob); got != tt.reclaimed {
				t.Errorf("after the confirmation: %t, %v", got, err)
			}
		})
	}
}

func TestProtectionEndsOnlyAtItsPath(t *testing.T) {
	t.Parallel()
	g := newRegistryRig(t, testDrives...)
	g.open()
	must(t, g.r.protectKnownDrives())
	must(t, g.r.endProtection(testDrives[1]))
	if g.r.mayDeleteFilesOn(g.first()) {
		t.Error("the other drive has lost its protection")
	}
}

// TestDriveEntersServiceOnlyIfRecorded: a claim or a protection that is not durable would be lost at the next start.
func TestDriveEntersServiceOnlyIfRecorded(t *testing.T) {
	t.Parallel()
	release := func(g *registryRig) { g.editMarker(func(m *drive.Marker) { m.Node = "" }) }
	for name, tt := range map[string]struct {
		change func(*registryRig)
		want   bool
	}{
		"the drive is only full":    {func(*registryRig) {}, true},
		"it must be claimed":        {release, false},
		"it must be protected":      {(*registryRig).moveDataDir, false},
		"the database fails":        {func(g *registryRig) { g.saveErr = syscall.EIO }, false},
		"the stamp cannot be saved": {func(g *registryRig) { g.setFault(g.opts.DataDir, rejectWrites) }, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			g := newRegistryRig(t, testDrives[0])
			g.fillDrive()
			tt.change(g)
			g.open()
			g.join(testMembership)
			if got := g.r.isPlaceInService(g.first().ID()); got != tt.want {
				t.Errorf("in service: %t", got)
			}
		})
	}
}

func TestNewIdentityProtects(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		cluster                  string
		sameID, empty, mayDelete bool
	}{
		"same cluster":                 {cluster: testCluster, mayDelete: true},
		"another cluster":              {cluster: "b"},
		"another cluster, same id":     {cluster: "b", sameID: true},
		"another cluster, empty drive": {cluster: "b", empty: true, mayDelete: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			g := newRegistryRig(t, testDrives[0])
			if tt.empty {
				must(t, g.mem.Remove(g.first().BlobPath(rigBlob)))
			}
			if !tt.sameID {
				g.opts.Node = "new"
			}
			g.open()
			g.join(Membership{Cluster: tt.cluster, Node: g.opts.Node})
			if got := g.r.mayDeleteFilesOn(g.first()); got != tt.mayDelete {
				t.Errorf("may delete: %t, with %+v", got, g.first().Marker())
			}
		})
	}
}

func TestCompareUnstamped(t *testing.T) {
	t.Parallel()
	clean := func(*registryRig) {}
	crash := func(g *registryRig) { g.known[0].Scanned = false }
	breakDirectory := func(g *registryRig) {
		dir := path.Dir(g.first().BlobPath(rigBlob))
		g.setFault(testDrives[0], func(op errorfs.Op) error {
			if op.Kind == errorfs.OpList && op.Path == dir {
				return syscall.EIO
			}
			return nil
		})
	}
	for name, tt := range map[string]struct {
		unindexed int
		change    func(*registryRig)
		protected bool
	}{
		"the index has all files":      {0, clean, false},
		"a directory cannot be listed": {0, breakDirectory, true},
		"the index lacks one":          {1, clean, true},
		"on an unlisted drive":         {1, func(g *registryRig) { g.opts.Drives = nil }, true},
		"the database is new":          {1, func(g *registryRig) { g.known = nil }, true},
		"it is kept already":           {1, func(g *registryRig) { g.known[0].Kept = []string{g.unindexed[0].String()} }, false},
		"a crash explains all":         {crashLeftoversMax, crash, false},
		"too many for a crash":         {crashLeftoversMax + 1, crash, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			g := newRegistryRig(t, testDrives[0])
			removeStamps(t, g.mem, testDrives[:1], g.opts.DataDir)
			for i := range tt.unindexed {
				g.unindexed = append(g.unindexed, storage.SumCID(content(uint64(i), 901)))
				g.addFile(g.unindexed[i])
			}
			tt.change(g)
			g.open()

			d := g.first()
			if g.known[0].Protected != tt.protected || isUnstamped(d) != tt.protected {
				t.Errorf("saved %+v, with the marker %+v", g.known, d.Marker())
			}
			if slices.ContainsFunc(g.unindexed, func(cid storage.CID) bool { return g.r.mayDeleteFile(d, cid) }) {
				t.Error("a file that the index lacks may be deleted")
			}
		})
	}
}

// TestStampAfterWrite: without the stamp, an older copy of the data directory would take the new blobs for garbage.
func TestStampAfterWrite(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct{ idle, protected, unstamped, want bool }{
		"written":                {want: true},
		"idle":                   {idle: true},
		"protected":              {protected: true, want: true},
		"upgraded":               {unstamped: true, want: true},
		"upgraded and protected": {unstamped: true, protected: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			g := newRegistryRig(t, testDrives[0])
			g.known[0].Protected = tt.protected
			if tt.unstamped {
				removeStamps(t, g.mem, testDrives[:1], g.opts.DataDir)
			}
			g.open()

			d := g.first()
			for i, step := range []func(){func() { g.join(testMembership) }, g.close} {
				before := d.Marker().Stamp
				if !tt.idle {
					must(t, durable.WriteFile(g.mem, d.PartialPath(rigBlob), nil))
					must(t, d.RenameStaged(d.PartialPath(rigBlob), rigBlob))
					must(t, d.SyncName(rigBlob))
				}
				step()
				if stamped := d.Marker().Stamp != before; stamped != tt.want {
					t.Errorf("step %d: stamped: %t", i, stamped)
				}
			}
		})
	}
}

// TestScanIsSkipped: without a scan, the index counts as true, and a removal leaves other files behind.
func TestScanIsSkipped(t *testing.T) {
	t.Parallel()
	lastRun := func(run func(*registryRig)) func(*registryRig) {
		return func(g *registryRig) {
			g.open()
			run(g)
			g.close()
		}
	}
	crash := func(g *registryRig) {
		g.open()
		g.r.closeDrives()
	}
	interrupt := func(g *registryRig) {
		g.first().Abort()
		_ = g.first().Probe() // refused
	}
	for name, tt := range map[string]struct {
		change func(*registryRig)
		want   bool
	}{
		"clean stop":            {lastRun(func(*registryRig) {}), true},
		"crash":                 {crash, false},
		"interrupted operation": {lastRun(interrupt), false},
		"unfinished scan":       {lastRun(func(g *registryRig) { g.r.setScanStage(g.first(), scanDuplicates) }), false},
		"erasures kept files":   {lastRun(func(g *registryRig) { must(g.t, g.r.protectKnownDrives()) }), false},
		"unreadable file":       {lastRun(func(g *registryRig) { g.first().RecordBadFile(rigBlob, syscall.EIO, 0) }), false},
		"another path":          {func(g *registryRig) { g.known[0].Path = "elsewhere" }, false},
		"another volume":        {func(g *registryRig) { g.known[0].Volume = "other" }, false},
		"an older stamp":        {func(g *registryRig) { g.editMarker(func(m *drive.Marker) { m.Stamp.Count-- }) }, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			g := newRegistryRig(t, testDrives[0])
			tt.change(g)
			g.open()
			if got := len(g.r.activeDrivesMatching(needsScan)) == 0; got != tt.want {
				t.Errorf("skipped: %t", got)
			}
		})
	}
}

func TestIsForgotten(t *testing.T) {
	t.Parallel()
	ds := driveSet{known: []knownDrive{
		{ID: 1},
		{ID: 2, Displaced: true},
		{ID: 3, Removal: drive.RemovalStarted},
		{ID: 4, Removal: drive.RemovalFinished},
	}}
	for place, want := range map[drive.ID]bool{inDatabase: false, 1: false, 2: false, 3: false, 4: true, 5: true} {
		if got := ds.isForgotten(place); got != want {
			t.Errorf("place %d: %t", place, got)
		}
	}
}

func TestForgetEmptyDisplacedDrives(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		change    func(*knownDrive, *counts)
		forgotten bool
	}{
		"displaced and empty": {func(*knownDrive, *counts) {}, true},
		"not displaced":       {func(k *knownDrive, _ *counts) { k.Displaced = false }, false},
		"records a removal":   {func(k *knownDrive, _ *counts) { k.Removal = drive.RemovalFinished }, false},
		"not counted yet":     {func(_ *knownDrive, c *counts) { c.counted.Store(false) }, false},
		"has a blob":          {func(k *knownDrive, c *counts) { c.large[k.ID] = tally{blobs: 1} }, false},
	} {
		r := newDriveRegistry(Options{}.withDefaults(), func([]byte) error { return nil }, newSignal())
		r.known = []knownDrive{{ID: 1, Displaced: true}}
		c := &counts{large: map[drive.ID]tally{}}
		c.counted.Store(true)
		tt.change(&r.known[0], c)

		must(t, r.forgetEmptyDisplacedDrives(c.isKnownEmpty))
		if got := len(r.known) == 0; got != tt.forgotten {
			t.Errorf("%s: forgotten: %t", name, got)
		}
	}
}

func TestForgetDrive(t *testing.T) {
	t.Parallel()
	g := newRegistryRig(t, testDrives...)
	absent := g.first().ID()
	g.unmount(t, testDrives[0])
	g.open()
	present := g.r.slotAt(testDrives[1]).handle.ID()
	for _, tt := range []struct {
		name string
		id   drive.ID
		path string
		want bool
	}{
		{"in service at another path", present, testDrives[0], false},
		{"its path is in service", absent, testDrives[1], false},
		{"out of service", absent, testDrives[0], true},
	} {
		err := g.r.forgetDrive(tt.id, storage.DriveStatus{Path: tt.path})
		if got := g.r.isForgotten(tt.id); got != tt.want || (err == nil) != tt.want {
			t.Errorf("%s: forgotten: %t, %v", tt.name, got, err)
		}
	}
}

func TestCompareClones(t *testing.T) {
	t.Parallel()
	preferred := []*attempt{
		{atHome: true},
		{},
		{atHome: true, age: drive.Age{Counts: 1}},
		{atHome: true, age: drive.Age{Periods: 1}},
	}
	for i, next := range preferred[1:] {
		if compareClones(preferred[i], next) >= 0 {
			t.Errorf("clone %d does not come before the next", i)
		}
	}
}
