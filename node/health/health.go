// Package health defines how a node reports its state: the codes of problems, what each means
// and what to do. It also examines a data directory and its machine, but does not query
// running nodes.
package health

import (
	"fmt"
	"slices"
	"time"

	"ringbin/cluster/peer"
	"ringbin/storage"
	"ringbin/storage/clock"
)

// Health is the state of a node and its cluster.
type Health struct {
	Status  string   `json:"status"` // ok, degraded, unavailable
	Ready   bool     `json:"ready"`
	Reasons []Reason `json:"reasons"` // the most severe first
	// Lost lists blobs that this node should store, but of which no node has an intact copy. The list may be truncated.
	Lost []string `json:"lost,omitempty"`
}

// Reason is one problem in a health report. Either the node is not ready, or the cluster has lost a safety margin such
// as a replica or free disk space (invariant I18).
type Reason struct {
	Code  string    `json:"code"` // one of the Code constants
	Text  string    `json:"text"`
	Count int64     `json:"count"`
	Since time.Time `json:"since"`
	// Members are the members that are down, for the code node_down.
	Members []DownMember `json:"members,omitempty"`
	// Standbys describes the standbys that have a copy, for the codes whose last resort gives up data.
	Standbys []string `json:"standbys,omitempty"`
	// Volumes are those with too little free space, for the codes about space.
	Volumes []Volume `json:"volumes,omitempty"`
}

// Codes of reasons. Codes are only added, never changed.
const (
	CodeNoLeader      = "no_leader"    // this node reaches no majority of the voters
	CodeNotMember     = "not_a_member" // waits for the other founders, or for the cluster that it joins
	CodeOlderNode     = "older_node"   // a running member does not support the floor
	CodeClosing       = "shutting_down"
	CodeSingleCopy    = "single_copy"  // one copy of all content: a lost disk is lost content
	CodeNodeDown      = "node_down"    // members that do not answer
	CodeNoTolerance   = "no_tolerance" // if one more voter fails, nothing can be written
	CodeCopies        = "copies_missing"
	CodeCorrupt       = "copies_corrupt"
	CodeDisk          = "disk_low"
	CodeSkew          = "clock_skew"
	CodeClockJump     = "clock_jump"
	CodeWrongCluster  = "wrong_cluster" // --join names another cluster; the node is not ready
	CodeForeignJoin   = "join_foreign"  // some --join addresses belong to another cluster
	CodeRingChange    = "ring_change"   // copies are being moved to new owners
	CodeDiverged      = "state_diverged"
	CodeVoters        = "few_voters" // fewer voters than there should be
	CodeDiskSlow      = "disk_slow"
	CodeBallast       = "ballast_out"     // a disk was full and still has too little free space
	CodeLogFull       = "log_full"        // this node's disk has no room for Raft log entries
	CodeLogLong       = "log_long"        // snapshots do not shorten a Raft log
	CodeLost          = "lost"            // no node has a good copy of some blob
	CodeRebuild       = "store_rebuild"   // a damaged database of blobs is being replaced
	CodeRebuildFull   = "rebuild_no_room" // the damaged database takes the space that its replacement needs
	CodeZoneMajority  = "zone_majority"   // the loss of one zone would leave no quorum
	CodeScrub         = "scrub_late"
	CodeRequestLog    = "api_log_failing" // logs of API requests are incomplete
	CodeUpgrade       = "upgrade_unfinished"
	CodeBehind        = "catching_up" // this node lacks committed entries
	CodeNoRoom        = "no_room"     // too few nodes have room to take a write of content
	CodeSecretOpen    = "secret_open" // other users of the machine can read a secret of this node
	CodeProxy         = "proxy_untrusted"
	CodeLinks         = "links_wrong" // links in answers don't lead back to the proxy
	CodeUnlimited     = "unlimited"   // limits are not set
	CodeOtherSecret   = "secret_differs"
	CodeUnreadable    = "secrets_unreadable"   // this node's cluster secret does not decrypt stored secrets
	CodeSecretRetired = "secret_retired"       // no stored secret needs the old cluster secret of a rotation
	CodeCertificate   = "certificate_ends"     // a public port's certificate has expired or soon will
	CodeCertFiles     = "certificate_not_read" // a public port still uses its old certificate, because the new files are unusable
	CodeReports       = "reports_open"         // things that were reported as abuse
	CodeBackup        = "backup_old"           // no backup for a week
	CodeBackupMissed  = "backup_missed"        // a backup of the schedule is late, or fails
	CodeNotPruned     = "backup_not_pruned"    // the leader could not remove expired backups

	CodeFollowerBehind = "follower_behind" // a continuous backup lags or has stopped
	CodeBackupGap      = "backup_gap"      // a continuous backup has missed entries or content in the last day
	CodeBackupVanished = "backup_vanished" // a target lacks backups that the cluster has stored there
	CodeBackupStopped  = "backup_stopped"  // the regular backups of a command are overdue

	CodeEventsPaused  = "events_paused" // S3 events and expiry digests are not delivered since a restore
	CodeMailFailed    = "mail_failed"   // a mail server fails, or the expiry digest has none
	CodeKeysRefused   = "keys_refused"  // S3 keys that may be from 1.0.0 were refused for lack of the scope lock or publish
	CodeDriveOut      = "drive_out"     // a drive is missing or has failed
	CodeDriveForeign  = "drive_foreign" // a listed drive belongs to another node or cluster
	CodeDriveFull     = "drive_full"
	CodeDriveUnlisted = "drive_unlisted" // a node uses a drive that is not among its options
	CodeDriveStuck    = "drive_removal_stuck"
	CodeDriveAdvised  = "drive_recommended" // a node without drives stores many large blobs
	CodeMediumBlobs   = "medium_blobs_kept" // nodes with drives keep blobs below 512 KiB in their data directories
	CodeDiskSoon      = "disk_filling"      // a disk has less than twice its minimum free space

	CodeSecretFileLost    = "secret_file_lost"    // a member's secret file lacks a secret that the member needs
	CodeSecretFileDiffers = "secret_file_differs" // a restart or a rotation would isolate a member

	CodeDataDirCopy     = "data_dir_copy" // a drive was used by a newer copy of its node's data directory
	CodeDriveInUse      = "drive_in_use"  // another process of the same node uses a drive
	CodeDriveClone      = "drive_clone"
	CodeDriveProtected  = "drive_protected" // nothing on a drive is erased until the operator reclaims it
	CodeDriveUnreadable = "drive_unreadable"

	CodeNoMargin    = "coded_no_margin"   // coded content cannot lose another shard
	CodeUnprotected = "coded_unprotected" // a zone holds more shards than their content can lose
	CodeSharedDrive = "shards_share_drive"

	CodeCodingStalled = "coding_stalled" // content is due for conversion, and none has been converted for long

	CodeNoWriteQuorum = "no_write_quorum" // uploads fail, because too many owners of a partition are down

	CodeRingHeld         = "ring_held" // the next ring would not fit, or would weaken coded content
	CodeRebalanceStalled = "rebalance_stalled"

	CodeMemberBehind  = "member_behind"  // a member is installing a snapshot, or replaying the log
	CodeMemberStalled = "member_stalled" // it is not catching up
	CodeMemberSlow    = "member_slow"    // uploads keep continuing without it

	CodeStandbyBehind  = "standby_behind"
	CodeStandbyProblem = "standby_problem"
	CodeHandedOver     = "handed_over"

	CodeRoundTrip       = "round_trip_long"  // Raft's timeouts are too short for a failover
	CodePagesDownloaded = "pages_downloaded" // a public site is in a bucket that is named like one of the site's own paths
)

// LogEntriesMax is the length at which a Raft log counts as too long. Normally
// snapshots keep the log far shorter.
const LogEntriesMax = 200_000

// DownMember is a member that does not answer.
type DownMember struct {
	ID    string    `json:"id"`
	Name  string    `json:"name"`
	RPC   string    `json:"rpc"`
	Since time.Time `json:"since"` // when the reporting node first had no answer
	// Replace is the shell command that starts a new node in this member's place. In it, DIR, PATHS and
	// FILE are placeholders for paths on the new machine. Without a majority of the voters no node
	// can join, and Replace is empty.
	Replace string `json:"replace"`
	// Removable is set if the member can be removed now, and the remaining members suffice; see [Remainder.Suffices].
	// They must also have enough zones for the coded content.
	Removable bool `json:"removable,omitempty"`
	// HasShards is set if the member owns shards of coded content.
	HasShards bool `json:"has_shards,omitempty"`
	// ReplacedBy is the id of the running member that is taking its place. Replace and Removable are then not set.
	ReplacedBy string `json:"replaced_by,omitempty"`
	// OtherSecret is set if the member had another cluster secret when it was last reached.
	OtherSecret bool `json:"secret_differs,omitempty"`
	// StrandedDrives are its drives that running members have. While there are any, Replace and Removable are not set.
	StrandedDrives []StrandedDrive `json:"stranded_drives,omitempty"`
}

// namedMax is how many members the text of a reason names.
const namedMax = 5

// DescribeDownMembers describes the members that are down in one sentence.
func DescribeDownMembers(down []DownMember, members int) string {
	named := make([]string, 0, len(down))
	for _, m := range down {
		named = append(named, fmt.Sprintf("%s (id %s, %s) since %s", m.Name, m.ID, m.RPC, m.Since.Format(time.RFC3339)))
	}
	return AppendMemberNames(fmt.Sprintf("%d of %d members are unreachable", len(down), members), named)
}

// SecretMismatchReasons returns a health reason if any of the members that are down has a different cluster secret.
func SecretMismatchReasons(down []DownMember) []Reason {
	var named []string
	for _, m := range down {
		if m.OtherSecret {
			named = append(named, fmt.Sprintf("%s (id %s, %s)", m.Name, m.ID, m.RPC))
		}
	}
	if len(named) == 0 {
		return nil
	}
	return []Reason{{
		Code: CodeOtherSecret, Count: int64(len(named)),
		Text: AppendMemberNames("members have a different cluster secret than this node", named),
	}}
}

// jumpShown is how far the clocks must jump ahead before the health report shows it. The jump is measured against
// [clock.Times].Settled, which accepts jumps only after a delay. Restarts and short outages of a whole cluster also
// look like jumps, but stay below this threshold.
const jumpShown = time.Hour

// ClockJumpReasons returns a health reason if the nodes' clocks have jumped ahead together. The argument
// `proof` is how long the clocks must agree on a new date before it is trusted. Records that the jump
// made expire are removed within 2*proof.
func ClockJumpReasons(now clock.Times, proof time.Duration) []Reason {
	ahead := time.Duration(now.Date-now.Settled) * time.Millisecond
	if ahead <= jumpShown {
		return nil
	}
	return []Reason{{
		Code: CodeClockJump, Count: 1,
		Text: fmt.Sprintf("the nodes' clocks are %s ahead of the time that the cluster has been running. Content that has expired by that date is hidden, and is removed within %s",
			ahead.Round(time.Minute), 2*proof),
	}}
}

// MedianSkew returns by how much the median of all clocks is ahead of this node's. With an
// even number of clocks, either middle one may be wrong. MedianSkew then uses the one that
// is closer to this node's clock, and returns 0 if this node's clock is between them.
func MedianSkew(statuses map[storage.NodeID]peer.Status) time.Duration {
	ahead := make([]int64, 0, len(statuses))
	for _, st := range statuses {
		ahead = append(ahead, st.Clock)
	}
	slices.Sort(ahead)
	if len(ahead) < 3 {
		return 0 // with two clocks it is unknown which one is wrong
	}
	lower, upper := ahead[(len(ahead)-1)/2], ahead[len(ahead)/2]
	return time.Duration(max(lower, min(0, upper))) * time.Millisecond
}
