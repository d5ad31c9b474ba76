package datadir

import (
	"encoding/json"
	"errors"
	"reflect"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"ringbin/storage"
)

func openDir(t *testing.T, fs vfs.FS) *Dir {
	t.Helper()
	d, err := Open(fs, "data")
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func reopen(t *testing.T, fs vfs.FS, d *Dir) *Dir {
	t.Helper()
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
	return openDir(t, fs)
}

// TestLostDirectories checks that a member becomes a new node without its Raft log, and gets a new
// incarnation without its blobs (invariant I15).
func TestLostDirectories(t *testing.T) {
	t.Parallel()
	fs := vfs.NewMem()
	d := openDir(t, fs)
	first := d.Identity()
	if err := d.UpdateIdentity(func(r *Identity) { r.Cluster = "c" }); err != nil {
		t.Fatal(err)
	}
	for _, dir := range []string{d.Path(Raft), fs.PathJoin(d.Path(Blobs), "db")} {
		if err := fs.MkdirAll(dir, 0o700); err != nil {
			t.Fatal(err)
		}
	}
	d = reopen(t, fs, d)
	if id := d.Identity(); id.Node != first.Node || id.Incarnation != 1 || id.Cluster != "c" {
		t.Fatalf("an ordinary restart made %+v of %+v", id, first)
	}
	if err := fs.RemoveAll(d.Path(Blobs)); err != nil {
		t.Fatal(err)
	}
	d = reopen(t, fs, d)
	if id := d.Identity(); id.Node != first.Node || id.Incarnation != 2 {
		t.Fatalf("lost blobs made %+v of %+v", id, first)
	}
	if err := fs.MkdirAll(d.Path(Blobs), 0o700); err != nil { // an empty directory, without the database
		t.Fatal(err)
	}
	d = reopen(t, fs, d)
	if id := d.Identity(); id.Node != first.Node || id.Incarnation != 3 {
		t.Fatalf("a lost database of blobs made %+v of %+v", id, first)
	}
	if err := fs.RemoveAll(d.Path(Raft)); err != nil {
		t.Fatal(err)
	}
	d = reopen(t, fs, d)
	if id := d.Identity(); id.Node == first.Node || id.Cluster != "" || len(id.Promise) != 0 {
		t.Fatalf("a lost raft log made %+v of %+v", id, first)
	}
}

func TestOneProcessForEachDirectory(t *testing.T) {
	t.Parallel()
	fs := vfs.NewMem()
	d := openDir(t, fs)
	if _, err := Open(fs, "data"); storage.CodeOf(err) != "data_dir_in_use" {
		t.Errorf("opened twice: %v", err)
	}
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
}

// TestPromiseSurvivesPowerLoss loses power before each write operation. A promise
// that was made must survive, and the identity must never be half-written.
func TestPromiseSurvivesPowerLoss(t *testing.T) {
	t.Parallel()
	for at := 1; ; at++ {
		mem := vfs.NewCrashableMem()
		promised := false
		var clone *vfs.MemFS
		var kept bool
		writes := 0
		fs := errorfs.Wrap(mem, errorfs.InjectorFunc(func(op errorfs.Op) error {
			if op.Kind.ReadOrWrite() == errorfs.OpIsWrite {
				if writes++; writes == at {
					clone, kept = mem.CrashClone(vfs.CrashCloneCfg{}), promised
				}
			}
			return nil
		}))
		d := openDir(t, fs)
		was := d.Identity().Node
		if err := d.UpdateIdentity(func(r *Identity) { r.Promise = []storage.NodeID{"a", "b"} }); err != nil {
			t.Fatal(err)
		}
		promised = true
		if err := d.UpdateIdentity(func(r *Identity) { r.Cluster = "c" }); err != nil {
			t.Fatal(err)
		}
		if err := d.Close(); err != nil {
			t.Fatal(err)
		}
		if clone == nil {
			if at < 5 {
				t.Fatalf("only %d write operations were seen", at-1)
			}
			return
		}
		after := openDir(t, clone).Identity()
		if kept && (after.Node != was && after.Cluster == "" && len(after.Promise) == 0) {
			t.Fatalf("power lost before write %d: the promise is gone: %+v", at, after)
		}
	}
}

// TestFailedUpdate checks that the identity does not change if it can't be written.
func TestFailedUpdate(t *testing.T) {
	t.Parallel()
	full := false
	d := openDir(t, errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
		if full && op.Kind.ReadOrWrite() == errorfs.OpIsWrite {
			return errorfs.ErrInjected
		}
		return nil
	})))
	raise := func() error { return d.UpdateIdentity(func(r *Identity) { r.Format = FormatLeveled }) }
	full = true
	if err := raise(); err == nil || d.Identity().Format != FormatReleased {
		t.Errorf("format %d after %v", d.Identity().Format, err)
	}
	full = false
	if err := raise(); err != nil || d.Identity().Format != FormatLeveled {
		t.Errorf("format %d after %v", d.Identity().Format, err)
	}
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
}

// TestFlippedBitInIdentityIsSeen flips each bit of node.json. Decoding must fail, or
// return the same identity.
func TestFlippedBitInIdentityIsSeen(t *testing.T) {
	t.Parallel()
	id := Identity{
		Format: FormatReleased, Node: "abcdefghijklmnop", Incarnation: 3, Cluster: "c",
		Promise: []storage.NodeID{"a", "b"}, Peers: map[storage.NodeID]string{"a": "10.0.0.1:8081"},
	}
	good, err := encodeIdentity(id)
	if err != nil {
		t.Fatal(err)
	}
	if got, err := decodeIdentity(good, "node.json"); err != nil || !reflect.DeepEqual(got, id) {
		t.Fatalf("%+v, want %+v: %v", got, id, err)
	}
	seen := 0
	for i := range good {
		for bit := range 8 {
			b := slices.Clone(good)
			b[i] ^= 1 << bit
			got, err := decodeIdentity(b, "node.json")
			if err == nil && !reflect.DeepEqual(got, id) {
				t.Errorf("bit %d of byte %d makes %s", bit, i, b)
			}
			if err != nil {
				seen++
			}
		}
	}
	if seen < len(good)*7 {
		t.Errorf("only %d of %d flips are seen", seen, len(good)*8)
	}
}

// TestIdentityOfTheFirstRelease checks that this version reads the first release's
// file, which has no checksum, and that the first release can read the new file.
func TestIdentityOfTheFirstRelease(t *testing.T) {
	t.Parallel()
	old := "{\n  \"format\": 1,\n  \"node_id\": \"n\",\n  \"incarnation\": 2,\n  \"cluster_id\": \"c\"\n}\n"
	id, err := decodeIdentity([]byte(old), "node.json")
	if err != nil || id.Node != "n" || id.Incarnation != 2 || id.Cluster != "c" {
		t.Fatalf("%+v %v", id, err)
	}
	b, err := encodeIdentity(id)
	if err != nil {
		t.Fatal(err)
	}
	var back Identity // decoded like in that release
	if err := json.Unmarshal(b, &back); err != nil || !reflect.DeepEqual(back, id) {
		t.Errorf("%+v, want %+v: %v", back, id, err)
	}
}

// TestRanWithOthers checks by which addresses in node.json a node knows that
// other machines may need its ports.
func TestRanWithOthers(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name  string
		self  string
		other string // "": the node is alone
		want  bool
	}{
		{"alone", "10.0.0.1:8081", "", false},
		{"alone on loopback", "127.0.0.1:8081", "", false},
		{"with another machine", "10.0.0.1:8081", "10.0.0.2:8081", true},
		{"with a name, as the first release wrote it", "box:8081", "c.example:8081", true},
		{"a trial on one machine", "127.0.0.1:8081", "127.0.0.1:8091", false},
		{"a trial over IPv6", "[::1]:8081", "[::1]:8091", false},
		{"the others know this node by another address than loopback", "10.0.0.1:8081", "127.0.0.1:8091", true},
		{"the own address was written while there was no network", "127.0.0.1:8081", "10.0.0.2:8081", true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			path := t.TempDir()
			if WasInMultiHostCluster(path) {
				t.Error("a new node has run with others")
			}
			d, err := Open(vfs.Default, path)
			if err != nil {
				t.Fatal(err)
			}
			peers := map[storage.NodeID]string{d.Identity().Node: tt.self}
			if tt.other != "" {
				peers["other"] = tt.other
			}
			if err := errors.Join(d.UpdateIdentity(func(id *Identity) { id.Peers = peers }), d.Close()); err != nil {
				t.Fatal(err)
			}
			if got := WasInMultiHostCluster(path); got != tt.want {
				t.Errorf("got %v, want %v", got, tt.want)
			}
		})
	}
}
