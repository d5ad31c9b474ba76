package release_test

import (
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"ringbin/node"
	"ringbin/node/offline"
	"ringbin/testcluster/dialogue"
)

// data is the dialect of the fixtures' dialogues. It accepts requests to all APIs
// and has no document.
var data = &dialogue.Dialect{
	Open:      true,
	Kinds:     map[string]string{"word": `[^/"<>;\s]+`},
	Begin:     func(*testing.T, *dialogue.Fixture, map[string]string) {},
	Rules:     func(dialogue.Request, dialogue.Answer) error { return nil },
	IsForeign: func(dialogue.Request) bool { return true },
}

// s3Domain is the domain of public buckets.
const s3Domain = "s3.example"

// fixture is the data that one cluster of a released program wrote. It has three
// archives. NAME-data is a member's data directory. NAME-backup is a backup.
// NAME-restored is a directory as "backup restore" creates it, with only a
// snapshot and blobs.
type fixture struct {
	Time   time.Time         // time at which its nodes stopped; tests set their clocks to it
	Secret string            // the cluster's secret
	Vars   map[string]string // values from answers to clients
	Rows   map[string]int    // number of rows in each table of the metadata

	path string // common beginning of the archives' paths
}

// fixtures returns the fixtures of all releases, by RELEASE/NAME.
func fixtures(t *testing.T) map[string]*fixture {
	t.Helper()
	files, err := filepath.Glob("testdata/*/*.json")
	if err != nil || len(files) == 0 {
		t.Fatal(err, files)
	}
	all := map[string]*fixture{}
	for _, file := range files {
		b, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		f := &fixture{path: strings.TrimSuffix(file, ".json")}
		if err := json.Unmarshal(b, f); err != nil {
			t.Fatalf("%s: %v", file, err)
		}
		all[strings.TrimPrefix(f.path, "testdata/")] = f
	}
	return all
}

// archive returns the path of one of the fixture's archives.
func (f *fixture) archive(what string) string { return f.path + "-" + what + ".tar.gz" }

// script returns the path of a dialogue of the fixture's release.
func (f *fixture) script(name string) string {
	return filepath.Join(filepath.Dir(f.path), name+".txtar")
}

// TestFixtures opens the data of released programs. It must have everything that
// clients were told, and accept writes.
func TestFixtures(t *testing.T) {
	t.Parallel()
	for name, f := range fixtures(t) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			t.Run("data", func(t *testing.T) {
				t.Parallel()
				dir := unpack(t, f.archive("data"))
				fsck(t, dir)
				f.check(t, dir, "read", "members", "write")
			})
			t.Run("restored", func(t *testing.T) {
				t.Parallel()
				f.check(t, unpack(t, f.archive("restored")), "read", "write")
			})
			t.Run("backup", func(t *testing.T) {
				t.Parallel()
				f.check(t, f.restore(t), "read", "write")
			})
		})
	}
}

// check opens a directory, plays dialogues with its node, and runs fsck
// afterwards. A restored directory has no metadata yet: its node reads the
// snapshot when it starts.
func (f *fixture) check(t *testing.T, dir string, scripts ...string) {
	t.Helper()
	t.Run("open", func(t *testing.T) {
		r := data.NewFixture(t, func(c *node.Config) { f.configure(c, dir, f.Time) })
		vars := maps.Clone(f.Vars)
		for _, script := range scripts {
			t.Run(script, func(t *testing.T) { data.RunFile(t, r, f.script(script), vars) })
		}
	})
	fsck(t, dir)
}

// configure gives a node the fixture's data, and a clock that starts at the given
// time.
func (f *fixture) configure(c *node.Config, dir string, at time.Time) {
	began := time.Now()
	c.DataDir, c.Secret, c.S3Domain = dir, []byte(f.Secret), s3Domain
	c.Clock = func() time.Time { return at.Add(time.Since(began)) }
}

// restore verifies the fixture's backup and restores it into a new directory.
func (f *fixture) restore(t *testing.T) string {
	t.Helper()
	backup, dir := unpack(t, f.archive("backup")), filepath.Join(t.TempDir(), "restored")
	v, err := offline.VerifyBackup(t.Context(), offline.VerifyOptions{Dir: backup})
	if err != nil || len(v.Problems) > 0 {
		t.Fatalf("the backup: %v %q", err, v.Problems)
	}
	r, err := offline.RestoreBackup(t.Context(), offline.RestoreOptions{Dir: backup, DataDir: dir})
	if err != nil || len(r.Lost) > 0 || r.Blobs == 0 {
		t.Fatalf("restored %+v: %v", r, err)
	}
	return dir
}

func fsck(t *testing.T, dir string) {
	t.Helper()
	r, err := offline.Fsck(t.Context(), offline.FsckOptions{DataDir: dir, Blobs: true})
	if err != nil || len(r.Problems) > 0 {
		t.Fatalf("fsck: %v %q", err, r.Problems)
	}
}

// TestFixtureAfterYears opens a directory after ten years. Expired content must
// be gone, and everything else must be there.
func TestFixtureAfterYears(t *testing.T) {
	t.Parallel()
	for name, f := range fixtures(t) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := unpack(t, f.archive("data"))
			t.Run("open", func(t *testing.T) {
				r := data.NewFixture(t, func(c *node.Config) { f.configure(c, dir, f.Time.AddDate(10, 0, 0)) })
				data.RunFile(t, r, f.script("years"), maps.Clone(f.Vars))
			})
			fsck(t, dir)
		})
	}
}
