package operations

import (
	"context"
	"encoding/hex"
	"slices"
	"strings"
	"time"

	"ringbin/cluster/peer"
	"ringbin/node/health"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// ClusterStatus is the cluster as one node sees it.
type ClusterStatus struct {
	ClusterID   string          `json:"cluster_id"`
	Node        string          `json:"node"` // the node that answers
	Leader      string          `json:"leader"`
	Term        uint64          `json:"term"`
	Applied     uint64          `json:"applied_index"`
	RingVersion uint64          `json:"ring_version"`
	NextRing    uint64          `json:"next_ring_version"` // 0: no ring change under way
	R           int             `json:"r"`
	W           int             `json:"w"`
	Level       uint64          `json:"level"`                 // the cluster's feature level, which all members support
	Newest      uint64          `json:"newest_level"`          // the highest level that the answering node's program supports
	Behind      []string        `json:"behind"`                // members and followers that keep the cluster below the newest level, and why
	LastBackup  *LastBackup     `json:"last_backup,omitempty"` // nil: none is known
	Rebalance   RebalanceStatus `json:"move"`
	Nodes       []MemberStatus  `json:"nodes"`

	Stored   *StoredStatus   `json:"stored,omitempty"` // nil: the first count has not finished
	Zones    []ZoneStatus    `json:"zones,omitempty"`
	Capacity *CapacityStatus `json:"capacity,omitempty"` // nil: the free space of a member is unknown
	Coding   *CodingStatus   `json:"coding,omitempty"`   // nil: coding is off, no content is coded, and the ring has no places for shards

	Followers []FollowerStatus `json:"followers,omitempty"`
	Handover  *HandoverStatus  `json:"handover,omitempty"`

	// Findings are the answering node's health reasons with their advice, the most severe first.
	Findings []health.Finding `json:"findings,omitempty"`
}

// LastBackup is the last backup of the cluster that was finished.
type LastBackup struct {
	At   time.Time `json:"at"`
	Node string    `json:"node"` // name of the member through which it was made
	// Target is a bucket's address, or HOST:PATH. It is empty if the backup was recorded without one.
	Target string `json:"target,omitempty"`
}

// MemberStatus is the status of one member of the cluster.
type MemberStatus struct {
	ID             string `json:"id"`
	Name           string `json:"name"`
	HTTP           string `json:"http"`
	RPC            string `json:"rpc"`
	Zone           string `json:"zone"`
	NoContent      bool   `json:"no_content,omitempty"` // it only votes and serves
	Version        string `json:"version"`
	Alive          bool   `json:"alive"`
	Voter          bool   `json:"voter"`
	Leader         bool   `json:"leader"`
	Partitions     int    `json:"partitions"`
	Applied        uint64 `json:"applied_index"`
	Blobs          int64  `json:"blobs"`
	Bytes          int64  `json:"bytes"`
	FreeBytes      int64  `json:"free_bytes"`
	TotalBytes     int64  `json:"total_bytes"` // of the volume with its content, or the sum over its drives; 0: not known
	Missing        int64  `json:"missing_copies"`
	Leaving        bool   `json:"leaving"`
	Next           int    `json:"next_partitions"` // partitions in the next ring, which is being filled
	RebalanceBlobs int64  `json:"move_blobs_left"`
	RebalanceBytes int64  `json:"move_bytes_left"`
	PulledBlobs    int64  `json:"pulled_blobs"` // fetched for ring changes and repair since the node started
	PulledBytes    int64  `json:"pulled_bytes"`
	StateHash      string `json:"state_hash"` // of the replicated state at StateIndex
	StateIndex     uint64 `json:"state_index"`
	Corrupt        int64  `json:"corrupt_copies"`
	Lost           int64  `json:"lost_blobs"` // lost blobs of which this member is the first owner
	Rebuilding     bool   `json:"store_rebuild"`
	Level          uint64 `json:"level"` // the highest feature level that its program supports; 0 if it does not answer
	// These are set only for a member that does not answer. SilentSince is when it stopped answering.
	// Replace is the command line that starts a new node in its place.
	SilentSince *time.Time `json:"silent_since,omitempty"`
	Replace     string     `json:"replace,omitempty"`
	// CertificateExpires is when the public port's TLS certificate expires; nil if there is no certificate.
	// BackupRead is when a backup last read all metadata from this member; nil if none has since the member started.
	CertificateExpires *time.Time `json:"certificate_ends,omitempty"`
	BackupRead         *time.Time `json:"backup_read,omitempty"`
	// These are set only for a member with drives. DataFreeBytes and DataTotalBytes describe its data directory's volume.
	Drives         []storage.DriveStatus `json:"drives,omitempty"`
	DataFreeBytes  int64                 `json:"data_dir_free_bytes,omitempty"`
	DataTotalBytes int64                 `json:"data_dir_total_bytes,omitempty"`
	// Shards is how many of the six shards of each partition it owns in all. ShardBytes is the part of Bytes that is
	// shards. RemovalCost describes what removing the member without draining it does to coded content.
	Shards      int    `json:"shards,omitempty"`
	ShardBytes  int64  `json:"shard_bytes,omitempty"`
	RemovalCost string `json:"removal_cost,omitempty"`
	// UploadOutage is a warning if draining or removing the member would stop uploads, because others are down.
	UploadOutage string `json:"upload_outage,omitempty"`
	// Leftovers is nil if the member has none, or does not answer.
	Leftovers *LeftoverStatus `json:"leftovers,omitempty"`
}

// RebalanceStatus is the progress of a ring change.
type RebalanceStatus struct {
	From  uint64 `json:"from_version"`
	To    uint64 `json:"to_version"`      // 0: no change under way
	Left  int    `json:"partitions_left"` // partitions that still have to be handed over
	Since int64  `json:"since_ms"`        // date of the ring's last change, Unix milliseconds
	Held  bool   `json:"held"`            // the operator has paused ring changes, so no content moves
	Blobs int64  `json:"blobs_left"`      // blobs that new owners still have to fetch; owners that do not answer are left out
	Bytes int64  `json:"bytes_left"`
	// Pending is set while the leader waits for further nodes to join or leave, before it begins a change.
	Pending bool `json:"pending,omitempty"`
	// Obstacle explains why the change does not advance or, if To is 0, why the leader holds the next one.
	Obstacle string `json:"obstacle,omitempty"`

	// These count partitions, for the operator's page.
	Moved  int `json:"-"` // handed over by the running change
	Paused int `json:"-"` // would move if the operator ended the pause
}

// ClusterStatus asks every member for its status. It lets idle drives sleep, and so does not notice their loss.
func (s *Service) ClusterStatus(ctx context.Context, c accounts.Caller) (ClusterStatus, error) {
	if err := accounts.RequireOperator("operations.ClusterStatus", c); err != nil {
		return ClusterStatus{}, err
	}

	s.monitor.CheckHealth(ctx)
	return s.clusterStatus(ctx, s.view.Coding(s.monitor.LastStatuses()))
}

// MeasureClusterStatus is like [Service.ClusterStatus], but if any content is coded, the members first test their drives.
func (s *Service) MeasureClusterStatus(ctx context.Context, c accounts.Caller) (ClusterStatus, error) {
	if err := accounts.RequireOperator("operations.MeasureClusterStatus", c); err != nil {
		return ClusterStatus{}, err
	}
	return s.clusterStatus(ctx, s.monitor.MeasureCoding(ctx))
}

func (s *Service) clusterStatus(ctx context.Context, coding health.Coding) (ClusterStatus, error) {
	out := ClusterStatus{
		ClusterID: s.view.ClusterID(),
		Node:      string(s.view.SelfID()),
		Applied:   s.fsm.AppliedIndex(),
		Nodes:     []MemberStatus{},
		Behind:    []string{},
		Level:     uint64(s.fsm.Level()),
		Newest:    uint64(s.fsm.KnownLevel()),
		Findings:  health.Diagnose(s.monitor.CurrentHealth().Reasons),
		Followers: describeFollowers(s.view.Followers(), s.clock.NowForExpiry()),
		Handover:  describeHandover(s.fsm.Handover()),
	}

	_, last, err := s.fsm.LastObservation()
	if err != nil {
		return out, err
	}
	if last.Date != 0 {
		out.LastBackup = &LastBackup{time.UnixMilli(last.Date).UTC(), last.Node, last.Target}
	}

	raft, ok := s.view.Raft()
	if !ok {
		return out, nil
	}
	leader, term, _ := raft.Leader()
	out.Leader = string(leader)
	out.Term = term

	cur, next := s.fsm.Ring()
	if cur != nil {
		out.RingVersion = cur.Version
		out.R = cur.R
		out.W = cur.W
	}
	if next != nil {
		out.NextRing = next.Version
	}
	out.Rebalance = s.rebalanceStatus(coding.Statuses)

	if s.fsm.Level() < s.fsm.KnownLevel() {
		out.Behind = s.monitor.HoldingBack(coding.Statuses, s.fsm.KnownLevel())
	}

	down := map[string]health.DownMember{}
	for _, m := range s.monitor.DownMembers(coding.Statuses) {
		down[m.ID] = m
	}

	voters := raft.Voters()
	for _, m := range s.fsm.Nodes() {
		row := s.describeMember(m, coding, cur, next)
		row.Voter = slices.Contains(voters, m.ID)
		row.Leader = m.ID == leader
		if d, silent := down[row.ID]; silent {
			row.SilentSince = &d.Since
			row.Replace = d.Replace
		}
		out.Nodes = append(out.Nodes, row)
	}
	slices.SortFunc(out.Nodes, func(a, b MemberStatus) int { return strings.Compare(a.Name, b.Name) })

	out.Zones = summarizeZones(out.Nodes)
	out.Capacity = usableCapacity(out.Nodes, coding, s.fsm.Settings().MediumBlobsOnDrives)
	out.Coding = summarizeCoding(coding, s.fsm.Settings().ErasureCoding.Scheme())
	out.Stored = s.stored.total(ctx)
	return out, nil
}

// describeMember returns what the metadata and the rings say about a member, and what it has reported itself.
func (s *Service) describeMember(m meta.Node, coding health.Coding, cur, next *storage.Ring) MemberStatus {
	copies := s.fsm.Settings().Copies
	row := MemberStatus{
		ID:        string(m.ID),
		Name:      m.Name,
		HTTP:      m.HTTP,
		RPC:       m.RPC,
		Zone:      m.Zone,
		NoContent: m.Capacity == 0,
		Version:   m.Version,

		Partitions: cur.CountPartitions(m.ID),
		Next:       next.CountPartitions(m.ID),
		Shards:     cur.CountShards(m.ID),
		Leaving:    s.view.IsLeaving(m.ID),

		RemovalCost:  coding.DescribeRemoval(m.ID, s.view.StorageNodesWithout(m.ID), copies),
		UploadOutage: coding.DescribeUploadOutage(s.view.StorageNodesWithout(m.ID), copies),
	}

	if st, ok := coding.Statuses[m.ID]; ok {
		row.setReported(st)
		row.Leftovers = describeLeftovers(st, s.clock.WallMillis())
	}
	return row
}

// setReported fills in the status of a member that has responded.
func (m *MemberStatus) setReported(st peer.Status) {
	m.Alive = true
	m.Level = st.Level
	m.Applied = st.Applied
	m.StateIndex = st.StateIndex
	m.StateHash = hex.EncodeToString(st.StateHash[:])

	m.Blobs = st.Blobs
	m.Bytes = st.BlobBytes
	m.ShardBytes = st.ShardBytes
	m.setSpace(st)

	m.RebalanceBlobs = st.RebalanceBlobs
	m.RebalanceBytes = st.RebalanceBytes
	m.PulledBlobs = st.PulledBlobs
	m.PulledBytes = st.PulledBytes

	m.Missing = st.Missing
	m.Corrupt = st.Corrupt
	m.Lost = st.Lost
	m.Rebuilding = st.Rebuilding

	m.CertificateExpires = timeOrNil(st.CertificateExpires)
	m.BackupRead = timeOrNil(st.BackupRead)
}

// setSpace fills in a member's drives and its free and total bytes.
func (m *MemberStatus) setSpace(st peer.Status) {
	space := st.ContentSpace(0)
	m.FreeBytes = space.Free
	m.TotalBytes = space.Total

	m.Drives = st.Drives
	if len(st.Drives) > 0 {
		m.DataFreeBytes = st.FreeBytes
		m.DataTotalBytes = st.TotalBytes
	}
}

// timeOrNil converts Unix milliseconds to a time. It returns nil for 0.
func timeOrNil(millis int64) *time.Time {
	if millis == 0 {
		return nil
	}
	return new(time.UnixMilli(millis).UTC())
}
