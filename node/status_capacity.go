package node

import (
	"maps"
	"slices"

	"ringbin/cluster/peer"
	"ringbin/storage"
)

// CapacityStatus is how much content fits into the cluster with all its replicas. Sizes count each blob once.
type CapacityStatus struct {
	UsableBytes int64  `json:"usable_bytes"` // stored content plus FreeBytes
	FreeBytes   int64  `json:"free_bytes"`   // content that can be added before LimitedBy reaches its minimum free space
	LimitedBy   string `json:"limited_by"`   // name of the member that fills up first
}

// ZoneStatus counts the members of one zone.
type ZoneStatus struct {
	Name   string `json:"name"`
	Nodes  int    `json:"nodes"`
	Alive  int    `json:"alive"`
	Voters int    `json:"voters"`
}

// usableCapacity returns the capacity of the members, or nil if one that owns partitions does not report its free
// space. A member stores the same share of all content as it owns of the partitions, because hashes are uniform.
// assumedFloor is the minimum free space of members that do not report theirs.
func usableCapacity(members []MemberStatus, statuses map[storage.NodeID]peer.Status, assumedFloor int64) *CapacityStatus {
	var least *CapacityStatus
	for _, m := range members {
		if m.Partitions == 0 {
			continue
		}
		st := statuses[storage.NodeID(m.ID)]
		if st.TotalBytes == 0 {
			return nil
		}
		scale := func(bytes int64) int64 { return int64(float64(bytes) * storage.Partitions / float64(m.Partitions)) }
		space := st.ContentSpace(st.FloorOr(assumedFloor))
		room := space.Free - space.Floor
		if usable := scale(max(st.BlobBytes+room, 0)); least == nil || usable < least.UsableBytes {
			least = &CapacityStatus{UsableBytes: usable, FreeBytes: scale(max(room, 0)), LimitedBy: m.Name}
		}
	}
	return least
}

// summarizeZones returns the named zones of the members, sorted by name.
func summarizeZones(members []MemberStatus) []ZoneStatus {
	byName := map[string]ZoneStatus{}
	for _, m := range members {
		if z := byName[m.Zone]; m.Zone != "" {
			byName[m.Zone] = ZoneStatus{Name: m.Zone, Nodes: z.Nodes + 1, Alive: z.Alive + boolToInt(m.Alive), Voters: z.Voters + boolToInt(m.Voter)}
		}
	}
	var zones []ZoneStatus
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		zones = append(zones, byName[name])
	}
	return zones
}
