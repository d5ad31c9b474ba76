package datadir

import (
	"fmt"
	"io"
	"path"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/storage/durable"
)

// addEntries creates files below "data". A name that ends with a slash is a folder.
func addEntries(t *testing.T, fs vfs.FS, names string) {
	t.Helper()
	for name := range strings.FieldsSeq(names) {
		err := durable.MkdirAll(fs, path.Dir("data/"+name))
		if err == nil && !strings.HasSuffix(name, "/") {
			err = durable.WriteFile(fs, "data/"+name, []byte("content"))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

var firstStarts = map[string]func(vfs.FS) (io.Closer, error){
	"node":    func(fs vfs.FS) (io.Closer, error) { return Open(fs, "data") },
	"standby": func(fs vfs.FS) (io.Closer, error) { return OpenForStandby(fs, "data") },
	"restore": func(fs vfs.FS) (io.Closer, error) { return OpenForRestore(fs, "data") },
}

func TestFirstUse(t *testing.T) {
	t.Parallel()
	for entries, refusal := range map[string]string{
		"": "",
		"lost+found/1 ringbin.toml cluster.secret photos/a": "",
		"spool/ blobs/lost+found/":                          "",
		"node.json.tmp":                                     "",
		"logs/marker.manifest.1 ballast spool/1":            "",
		".minio.sys/ photos/a":                              "MinIO",
		"drive1/.minio.sys/":                                "MinIO",
		"../.minio.sys/":                                    "MinIO",
		".minio.sys/ logs/marker.manifest.1":                "MinIO",
		"old/.minio.sys/ logs/marker.manifest.1":            "",
		".ringbin/node.json":                                "--data-dir data/.ringbin",
		"spool/a":                                           "data/spool",
		"logs/a":                                            "data/logs",
		"logs.new/a":                                        "data/logs.new",
		"blobs/staging/a blobs/db/a":                        "data/blobs",
		"meta/db-dumps/a":                                   "data/meta",
		"raft/raft.db":                                      "data/raft",
		"standby/a":                                         "data/standby",
		"restore.tmp/a":                                     "data/restore.tmp",
		"ballast":                                           "data/ballast",
		"drives.json":                                       "data/drives.json",
		"LOCK":                                              "data/LOCK",
	} {
		for who, start := range firstStarts {
			fs := vfs.NewMem()
			addEntries(t, fs, entries)
			before := fs.String()
			_, err := start(fs)
			if (err == nil) != (refusal == "") || !strings.Contains(fmt.Sprint(err), refusal) {
				t.Errorf("%s beside %q: got %v, want %q", who, entries, err, refusal)
			}
			if err != nil && fs.String() != before {
				t.Errorf("%s beside %q: the refusal has changed the directory to\n%s", who, entries, fs)
			}
		}
	}
}

func TestOnlyNodeAdoptsContentWithoutIdentity(t *testing.T) {
	t.Parallel()
	for who, start := range firstStarts {
		fs := vfs.NewMem()
		addEntries(t, fs, "blobs/db/marker.manifest.1")
		if _, err := start(fs); (err == nil) != (who == "node") {
			t.Errorf("%s: %v", who, err)
		}
	}
}

// beginRestore marks the directory "data", and adds a restore's files.
func beginRestore(t *testing.T, fs vfs.FS) *Restoring {
	t.Helper()
	r, err := OpenForRestore(fs, "data")
	if err == nil {
		err = r.UpdateIdentity(func(id *Identity) { id.Format = FormatRestoring })
	}
	if err != nil {
		t.Fatal(err)
	}
	addEntries(t, fs, "blobs/db/a restore.tmp/a drives.json")
	return r
}

func TestOnlyRestoreOpensUnfinishedRestore(t *testing.T) {
	t.Parallel()
	fs := vfs.NewCrashableMem()
	beginRestore(t, fs)
	for who, start := range firstStarts {
		_, err := start(fs.CrashClone(vfs.CrashCloneCfg{}))
		if who == "restore" && err != nil || who != "restore" && !strings.Contains(fmt.Sprint(err), "unfinished restore") {
			t.Errorf("%s: %v", who, err)
		}
	}
}

func TestAbandonRemovesOnlyItsOwnWork(t *testing.T) {
	t.Parallel()
	for _, entries := range []string{"", "lost+found/1 cluster.secret blobs/lost+found/2"} {
		for _, resumed := range []bool{false, true} {
			fs := vfs.NewMem()
			addEntries(t, fs, entries)
			if resumed {
				if err := beginRestore(t, fs).Close(); err != nil {
					t.Fatal(err)
				}
			}
			before := fs.String()
			if err := beginRestore(t, fs).Abandon(); err != nil || fs.String() != before {
				t.Errorf("resumed %t: %v: got\n%swant\n%s", resumed, err, fs, before)
			}
		}
	}
}
