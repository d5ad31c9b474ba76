package health

import (
	"strings"
	"testing"

	"ringbin/cluster/peer"
	"ringbin/storage"
)

func TestWhoIsShortOfSpace(t *testing.T) {
	t.Parallel()
	withDrive := func(free int64) func(*peer.Status) {
		return func(st *peer.Status) {
			st.Drives = []storage.DriveStatus{{ID: "d", State: storage.DriveOK, FreeBytes: free, TotalBytes: 1000, FloorBytes: 100}}
		}
	}
	for name, tt := range map[string]struct {
		change func(*peer.Status)
		want   bool
	}{
		"twice the minimum":         {func(*peer.Status) {}, false},
		"less":                      {func(st *peer.Status) { st.FreeBytes-- }, true},
		"below the minimum":         {func(st *peer.Status) { st.FreeBytes = 0 }, true},
		"more leftovers than room":  {func(st *peer.Status) { st.Leftovers.Bytes++ }, true},
		"without its ballast":       {func(st *peer.Status) { st.BallastOut = true }, true},
		"its free space is unknown": {func(st *peer.Status) { st.FreeBytes, st.TotalBytes = 0, 0 }, false},
		"a drive with room":         {withDrive(200), false},
		"a nearly full drive":       {withDrive(199), true},
		"a full drive":              {withDrive(0), true},
	} {
		st := peer.Status{FreeBytes: 200, TotalBytes: 1000, FloorBytes: 100, Leftovers: peer.Leftovers{Blobs: 1, Bytes: 100}}
		tt.change(&st)
		if got := IsShortOfSpace(st); got != tt.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}

func TestFullDiskNamesItsLeftovers(t *testing.T) {
	t.Parallel()
	reasons := []Reason{{Code: CodeDisk}}
	NameVolumes(reasons, map[storage.NodeID]peer.Status{
		"a": {Name: "a", TotalBytes: 1000, FloorBytes: 100, Leftovers: peer.Leftovers{Blobs: 1, Bytes: 2048}},
		"b": {Name: "b", TotalBytes: 1000, FloorBytes: 100, FreeBytes: 900, Leftovers: peer.Leftovers{Blobs: 1, Bytes: 1}},
	})
	if want := "its minimum is 100 B; it erases 2.0 KiB of leftovers as soon as all owners confirm their copies"; !strings.HasSuffix(reasons[0].Text, want) {
		t.Errorf("%q does not end with %q", reasons[0].Text, want)
	}
}

func TestFullDiskNamesTheLeftoversThatAWeakRingKeeps(t *testing.T) {
	t.Parallel()
	reasons := []Reason{{Code: CodeDisk}}
	NameVolumes(reasons, map[storage.NodeID]peer.Status{
		"a": {Name: "a", TotalBytes: 1000, FloorBytes: 100, Leftovers: peer.Leftovers{Blobs: 1, Bytes: 2048, WaitMillis: 1, WeakRing: true}},
	})
	if want := "it keeps up to 2.0 KiB of leftovers for their grace period"; !strings.Contains(reasons[0].Text, want) {
		t.Errorf("%q lacks %q", reasons[0].Text, want)
	}
}
