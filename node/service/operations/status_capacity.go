package operations

import (
	"cmp"
	"maps"
	"slices"

	"ringbin/cluster/peer"
	"ringbin/node/health"
	"ringbin/storage"
	"ringbin/storage/blob"
)

// CapacityStatus is how much content fits into the cluster with all its replicas or shards. Sizes count each
// content once.
type CapacityStatus struct {
	UsableBytes int64  `json:"usable_bytes"` // content that fits when each member stores its share
	FreeBytes   int64  `json:"free_bytes"`   // content that can be added before LimitedBy reaches its minimum free space
	LimitedBy   string `json:"limited_by"`   // name of the member that fills up first
	// DataDirFirst is set if that member has drives, but its data directory fills up before them.
	DataDirFirst bool `json:"data_dir_first,omitempty"`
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
func usableCapacity(members []MemberStatus, coding health.Coding, movesMedium bool) *CapacityStatus {
	var capacities []CapacityStatus // what each member alone would allow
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
		room, dataDirFirst := roomForContent(st, movesMedium)
		capacities = append(capacities, CapacityStatus{
			UsableBytes: scale(max(st.BlobBytes+room, 0)), FreeBytes: scale(max(room, 0)), LimitedBy: m.Name, DataDirFirst: dataDirFirst,
		})
	}
	if len(capacities) == 0 {
		return nil
	}

	// The smallest member is not the fullest if another one holds more than its share, as during a rebalance.
	byUsable := func(a, b CapacityStatus) int { return cmp.Compare(a.UsableBytes, b.UsableBytes) }
	byFree := func(a, b CapacityStatus) int { return cmp.Or(cmp.Compare(a.FreeBytes, b.FreeBytes), byUsable(a, b)) }
	fullest := slices.MinFunc(capacities, byFree)
	fullest.UsableBytes = slices.MinFunc(capacities, byUsable).UsableBytes
	return &fullest
}

// Figures for the estimate of a data directory's growth on a node with drives.
const (
	metadataBytesPerBlob = 1 << 10
	// The content so far predicts the future once the data directory keeps this much of it.
	sampleBytes = 16 << 20
)

// roomForContent returns how many more bytes of blobs a member takes, and whether its data directory fills before its
// drives. It assumes that future content has the same sizes as the present one.
func roomForContent(st peer.Status, movesMedium bool) (room int64, dataDirFirst bool) {
	space := st.ContentSpace(st.FloorBytes)
	room = space.Free - space.Floor
	if st.BallastOut {
		return 0, st.UsesDrives()
	}
	if !st.UsesDrives() {
		return room, false
	}

	dataRoom := st.FreeBytes - st.FloorBytes
	if dataRoom < blob.MediumBacklogBytes { // uploads pass through the data directory
		return min(room, max(dataRoom, 0)), dataRoom < room
	}

	stays := st.SmallBytes + st.Blobs*metadataBytesPerBlob
	if movesMedium && room >= st.MediumBytes {
		stays -= st.MediumBytes
		dataRoom += st.MediumBytes
		room -= st.MediumBytes
	}
	if stays < sampleBytes {
		return room, false
	}

	fits := int64(float64(dataRoom) * float64(st.BlobBytes) / float64(max(stays, 1)))
	return min(room, fits), fits < room
}

// estimateReplicatedBytes returns the size of the content that the members store as whole replicas.
func estimateReplicatedBytes(members []MemberStatus) float64 {
	var bytes, partitions float64
	for _, m := range members {
		bytes += float64(m.Bytes - m.ShardBytes)
		partitions += float64(m.Partitions)
	}
	return bytes * storage.Partitions / max(partitions, 1)
}

// summarizeZones returns the named zones of the members, sorted by name.
func summarizeZones(members []MemberStatus) []ZoneStatus {
	byName := map[string]ZoneStatus{}
	for _, m := range members {
		if m.Zone == "" {
			continue
		}

		z := byName[m.Zone]
		z.Name = m.Zone
		z.Nodes++
		if m.Alive {
			z.Alive++
		}
		if m.Voter {
			z.Voters++
		}
		byName[m.Zone] = z
	}

	var zones []ZoneStatus
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		zones = append(zones, byName[name])
	}
	return zones
}
