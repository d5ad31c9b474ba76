package monitor

import (
	"os"
	"sync/atomic"
	"time"

	"ringbin/cluster/peer"
	"ringbin/node/httpserver"
	"ringbin/node/internal/coder"
	"ringbin/node/internal/consensus"
	"ringbin/node/internal/disk"
	"ringbin/node/internal/keyring"
	"ringbin/node/internal/localview"
	"ringbin/node/internal/membership"
	"ringbin/storage"
	"ringbin/storage/blob"
	"ringbin/storage/replica"
)

// ReporterOptions are the sources of a node's status.
type ReporterOptions struct {
	View            *localview.View
	Version         string
	Membership      *membership.Member
	Keys            *keyring.Keyring
	Clock           *consensus.Clock
	Store           *blob.Store
	Replicas        *replica.Replicator
	Ballast         *disk.Ballast
	Slow            *disk.Slow
	LogWrites       *disk.Writes
	Certs           *httpserver.Certificate // nil without TLS on the public port
	RequestLogFails func() bool
	CoderStatus     func() coder.Status
	CanMail         func() bool
	MailFails       func() bool
}

// Reporter collects the status that this node reports to its peers.
type Reporter struct {
	view            *localview.View
	version         string
	host            string
	membership      *membership.Member
	keys            *keyring.Keyring
	clock           *consensus.Clock
	store           *blob.Store
	replicas        *replica.Replicator
	ballast         *disk.Ballast
	slow            *disk.Slow
	logWrites       *disk.Writes
	certs           *httpserver.Certificate
	requestLogFails func() bool
	coderStatus     func() coder.Status
	canMail         func() bool
	mailFails       func() bool

	followerReports followerReports

	backupRead atomic.Int64 // when a backup last read all metadata, in Unix milliseconds; 0: not since the start

	ringHeld atomic.Pointer[string] // why the leader's loop holds the next ring; nil: it does not

	stopPhase atomic.Uint32 // a peer.StopPhase
}

// NewReporter returns a reporter that reads the given sources.
func NewReporter(o ReporterOptions) *Reporter {
	host, _ := os.Hostname() // without one, backups name no host either
	return &Reporter{
		host:            host,
		view:            o.View,
		version:         o.Version,
		membership:      o.Membership,
		keys:            o.Keys,
		clock:           o.Clock,
		store:           o.Store,
		replicas:        o.Replicas,
		ballast:         o.Ballast,
		slow:            o.Slow,
		logWrites:       o.LogWrites,
		certs:           o.Certs,
		requestLogFails: o.RequestLogFails,
		coderStatus:     o.CoderStatus,
		canMail:         o.CanMail,
		mailFails:       o.MailFails,
	}
}

// RecordBackupRead records that a backup has just read all metadata.
func (sr *Reporter) RecordBackupRead() { sr.backupRead.Store(sr.clock.WallMillis()) }

// SetStopPhase tells the other members how far this node's stop has come.
func (sr *Reporter) SetStopPhase(p peer.StopPhase) { sr.stopPhase.Store(uint32(p)) }

// SetRingHeld sets why the leader holds the next ring, or "", and reports whether a hold begins with this call.
func (sr *Reporter) SetRingHeld(why string) (begins bool) {
	if why == "" {
		sr.ringHeld.Store(nil)
		return false
	}
	return sr.ringHeld.Swap(&why) == nil
}

// Status returns what this node reports to its peers.
func (sr *Reporter) Status() peer.Status {
	st := peer.Status{
		ID:          sr.view.SelfID(),
		Name:        sr.membership.NodeName(),
		Version:     sr.version,
		Incarnation: sr.view.Dir.Identity().Incarnation,
		Applied:     sr.view.FSM.AppliedIndex(),
		Clock:       sr.clock.WallMillis(),
		Level:       uint64(sr.view.FSM.KnownLevel()),
		Host:        sr.host,
		Stop:        peer.StopPhase(sr.stopPhase.Load()),
	}

	if raft, ok := sr.view.Raft(); ok {
		st.Term = raft.Term()
		st.Commit = raft.CommitIndex()
		st.Leader, _, _ = raft.Leader()
	}

	stats := sr.store.Stats()
	st.Blobs = stats.Blobs
	st.BlobBytes = stats.Bytes
	if free, total, err := sr.store.FreeBytes(); err == nil {
		st.FreeBytes = free
		st.TotalBytes = total
	}

	st.Drives = sr.Drives()
	inDataDir := sr.store.IndexStatus()
	st.LargeBlobs = inDataDir.LargeBlobs
	st.SmallBytes = inDataDir.SmallBytes
	st.MediumBytes = inDataDir.MediumBytes
	if index, hash, err := sr.view.FSM.StateHash(); err == nil {
		st.StateIndex = index
		st.StateHash = hash
	}

	st.BackupRead = sr.backupRead.Load()
	if sr.certs != nil {
		st.CertificateExpires = sr.certs.Expires()
		st.CertificateFile = sr.certs.File()
		st.CertificateFault = sr.certs.LoadError()
	}

	st.CompactionNeeds = sr.store.CompactionNeeds()
	st.BallastOut = sr.ballast.IsReleased()
	st.DiskSlow = sr.slow.CountRecent() + sr.logWrites.CountSlow()
	st.LogWrite = sr.logWrites.HighDuration().Microseconds()
	if raft, ok := sr.view.Raft(); ok {
		st.LogEntries = raft.LogEntryCount()
		st.Snapshot = peer.SnapshotStatus(raft.Installation())
	}

	st.LogFailing = sr.requestLogFails()
	checkpoint := sr.view.FSM.LastHashCheckpoint()
	st.CheckIndex = checkpoint.Index
	st.CheckHash = checkpoint.Hash

	left := sr.replicas.RebalanceLeft()
	pulled := sr.replicas.FetchedTotals()
	st.RebalanceBlobs = left.Blobs
	st.RebalanceBytes = left.Bytes
	st.PulledBlobs = pulled.Blobs
	st.PulledBytes = pulled.Bytes
	st.RebalanceFault = left.Fault
	if held := sr.ringHeld.Load(); held != nil {
		st.RingHeld = *held
	}

	rs := sr.replicas.Status()
	st.Dropped = sr.replicas.DroppedOwners()
	st.Missing = rs.Missing
	st.Corrupt = rs.Corrupt
	st.SyncedRing = sr.replicas.SyncedRingVersion()
	st.ShardBytes = stats.ShardBytes
	st.ShardsLacking = rs.ShardsLacking
	st.SharedShards = sr.store.SharedShards()
	st.Lost = rs.LostFirst
	st.Rebuilding = sr.replicas.IsRebuilding()
	st.ScrubLate = sr.isScrubLate()
	blockedBy := sr.replicas.RebuildBlockedBy()
	st.BlockedBy = blockedBy.Paths
	st.BlockedByBytes = blockedBy.Bytes

	st.NoContent = sr.membership.Capacity() == 0
	st.FloorBytes = sr.store.FloorBytes()
	st.Coder = ReportCoder(sr.coderStatus())
	st.Leftovers = sr.reportLeftovers()
	st.SecretPlace = sr.keys.SecretPlace()
	st.Secrets = sr.keys.SecretsStatus()
	st.Followers = sr.followerReports.list()
	st.Mail = peer.MailStatus{CanSend: sr.canMail(), Failing: sr.mailFails()}
	return st
}

func (sr *Reporter) reportLeftovers() peer.Leftovers {
	left := sr.replicas.Leftovers()
	st := peer.Leftovers{Blobs: left.Blobs, Bytes: left.Bytes}

	awaitsGrace := left.Vulnerable || !left.Hurried
	if left.Blobs > 0 && awaitsGrace {
		due := left.Since + sr.view.FSM.Settings().DeletionGraceSeconds*1000
		st.WaitMillis = max(due-sr.clock.MonotonicMillis(), 0)
		st.WeakRing = left.Vulnerable && st.WaitMillis > 0
	}
	return st
}

// ReportCoder converts the coder's status to the form that peers exchange.
func ReportCoder(c coder.Status) peer.CoderStatus {
	st := peer.CoderStatus{
		DueContents:    c.Due.Contents,
		DueBytes:       c.Due.Bytes,
		RecentContents: c.Recent.Contents,
		RecentBytes:    c.Recent.Bytes,
		Obstacle:       c.Obstacle,
	}
	if !c.StalledSince.IsZero() {
		st.StalledMillis = time.Since(c.StalledSince).Milliseconds()
	}
	return st
}

// scrubLatePercent is how much longer than configured the scrub may take.
const scrubLatePercent = 25

// isScrubLate reports whether the scrub, which reads and checks all copies, takes more
// than scrubLatePercent longer than configured.
func (sr *Reporter) isScrubLate() bool {
	every := sr.replicas.ScrubInterval()
	return every > 0 && sr.replicas.ScrubStatus().Age(time.Now()) > every+every/100*scrubLatePercent
}

// Drives returns the state of each drive, without any I/O on them.
func (sr *Reporter) Drives() []storage.DriveStatus {
	drives := sr.store.Drives()
	for i := range drives {
		if !drives[i].Displaced {
			drives[i].Scrubbed = sr.replicas.ScrubStatusOfDrive(drives[i].Path).Finished
		}
	}
	return drives
}
