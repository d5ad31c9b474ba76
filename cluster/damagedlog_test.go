package cluster

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/hashicorp/raft"

	"ringbin/storage"
	"ringbin/testcluster/testenv"
)

// variedEntries fill branch, leaf and overflow pages.
func variedEntries() []*raft.Log {
	entries := []*raft.Log{{Index: 1, Term: 1, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(configurationOf("a"))}}
	for i := uint64(2); i <= 40; i++ {
		size := 200
		if i%16 == 0 {
			size = 9000
		}
		entries = append(entries, &raft.Log{Index: i, Term: 1 + i/10, Data: fmt.Appendf(nil, "%0*d", size, i)})
	}
	return entries
}

// writeEntries makes a commit for each of the last entries, which leaves free pages.
func writeEntries(t *testing.T, o LogOptions, entries []*raft.Log) {
	t.Helper()
	l, err := OpenLog(o)
	mustSucceed(t, err)
	mustSucceed(t, l.stable.SetUint64(keyCurrentTerm, 9), l.disk.StoreLogs(entries[:len(entries)-3]))
	for _, e := range entries[len(entries)-3:] {
		mustSucceed(t, l.disk.StoreLog(e))
	}
	mustSucceed(t, l.Close())
}

// pageDamages returns copies of a bbolt file with one bad page.
func pageDamages(file []byte, page int, random *rand.Rand, bits int) map[string][]byte {
	changed := func(change func(page []byte)) []byte {
		b := bytes.Clone(file)
		change(b[page*boltPageBytes:][:boltPageBytes])
		return b
	}
	all := map[string][]byte{
		"zeros": changed(func(p []byte) { clear(p) }),
		"noise": changed(func(p []byte) { _, _ = rand.NewChaCha8([32]byte{byte(random.Uint32())}).Read(p) }),
		"cut":   file[:page*boltPageBytes],
	}
	for range bits {
		at, bit := random.IntN(1<<(4+random.IntN(9))), random.IntN(8) // the structure is at the start
		all[fmt.Sprintf("bit %d of byte %d", bit, at)] = changed(func(p []byte) { p[at] ^= 1 << bit })
	}
	return all
}

// TestEachBadPage damages each page of a bbolt log in several ways. Either fsck and the start both name the file, or
// the log is unchanged. RINGBIN_DAMAGE_TRIALS adds ten flipped bits for each page and trial.
func TestEachBadPage(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	o := LogOptions{Dir: t.TempDir(), Logger: slog.New(slog.DiscardHandler)}
	entries, path := variedEntries(), filepath.Join(o.Dir, raftFile)
	writeEntries(t, o, entries)
	o.IsMember = true
	file, err := os.ReadFile(path)
	mustSucceed(t, err)

	trials, _ := strconv.Atoi(os.Getenv("RINGBIN_DAMAGE_TRIALS"))
	random, noticed, harmless := testenv.Rand(t), 0, 0
	for page := range len(bytes.TrimRight(file, "\x00"))/boltPageBytes + 1 {
		for how, damaged := range pageDamages(file, page, random, 5+10*trials) {
			mustSucceed(t, os.WriteFile(path, damaged, 0o600))
			if err := checkBadPage(o, entries, page); errors.Is(err, errNoticed) {
				noticed++
			} else if err != nil {
				t.Errorf("page %d, %s: %v", page, how, err)
			} else {
				harmless++
			}
		}
	}
	if t.Logf("%d noticed, %d harmless", noticed, harmless); noticed == 0 || harmless == 0 {
		t.Error("both used and free pages must be damaged")
	}
}

var errNoticed = errors.New("noticed")

func checkBadPage(o LogOptions, entries []*raft.Log, page int) error {
	path, last := filepath.Join(o.Dir, raftFile), entries[len(entries)-1].Index
	var problems []string
	sum := CheckLog(o.Dir, nil, func(problem string) { problems = append(problems, problem) })
	if err := checkSalvage(o, entries); err != nil {
		return err
	}

	l, err := OpenLog(o)
	if err != nil {
		if !IsDamage(err) || !strings.Contains(err.Error(), path) || !sum.Damaged || !strings.Contains(problems[0], path) {
			return fmt.Errorf("the start: %w; fsck: %q", err, problems)
		}
		return errNoticed
	}
	defer func() { _ = l.Close() }()
	if page >= boltMetaPages && l.requireEntriesThrough(last) != nil { // a flipped bit has led to an earlier version of the last page
		return errNoticed
	}

	for _, want := range entries {
		var e raft.Log
		if err := l.disk.GetLog(want.Index, &e); err != nil || !isSameEntry(&e, want) {
			return fmt.Errorf("entry %d has changed unnoticed: %v; fsck: %q", want.Index, fmt.Sprint(err), problems)
		}
	}
	if term, _ := l.stable.GetUint64(keyCurrentTerm); term != 9 || len(problems) > 0 {
		return fmt.Errorf("the node starts in term %d; fsck: %q", term, problems)
	}
	return l.disk.StoreLog(&raft.Log{Index: last + 1, Term: 9})
}

func isSameEntry(a, b *raft.Log) bool {
	return a.Index == b.Index && a.Term == b.Term && a.Type == b.Type && bytes.Equal(a.Data, b.Data)
}

// checkSalvage checks that a recovery finds only entries that were written.
func checkSalvage(o LogOptions, entries []*raft.Log) error {
	l, err := OpenDamagedLog(o)
	if err != nil {
		return err
	}
	for index, e := range l.intact {
		if index == 0 || index > uint64(len(entries)) || !isSameEntry(e, entries[index-1]) {
			return fmt.Errorf("a recovery finds a wrong entry %d", index)
		}
	}
	return nil
}

// TestPageGoesBadWhileRunning cuts the file that bbolt has mapped.
func TestPageGoesBadWhileRunning(t *testing.T) {
	t.Parallel()
	var fatal error
	o := LogOptions{Dir: t.TempDir(), Logger: slog.New(slog.DiscardHandler), OnFatal: func(err error) { fatal = err }}
	writeEntries(t, o, variedEntries())
	l, err := OpenLog(o)
	mustSucceed(t, err)
	mustSucceed(t, os.Truncate(filepath.Join(o.Dir, raftFile), boltMetaPages*boltPageBytes))

	for _, err := range []error{l.disk.GetLog(5, new(raft.Log)), l.disk.StoreLog(&raft.Log{Index: 41}), fatal} {
		if !IsDamage(err) {
			t.Errorf("got %v", err)
		}
	}
	mustSucceed(t, l.Close())
}

// recoverDamaged recovers with an FSM that has applied an index of term 1, and returns what it applies.
func recoverDamaged(o LogOptions, fsmIndex uint64) (applied []string, _ error) {
	l, err := OpenDamagedLog(o)
	if err != nil {
		return nil, err
	}
	fsm := newListFSM()
	fsm.index = fsmIndex
	if _, err := l.Replay(fsm, fsmIndex, min(fsmIndex, 1)); err != nil {
		return nil, err
	}
	applied, _, _ = fsm.state()
	_, err = l.ForceSingleVoter("a", []byte("epoch"))
	return applied, err
}

// TestRecoveryWithoutTheDatabase finds the entries 3 to 8 in the journal, and the first two in a snapshot.
func TestRecoveryWithoutTheDatabase(t *testing.T) {
	t.Parallel()
	for fsmIndex, want := range map[uint64][]string{0: {"3", "4", "5", "6", "7", "8"}, 6: {"7", "8"}, 8: nil} {
		o := writeKilledLog(t, LogBolt)
		path := filepath.Join(o.Dir, raftFile)
		mustSucceed(t, os.WriteFile(path, []byte("damaged"), 0o600))

		applied, err := recoverDamaged(o, fsmIndex)
		if err != nil || !slices.Equal(applied, want) {
			t.Errorf("from %d, the recovery applies %q: %v", fsmIndex, applied, err)
		}
		if sum := CheckLog(o.Dir, nil, func(problem string) { t.Error(problem) }); sum.Last != 10 {
			t.Errorf("from %d, the new log is %+v", fsmIndex, sum)
		}
		if kept, err := os.ReadFile(path + ".damaged-10"); string(kept) != "damaged" {
			t.Errorf("the damaged file is not kept: %v", err)
		}
	}
}

func TestRecoveryRefusesToReturnBehindASnapshot(t *testing.T) {
	t.Parallel()
	o := LogOptions{Dir: t.TempDir(), Logger: slog.New(slog.DiscardHandler)}
	writeLog(t, o, position{20, 1}, []run{{21, 22, 1}})
	states, err := filepath.Glob(filepath.Join(o.Dir, snapshotsDir, "*", snapshotStateFile))
	mustSucceed(t, err, os.WriteFile(states[0], []byte("damaged"), 0o600))

	if _, err := recoverDamaged(o, 5); storage.KindOf(err) != storage.KindCorrupt {
		t.Errorf("got %v", err)
	}
}

// TestRecoveryOfADamagedLogSurvivesPowerLoss loses power before each write. The node must not start without the
// recovery's entries, and another recovery must find all the old ones.
func TestRecoveryOfADamagedLogSurvivesPowerLoss(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	mem := vfs.NewCrashableMem()
	o := LogOptions{FS: mem, Dir: "/raft", Kind: LogPebble, Logger: slog.New(slog.DiscardHandler)}
	writeLog(t, o, position{2, 1}, []run{{3, 3, 1}, {5, 8, 1}})
	o.IsMember = true

	var clones []*vfs.MemFS
	watched := o
	watched.FS = errorfs.Wrap(mem, errorfs.InjectorFunc(func(op errorfs.Op) error {
		isInReplacement := strings.Contains(op.Path, replacementDir) && op.Kind != errorfs.OpRename
		if op.Kind.ReadOrWrite() == errorfs.OpIsWrite && !isInReplacement { // Pebble writes there concurrently
			clones = append(clones, mem.CrashClone(vfs.CrashCloneCfg{}))
		}
		return nil
	}))
	_, err := recoverDamaged(watched, 5)
	mustSucceed(t, err)

	finished := 0
	for i, clone := range append(clones, mem.CrashClone(vfs.CrashCloneCfg{})) {
		o.FS = clone
		l, err := OpenLog(o)
		if IsDamage(err) {
			_, err = recoverDamaged(o, 5)
			mustSucceed(t, err)
			l, err = OpenLog(o)
		} else {
			finished++
		}
		mustSucceed(t, err)

		stored := contentOf(t, l.disk)
		delete(stored, 9) // the configuration
		if want := map[uint64]string{6: "6", 7: "7", 8: "8", 10: "epoch"}; !maps.Equal(stored, want) {
			t.Errorf("after power loss %d, the log has %v", i, stored)
		}
		mustSucceed(t, l.Close())
	}
	if finished == 0 || finished > len(clones) {
		t.Errorf("%d of %d recoveries were finished", finished, len(clones)+1)
	}
}

// TestEachBitOfASnapshotDescription checks that no flipped bit changes the position or the members with which Raft starts.
func TestEachBitOfASnapshotDescription(t *testing.T) {
	t.Parallel()
	o := LogOptions{FS: vfs.Default, Dir: t.TempDir(), Logger: slog.New(slog.DiscardHandler)}
	const index = 8 // one bit away from 0
	mustSucceed(t, BootstrapFromState(o, []storage.NodeID{"a", "b", "c"}, index, 2, listSnapshot{index: index}))
	all, err := inspectSnapshots(o.FS, o.Dir)
	mustSucceed(t, err, all[0].fault)
	want := all[0].meta
	text, err := os.ReadFile(all[0].descriptionPath())
	mustSucceed(t, err)

	for bit := range 8 * len(text) {
		flipped := bytes.Clone(text)
		flipped[bit/8] ^= 1 << (bit % 8)
		fs, s := vfs.NewMem(), storedSnapshot{path: all[0].path, at: all[0].at}
		mustSucceed(t, fs.MkdirAll(s.path, 0o700))
		f, err := fs.Create(s.descriptionPath(), vfs.WriteCategoryUnspecified)
		mustSucceed(t, err)
		_, err = f.Write(flipped)
		mustSucceed(t, err, f.Close())

		isAccepted := s.readDescription(fs) == nil
		hasMembers := s.meta.ConfigurationIndex > 0 && reflect.DeepEqual(s.meta.Configuration, want.Configuration)
		if isAccepted && (s.meta.Index != want.Index || s.meta.Term != want.Term || !hasMembers) {
			t.Errorf("accepted: %s", flipped)
		}
	}
}
