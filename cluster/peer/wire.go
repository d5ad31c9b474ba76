package peer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/fxamacker/cbor/v2"

	"ringbin/storage"
)

// Limits and timeouts of the RPC.
const (
	batchBytesMax   = 8 << 20
	controlBytesMax = 64 << 10
	statBytesMax    = 256 << 10 // for the CIDs of one StatBlobs
	replyBytesMax   = 4 << 20
	headerBytesMax  = 16 << 10

	// expectBytesMin is the size from which a blob waits one round trip for its owner's consent. net/http discards a
	// smaller body that the owner refuses. After a larger one it closes the connection, which can lose the reason.
	expectBytesMin = 256 << 10

	blobsMax    = 256  // concurrent blob transfers
	controlsMax = 4096 // concurrent control calls; separate, so that uploads never block consensus

	proposeTimeout  = 10 * time.Second
	controlTimeout  = 5 * time.Second
	joinTimeout     = 15 * time.Second
	windowTimeout   = 200 * time.Millisecond // short, because a client's request waits for the reply
	headerTimeout   = 5 * time.Second
	idleTimeout     = 90 * time.Second
	progressTimeout = 30 * time.Second // a blob transfer that stalls for this long is aborted
	deadlineEvery   = time.Second
	continueTimeout = 2 * time.Second

	idlePerPeer = 256 // many, because uploads that finish together leave many idle connections
)

// The paths of the calls.
const (
	pathBlob      = "/blob/"    // PUT, GET, POST + CID
	pathConfirm   = "/confirm/" // POST + CID
	pathStats     = "/stats"    // POST, many CIDs
	pathBundle    = "/bundle"   // POST, several small blobs
	pathPropose   = "/propose"
	pathReadIndex = "/read-index"
	pathTerm      = "/term"
	pathHello     = "/hello"
	pathJoin      = "/join"
	pathRemove    = "/remove"
	pathStatus    = "/status"
	pathLogs      = "/apilog"
	pathWindow    = "/window"
)

const errorType = "application/vnd.ringbin.error+cbor"

// Backend implements the RPCs that the Server receives from other nodes.
type Backend interface {
	// PutBlob stores a blob that arrives as a framed stream, which contains checksums. The calling
	// node has hashed the content.
	PutBlob(ctx context.Context, cid storage.CID, body io.Reader) (storage.Receipt, error)
	// PutBlobs stores small blobs, and returns one reply for each, in the same order. An implementation
	// must not keep the blobs' bytes after it has returned.
	PutBlobs(ctx context.Context, blobs []storage.VerifiedBlob) []storage.PutReply
	ConfirmBlob(ctx context.Context, cid storage.CID) (storage.Receipt, bool, error)
	// OpenBlob returns a range of a blob as a framed stream.
	OpenBlob(ctx context.Context, cid storage.CID, offset, length int64) (io.ReadCloser, error)
	// ReadSmallBlob returns the content of a good copy.
	ReadSmallBlob(ctx context.Context, cid storage.CID) ([]byte, error)
	StatBlob(ctx context.Context, cid storage.CID) (storage.BlobInfo, bool, error)
	StatBlobs(ctx context.Context, cids []storage.CID) ([]storage.CopyStatus, error)
	// Remnants returns every blob that the node has of each content, in any form and any state.
	Remnants(ctx context.Context, contents []storage.CID) ([][]storage.Remnant, error)
	// OpenRemnant is like OpenBlob, but also returns the intact chunks of a damaged copy.
	OpenRemnant(ctx context.Context, cid storage.CID, offset, length int64) (io.ReadCloser, error)
	// CheckBlob reads the node's copy of a blob, and returns true if it is intact, or else an error.
	CheckBlob(ctx context.Context, cid storage.CID) (bool, error)
	Propose(ctx context.Context, p ProposalBatch) (ProposalReply, error)
	ReadIndex(ctx context.Context, q ReadIndexRequest) (ReadIndexReply, error)
	// RecordWithdrawal makes the node's local reads wait for a log index, and returns true without waiting itself.
	RecordWithdrawal(ctx context.Context, index uint64) (bool, error)
	Term(ctx context.Context) (uint64, error)
	Hello(ctx context.Context, body []byte) ([]byte, error)
	Join(ctx context.Context, q JoinRequest) (JoinReply, error)
	Remove(ctx context.Context, id storage.NodeID) error
	// RemoveDrive starts to remove one of the node's drives, and returns the drive's status.
	RemoveDrive(ctx context.Context, q RemoveDriveRequest) (storage.DriveStatus, error)
	// ReclaimDrive measures one of the node's drives and, if confirmed, ends its protection.
	ReclaimDrive(ctx context.Context, q ReclaimDriveRequest) (storage.DriveReclaim, error)
	// ProbeDrives tests the node's drives, and returns true when it has done so.
	ProbeDrives(ctx context.Context) (bool, error)
	// CheckDrives is like ProbeDrives, but neither retries failed drives nor scans any, so it may be called often.
	CheckDrives(ctx context.Context) (bool, error)
	// BlobUses returns why the node still needs each of these deleted blobs.
	BlobUses(ctx context.Context, cids []storage.CID) ([]storage.BlobUse, error)
	// ScheduleRepair makes the node start a repair pass, and returns true without waiting for it.
	ScheduleRepair(ctx context.Context) (bool, error)
	// FlushBackup returns once the node's continuous backup has every acknowledged write.
	FlushBackup(ctx context.Context) error
	Status(ctx context.Context) (Status, error)
	// RequestLogs queries the node's log of API requests. Package peer does not know the formats of
	// query and result.
	RequestLogs(ctx context.Context, query []byte) ([]byte, error)
	// RequestRateGrant lets the calling node serve more API requests for a key, up to the key's per-minute rate limit.
	RequestRateGrant(ctx context.Context, q WindowRequest) (WindowReply, error)
	// BinTurn begins or ends the calling node's turn to patch a bin. It returns the ticket of a turn that has begun, or 0.
	BinTurn(ctx context.Context, q BinTurnRequest) (uint64, error)
}

// WindowRequest asks for permission to admit more requests in the current minute (window) of a
// key's rate limit. It goes to the node that keeps this key's counter for the whole cluster.
type WindowRequest struct {
	Key   string `cbor:"1,keyasint"`
	Limit int64  `cbor:"2,keyasint"` // requests per minute
	Want  int64  `cbor:"3,keyasint"` // requests that the caller wants to admit; at least 1
}

// WindowReply answers a WindowRequest.
type WindowReply struct {
	Granted         int64 `cbor:"1,keyasint"`
	Window          int64 `cbor:"2,keyasint"` // minutes since 1970
	RemainingMillis int64 `cbor:"3,keyasint"` // milliseconds until the window ends

	Used int64 `cbor:"4,keyasint,omitempty"` // requests granted in the window so far; only for response headers, and 0 from 1.4.0
}

// ProposalBatch is a group of commands that a node sends to the leader.
type ProposalBatch struct {
	Origin   storage.NodeID `cbor:"1,keyasint"`
	Seq      uint64         `cbor:"2,keyasint"`
	Term     uint64         `cbor:"3,keyasint"` // Raft term of the leader to which the batch is sent
	Commands [][]byte       `cbor:"4,keyasint"`
	Forward  bool           `cbor:"5,keyasint,omitempty"` // see ReadIndexRequest.Forward
}

// ProposalReply has the log index at which a batch of commands was committed.
type ProposalReply struct {
	Index uint64 `cbor:"1,keyasint"`
	Term  uint64 `cbor:"2,keyasint,omitempty"` // of the leader, after the commit; 1.4.0 sends none
}

// ReadIndexRequest asks the leader for the index that a node must have applied before it answers a
// linearizable read.
type ReadIndexRequest struct {
	// Term is the caller's term at the time of the request; 0 means unknown.
	Term uint64 `cbor:"1,keyasint,omitempty"`
	// Forward allows the receiver, if it does not lead, to forward the request to the leader. The
	// forwarded request has Forward unset, so it travels one more hop at most.
	Forward bool `cbor:"2,keyasint,omitempty"`
}

// Recovery identifies the beginning of an epoch. The zero value means none. It is also stored in node.json.
type Recovery struct {
	Epoch uint64 `cbor:"1,keyasint" json:"epoch"`
	Index uint64 `cbor:"2,keyasint" json:"index"`
}

// ReadIndexReply has the index that a node must have applied before it answers a linearizable read.
type ReadIndexReply struct {
	Index uint64 `cbor:"1,keyasint"`
	Term  uint64 `cbor:"2,keyasint"`
}

// JoinRequest describes a node that wants to become a member.
type JoinRequest struct {
	ID          storage.NodeID `cbor:"1,keyasint"`
	Incarnation uint64         `cbor:"3,keyasint"`
	RPC         string         `cbor:"4,keyasint"`
	Gossip      string         `cbor:"5,keyasint"`
	HTTP        string         `cbor:"6,keyasint"`
	Zone        string         `cbor:"7,keyasint,omitempty"`
	Capacity    uint64         `cbor:"8,keyasint"`
	Version     string         `cbor:"9,keyasint,omitempty"`

	// Level is the highest cluster feature level that the node's program supports.
	Level uint64 `cbor:"20,keyasint,omitempty"`

	WantedName string `cbor:"10,keyasint,omitempty"`
	NameGiven  bool   `cbor:"11,keyasint,omitempty"` // the operator chose WantedName
	Replace    string `cbor:"12,keyasint,omitempty"` // name or id of the member whose place the node takes
}

// JoinReply has the data that a new member needs.
type JoinReply struct {
	ClusterID   string         `cbor:"1,keyasint"`
	Leader      storage.NodeID `cbor:"2,keyasint"`
	Nodes       []NodeAddr     `cbor:"3,keyasint"`
	CommitIndex uint64         `cbor:"4,keyasint"`
	Name        string         `cbor:"5,keyasint,omitempty"` // assigned by the leader
}

// NodeAddr is the address of a node's RPC.
type NodeAddr struct {
	ID  storage.NodeID `cbor:"1,keyasint"`
	RPC string         `cbor:"2,keyasint"`
}

// Status is what a node reports about itself.
type Status struct {
	ID          storage.NodeID `cbor:"1,keyasint"`
	Name        string         `cbor:"2,keyasint"`
	Version     string         `cbor:"3,keyasint"`
	Incarnation uint64         `cbor:"4,keyasint"`
	Applied     uint64         `cbor:"5,keyasint"`
	Commit      uint64         `cbor:"6,keyasint"`
	Term        uint64         `cbor:"7,keyasint"`
	Leader      storage.NodeID `cbor:"8,keyasint"`
	Clock       int64          `cbor:"9,keyasint"` // Unix milliseconds
	FreeBytes   int64          `cbor:"10,keyasint"`
	TotalBytes  int64          `cbor:"11,keyasint"`
	Blobs       int64          `cbor:"12,keyasint"`
	BlobBytes   int64          `cbor:"13,keyasint"`
	Missing     int64          `cbor:"14,keyasint"` // copies that the node should have but lacks
	Corrupt     int64          `cbor:"15,keyasint"`
	SyncedRing  uint64         `cbor:"16,keyasint"` // version of the newest ring for which the node had all its copies
	StateIndex  uint64         `cbor:"17,keyasint"`
	StateHash   [32]byte       `cbor:"18,keyasint"`
	CheckIndex  uint64         `cbor:"19,keyasint"` // the Raft index at which all nodes last compared their states
	CheckHash   [32]byte       `cbor:"20,keyasint"`

	// The Move fields count the copies that the node must still fetch for a ring change. The Pulled
	// fields count the copies that it has fetched since its start, for ring changes and repair.
	RebalanceBlobs int64 `cbor:"40,keyasint,omitempty"`
	RebalanceBytes int64 `cbor:"41,keyasint,omitempty"`
	PulledBlobs    int64 `cbor:"42,keyasint,omitempty"`
	PulledBytes    int64 `cbor:"43,keyasint,omitempty"`

	RebalanceFault string `cbor:"44,keyasint,omitempty"` // why its last attempt to fetch copies for a ring change failed
	RingHeld       string `cbor:"45,keyasint,omitempty"` // why this leader does not propose the next ring

	// Early signs of trouble on this node, which the health check of the whole cluster uses.
	BallastOut bool   `cbor:"57,keyasint,omitempty"` // it has deleted its ballast file (reserved space) to make room
	DiskSlow   int64  `cbor:"58,keyasint,omitempty"` // slow operations of its disk in the last minute
	LogEntries uint64 `cbor:"59,keyasint,omitempty"` // entries of its Raft log that are waiting for compaction
	LogFailing bool   `cbor:"60,keyasint,omitempty"` // its log of API requests is incomplete
	LogWrite   int64  `cbor:"61,keyasint,omitempty"` // microseconds of the second slowest recent write to its Raft log; 0: not known

	// Dropped has for each owner the uploads through this node that have recently continued without it.
	Dropped map[storage.NodeID]int64 `cbor:"62,keyasint,omitempty"`

	// Level is the highest cluster feature level that the node's program supports.
	Level uint64 `cbor:"70,keyasint,omitempty"`

	// The next two fields are times in Unix milliseconds. They are 0 if there is no such time or it is unknown.
	CertificateExpires int64 `cbor:"71,keyasint,omitempty"` // when the public port's certificate expires
	BackupRead         int64 `cbor:"72,keyasint,omitempty"` // when a backup last read all metadata through the node, since its start

	CertificateFile  string `cbor:"80,keyasint,omitempty"` // path of the public port's certificate
	CertificateFault string `cbor:"81,keyasint,omitempty"` // why reloading the certificate failed; "": no failure

	// FreeBytes and TotalBytes describe the data directory's volume, also on a node with drives; see ContentSpace.
	Drives     []storage.DriveStatus `cbor:"90,keyasint,omitempty"`
	LargeBlobs int64                 `cbor:"91,keyasint,omitempty"` // large blobs in the data directory; 0 before the store has an index
	// SmallBytes is the size of the blobs below 512 KiB in the data directory. MediumBytes is the part above 64 KiB.
	SmallBytes  int64 `cbor:"92,keyasint,omitempty"`
	MediumBytes int64 `cbor:"93,keyasint,omitempty"`

	Removed bool `cbor:"56,keyasint,omitempty"` // the node that asks for the status was removed from the cluster
	// Recovery is the cluster's last one. Only a removed node is told, because it may have later entries.
	Recovery Recovery `cbor:"181,keyasint,omitzero"`

	Lost       int64 `cbor:"50,keyasint,omitempty"` // lost blobs for which this node is the first owner in the ring
	Rebuilding bool  `cbor:"51,keyasint,omitempty"` // it rebuilds its damaged database of blobs
	ScrubLate  bool  `cbor:"52,keyasint,omitempty"` // some of its copies were not verified in time

	// BlockedBy lists the directories of replaced databases that leave no room for the node's missing copies.
	BlockedBy      []string `cbor:"100,keyasint,omitempty"`
	BlockedByBytes int64    `cbor:"101,keyasint,omitempty"`

	NoContent  bool  `cbor:"102,keyasint,omitempty"` // it only votes and serves
	FloorBytes int64 `cbor:"103,keyasint"`           // its minimum free space

	ShardBytes    int64 `cbor:"110,keyasint,omitempty"` // the part of BlobBytes that is shards
	ShardsLacking int64 `cbor:"111,keyasint,omitempty"` // the most shards of one content that it lacks, apart from those on drives that are out of service
	SharedShards  int64 `cbor:"112,keyasint,omitempty"` // shards that share a drive with a sibling; 0 unless it has several drives

	Coder     CoderStatus `cbor:"113,keyasint,omitzero"`
	Leftovers Leftovers   `cbor:"114,keyasint,omitzero"`

	CompactionNeeds int64 `cbor:"115,keyasint,omitempty"` // the free bytes without which erased small blobs keep their space

	SecretPlace SecretPlace   `cbor:"120,keyasint,omitempty"`
	Secrets     SecretsStatus `cbor:"121,keyasint,omitzero"`

	Snapshot SnapshotStatus `cbor:"130,keyasint,omitzero"`

	Followers []FollowerReport `cbor:"140,keyasint,omitempty"`

	Mail MailStatus `cbor:"160,keyasint,omitzero"`

	Stop StopPhase `cbor:"170,keyasint,omitempty"`
	Host string    `cbor:"171,keyasint,omitempty"` // its machine's host name
}

// MailStatus says whether a node can send mail.
type MailStatus struct {
	CanSend bool `cbor:"1,keyasint,omitempty"` // it has a mail server
	Failing bool `cbor:"2,keyasint,omitempty"` // that server does not accept mail
}

// FollowerReport is the last report that a node has received from a continuous backup, a standby or a backup command.
type FollowerReport struct {
	Log         string `cbor:"1,keyasint"`
	Date        int64  `cbor:"2,keyasint"` // Unix milliseconds
	Level       uint64 `cbor:"3,keyasint,omitempty"`
	RefusedName string `cbor:"4,keyasint,omitempty"` // it has asked for this name, which a standby has
	Warning     string `cbor:"5,keyasint,omitempty"`
	Event       int64  `cbor:"6,keyasint,omitempty"` // the number of a command's backup in the cluster's events
}

// SnapshotStatus is the progress of the leader's snapshot that a node is installing, in bytes. It is zero if there is none.
type SnapshotStatus struct {
	Size     int64 `cbor:"1,keyasint,omitempty"`
	Received int64 `cbor:"2,keyasint,omitempty"`
	Loaded   int64 `cbor:"3,keyasint,omitempty"`
}

// SecretPlace says whether a node's data directory has the cluster secret.
type SecretPlace uint8

// The values of SecretPlace.
const (
	SecretElsewhere     SecretPlace = iota
	SecretCopyInDataDir             // the node reads it from elsewhere
	SecretOnlyInDataDir
)

// CoderStatus is a node's share of the conversions between replicas and shards.
type CoderStatus struct {
	DueContents    int64  `cbor:"1,keyasint,omitempty"` // it should convert them now
	DueBytes       int64  `cbor:"2,keyasint,omitempty"`
	RecentContents int64  `cbor:"3,keyasint,omitempty"` // they wait for their grace period
	RecentBytes    int64  `cbor:"4,keyasint,omitempty"`
	Obstacle       string `cbor:"5,keyasint,omitempty"` // why due content is not being converted
	StalledMillis  int64  `cbor:"6,keyasint,omitempty"` // for how long obstacles have prevented any conversion
}

// Leftovers are the replicas and shards that remain on a node after a rebalance or a conversion.
type Leftovers struct {
	Blobs      int64 `cbor:"1,keyasint,omitempty"`
	Bytes      int64 `cbor:"2,keyasint,omitempty"`
	WaitMillis int64 `cbor:"3,keyasint,omitempty"` // until the last of their grace periods is over
	WeakRing   bool  `cbor:"4,keyasint,omitempty"` // they wait even if the node is short of space
}

// optional is a result that may be missing.
type optional[T any] struct {
	Value T    `cbor:"1,keyasint"`
	Held  bool `cbor:"2,keyasint"`
}

// wireError is a storage.Error on the wire.
type wireError struct {
	Kind    uint8          `cbor:"1,keyasint"`
	Code    string         `cbor:"2,keyasint,omitempty"`
	Text    string         `cbor:"3,keyasint,omitempty"`
	Field   string         `cbor:"4,keyasint,omitempty"`
	Details map[string]any `cbor:"5,keyasint,omitempty"`
	Chain   string         `cbor:"6,keyasint,omitempty"` // the error and its causes as text, for logs
}

// wireStatus is the HTTP status of every failed call. The body has the error.
const wireStatus = http.StatusUnprocessableEntity

var decMode = must(cbor.DecOptions{IntDec: cbor.IntDecConvertSignedOrFail}.DecMode())

func must[T any](v T, err error) T {
	if err != nil {
		panic(err) // constant options
	}
	return v
}

func encodeError(err error) []byte {
	w := wireError{Kind: uint8(storage.KindOf(err)), Chain: err.Error()}
	if e, ok := errors.AsType[*storage.Error](err); ok {
		w.Code, w.Text, w.Field, w.Details = e.Code, e.Text, e.Field, e.Details
	}
	b, encErr := cbor.Marshal(w)
	if encErr != nil { // details of a type that CBOR does not know
		b, _ = cbor.Marshal(wireError{Kind: w.Kind, Code: w.Code, Chain: w.Chain})
	}
	return b
}

func decodeError(op string, b []byte) error {
	var w wireError
	if err := decMode.Unmarshal(b, &w); err != nil {
		return storage.E(op, storage.KindInternal, fmt.Errorf("cannot decode the error in the reply: %w", err))
	}
	return &storage.Error{
		Op: op, Kind: storage.Kind(w.Kind), Code: w.Code, Text: w.Text, Field: w.Field, Details: w.Details,
		Err: errors.New("peer: " + w.Chain),
	}
}
