package statetest

import (
	"errors"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/cluster"
	"ringbin/storage"
	"ringbin/storage/clock"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
	"ringbin/storage/table"
)

// LevelNewer is a level that only a future version knows.
const LevelNewer = meta.LevelNewest + 5

// NewMetaAtLevel makes metadata whose cluster was raised to a level.
func NewMetaAtLevel(t *testing.T, dir string, level meta.Level) *meta.FSM {
	t.Helper()
	fsm, err := meta.Open(dir, meta.Options{FS: vfs.Default, Level: &level})
	if err != nil {
		t.Fatal(err)
	}
	self := meta.Node{ID: "n1", Name: "n1", Incarnation: 1, Capacity: 1, Version: "7.0"}
	known := self
	known.Level = level
	for i, c := range []meta.Command{
		meta.PutNode{Node: self}, meta.RaiseLevel{Level: level, Members: []storage.NodeID{self.ID}}, meta.PutNode{Node: known},
	} {
		command, err := meta.EncodeCommand(meta.Header{ID: meta.RequestID{byte(i + 1)}}, c)
		if err == nil {
			err = cluster.ApplyOffline(fsm, uint64(i)+1, 1, table.EncodeEntry(clock.Stamp{Running: 1_700_000_000_000}, [][]byte{command}))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if fsm.Level() != level {
		t.Fatalf("the state is at level %d", fsm.Level())
	}
	return fsm
}

// AssertNeedsNewerVersion fails the test unless an error names the version that is needed.
func AssertNeedsNewerVersion(t *testing.T, what string, err error) {
	t.Helper()
	if e, _ := errors.AsType[*storage.Error](err); e == nil || e.Code != errcode.NewerLevel || !strings.Contains(e.Text, "use ringbin 7.0") {
		t.Errorf("%s: %v", what, err)
	}
}
