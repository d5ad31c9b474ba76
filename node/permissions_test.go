package node

import (
	"context"
	"net"
	"reflect"
	"testing"

	"ringbin/cluster"
	"ringbin/cluster/peer"
	"ringbin/node/internal/statetest"
	"ringbin/node/internal/viewtest"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// callWith calls a function and returns its error. Each parameter gets the value that fits its type, or the zero value.
func callWith(function any, values ...any) error {
	f := reflect.ValueOf(function)
	args := make([]reflect.Value, f.Type().NumIn())
	for i := range args {
		args[i] = reflect.Zero(f.Type().In(i))
		for _, v := range values {
			if reflect.TypeOf(v).AssignableTo(f.Type().In(i)) {
				args[i] = reflect.ValueOf(v)
			}
		}
	}

	results := f.Call(args)
	err, _ := reflect.TypeAssert[error](results[len(results)-1])
	return err
}

func TestWhoMayOperateTheCluster(t *testing.T) {
	t.Parallel()
	s := openReady(t).service.Operations
	forBackups := map[string]any{
		"RecordBackup":     s.RecordBackup,
		"ReadFeed":         s.ReadFeed,
		"ReadBundle":       s.ReadBundle,
		"ReportProgress":   s.ReportProgress,
		"CompleteHandover": s.CompleteHandover,
	}
	forOperator := map[string]any{
		"Events":               s.Events,
		"IsDigestPaused":       s.IsDigestPaused,
		"ProbeDrives":          s.ProbeDrives,
		"ReclaimDrive":         s.ReclaimDrive,
		"RemoveDrive":          s.RemoveDrive,
		"RemoveFollower":       s.RemoveFollower,
		"BeginHandover":        s.BeginHandover,
		"CancelHandover":       s.CancelHandover,
		"Init":                 s.Init,
		"LocateContent":        s.LocateContent,
		"LocateObject":         s.LocateObject,
		"LostContent":          s.LostContent,
		"ScheduleRepair":       s.ScheduleRepair,
		"MemberID":             s.MemberID,
		"Leave":                s.Leave,
		"AbortLeave":           s.AbortLeave,
		"HoldRebalancing":      s.HoldRebalancing,
		"ForceRebalance":       s.ForceRebalance,
		"SetSettings":          s.SetSettings,
		"PlanSettings":         s.PlanSettings,
		"ResetSettings":        s.ResetSettings,
		"ClusterStatus":        s.ClusterStatus,
		"MeasureClusterStatus": s.MeasureClusterStatus,
		"RemoveNode":           s.RemoveNode,
		"ForceRemoveNode":      s.ForceRemoveNode,
		"SetWebhook":           s.SetWebhook,
		"Webhooks":             s.Webhooks,
		"RemoveWebhook":        s.RemoveWebhook,
		"ResumeEvents":         s.ResumeEvents,
	}
	expect := func(operations map[string]any, c accounts.Caller, allowed bool) {
		t.Helper()
		for name, operation := range operations {
			err := callWith(operation, t.Context(), c, 1)
			if refused := storage.CodeOf(err) == "auth_invalid"; refused == allowed {
				t.Errorf("%s as %+v: %v", name, c, err)
			}
		}
	}

	expect(map[string]any{"Snapshot": s.Snapshot, "StoredBlob": s.StoredBlob}, accounts.Caller{}, false)
	expect(forBackups, accounts.Caller{}, false)
	expect(forBackups, backupCaller, true)
	expect(forOperator, accounts.Caller{}, false)
	expect(forOperator, backupCaller, false)
	expect(forOperator, accounts.Caller{Operator: true}, true)
}

// clientAs returns a client that calls n with the certificate of another node.
func clientAs(t *testing.T, n *Node, id storage.NodeID) *peer.Client {
	t.Helper()
	identity, err := n.trust.IssueIdentity(id)
	viewtest.Must(t, err)
	dial := func(ctx context.Context, to storage.NodeID) (net.Conn, error) {
		raw, err := n.cfg.Network.DialContext(ctx, "tcp", n.Addresses().RPC)
		if err != nil {
			return nil, err
		}
		return identity.HandshakeAsClient(ctx, raw, to, cluster.ALPNPeer)
	}

	client := peer.NewClient(peer.ClientOptions{Dial: dial, Logger: n.logger})
	t.Cleanup(client.CloseIdle)
	return client
}

func TestWhichPeersAreMembers(t *testing.T) {
	t.Parallel()
	n := openReady(t)
	raft, _ := n.view.Raft()
	viewtest.Must(t, raft.AddNonvoter(t.Context(), "server"))
	viewtest.PutMember(t, n.state, meta.Node{ID: "listed"})
	viewtest.PutMember(t, n.state, meta.Node{ID: "removed"})
	statetest.MustRun(t, n.state, meta.RemoveNode{ID: "removed"})

	for id, want := range map[storage.NodeID]string{"listed": "", "server": "", "removed": "not_a_member"} {
		_, err := clientAs(t, n, id).AnnounceWithdrawal(t.Context(), n.ID(), 1)
		if storage.CodeOf(err) != want || (err == nil) != (want == "") {
			t.Errorf("%s: %v, want %q", id, err, want)
		}
	}

	for _, id := range []storage.NodeID{"removed", "another"} {
		q := peer.JoinRequest{ID: id, Incarnation: 1, Level: uint64(meta.LevelNewest)}
		if _, err := clientAs(t, n, "removed").ForwardJoin(t.Context(), n.ID(), q); storage.KindOf(err) != storage.KindForbidden {
			t.Errorf("a removed node joins as %q: %v", id, err)
		}
	}

	s := rpcServer{n}
	for name, call := range map[string]any{
		"BinTurn":          s.BinTurn,
		"BlobUses":         s.BlobUses,
		"CheckDrives":      s.CheckDrives,
		"ProbeDrives":      s.ProbeDrives,
		"ReclaimDrive":     s.ReclaimDrive,
		"RemoveDrive":      s.RemoveDrive,
		"ScheduleRepair":   s.ScheduleRepair,
		"Propose":          s.Propose,
		"Remove":           s.Remove,
		"RequestLogs":      s.RequestLogs,
		"RequestRateGrant": s.RequestRateGrant,
		"RecordWithdrawal": s.RecordWithdrawal,
	} {
		if err := callWith(call, t.Context()); storage.KindOf(err) != storage.KindUnauthenticated {
			t.Errorf("%s without a caller: %v", name, err)
		}
	}
}
