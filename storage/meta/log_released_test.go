package meta

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"ringbin/storage"
	"ringbin/storage/table"
	"ringbin/testcluster/testenv"
)

// keptMax is the largest number of entries in a log that keepLog writes. Tests of limits have longer logs,
// which repeat one command. The log of TestCommandsInAnyOrder must fit.
const keptMax = 1000

// keepLog writes the log of a test into the folder that RINGBIN_LOGS names. After each entry comes the
// beginning of the state hash. "make fixtures" runs the tests of a release with this variable, and packs
// the logs into testdata/released. Together they have every command at every level, and refusals.
func keepLog(t *testing.T, log []*raft.Log) {
	t.Helper()
	folder := os.Getenv("RINGBIN_LOGS")
	if folder == "" || len(log) == 0 || len(log) > keptMax {
		return
	}
	f, err := Open(testDir, testOptions(vfs.NewMem()))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = f.Close() }()
	var b []byte
	for _, l := range log {
		if f.Apply(l) != nil {
			break // the test is about an entry that halts nodes
		}
		h := stateHash(t, f)
		b = append(append(binary.AppendUvarint(b, uint64(len(l.Data))), l.Data...), h[:8]...)
	}
	sum := sha256.Sum256(b) // tests may have several logs
	name := fmt.Sprintf("%s.%x", strings.ReplaceAll(t.Name(), "/", "."), sum[:4])
	if err := os.WriteFile(filepath.Join(folder, name), b, 0o600); err != nil {
		t.Fatal(err)
	}
}

// releasedLog is a log that a released version applied.
type releasedLog struct {
	name    string
	entries [][]byte
	hashes  [][]byte // beginning of the state hash after each entry
}

// releasedLogs returns the logs of each release, which keepLog wrote.
func releasedLogs(t *testing.T) map[string][]releasedLog {
	t.Helper()
	tarballs, err := filepath.Glob("testdata/released/*.tar.gz")
	if err != nil || len(tarballs) == 0 {
		t.Fatal(err, tarballs)
	}
	all := map[string][]releasedLog{}
	for _, tarball := range tarballs {
		encoded, err := os.ReadFile(tarball)
		if err != nil {
			t.Fatal(err)
		}
		z, err := gzip.NewReader(bytes.NewReader(encoded))
		if err != nil {
			t.Fatal(err)
		}
		release := strings.TrimSuffix(filepath.Base(tarball), ".tar.gz")
		for r := tar.NewReader(z); ; {
			h, err := r.Next()
			if errors.Is(err, io.EOF) {
				break
			}
			if err != nil {
				t.Fatal(err)
			}
			b, err := io.ReadAll(r)
			if err != nil {
				t.Fatal(err)
			}
			log := releasedLog{name: h.Name}
			for len(b) > 0 {
				var entry []byte
				if entry, b, err = table.CutLengthPrefixed(b); err != nil {
					t.Fatal(h.Name, err)
				}
				log.entries, log.hashes = append(log.entries, entry), append(log.hashes, b[:8])
				b = b[8:]
			}
			all[release] = append(all[release], log)
		}
	}
	return all
}

// TestReleasedLogs checks that a cluster with old members gets the same state as they do, entry by entry.
// Otherwise the nodes of the minority would stop.
func TestReleasedLogs(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for release, logs := range releasedLogs(t) {
		t.Run(release, func(t *testing.T) {
			t.Parallel()
			for _, log := range logs {
				log.replay(t)
			}
		})
	}
}

func (log releasedLog) replay(t *testing.T) {
	t.Helper()
	f, err := Open(testDir, testOptions(vfs.NewMem()))
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := f.Close(); err != nil {
			t.Error(err)
		}
	}()
	for i, data := range log.entries {
		if err := f.Apply(&raft.Log{Index: uint64(i) + 1, Term: 1, Type: raft.LogCommand, Data: data}); err != nil {
			t.Fatal(log.name, err)
		}
		if h := stateHash(t, f); !bytes.Equal(h[:8], log.hashes[i]) {
			_, commands, _ := table.DecodeEntry(data)
			t.Errorf("%s: entry %d of %d, with commands %s, gives another state than in the released version", log.name, i+1, len(log.entries), names(commands))
			return
		}
	}
}

func names(commands [][]byte) string {
	var all []string
	for _, c := range commands {
		d, err := decodeCommand(c)
		all = append(all, fmt.Sprintf("%T", d.body))
		if err != nil {
			all = append(all, err.Error())
		}
	}
	return strings.Join(all, ", ")
}

// known is what a released version knew.
type known struct {
	level  Level
	types  map[commandType]bool
	fields map[string]bool // of commands, by their path
}

// knownIn returns what the logs of a released version show.
func knownIn(t *testing.T, logs []releasedLog) known {
	t.Helper()
	k := known{types: map[commandType]bool{}, fields: map[string]bool{}}
	for _, log := range logs {
		for _, data := range log.entries {
			_, commands, err := table.DecodeEntry(data)
			if err != nil {
				t.Fatal(log.name, err)
			}
			for _, b := range commands {
				d, err := decodeCommand(b)
				if err != nil {
					t.Fatal(log.name, err)
				}
				if raise, ok := d.body.(RaiseLevel); ok {
					k.level = max(k.level, raise.Level)
				}
				k.types[d.spec.typ] = true
				k.addFields(string(d.spec.name), reflect.ValueOf(d.body))
			}
		}
	}
	return k
}

// addFields adds the fields that are set in a command.
func (k known) addFields(path string, v reflect.Value) {
	switch {
	case v.IsZero() || v.Type() == reflect.TypeFor[storage.CID]():
	case v.Kind() == reflect.Pointer:
		k.addFields(path, v.Elem())
	case v.Kind() == reflect.Slice && v.Type().Elem().Kind() == reflect.Struct:
		for i := range v.Len() {
			k.addFields(path+"[0]", v.Index(i)) // as laterFields names them
		}
	case v.Kind() == reflect.Struct:
		for i := range v.NumField() {
			if f := v.Field(i); !f.IsZero() {
				name := path + "." + v.Type().Field(i).Name
				k.fields[name] = true
				k.addFields(name, f)
			}
		}
	}
}

// missedFields are later fields that the first released version knew, and that its logs lack.
var missedFields = []string{
	"SetSettings.Patch.Paste69", "SetSettings.Patch.JSONBin", "SetSettings.Patch.PasteWizard", "CreateAccount.Numbered", "UpdateAccount.Admin",
	"NewEpoch.Former",
}

// TestNewCommandsHaveLevels fails if somebody adds a command, or a field to one, without a level above those
// that released versions know. It also fails if the logs of a release lack a command or a later field that
// the release knew.
func TestNewCommandsHaveLevels(t *testing.T) {
	t.Parallel()
	for release, logs := range releasedLogs(t) {
		k := knownIn(t, logs)
		check := func(what string, needs Level, had bool) {
			if had != (needs <= k.level) {
				t.Errorf("%s needs level %d. Version %s knows levels up to %d, and its logs have it: %t", what, needs, release, k.level, had)
			}
		}
		for typ, s := range specs {
			if s != nil && (s != commandSpec(RaiseLevel{}) || k.level > LevelReleased) { // the first release had no levels
				check(fmt.Sprintf("command type %d", typ), s.level, k.types[s.typ])
			}
		}
		for path, c := range laterFields {
			check(path, RequiredLevel(c), k.fields[path] || slices.Contains(missedFields, path))
		}
		for _, c := range allGoldenCommands() {
			if k.types[commandSpec(c).typ] && RequiredLevel(c) > k.level {
				t.Errorf("%T needs level %d, and version %s has it", c, RequiredLevel(c), release)
			}
		}
	}
}

// TestCommandsInAnyOrder applies each command with all its fields, below the newest level and at it, in
// several orders. None may halt a node or damage the state. Through this test, the logs of a release have
// all fields.
func TestCommandsInAnyOrder(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.must(PutNode{Node: testNode("n1", 1)})
	w.must(SetRing{Ring: testRing(1, 1, "n1")})
	commands := allGoldenCommands()
	for _, path := range slices.Sorted(maps.Keys(laterFields)) {
		commands = append(commands, laterFields[path])
	}
	rng := rand.New(rand.NewPCG(1, 2))
	for round := range 3 {
		if round == 1 {
			w.must(w.raise(LevelNewest))
		}
		for _, c := range commands {
			if _, raise := c.(RaiseLevel); !raise { // to a level that no version knows
				w.do(Header{}, c)
			}
		}
		rng.Shuffle(len(commands), func(i, j int) { commands[i], commands[j] = commands[j], commands[i] })
	}
	if len(w.log) > keptMax {
		t.Errorf("the log has %d entries, so the fixtures of the next release would lack it: raise keptMax", len(w.log))
	}
	if err := w.f.Check(t.Context(), func(problem string) { t.Error(problem) }); err != nil {
		t.Fatal(err)
	}
}
