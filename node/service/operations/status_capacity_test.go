package operations

import (
	"testing"

	"ringbin/cluster/peer"
	"ringbin/node/health"
	"ringbin/storage"
)

func TestRoomForContent(t *testing.T) {
	t.Parallel()
	const gib, floor = 1 << 30, 2 << 30
	drive := []storage.DriveStatus{{State: storage.DriveOK, FreeBytes: 1000 * gib, TotalBytes: 2000 * gib}}
	for name, c := range map[string]struct {
		st           peer.Status
		movesMedium  bool
		want         int64
		dataDirFirst bool
	}{
		"no drives":           {st: peer.Status{FreeBytes: 12 * gib}, want: 10 * gib},
		"a few small blobs":   {st: peer.Status{Drives: drive, FreeBytes: 12 * gib, BlobBytes: 1000, SmallBytes: 1000}, want: 1000 * gib},
		"the first photos":    {st: peer.Status{Drives: drive, FreeBytes: 3 * gib, BlobBytes: 80 << 20, SmallBytes: 80 << 20}, want: gib, dataDirFirst: true},
		"no room for uploads": {st: peer.Status{Drives: drive, FreeBytes: floor + 1000}, movesMedium: true, want: 1000, dataDirFirst: true},
		"a full data volume":  {st: peer.Status{Drives: drive, FreeBytes: gib}, dataDirFirst: true},
		"a released ballast":  {st: peer.Status{Drives: drive, FreeBytes: 12 * gib, BallastOut: true}, dataDirFirst: true},
		"a quarter is small":  {st: peer.Status{Drives: drive, FreeBytes: 12 * gib, BlobBytes: 20 * gib, SmallBytes: 5 * gib}, want: 40 * gib, dataDirFirst: true},
		"mostly large blobs":  {st: peer.Status{Drives: drive, FreeBytes: 12 * gib, BlobBytes: 1000 * gib, SmallBytes: 5 * gib}, want: 1000 * gib},
		"photos that stay":    {st: peer.Status{Drives: drive, FreeBytes: 12 * gib, BlobBytes: 5 * gib, SmallBytes: 5 * gib, MediumBytes: 5 * gib}, want: 10 * gib, dataDirFirst: true},
		"photos that move on": {st: peer.Status{Drives: drive, FreeBytes: 12 * gib, BlobBytes: 5 * gib, SmallBytes: 5 * gib, MediumBytes: 5 * gib}, movesMedium: true, want: 995 * gib},
	} {
		c.st.FloorBytes = floor
		if room, first := roomForContent(c.st, c.movesMedium); room != c.want || first != c.dataDirFirst {
			t.Errorf("%s: %d GiB, data directory first: %t", name, room/gib, first)
		}
	}
}

func TestCapacityNamesTheFullestMember(t *testing.T) {
	t.Parallel()
	members := []MemberStatus{{ID: "a", Name: "small", Partitions: storage.Partitions}, {ID: "b", Name: "full", Partitions: storage.Partitions}}
	coding := health.Coding{Statuses: map[storage.NodeID]peer.Status{
		"a": {TotalBytes: 1000, FloorBytes: 100, FreeBytes: 400, BlobBytes: 500},
		"b": {TotalBytes: 1000, FloorBytes: 100, FreeBytes: 90, BlobBytes: 900},
	}}

	want := CapacityStatus{UsableBytes: 800, FreeBytes: 0, LimitedBy: "full"}
	if got := usableCapacity(members, coding, false); *got != want {
		t.Errorf("got %+v, want %+v", *got, want)
	}
}
