package backup

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/node/datadir"
	"ringbin/storage"
	"ringbin/storage/drive"
)

// claimedDrive returns a drive of a node, and the marker that it had before the claim.
func claimedDrive(t *testing.T, node storage.NodeID, removed bool) (path string, before drive.Marker) {
	t.Helper()
	path = t.TempDir()
	before, err := drive.Add(vfs.Default, path, drive.AddOptions{MinFree: 1})
	if err != nil {
		t.Fatal(err)
	}

	d := drive.New(path, drive.Options{FS: vfs.Default})
	defer d.Close()
	if err := d.LoadMarker(); err != nil {
		t.Fatal(err)
	}
	err = d.UpdateMarker(func(m *drive.Marker) {
		m.Cluster = "c"
		m.Node = node
		if removed {
			m.Removal = drive.RemovalFinished
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	return path, before
}

// The backup does not exist, so a restore that accepts its destination fails for that reason.
func TestRestoreOverwritesNothing(t *testing.T) {
	t.Parallel()
	const accepted = "holds no backup"
	unfinished := newRestoredIdentity()
	finished := unfinished
	finished.Format = datadir.FormatReleased
	driveOf := func(node storage.NodeID, removed bool) []string {
		path, _ := claimedDrive(t, node, removed)
		return []string{path}
	}

	for name, c := range map[string]struct {
		identity *datadir.Identity
		folder   string
		drives   []string
		want     string
	}{
		"an empty directory":       {want: accepted},
		"an unfinished restore":    {identity: &unfinished, want: accepted},
		"a node":                   {identity: &finished, want: "has the data of a node"},
		"metadata beside a marker": {identity: &unfinished, folder: datadir.Meta + "/db", want: "has the data of a node"},
		"a free drive":             {identity: &unfinished, drives: driveOf("", false), want: accepted},
		"its own drive":            {identity: &unfinished, drives: driveOf(unfinished.Node, false), want: accepted},
		"another node's drive":     {identity: &unfinished, drives: driveOf("other", false), want: "belongs to node"},
		"a removed drive":          {identity: &unfinished, drives: driveOf(unfinished.Node, true), want: "was removed"},
		"no marker":                {drives: []string{t.TempDir()}, want: "is not a drive"},
	} {
		o := RestoreOptions{Dir: t.TempDir(), DataDir: t.TempDir(), Drives: c.drives}
		if err := os.MkdirAll(filepath.Join(o.DataDir, c.folder), 0o700); err != nil {
			t.Fatal(err)
		}
		if c.identity != nil {
			if err := datadir.WriteIdentity(vfs.Default, o.DataDir, *c.identity); err != nil {
				t.Fatal(err)
			}
		}

		_, err := Restore(t.Context(), o)
		checkRefusal(t, name, err, c.want)
	}
}

func TestRestoreReleasesOnlyItsOwnClaims(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		self, owner       storage.NodeID
		swapped, released bool
	}{
		"its own":        {self: "n1", owner: "n1", released: true},
		"another node's": {self: "n1", owner: "n2"},
		"another drive":  {self: "n1", owner: "n1", swapped: true},
		"before a claim": {},
	} {
		path, before := claimedDrive(t, c.owner, false)
		if c.swapped {
			before.ID++
		}
		r := &restore{fs: vfs.Default, o: RestoreOptions{Drives: []string{path}}, markers: []drive.Marker{before}}
		r.report.Node = c.self

		if err := r.releaseDrives(); err != nil {
			t.Fatal(err)
		}
		if now, err := drive.ReadMarker(vfs.Default, path); err != nil || (now == before) != c.released {
			t.Errorf("%s: %+v, %v", name, now, err)
		}
	}
}

func TestFailedRestoreRemovesOnlyWhatItBegan(t *testing.T) {
	t.Parallel()
	for _, resumed := range []bool{false, true} {
		o := RestoreOptions{DataDir: t.TempDir()}
		if resumed {
			if err := datadir.WriteIdentity(vfs.Default, o.DataDir, newRestoredIdentity()); err != nil {
				t.Fatal(err)
			}
		}
		empty, _ := pruningRun()
		r := &restore{target: empty.target, o: o, fs: vfs.Default, meter: restoreMeter{o: &o}}

		checkRefusal(t, "an empty target", r.run(t.Context()), "holds no backup")
		if kept := datadir.PeekIdentity(o.DataDir).Node != ""; kept != resumed {
			t.Errorf("resumed: %t; kept: %t", resumed, kept)
		}
	}
}
