package meta

import (
	"ringbin/storage"
	"ringbin/storage/access"
)

// RequestID identifies one command. Even if the command is proposed several times, it takes effect
// at most once (invariant I8).
type RequestID [16]byte

// Actor identifies the API key of the client that requested a command. Apply refuses
// the command if, at that log index, the key is revoked or expired, or its account is
// disabled. Both fields are empty for commands of the operator, of clients without a
// key, and of the cluster itself.
type Actor struct {
	Account string `cbor:"1,keyasint,omitempty"`
	Key     string `cbor:"2,keyasint,omitempty"` // id of the key, not its secret
}

// Idempotency is a client's Idempotency-Key, hashed, with a fingerprint of the request
// that it came with. A different request with the same key is refused.
type Idempotency struct {
	Scope       string   `cbor:"1,keyasint"` // the account's id, or "operator"
	Key         [32]byte `cbor:"2,keyasint"`
	Fingerprint [32]byte `cbor:"3,keyasint"`
}

// Header precedes every command in the Raft log.
type Header struct {
	ID       RequestID    `cbor:"1,keyasint"`
	NotAfter int64        `cbor:"2,keyasint"` // running time after which Apply refuses the command; 0: never
	Actor    Actor        `cbor:"3,keyasint"`
	Idem     *Idempotency `cbor:"4,keyasint,omitempty"`

	// The fields below are set from Level6 on.

	Temporary *Temporary    `cbor:"5,keyasint,omitempty"`
	Facts     *access.Facts `cbor:"6,keyasint,omitempty"` // see [Header.requireFactsFor]

	Initiator *Initiator `cbor:"7,keyasint,omitempty"` // from Level8 on
}

// Command is one change of the replicated metadata: a value of a type that log_types.go lists. The
// commands of one subject, such as notes, are defined in that subject's files.
type Command any

// Result is the outcome of a command. If Err is set, nothing was changed.
type Result struct {
	Err      *storage.Error
	Value    any // value of a successful command, never a pointer
	Replayed bool
	Index    uint64
}

// Tick is a command that does nothing. A new leader commits one first: once it is applied, the leader's state
// contains everything that earlier leaders committed. An idle leader also commits ticks, because the replicated clock
// advances only with log entries.
type Tick struct{}

// CreateAccount makes an account; applying it returns an [Account].
type CreateAccount struct {
	ID           string `cbor:"1,keyasint"`
	Email        string `cbor:"2,keyasint"`
	Name         string `cbor:"3,keyasint"`
	BalanceCents int64  `cbor:"4,keyasint,omitempty"` // opening balance; if it is above 0, it is recorded as a deposit
	EntryID      string `cbor:"5,keyasint,omitempty"`

	Numbered bool `cbor:"6,keyasint,omitempty"` // the account gets its Number at once; false in old commands, from before accounts had numbers
}

// UpdateAccount changes the fields that are not nil; applying it returns an [Account].
type UpdateAccount struct {
	ID         string  `cbor:"1,keyasint"`
	Disabled   *bool   `cbor:"2,keyasint,omitempty"`
	Name       *string `cbor:"3,keyasint,omitempty"`
	Email      *string `cbor:"4,keyasint,omitempty"`
	QuotaBytes *int64  `cbor:"5,keyasint,omitempty"`
	Admin      *bool   `cbor:"6,keyasint,omitempty"`
}

// Deposit adds money to an account's balance. Reference identifies the payment, which is only ever credited once.
// Repeating the same deposit returns the first result, and a different deposit with the same Reference is refused.
// Applying it returns a [DepositResult].
type Deposit struct {
	EntryID     string `cbor:"1,keyasint"`
	Account     string `cbor:"2,keyasint"`
	AmountCents int64  `cbor:"3,keyasint"`
	Reference   string `cbor:"4,keyasint"`

	// Token is the Hash of the sender's [PaymentToken], and zero for the operator. From Level7 on.
	Token [32]byte `cbor:"5,keyasint,omitzero"`
}

// DepositResult is the result of Deposit.
type DepositResult struct {
	EntryID           string `cbor:"1,keyasint"`
	Account           string `cbor:"2,keyasint"`
	AmountCents       int64  `cbor:"3,keyasint"`
	BalanceAfterCents int64  `cbor:"4,keyasint"`
	Reference         string `cbor:"5,keyasint"`
	Created           int64  `cbor:"6,keyasint"`
}

// CreateKey adds a key; applying it returns a [Key].
type CreateKey struct {
	ID            string   `cbor:"1,keyasint"`
	Account       string   `cbor:"2,keyasint"`
	API           string   `cbor:"3,keyasint"`
	Name          string   `cbor:"4,keyasint"`
	Hash          [32]byte `cbor:"5,keyasint"`
	Days          int      `cbor:"6,keyasint"` // number of days until the key expires; 0: it never expires
	Scopes        []string `cbor:"7,keyasint,omitempty"`
	RatePerMinute int64    `cbor:"8,keyasint,omitempty"`
}

// RevokeKey revokes a key; applying it returns a [Key]. Revoking it again changes
// nothing.
type RevokeKey struct {
	Account string `cbor:"1,keyasint"`
	ID      string `cbor:"2,keyasint"`
}

// RenameKey changes the name of an unrevoked key of any API; applying it returns a [Key].
type RenameKey struct {
	Account string `cbor:"1,keyasint"`
	ID      string `cbor:"2,keyasint"`
	Name    string `cbor:"3,keyasint"`
}

// TouchKeys records when keys were last used. Applying it returns nothing.
type TouchKeys struct {
	Used []KeyUse `cbor:"1,keyasint"`
}

// KeyUse is the time of the last use of a key or a login.
type KeyUse struct {
	ID   string `cbor:"1,keyasint"` // key id or, from the feature level Level2 on, [Session.ID]
	Time int64  `cbor:"2,keyasint"`
}

// CommitUpload records that an account has uploaded content, and charges for it. If the account has uploaded the same
// content before, that upload's expiry is extended. Receipts must prove that enough storage nodes have synced the bytes
// to disk. Applying it returns an [UploadResult].
type CommitUpload struct {
	Account     string            `cbor:"1,keyasint"` // empty: an anonymous upload, which is free and counts against the common quota of all anonymous uploads
	CID         storage.CID       `cbor:"2,keyasint"`
	Days        int               `cbor:"3,keyasint"`
	ContentType string            `cbor:"4,keyasint"`
	Receipts    []storage.Receipt `cbor:"5,keyasint,omitempty"` // empty if the CID itself contains the content
	EntryID     string            `cbor:"6,keyasint"`
	Filename    string            `cbor:"7,keyasint,omitempty"` // is added to the filenames of the upload
	// TypeDeclared means that ContentType comes from the client and is no guess, so it replaces the type of the account's
	// existing upload.
	TypeDeclared bool `cbor:"8,keyasint,omitempty"`
	// CostMax is the most cents that the upload may cost, or nil for any. From Level8 on.
	CostMax *int64 `cbor:"9,keyasint,omitempty"`
}

// UploadResult is the result of CommitUpload.
type UploadResult struct {
	CID          storage.CID `cbor:"1,keyasint"`
	CostCents    int64       `cbor:"2,keyasint"`
	BalanceCents int64       `cbor:"3,keyasint"` // balance of the account after the charge
	Existing     bool        `cbor:"4,keyasint"` // the account had uploaded the content before, and that upload had not expired
	Uploaded     int64       `cbor:"5,keyasint"`
	Expires      int64       `cbor:"6,keyasint"`

	Filename string       `cbor:"7,keyasint,omitempty"`
	Former   *storage.CID `cbor:"8,keyasint,omitempty"` // other content of the account that had the filename until now
}

// Extend postpones the expiry of an account's upload by Days, and charges for them. From Level7 on, the upload may
// have expired, and the days then begin now. Applying it returns an [ExtendResult].
type Extend struct {
	Account string      `cbor:"1,keyasint"`
	CID     storage.CID `cbor:"2,keyasint"`
	Days    int         `cbor:"3,keyasint"`
	EntryID string      `cbor:"4,keyasint"`

	// The fields below are set from Level7 on.

	CostMax   *int64 `cbor:"5,keyasint,omitempty"` // most cents that it may cost
	IfExpires int64  `cbor:"6,keyasint,omitempty"` // the expiry that the upload must have
	// Receipts are needed only if the upload has expired. The pointer keeps this released type comparable.
	Receipts *[]storage.Receipt `cbor:"7,keyasint,omitempty"`
}

// ExtendResult is the result of Extend.
type ExtendResult struct {
	CID          storage.CID `cbor:"1,keyasint"`
	CostCents    int64       `cbor:"2,keyasint"`
	BalanceCents int64       `cbor:"3,keyasint"`
	Expires      int64       `cbor:"4,keyasint"`
	Days         int         `cbor:"5,keyasint"`
}

// DeleteReference deletes an account's upload of the content CID, if it is unexpired or has a renewal. Other accounts'
// uploads of the same content are not affected. Applying it returns a [DeleteResult].
type DeleteReference struct {
	Account string      `cbor:"1,keyasint"`
	CID     storage.CID `cbor:"2,keyasint"`
	// Filename, if set, is the one filename to remove. Removing the last filename deletes the upload,
	// unless the account has also uploaded the content without a filename.
	Filename string `cbor:"3,keyasint,omitempty"`
}

// DeleteResult is the result of DeleteReference.
type DeleteResult struct {
	CID    storage.CID `cbor:"1,keyasint"`
	Exists bool        `cbor:"2,keyasint"` // the content can still be read: another account has uploaded it, or the CID contains it
}

// BlockContent takes a CID down, or allows it again; applying it returns a
// [BlockResult]. Content that was taken down is neither served nor accepted. After the
// deletion grace its references are removed without a refund, and all nodes erase it.
// If it is allowed again within the grace, its references and expiry times are
// unchanged.
type BlockContent struct {
	CID    storage.CID `cbor:"1,keyasint"`
	Block  bool        `cbor:"2,keyasint"`
	Reason string      `cbor:"3,keyasint"`
	Name   string      `cbor:"4,keyasint,omitempty"` // name of the file or paste that showed the content
}

// BlockResult is the result of BlockContent.
type BlockResult struct {
	CID     storage.CID `cbor:"1,keyasint"`
	Blocked bool        `cbor:"2,keyasint"`
}

// Sweep removes up to Limit records that have expired or whose removal is due, expired
// references first. Applying it returns a [SweepResult].
type Sweep struct {
	Limit int `cbor:"1,keyasint"`
}

// SweepResult is the result of Sweep.
type SweepResult struct {
	Removed int  `cbor:"1,keyasint"`
	More    bool `cbor:"2,keyasint"`
}

// PutNode adds a member to the address book, the replicated list of the cluster's
// nodes, or changes its record there. Applying it returns a [Node].
type PutNode struct {
	Node Node `cbor:"1,keyasint"`
}

// RemoveNode removes a node from the replicated list of cluster members. Its id can never join again (invariant I15).
// Applying it returns nothing.
type RemoveNode struct {
	ID storage.NodeID `cbor:"1,keyasint"`
}

// SetRing proposes a ring, which assigns each partition of the content to several
// nodes. The leader computed it from the ring of version From (0: none). The first ring
// becomes current at once. A later one becomes the next ring, and nodes begin to copy
// content for it. Applying it returns nothing.
type SetRing struct {
	From uint64       `cbor:"1,keyasint"`
	Ring storage.Ring `cbor:"2,keyasint"`
}

// AbortRing cancels a change of the placement ring by discarding the pending ring, which must have the given Version.
// Applying it returns nothing.
type AbortRing struct {
	Version uint64 `cbor:"1,keyasint"`
}

// PartitionsSynced reports, during a change of the placement ring, that a node has finished copying some of the
// partitions that the new ring assigns to it. The node must hold all content of those partitions that was committed
// before the change began. A partition moves to its new owners once enough of them have reported it. When all
// partitions have moved, the new ring becomes current. Applying it returns a [Handover].
type PartitionsSynced struct {
	Node        storage.NodeID `cbor:"1,keyasint"`
	Incarnation uint64         `cbor:"2,keyasint"`
	Version     uint64         `cbor:"3,keyasint"`
	Partitions  PartitionSet   `cbor:"4,keyasint"` // empty: only check whether anything is left to move
}

// HoldRing blocks changes of the placement ring and cancels any change in progress. The block lasts until the members
// change, or until the operator sends the command with Hold false. Applying it returns nothing.
type HoldRing struct {
	Hold bool `cbor:"1,keyasint"`
}

// DrainNode records that a member is leaving the cluster, or that it stays after all.
// Rings that are computed later give a leaving member no partitions. Applying it
// returns nothing.
type DrainNode struct {
	ID    storage.NodeID `cbor:"1,keyasint"`
	Drain bool           `cbor:"2,keyasint"`
	Force bool           `cbor:"3,keyasint"` // leave even while other members do not answer
}

// ReplaceNode records that a member replaces a dead one of the same name. With Cancel
// it deletes that record, because the old member is not dead. Applying it returns
// nothing.
type ReplaceNode struct {
	Old    storage.NodeID `cbor:"1,keyasint"`
	New    storage.NodeID `cbor:"2,keyasint"`
	Cancel bool           `cbor:"3,keyasint"`
}

// SetSettings changes settings; applying it returns the new [Settings].
type SetSettings struct {
	Patch SettingsPatch `cbor:"1,keyasint"`
}

// Condemn allows all nodes to erase the listed content (at most 500 CIDs), which was deleted at least a grace period
// ago. A node may erase only copies that it stored or confirmed before it applied this command. Apply skips content
// that is referenced again, or that was deleted too recently. Applying it returns a [CondemnResult].
type Condemn struct {
	CIDs []storage.CID `cbor:"1,keyasint"`
}

// CondemnResult is the result of Condemn.
type CondemnResult struct {
	Condemned int  `cbor:"1,keyasint"`
	Dropped   int  `cbor:"2,keyasint"` // references that were removed from content that was taken down
	More      bool `cbor:"3,keyasint"` // some of the CIDs still have references: repeat the command for them
}

// DropCondemned removes the metadata records of up to Limit blobs that a Condemn command has allowed nodes to erase. A
// record is needed to refuse receipts (confirmations of a stored copy) issued before that Condemn. So it is removed
// only after all such receipts have expired. Applying it returns a [DropResult].
type DropCondemned struct {
	Limit int `cbor:"1,keyasint"`
}

// DropResult is the result of DropCondemned.
type DropResult struct {
	Dropped int  `cbor:"1,keyasint"`
	More    bool `cbor:"2,keyasint"`
}
