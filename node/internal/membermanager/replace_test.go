package membermanager

import (
	"testing"
	"time"

	"ringbin/cluster/peer"
	"ringbin/node/internal/partstest"
	"ringbin/node/internal/statetest"
	"ringbin/node/internal/viewtest"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

func TestMayBeRemoved(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		member replacedMember
		want   bool
	}{
		"down for long enough":    {replacedMember{downtime: replaceAfter}, true},
		"not quite":               {replacedMember{downtime: replaceAfter - 1}, false},
		"it gossips":              {replacedMember{downtime: replaceAfter, gossips: true}, false},
		"a generated name":        {replacedMember{downtime: replaceAfter, hasDefaultName: true}, false},
		"a shared name":           {replacedMember{downtime: replaceAfter, sharesName: true}, false},
		"ordered":                 {replacedMember{ordered: true, hasDefaultName: true, sharesName: true}, true},
		"ordered, but it gossips": {replacedMember{ordered: true, gossips: true}, false},
	} {
		if got := c.member.mayBeRemoved(); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

// recordDowntime makes the leader believe that the member "old" has been down for a time.
func recordDowntime(p *partstest.Parts, downtime time.Duration) {
	never := func(storage.NodeID) bool { return false }
	began := time.Now()
	for passed := time.Duration(0); passed <= downtime; passed += time.Second {
		p.Monitor.Unreachable().RecordCheck(began.Add(passed), p.Raft.Term(), []storage.NodeID{"old"}, never, never, never)
	}
}

func TestWhenAReplacedMemberIsRemoved(t *testing.T) {
	t.Parallel()
	successor := fakePeers{"new": {}}

	for name, c := range map[string]struct {
		peers                    fakePeers
		early                    time.Duration
		order                    string
		generated, twin, joining bool
		want                     bool
	}{
		"dead":                           {peers: successor, want: true},
		"it responds":                    {peers: fakePeers{"new": {}, "old": {}}},
		"not down for long enough":       {peers: successor, early: time.Second},
		"ordered":                        {peers: successor, early: replaceAfter, order: "old", want: true},
		"another one was ordered":        {peers: successor, early: replaceAfter, order: "first"},
		"a generated name":               {peers: successor, generated: true},
		"a shared name":                  {peers: successor, twin: true},
		"the successor is down":          {peers: nil},
		"the successor is still joining": {peers: successor, joining: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			mm, p := newLeader(t)
			mm.peers = c.peers
			old := meta.Node{ID: "old", Name: "box-1", RPC: "127.0.0.1:2"}
			if c.generated {
				old.RPC = "127.0.0.1:1"
			}
			viewtest.PutMember(t, p.State, old)
			viewtest.PutMember(t, p.State, meta.Node{ID: "new", Name: old.Name})
			if c.twin {
				viewtest.PutMember(t, p.State, meta.Node{ID: "twin", Name: old.Name})
			}
			if !c.joining {
				viewtest.Must(t, p.Raft.AddNonvoter(t.Context(), "new"))
			}

			statetest.MustRun(t, p.State, meta.SetSettings{Patch: meta.SettingsPatch{VoterTarget: new(1)}})
			statetest.MustRun(t, p.State, meta.ReplaceNode{Old: "old", New: "new"})
			mm.recordReplaceRequest(peer.JoinRequest{ID: "new", Replace: c.order})
			recordDowntime(p, replaceAfter-c.early)

			viewtest.Must(t, mm.RemoveReplacedMembers(t.Context(), p.Raft))
			if got := p.View.WasRemoved("old"); got != c.want {
				t.Errorf("got %v, want %v", got, c.want)
			}
		})
	}
}

func TestWhenANameIsTakenOver(t *testing.T) {
	t.Parallel()
	old := meta.Node{ID: "old", Name: "box", RPC: "127.0.0.1:1"}

	for name, c := range map[string]struct {
		same  []meta.Node
		peers fakePeers
		early time.Duration
		want  string
	}{
		"dead":              {same: []meta.Node{old}},
		"it responds":       {same: []meta.Node{old}, peers: fakePeers{"old": {}}, want: errcode.NameTaken},
		"two have the name": {same: []meta.Node{old, {ID: "twin"}}, want: errcode.NameTaken},
		"a generated name":  {same: []meta.Node{{ID: "old", Name: "box-1", RPC: old.RPC}}, want: errcode.NameTaken},
		"too early":         {same: []meta.Node{old}, early: time.Second, want: errcode.NameWaits},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			mm, p := newLeader(t)
			mm.peers = c.peers
			recordDowntime(p, replaceAfter-c.early)
			if got := storage.CodeOf(mm.checkNameTakeover(t.Context(), c.same)); got != c.want {
				t.Errorf("got %v, want %v", got, c.want)
			}
		})
	}
}
