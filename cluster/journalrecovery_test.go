package cluster

import (
	"bytes"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"ringbin/storage"
)

// writeKilledLog leaves the entries 3 to 8 in the journal, as a killed process does.
func writeKilledLog(t *testing.T, kind LogKind) LogOptions {
	t.Helper()
	o := LogOptions{Dir: t.TempDir(), Kind: kind, Logger: slog.New(slog.DiscardHandler)}
	writeLog(t, o, position{2, 1}, []run{{1, 2, 1}})
	l, err := OpenLog(o)
	mustSucceed(t, err)
	mustSucceed(t, l.journal.start(journalBytes))
	for i := uint64(3); i <= 8; i++ {
		mustSucceed(t, l.entries.StoreLog(&raft.Log{Index: i, Term: 1, Data: fmt.Append(nil, i)}))
	}
	mustSucceed(t, l.Close())
	return o
}

// TestToolsReadTheJournal runs fsck, a recovery and a start on both kinds of log.
func TestToolsReadTheJournal(t *testing.T) {
	t.Parallel()
	for _, kind := range []LogKind{LogBolt, LogPebble} {
		o := writeKilledLog(t, kind)
		if sum := CheckLog(o.Dir, nil, func(problem string) { t.Error(problem) }); sum.Last != 8 {
			t.Errorf("%s: fsck finds %+v", kind, sum)
		}
		if applied, err := replayAll(o); err != nil || !slices.Equal(applied, []string{"3", "4", "5", "6", "7", "8"}) {
			t.Errorf("%s: a recovery applies %q: %v", kind, applied, err)
		}

		offline, err := OpenOfflineLog(o.Dir, o.Logger)
		mustSucceed(t, err)
		_, err = offline.ForceSingleVoter("a", []byte("10"))
		mustSucceed(t, err, offline.Close())

		l, err := OpenLog(o)
		mustSucceed(t, err)
		if last, err := l.db.LastIndex(); last != 10 || err != nil {
			t.Errorf("%s: after a start, the database ends at %d: %v", kind, last, err)
		}
		mustSucceed(t, l.Close())
	}
}

// TestToolsAndADamagedJournal checks that each names the file and leaves it as it is, until a recovery keeps what is intact.
func TestToolsAndADamagedJournal(t *testing.T) {
	t.Parallel()
	o := writeKilledLog(t, LogBolt)
	path := filepath.Join(o.Dir, journalFile)
	image, err := os.ReadFile(path)
	mustSucceed(t, err)
	image[5*blockBytes+sectorHeadBytes] ^= 1
	mustSucceed(t, os.WriteFile(path, image, 0o600))

	var problems []string
	CheckLog(o.Dir, nil, func(problem string) { problems = append(problems, problem) })
	if len(problems) != 1 || !strings.Contains(problems[0], path) {
		t.Errorf("fsck reports %q", problems)
	}
	_, startErr := OpenLog(o)
	_, readErr := OpenOfflineLogIn(vfs.Default, o.Dir, o.Logger)
	for _, err := range []error{startErr, readErr} {
		if storage.KindOf(err) != storage.KindCorrupt || !strings.Contains(err.Error(), path) {
			t.Errorf("opening returns %v", err)
		}
	}
	if applied, err := replayAll(o); err != nil || !slices.Equal(applied, []string{"3", "4", "5", "6", "7"}) {
		t.Errorf("a dry run applies %q: %v", applied, err)
	}
	if after, err := os.ReadFile(path); err != nil || !bytes.Equal(after, image) {
		t.Errorf("the file has changed: %v", err)
	}

	offline, err := OpenOfflineLog(o.Dir, o.Logger)
	mustSucceed(t, err)
	damage := offline.JournalDamage()
	index, err := offline.ForceSingleVoter("a", []byte("9"))
	mustSucceed(t, err, offline.Close())
	sum := CheckLog(o.Dir, nil, func(problem string) { t.Error(problem) })
	if index != 9 || sum.Last != 9 || damage != "the sector at byte 20480 fails its checksum" {
		t.Errorf("the recovery ends at %d and the log at %d, after the damage %q", index, sum.Last, damage)
	}
	if kept, err := os.ReadFile(path + ".damaged-9"); err != nil || !bytes.Equal(kept, image) {
		t.Errorf("the damaged file is not kept: %v", err)
	}
}

// TestRecoveryAppliesTheEntriesBehindTheDamage damages entry 5. Later ones count only if the FSM has applied that one.
func TestRecoveryAppliesTheEntriesBehindTheDamage(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		fsmIndex, last uint64
		want           []string
	}{
		{fsmIndex: 3, last: 4, want: []string{"4"}},
		{fsmIndex: 4, last: 4},
		{fsmIndex: 5, last: 8, want: []string{"6", "7", "8"}},
		{fsmIndex: 7, last: 8, want: []string{"8"}},
	} {
		o := writeKilledLog(t, LogBolt)
		path := filepath.Join(o.Dir, journalFile)
		image, err := os.ReadFile(path)
		mustSucceed(t, err)
		image[2*blockBytes+sectorHeadBytes] ^= 1
		mustSucceed(t, os.WriteFile(path, image, 0o600))

		offline, err := OpenOfflineLog(o.Dir, o.Logger)
		mustSucceed(t, err)
		fsm := newListFSM()
		fsm.index = tt.fsmIndex
		end, err := offline.Replay(fsm, tt.fsmIndex)
		mustSucceed(t, err)
		if applied, _, _ := fsm.state(); end.Index != tt.last || !slices.Equal(applied, tt.want) {
			t.Errorf("from %d, the recovery applies %q and ends at %d", tt.fsmIndex, applied, end.Index)
		}

		_, err = offline.ForceSingleVoter("a", []byte("epoch"))
		mustSucceed(t, err, offline.Close())
		l, err := OpenLog(o)
		mustSucceed(t, err)
		stored := contentOf(t, l.disk)
		for i, want := range append(tt.want, "", "epoch") {
			if got := stored[tt.fsmIndex+1+uint64(i)]; want != "" && got != want {
				t.Errorf("from %d, the log has %q instead of %q", tt.fsmIndex, got, want)
			}
		}
		mustSucceed(t, l.Close())
	}
}
