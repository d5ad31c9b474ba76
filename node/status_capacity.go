package node

import (
	"maps"
	"slices"

	"ringbin/node/health"
	"ringbin/storage"
)

// CapacityStatus is how much content fits into the cluster with all its replicas or shards. Sizes count each
// content once.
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

// usableCapacity returns the capacity of the members, or nil if one that stores content does not report its free
// space. It assumes that future content is coded in the same proportion as the present one.
// assumedFloor is the minimum free space of members that do not report theirs.
func usableCapacity(members []MemberStatus, coding health.Coding, assumedFloor int64) *CapacityStatus {
	var least *CapacityStatus
	replicated := estimateReplicatedBytes(members)
	for _, m := range members {
		// The member's load, in partitions of whole replicas. Hashes are uniform, so all partitions are equally large.
		load := float64(m.Partitions)
		if coded := float64(coding.Content.Bytes()); coded > 0 {
			load = (load*replicated + float64(coding.BytesOfShards(m.Shards))*storage.Partitions) / (replicated + coded)
		}
		if load == 0 {
			continue
		}
		st := coding.Statuses[storage.NodeID(m.ID)]
		if st.TotalBytes == 0 {
			return nil
		}
		scale := func(bytes int64) int64 { return int64(float64(bytes) * storage.Partitions / load) }
		space := st.ContentSpace(st.FloorOr(assumedFloor))
		room := space.Free - space.Floor
		if usable := scale(max(st.BlobBytes+room, 0)); least == nil || usable < least.UsableBytes {
			least = &CapacityStatus{UsableBytes: usable, FreeBytes: scale(max(room, 0)), LimitedBy: m.Name}
		}
	}
	return least
}

// estimateReplicatedBytes returns the size of the content that the members store as whole replicas.
func estimateReplicatedBytes(members []MemberStatus) float64 {
	var bytes, partitions float64
	for _, m := range members {
		bytes, partitions = bytes+float64(m.Bytes-m.ShardBytes), partitions+float64(m.Partitions)
	}
	return bytes * storage.Partitions / max(partitions, 1)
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
