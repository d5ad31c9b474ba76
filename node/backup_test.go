package node

import (
	"strings"
	"testing"

	"ringbin/node/datadir"
	"ringbin/node/internal/viewtest"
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
			p.Elect(t)
			if tc.settings {
				member := p.Membership.OwnMemberRecord()
				member.Capacity = 0
				viewtest.Must(t, p.State.RunCommand(t.Context(), meta.PutNode{Node: member}))
			}
			p.loop.runTasksOnce(t.Context(), p.Raft)
			if ring, _ := p.View.FSM.Ring(); ring != nil || p.View.FSM.HasAllSettings() != tc.settings {
				t.Fatalf("ring %v, settings stored %t", ring, p.View.FSM.HasAllSettings())
			}
			if !tc.id {
				viewtest.Must(t, p.View.Dir.UpdateIdentity(func(id *datadir.Identity) { id.Cluster = "" }))
			}

			s := &Service{n: &Node{view: p.View, fsm: p.View.FSM, reads: p.Reads}, snapshots: &backupSnapshots{stopped: true}}
			snapshot, err := s.Snapshot(t.Context(), backupCaller)
			if err == nil {
				snapshot.Close()
			}
			if tc.settings && tc.id {
				viewtest.Must(t, err)
			} else if storage.KindOf(err) != storage.KindUnavailable || !strings.Contains(err.Error(), "still being founded") {
				t.Errorf("got %v, want a temporary error that names the founding", err)
			}
		})
	}
}
