package node

import (
	"strings"
	"testing"

	"ringbin/node/datadir"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// TestSnapshotAwaitsFounding checks that no backup lacks the first settings or the cluster's id, and that it needs no ring.
func TestSnapshotAwaitsFounding(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name         string
		settings, id bool
	}{
		{name: "no settings", id: true},
		{name: "no id", settings: true},
		{name: "no ring", settings: true, id: true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			p := newTestParts(t)
			p.elect(t)
			if tc.settings {
				member := p.membership.ownMemberRecord()
				member.Capacity = 0
				mustSucceed(t, p.state.RunCommand(t.Context(), meta.PutNode{Node: member}))
			}
			p.loop.runTasksOnce(t.Context(), p.group)
			if ring, _ := p.fsm.Ring(); ring != nil || p.fsm.HasAllSettings() != tc.settings {
				t.Fatalf("ring %v, settings stored %t", ring, p.fsm.HasAllSettings())
			}
			if !tc.id {
				mustSucceed(t, p.dir.UpdateIdentity(func(id *datadir.Identity) { id.Cluster = "" }))
			}

			s := &Service{n: &Node{localView: p.localView, fsm: p.fsm, reads: p.reads}, snapshots: &backupSnapshots{stopped: true}}
			snapshot, err := s.Snapshot(t.Context(), backupCaller)
			if err == nil {
				snapshot.Close()
			}
			if tc.settings && tc.id {
				mustSucceed(t, err)
			} else if storage.KindOf(err) != storage.KindUnavailable || !strings.Contains(err.Error(), "still being founded") {
				t.Errorf("got %v, want a temporary error that names the founding", err)
			}
		})
	}
}
