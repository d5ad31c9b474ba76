package node

import (
	"sync/atomic"
	"time"

	"ringbin/cluster/peer"
	"ringbin/node/coder"
	"ringbin/node/httpserver"
	"ringbin/node/internal/disk"
	"ringbin/storage"
	"ringbin/storage/blob"
	"ringbin/storage/replica"
)

// reporterOptions are the sources of a node's status.
type reporterOptions struct {
	*localView
	version         string
	membership      *membership
	keys            *keyring
	clock           *clusterClock
	store           *blob.Store
	replicas        *replica.Replicator
	ballast         *disk.Ballast
	slow            *disk.Slow
	logWrites       *disk.Writes
	certs           *httpserver.Certificate // nil without TLS on the public port
	requestLogFails func() bool
	coderStatus     func() coder.Status
	canSendDigests  func() bool
	digestsFail     func() bool
}

// statusReporter collects the status that this node reports to its peers.
type statusReporter struct {
	*localView
	version         string
	membership      *membership
	keys            *keyring
	clock           *clusterClock
	store           *blob.Store
	replicas        *replica.Replicator
	ballast         *disk.Ballast
	slow            *disk.Slow
	logWrites       *disk.Writes
	certs           *httpserver.Certificate
	requestLogFails func() bool
	coderStatus     func() coder.Status
	canSendDigests  func() bool
	digestsFail     func() bool

	followerReports followerReports

	backupRead atomic.Int64 // when a backup last read all metadata, in Unix milliseconds; 0: not since the start

	ringHeld atomic.Pointer[string] // why the leader's loop holds the next ring; nil: it does not
}

// newStatusReporter returns a reporter that reads the given sources.
func newStatusReporter(o reporterOptions) *statusReporter {
	return &statusReporter{
		localView:       o.localView,
		version:         o.version,
		membership:      o.membership,
		keys:            o.keys,
		clock:           o.clock,
		store:           o.store,
		replicas:        o.replicas,
		ballast:         o.ballast,
		slow:            o.slow,
		logWrites:       o.logWrites,
		certs:           o.certs,
		requestLogFails: o.requestLogFails,
		coderStatus:     o.coderStatus,
		canSendDigests:  o.canSendDigests,
		digestsFail:     o.digestsFail,
	}
}

// RecordBackupRead records that a backup has just read all metadata.
func (sr *statusReporter) RecordBackupRead() { sr.backupRead.Store(sr.clock.wallMillis()) }

// SetRingHeld sets why the leader holds the next ring, or "", and reports whether a hold begins with this call.
func (sr *statusReporter) SetRingHeld(why string) (begins bool) {
	if why == "" {
		sr.ringHeld.Store(nil)
		return false
	}
	return sr.ringHeld.Swap(&why) == nil
}

// status returns what this node reports to its peers.
func (sr *statusReporter) status() peer.Status {
	st := peer.Status{
		ID: sr.selfID(), Name: sr.membership.nodeName(), Version: sr.version, Incarnation: sr.dir.Identity().Incarnation,
		Applied: sr.fsm.AppliedIndex(), Clock: sr.clock.wallMillis(), Level: uint64(sr.fsm.KnownLevel()),
	}
	if raft, ok := sr.raft(); ok {
		st.Term, st.Commit = raft.Term(), raft.CommitIndex()
		st.Leader, _, _ = raft.Leader()
	}
	stats := sr.store.Stats()
	st.Blobs, st.BlobBytes = stats.Blobs, stats.Bytes
	if free, total, err := sr.store.FreeBytes(); err == nil {
		st.FreeBytes, st.TotalBytes = free, total
	}
	st.Drives, st.LargeBlobs = sr.Drives(), sr.store.IndexStatus().LargeBlobs
	if index, hash, err := sr.fsm.StateHash(); err == nil {
		st.StateIndex, st.StateHash = index, hash
	}
	st.BackupRead = sr.backupRead.Load()
	if sr.certs != nil {
		st.CertificateEnds, st.CertificateFile, st.CertificateFault = sr.certs.Expires(), sr.certs.File(), sr.certs.LoadError()
	}
	st.BallastOut, st.DiskSlow = sr.ballast.IsReleased(), sr.slow.CountRecent()+sr.logWrites.CountSlow()
	st.LogWrite = sr.logWrites.HighDuration().Microseconds()
	if raft, ok := sr.raft(); ok {
		st.LogEntries, st.Snapshot = raft.LogEntryCount(), peer.SnapshotStatus(raft.Installation())
	}
	st.LogFailing = sr.requestLogFails()
	mustSucceed := sr.fsm.LastHashCheckpoint()
	st.CheckIndex, st.CheckHash = mustSucceed.Index, mustSucceed.Hash
	left, pulled := sr.replicas.RebalanceLeft(), sr.replicas.FetchedTotals()
	st.MoveBlobs, st.MoveBytes, st.PulledBlobs, st.PulledBytes = left.Blobs, left.Bytes, pulled.Blobs, pulled.Bytes
	st.MoveFault = left.Fault
	if held := sr.ringHeld.Load(); held != nil {
		st.RingHeld = *held
	}
	rs := sr.replicas.Status()
	st.Missing, st.Corrupt, st.SyncedRing = rs.Missing, rs.Corrupt, sr.replicas.SyncedRingVersion()
	st.ShardBytes, st.ShardsLacking, st.SharedShards = stats.ShardBytes, rs.ShardsLacking, sr.store.SharedShards()
	st.Lost, st.Rebuilding, st.ScrubLate = rs.LostFirst, sr.replicas.IsRebuilding(), sr.isScrubLate()
	blockedBy := sr.replicas.RebuildBlockedBy()
	st.BlockedBy, st.BlockedByBytes = blockedBy.Paths, blockedBy.Bytes
	st.NoContent, st.FloorBytes = sr.membership.capacity() == 0, new(sr.store.FloorBytes())
	st.Coder, st.SecretPlace = reportCoder(sr.coderStatus()), sr.keys.secretPlace()
	st.Secrets = sr.keys.secretsStatus()
	st.Followers = sr.followerReports.list()
	st.Digest = peer.DigestStatus{CanSend: sr.canSendDigests(), Failing: sr.digestsFail()}
	return st
}

func reportCoder(c coder.Status) peer.CoderStatus {
	st := peer.CoderStatus{DueContents: c.Due.Contents, DueBytes: c.Due.Bytes, RecentContents: c.Recent.Contents, RecentBytes: c.Recent.Bytes, Obstacle: c.Obstacle}
	if !c.StalledSince.IsZero() {
		st.StalledMillis = time.Since(c.StalledSince).Milliseconds()
	}
	return st
}

// scrubLatePercent is how much longer than configured the scrub may take.
const scrubLatePercent = 25

// isScrubLate reports whether the scrub, which reads and checks all copies, takes more
// than scrubLatePercent longer than configured.
func (sr *statusReporter) isScrubLate() bool {
	every := sr.replicas.ScrubInterval()
	return every > 0 && sr.replicas.ScrubStatus().Age(time.Now()) > every+every/100*scrubLatePercent
}

// Drives returns the state of each drive, without any I/O on them.
func (sr *statusReporter) Drives() []storage.DriveStatus {
	drives := sr.store.Drives()
	for i := range drives {
		if !drives[i].Displaced {
			drives[i].Scrubbed = sr.replicas.ScrubStatusOfDrive(drives[i].Path).Finished
		}
	}
	return drives
}
