package health

import (
	"strings"
	"testing"

	"ringbin/cluster/peer"
	"ringbin/storage"
)

// TestSmallEmptyDisk checks the report for a volume that is empty, and still below twice the minimum free space.
func TestSmallEmptyDisk(t *testing.T) {
	t.Parallel()
	reasons := []Reason{{Code: CodeDiskSoon}}
	NameVolumes(reasons, map[storage.NodeID]peer.Status{"a": {Name: "a", FreeBytes: 3800 << 20, TotalBytes: 3900 << 20, FloorBytes: 2 << 30}})

	f := Diagnose(reasons)[0]
	if !strings.Contains(f.Text, "a has 3.7 GiB free, and its minimum is 2.0 GiB") {
		t.Errorf("the text lacks the figures: %s", f.Text)
	}
	if strings.Contains(f.Meaning, "full") || !strings.Contains(f.Do, "limits undo") {
		t.Errorf("the advice is %+v", f.Advice)
	}
}
