package health

import (
	"strings"
	"testing"
	"time"

	"ringbin/cluster/peer"
	"ringbin/storage"
)

// TestLags checks a member every 5 s for ten minutes, while the log grows by 100 entries a second.
func TestLags(t *testing.T) {
	t.Parallel()
	const start = 1e6
	snapshot := func(received, loaded uint64) peer.Status {
		return peer.Status{Snapshot: peer.SnapshotStatus{Size: 1000, Received: int64(received), Loaded: int64(loaded)}}
	}
	for name, c := range map[string]struct {
		at   func(second uint64) peer.Status
		want string
	}{
		"a second behind":     {func(s uint64) peer.Status { return peer.Status{Applied: start + 100*s - 100} }, ""},
		"has caught up":       {func(s uint64) peer.Status { return peer.Status{Applied: min(start+100*s-100, 2000*s)} }, ""},
		"replays":             {func(s uint64) peer.Status { return peer.Status{Applied: 101 * s} }, CodeMemberBehind + " b is at entry 60600 of 1060000"},
		"slower than the log": {func(s uint64) peer.Status { return peer.Status{Applied: start + 50*s} }, CodeMemberStalled + " b is at entry"},
		"receives":            {func(s uint64) peer.Status { return snapshot(s, 0) }, CodeMemberBehind + " b has received 60%"},
		"loads":               {func(s uint64) peer.Status { return snapshot(1000, s) }, CodeMemberBehind + " b has loaded 60%"},
		"keeps starting over": {func(s uint64) peer.Status { return snapshot(s%100, 0) }, CodeMemberStalled + " b has received"},
	} {
		var lags Lags
		got := ""
		for second := uint64(0); second <= 600; second += 5 {
			got = ""
			for _, r := range lags.Reasons(map[storage.NodeID]peer.Status{"a": {Applied: start + 100*second}, "b": c.at(second)}, time.Unix(int64(second), 0)) {
				_, members, _ := strings.Cut(r.Text, ":")
				got += r.Code + members
			}
		}
		if !strings.HasPrefix(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}
