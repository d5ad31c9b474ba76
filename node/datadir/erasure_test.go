package datadir

import (
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// directoryWith returns a file system with the directory "data". It has no node.json if the format is 0.
func directoryWith(t *testing.T, id Identity, entries string) vfs.FS {
	t.Helper()
	fs := vfs.NewMem()
	addEntries(t, fs, "./ "+entries)
	if id.Format != 0 {
		must(t, WriteIdentity(fs, "data", id))
	}
	return fs
}

func TestWhenANodeErasesItsMetadata(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		format           int
		cluster, entries string
		opens, erases    bool
	}{
		"member without its log":   {FormatLeveled, "c", "", true, true},
		"member":                   {FormatLeveled, "c", "raft/", true, false},
		"no member yet":            {FormatLeveled, "", "", true, false},
		"standby":                  {FormatStandby, "c", "", false, false},
		"unfinished restore":       {FormatRestoring, "c", "", false, false},
		"unfinished reset":         {FormatResetting, "c", "", false, false},
		"newer format":             {formatNewest + 1, "c", "", false, false},
		"node without identity":    {0, "", "", true, false},
		"standby without identity": {0, "", "standby/a", false, false},
	} {
		fs := directoryWith(t, Identity{Format: c.format, Cluster: c.cluster}, "meta/db-1/marker.manifest.1 "+c.entries)
		_, err := Open(fs, "data")
		_, statErr := fs.Stat("data/meta")
		if (err == nil) != c.opens || isNotExist(statErr) != c.erases {
			t.Errorf("%s: open: %v, metadata: %v", name, err, statErr)
		}
	}
}

func TestWhichDirectoryARestoreOrStandbyOpens(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		format           int
		entries          string
		restore, standby bool
	}{
		{0, "", true, true},
		{0, "meta/a", false, false},
		{0, "raft/a", false, false},
		{0, "blobs/a", false, false},
		{0, "standby/a", false, false},
		{0, "node.json", false, false}, // damaged
		{FormatRestoring, "blobs/a raft/a", true, false},
		{FormatRestoring, "meta/a", false, false},
		{FormatRestoring, "standby/a", false, false},
		{FormatLeveled, "", false, true},
		{FormatStandby, "", false, true},
	} {
		for who, want := range map[string]bool{"restore": c.restore, "standby": c.standby} {
			// With a database of logs, the directory passes CheckFirstUse.
			fs := directoryWith(t, Identity{Format: c.format}, "logs/marker.manifest.1 "+c.entries)
			if _, err := firstStarts[who](fs); (err == nil) != want {
				t.Errorf("%s in %+v: %v", who, c, err)
			}
		}
	}
}

func TestRestoreEmptiesOnlyAMarkedDirectory(t *testing.T) {
	t.Parallel()
	for format, erases := range map[int]bool{FormatRestoring: true, FormatLeveled: false, 0: false} {
		for name, erase := range map[string]func(*Restoring) error{
			"Empty":   func(r *Restoring) error { return r.Empty(Blobs) },
			"Abandon": (*Restoring).Abandon,
		} {
			r := beginRestore(t, directoryWith(t, Identity{}, ""))
			must(t, r.UpdateIdentity(func(id *Identity) { id.Format = format }))

			err := erase(r)
			if r.HasEntries(Blobs) == erases {
				t.Errorf("%s in format %d: erased: %t, %v", name, format, !erases, err)
			}
		}
	}
}

func TestWhereADriveMayBe(t *testing.T) {
	t.Parallel()
	for path, want := range map[string]bool{
		"/mnt/ab":           true,
		"/data/drive":       true,
		"":                  false,
		"/\xff":             false,
		"/mnt/a":            false,
		"/mnt/a/b":          false,
		"/mnt":              false,
		"/data":             false,
		"/data/raft":        false,
		"/data/meta/x":      false,
		"/data/blobs":       false,
		"/data/logs":        false,
		"/data/spool":       false,
		"/data/restore.tmp": false,

		"/data/recover.tmp/x":  false,
		"/data/logs.new":       false,
		"/data/meta.forgotten": false,
		"/data/raft.forgotten": false,
		"/data/standby":        true,
	} {
		if why := InvalidDrivePathsReason("/data", []string{"/mnt/a", path}); (why == "") != want {
			t.Errorf("%q: %q", path, why)
		}
	}
}
