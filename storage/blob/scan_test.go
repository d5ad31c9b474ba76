package blob

import (
	"errors"
	"sync"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"ringbin/storage"
	"ringbin/storage/drive"
	"ringbin/storage/durable"
)

// twoFiles is a store without background work. It has one blob, whose file is on `home`, and also on `other`.
type twoFiles struct {
	t           *testing.T
	m           *machine
	s           *Store
	cid         storage.CID
	home, other *drive.Drive
}

func newTwoFiles(t *testing.T) *twoFiles {
	t.Helper()
	f := &twoFiles{t: t, m: newMachine()}
	addDrives(t, f.m, testDrives...)
	f.s, _ = f.m.start(t, f.m.options(testDrives...))
	attach(t, f.s)
	completeIndex(t, f.s)
	f.s.cancel()
	f.s.wg.Wait()

	f.cid = put(t, f.s, content(1, 900), Mark{Generation: 2, Time: 20})
	for _, d := range f.s.drives.activeDrivesMatching(anySlot) {
		if d.ID() == f.s.DriveIDOf(f.cid) {
			f.home = d
		} else {
			f.other = d
		}
	}
	must(t, vfs.Copy(f.m.mem, f.home.BlobPath(f.cid), f.other.BlobPath(f.cid)))
	return f
}

func (f *twoFiles) unlistHome() {
	r := f.s.drives
	r.setHandle(r.slotAt(f.home.Path()), f.home.Reopen(r.driveOptions(true)))
}

func (f *twoFiles) isOn(d *drive.Drive) bool {
	_, err := f.m.mem.Stat(d.BlobPath(f.cid))
	return err == nil
}

func (f *twoFiles) damageHome() { flip(f.t, f.m.mem, f.home.BlobPath(f.cid), 200) }

func (f *twoFiles) quarantineHome() {
	f.damageHome()
	_, _ = f.s.Verify(f.t.Context(), f.cid) // finds the damage
}

func (f *twoFiles) failHome() {
	f.m.setFault(f.home.Path(), rejectWrites)
	f.s.CheckDrives()
}

func (f *twoFiles) protect() { must(f.t, f.s.drives.protectKnownDrives()) }

func TestRemoveDuplicate(t *testing.T) {
	t.Parallel()
	runOutOfFiles := func(f *twoFiles) { f.m.setFault(f.home.Path(), func(errorfs.Op) error { return syscall.EMFILE }) }
	dropRow := func(f *twoFiles) { must(f.t, f.s.deleteIndexRow(f.cid, pebble.NoSync)) }
	switchDuringHash := func(f *twoFiles) {
		switchCopy := sync.OnceValue(func() error {
			return f.s.writeIndexRow(f.cid, indexRow{place: f.other.ID()}, false, pebble.NoSync)
		})
		f.m.setFault(f.home.Path(), func(errorfs.Op) error { return switchCopy() })
	}
	for name, tt := range map[string]struct {
		change  func(*twoFiles)
		deleted bool
	}{
		"the copy is good":                 {func(*twoFiles) {}, true},
		"the file is the copy":             {func(f *twoFiles) { f.other = f.home }, false},
		"the file becomes the copy":        {switchDuringHash, false},
		"the file is protected":            {(*twoFiles).protect, false},
		"the copy is on an unlisted drive": {(*twoFiles).unlistHome, false},
		"the copy is on a failed drive":    {(*twoFiles).failHome, false},
		"the copy has unnoticed damage":    {(*twoFiles).damageHome, false},
		"the copy is in quarantine":        {(*twoFiles).quarantineHome, false},
		"the copy cannot be read":          {runOutOfFiles, false},
		"there is no copy":                 {dropRow, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newTwoFiles(t)
			tt.change(f)
			_, err := f.s.removeDuplicate(t.Context(), f.other, f.cid)
			if deleted := !f.isOn(f.other); deleted != tt.deleted {
				t.Errorf("deleted: %t", deleted)
			}
			if !errors.Is(err, syscall.EMFILE) {
				must(t, err)
			}
		})
	}
}

func TestIsGoodAt(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		c          copyState
		held, want bool
	}{
		"unchanged":      {copyState{place: 1}, true, true},
		"out of service": {copyState{place: 1}, false, false},
		"quarantined":    {copyState{place: 1, BlobInfo: storage.BlobInfo{Corrupt: true}}, true, false},
		"moved":          {copyState{place: 2}, true, false},
	} {
		if got := tt.c.isGoodAt(1, tt.held); got != tt.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}

// TestFoundFileReplacesCopy: adopting a file gives up the copy that the index names.
func TestFoundFileReplacesCopy(t *testing.T) {
	t.Parallel()
	quarantineTable := func(f *twoFiles) {
		for _, p := range testDrives {
			must(f.t, f.s.RemoveDrive(p))
		}
		must(f.t, f.s.moveBlob(f.t.Context(), f.cid, f.home.ID())) // into the database
		must(f.t, f.s.quarantineLocked(f.cid, errBadCRC))
	}
	for name, tt := range map[string]struct {
		change  func(*twoFiles)
		damaged bool // the file that is found
		want    foundFile
	}{
		"good copy":                       {func(*twoFiles) {}, false, fileDuplicate},
		"quarantined copy":                {(*twoFiles).quarantineHome, false, fileAdopted},
		"quarantined copy, damaged file":  {(*twoFiles).quarantineHome, true, fileUnchanged},
		"quarantined table":               {quarantineTable, false, fileAdopted},
		"quarantined table, damaged file": {quarantineTable, true, fileUnchanged},
		"absent copy":                     {(*twoFiles).failHome, false, fileAdopted},
		"absent copy, damaged file":       {(*twoFiles).failHome, true, fileUnchanged},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newTwoFiles(t)
			tt.change(f)
			if tt.damaged {
				flip(t, f.m.mem, f.other.BlobPath(f.cid), 200)
			}

			got, err := f.s.indexFoundFile(t.Context(), f.other, f.cid, Mark{Generation: 9, Time: 10})
			if got != tt.want || err != nil {
				t.Fatalf("got %d, %v; want %d", got, err, tt.want)
			}
			c, _, err := f.s.readCopyState(f.cid)
			must(t, err)
			if got == fileAdopted && c.mark() != (Mark{Generation: 9, Time: 20}) {
				t.Errorf("the mark %+v is below that of a receipt", c.mark())
			}
		})
	}
}

func TestFileTruncatedAfterItsHashIsNotAdopted(t *testing.T) {
	t.Parallel()
	f := newTwoFiles(t)
	f.quarantineHome()
	must(t, durable.WriteFile(f.m.mem, f.other.BlobPath(f.cid), nil))

	_, _, err := f.s.adoptFile(t.Context(), f.other, f.cid, Mark{}, true)
	if err != nil || !f.isOn(f.home) {
		t.Errorf("the quarantined file was given up: %v", err)
	}
}

func TestIndexLacksFile(t *testing.T) {
	t.Parallel()
	f := newTwoFiles(t)
	for name, tt := range map[string]struct {
		cid  storage.CID
		on   *drive.Drive
		want bool
	}{
		"indexed here":          {f.cid, f.home, false},
		"indexed elsewhere":     {f.cid, f.other, true},
		"no row":                {storage.SumCID(content(2, 900)), f.home, true},
		"too small for a drive": {storage.SumCID(content(2, 80)), f.home, false},
	} {
		if got := f.s.indexLacksFile(tt.cid, tt.on.ID()); got != tt.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}
