package release_test

import (
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"ringbin/node"
	"ringbin/node/backup"
	"ringbin/node/datadir"
	"ringbin/node/offline"
	"ringbin/node/openid"
	"ringbin/storage/meta"
	"ringbin/testcluster/dialogue"
	"ringbin/testcluster/testenv"
)

// data is the dialect of the fixtures' dialogues. It accepts requests to all APIs
// and has no document.
var data = &dialogue.Dialect{
	Open:      true,
	Kinds:     map[string]string{"word": `[^/"<>;\s]+`, "fenced": `\d{16}`},
	Begin:     func(*testing.T, *dialogue.Fixture, map[string]string) {},
	Rules:     func(dialogue.Request, dialogue.Response) error { return nil },
	IsForeign: func(dialogue.Request) bool { return true },
}

// s3Domain is the domain of public buckets.
const s3Domain = "s3.example"

// fixture is the data that one cluster of a released program wrote. Its archives are:
//
//   - NAME-data, a member's data directory
//   - NAME-backup, a backup
//   - NAME-restored, a directory as "backup restore" creates it, with only a snapshot and blobs
//   - NAME-encrypted, an encrypted backup (since 1.0.0)
//   - NAME-export, the directory that "account export" writes (since 1.0.0)
//   - NAME-moving, NAME-drives and NAME-removing, the member's data directory with two drives (since 1.1.0); see [driveStages]
//   - NAME-source, the data directory of the server from which a bucket was imported (since 1.2.0)
//   - NAME-medium, a further stage of the drives, and NAME-restoring, the directory of a killed restore (since 1.4.0)
//
// A fixture with [fixture.Members] has the archives of [clusterStages] instead. See also [fixture.makeKilled],
// [fixture.makeSites] and [fixture.makeTransfer].
type fixture struct {
	Time   time.Time         // time at which its nodes stopped; tests set their clocks to it
	Secret string            // the cluster's secret
	Vars   map[string]string // values from answers to clients
	Rows   map[string]int    // number of rows in each table of the metadata

	Level     meta.Level // the cluster level; 0: the release is older than 1.1.0
	BackupKey string     // key of the encrypted backup; "": the fixture has none

	OldSecret    string   `json:",omitempty"` // the secret that Secret has replaced
	SourceSecret string   `json:",omitempty"` // the secret of the source of the import; "": the fixture has none
	Members      []string `json:",omitempty"` // RPC addresses, if the fixture has several nodes

	Moments map[string]time.Time `json:",omitempty"` // that a continuous backup can restore; the dialogue read-NAME checks each
	Kill    *killRecord          `json:",omitempty"` // if the nodes were killed under load

	path string // common beginning of the archives' paths
}

// killRecord is what the clients of a cluster had been told when its nodes were killed. Each client may have had one
// more write under way.
type killRecord struct {
	Leader    int
	Unapplied []uint64 // by node: entries of its log that its metadata lacks

	Contents []acknowledged
	Balances map[string]int64 // in cents, by API key
	Bin      struct {
		Path, MasterKey string
		N               int // its record is {"n":N}
	}
}

// acknowledged is an upload, a paste or an object.
type acknowledged struct {
	Path, CID   string
	S3ID, S3Key string `json:",omitempty"` // for an object
}

// fixtures returns the fixtures of all releases, by RELEASE/NAME.
func fixtures(t *testing.T) map[string]*fixture {
	t.Helper()
	return loadFixtures(t, "testdata/*/*.json")
}

func loadFixtures(t *testing.T, pattern string) map[string]*fixture {
	t.Helper()
	files, err := filepath.Glob(pattern)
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

// scripts is [fixture.script] for several dialogues.
func (f *fixture) scripts(names ...string) (paths []string) {
	for _, name := range names {
		paths = append(paths, f.script(name))
	}
	return paths
}

// reads returns the paths of the dialogues that read all data, followed by `then`. Since 1.1.0, the large blobs have a
// dialogue of their own, because the encrypted backup lacks them.
func (f *fixture) reads(then ...string) []string {
	if f.Level < meta.Level4 {
		return append([]string{f.script("read")}, then...)
	}
	return append([]string{f.script("read"), f.script("read-large")}, then...)
}

// TestFixtures opens the data of released programs. It must have everything that
// clients were told, and accept writes.
func TestFixtures(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for name, f := range fixtures(t) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			t.Run("data", func(t *testing.T) {
				t.Parallel()
				dir := extractArchive(t, f.archive("data"))
				fsck(t, dir)
				f.check(t, dir, f.reads(f.script("members"), f.script("write"))...)
			})
			t.Run("rebuilt", func(t *testing.T) {
				t.Parallel()
				dir := extractArchive(t, f.archive("data"))
				if err := os.RemoveAll(filepath.Join(dir, datadir.Meta)); err != nil {
					t.Fatal(err)
				}
				f.check(t, dir, f.reads(f.script("members"), f.script("write"))...)
			})
			t.Run("restored", func(t *testing.T) {
				t.Parallel()
				write := f.script("write")
				if f.Level >= meta.Level4 {
					write = f.writeAfterRestore(t)
				}
				f.check(t, extractArchive(t, f.archive("restored")), f.reads(write)...)
			})
			t.Run("backup", func(t *testing.T) {
				t.Parallel()
				f.check(t, f.restore(t, "backup", backup.Access{}), f.reads(f.writeAfterRestore(t))...)
			})
			if f.BackupKey == "" {
				return
			}
			t.Run("encrypted", func(t *testing.T) {
				t.Parallel()
				f.check(t, f.restore(t, "encrypted", backup.Access{KeyFile: tempFile(t, f.BackupKey)}), f.script("read"), f.writeAfterRestore(t))
			})
		})
	}
}

// nextNumber matches the numbers that the dialogue "write" expects to follow the stored ones: a bin's ETag and a token's id.
var nextNumber = regexp.MustCompile(`(?m)^(ETag: |\{"token_id": )"?\d+"?`)

// writeAfterRestore returns the path of the dialogue "write" for a backup that 1.1.0 or a later version has restored.
// Earlier ones continued at the next number, which the original cluster may have issued after the backup. A restore now skips ahead.
func (f *fixture) writeAfterRestore(t *testing.T) string {
	t.Helper()
	text, err := os.ReadFile(f.script("write"))
	if err != nil {
		t.Fatal(err)
	}
	return tempFile(t, nextNumber.ReplaceAllString(string(text), `$1"<int>"`))
}

// check opens a directory, plays dialogues with its node, and runs fsck
// afterwards. A restored directory has no metadata yet: its node reads the
// snapshot when it starts.
func (f *fixture) check(t *testing.T, dir string, scripts ...string) {
	t.Helper()
	t.Run("open", func(t *testing.T) {
		r, _ := f.open(t, dir, f.Time)
		f.play(t, r, scripts...)
	})
	fsck(t, dir)
}

// play runs dialogues in order. Each sees the variables of the fixture and of the earlier dialogues.
func (f *fixture) play(t *testing.T, r *dialogue.Fixture, scripts ...string) {
	t.Helper()
	vars := maps.Clone(f.Vars)
	for _, script := range scripts {
		t.Run(strings.TrimSuffix(filepath.Base(script), ".txtar"), func(t *testing.T) { data.RunFile(t, r, script, vars) })
	}
}

// open starts a node on a directory with the fixture's data, with a clock that starts at the given time. It also
// returns the receiver of the node's events.
func (f *fixture) open(t *testing.T, dir string, at time.Time, changes ...func(*node.Config)) (*dialogue.Fixture, *receiver) {
	t.Helper()
	issuer, events := f.Vars["ISSUER"], startReceiver(t)
	network := routedNetwork{routes: map[string]string{f.Vars["RECEIVER"]: events.Listener.Addr().String()}}
	var provider openid.Config
	if issuer != "" {
		network.routes[issuer] = startProvider(t, issuer).Listener.Addr().String()
		// With FirstRefuse, only an identity that the release stored can log in.
		provider = openid.Config{Issuer: issuer, ClientID: clientID, ClientSecretFile: tempFile(t, clientSecret), FirstLogin: openid.FirstRefuse}
	}
	began := time.Now()
	r := data.NewFixture(t, func(c *node.Config) {
		c.DataDir, c.Secret, c.S3Domain, c.Network, c.OIDC = dir, []byte(f.Secret), s3Domain, network, provider
		c.Clock = func() time.Time { return at.Add(time.Since(began)) }
		for _, change := range changes {
			change(c)
		}
	})
	requireFloor(t, r.Node)
	unfollowReleasedBackups(t, r.Node)
	return r, events
}

// tempFile writes a temporary file and returns its path.
func tempFile(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// restore verifies one of the fixture's backups and restores it into a new directory.
func (f *fixture) restore(t *testing.T, archive string, access backup.Access) string {
	t.Helper()
	saved, dir := extractArchive(t, f.archive(archive)), filepath.Join(t.TempDir(), "restored")
	v, err := backup.Verify(t.Context(), backup.VerifyOptions{Dir: saved, Access: access})
	if err != nil || len(v.Problems) > 0 {
		t.Fatalf("the backup: %v %q", err, v.Problems)
	}
	r, err := backup.Restore(t.Context(), backup.RestoreOptions{Dir: saved, Access: access, DataDir: dir, Secret: []byte(f.Secret)})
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
			dir := extractArchive(t, f.archive("data"))
			t.Run("open", func(t *testing.T) {
				r, _ := f.open(t, dir, f.Time.AddDate(10, 0, 0))
				data.RunFile(t, r, f.script("years"), maps.Clone(f.Vars))
			})
			fsck(t, dir)
		})
	}
}

// TestFixtureEvents opens a directory with undelivered events. The node must post them in order, with the target's token.
func TestFixtureEvents(t *testing.T) {
	t.Parallel()
	for name, f := range fixtures(t) {
		if f.Rows["Events"] == 0 {
			continue
		}
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f.checkEvents(t, "data", f.script("events"))
		})
		if f.Level >= meta.Level4 {
			t.Run(name+"-restored", func(t *testing.T) {
				t.Parallel()
				f.checkEvents(t, "restored", f.script("resume"), f.script("events"))
			})
		}
	}
}

// checkEvents opens one of the fixture's archives, and checks the events that arrive while the dialogues run.
func (f *fixture) checkEvents(t *testing.T, archive string, scripts ...string) {
	t.Helper()
	r, events := f.open(t, extractArchive(t, f.archive(archive)), f.Time)
	events.accept()
	f.play(t, r, scripts...)
	want := []string{"Bearer test-token s3:ObjectCreated:Put uploads/a.jpg", "Bearer test-token s3:ObjectRemoved:Delete uploads/a.jpg"}
	if f.Level >= meta.Level4 {
		want[0] += " by " + f.Vars["FAY"] + " at beach"
	}
	if got := slices.Compact(events.accepted()); !slices.Equal(got, want) { // delivery is at least once
		t.Errorf("the target got %q, want %q", got, want)
	}
}

// TestFixtureWithoutDomain checks that what a release published at every host stays public on a node without an S3 domain.
func TestFixtureWithoutDomain(t *testing.T) {
	t.Parallel()
	for name, f := range fixtures(t) {
		if f.Level < meta.Level4 {
			continue
		}
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r, _ := f.open(t, extractArchive(t, f.archive("restored")), f.Time, func(c *node.Config) { c.S3Domain = "" })
			f.play(t, r, f.script("public"))
		})
	}
}
