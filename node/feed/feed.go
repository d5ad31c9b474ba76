// Package feed describes the stream of committed log entries that a node serves to followers, which are continuous
// backups and standbys. A follower is not a member: no write waits for it.
package feed

import (
	"context"
	"crypto/sha256"
	"io"

	"ringbin/storage"
	"ringbin/storage/table"
)

// A batch ends with the entry that reaches one of these limits.
const (
	EntriesMax   = 1 << 14
	DataMax      = 4 << 20
	BlobBytesMax = 1 << 30

	// EncodedMax bounds the encoded form of a batch, and leaves room for the largest entry.
	EncodedMax = 128 << 20
)

// Position identifies an entry. The index alone does not, because a recovery or a rollback of disks repeats indexes.
// The digest does, because every command has a random request id.
type Position struct {
	Index  uint64            `cbor:"1,keyasint"`
	Digest [sha256.Size]byte `cbor:"2,keyasint"`
	Date   int64             `cbor:"3,keyasint"` // by the voters' clocks, in Unix milliseconds
}

// Entry is a log entry with commands. Raft's own entries change no state and are left out, so indexes can skip.
// Backups store this type: its fields never change.
type Entry struct {
	Index uint64 `cbor:"1,keyasint"`
	Term  uint64 `cbor:"2,keyasint"`
	Date  int64  `cbor:"3,keyasint"`
	Data  []byte `cbor:"4,keyasint"`
	// Blobs has all content that may get its first reference here. Burnable is the part that belongs to burn-after-read notes.
	Blobs    []storage.CID `cbor:"5,keyasint,omitempty"`
	Burnable []storage.CID `cbor:"6,keyasint,omitempty"`
}

// Position returns the position of the entry.
func (e Entry) Position() Position { return Position{e.Index, sha256.Sum256(e.Data), e.Date} }

// Break is why a node cannot continue at a follower's position.
type Break string

// The kinds of Break.
const (
	Start Break = "start" // the follower has named no position
	Gap   Break = "gap"   // the node no longer has the entries
	Fork  Break = "fork"  // the position is not in the cluster's history
)

// Batch is a node's response to a follower.
type Batch struct {
	Cluster string  `cbor:"1,keyasint"`
	Epoch   uint64  `cbor:"2,keyasint"`
	Entries []Entry `cbor:"3,keyasint,omitempty"`
	// StateHash is that of the state after the entries. It is set only if they include every acknowledged write.
	StateHash []byte `cbor:"4,keyasint,omitempty"`
	// Changes is false if the entries only advance the clock and record the progress of followers.
	Changes bool `cbor:"5,keyasint,omitempty"`
	// After a Break there are no entries, and Head is the newest position, at which the follower can begin again.
	Break Break    `cbor:"6,keyasint,omitempty"`
	Head  Position `cbor:"7,keyasint,omitzero"`

	// These fields describe the cluster to a standby.
	Now      int64             `cbor:"8,keyasint,omitempty"`  // with StateHash, the entries include every write before this date
	Former   []string          `cbor:"9,keyasint,omitempty"`  // the clusters from which it was restored or promoted
	Secrets  []string          `cbor:"10,keyasint,omitempty"` // fingerprints of the cluster secrets
	HandedTo string            `cbor:"11,keyasint,omitempty"` // the Log of the standby for which it has stopped writes
	Reported map[string]uint64 `cbor:"12,keyasint,omitempty"` // after a Break, the index that each Log has last reported

	// These fields tell a backup what its target should hold.
	Backups      []string `cbor:"13,keyasint,omitempty"` // after a Break, the names of the continuous backups that have been restorable
	HandedOverBy []string `cbor:"14,keyasint,omitempty"` // the part of Former from which only planned switches lead here
	EpochIndex   uint64   `cbor:"20,keyasint,omitempty"` // of the entry that began the Epoch

	// Promoted is set if the cluster began as a standby. A restored cluster also has Former, but may be only a rehearsal.
	Promoted bool `cbor:"15,keyasint,omitempty"`
}

// Encode returns the batch as CBOR.
func (b Batch) Encode() ([]byte, error) { return table.Marshal(b) }

// Decode reads the result of [Batch.Encode], and verifies the checksums of its entries.
func Decode(r io.Reader) (b Batch, err error) {
	data, err := io.ReadAll(io.LimitReader(r, EncodedMax))
	if err == nil {
		err = table.Unmarshal(data, &b)
	}
	for i := 0; err == nil && i < len(b.Entries); i++ {
		err = table.VerifyChecksum(b.Entries[i].Data)
	}
	if err != nil {
		return b, storage.E("feed.Decode", storage.KindUnavailable, err)
	}
	return b, nil
}

// Progress is what a follower reports to the cluster.
type Progress struct {
	Name    string `json:"name"`
	Log     string `json:"log"`        // identifies the follower even if its name changes
	Index   uint64 `json:"index"`      // of the last entry that it has stored durably
	Reaches int64  `json:"reaches_ms"` // date of that entry; 0: it cannot be restored yet
	Problem string `json:"problem"`    // describes a backup's new gap, or a standby's present problem
	Standby bool   `json:"standby,omitempty"`
	// Warning describes trouble that is ahead of a standby. Unlike a Problem, it does not prevent a handover.
	Warning string `json:"warning,omitempty"`
	// Level is the highest cluster level that the follower's program supports. The Source sets it.
	Level uint64 `json:"level,omitempty"`
	// Cluster is the id of the cluster that is followed, because a retry may reach another. It may be empty.
	Cluster string `json:"cluster_id,omitempty"`
}

// Takeover is a standby's request to complete the handover to it.
type Takeover struct {
	Log       string `json:"log"`
	Applied   uint64 `json:"index"`
	Successor string `json:"cluster_id"`
	Copy      string `json:"copy"`
	Forced    bool   `json:"forced"`
}

// Bundle has the content of small blobs in the order of the request, and nil for those that a node has not read.
// A request names up to [storage.BundleBlobsMax] blobs, with up to [storage.FetchBytesMax] in total.
type Bundle [][]byte

// Encode returns the bundle as CBOR.
func (b Bundle) Encode() ([]byte, error) { return table.Marshal(b) }

// DecodeBundle reads the result of [Bundle.Encode]. It does not verify the content.
func DecodeBundle(r io.Reader) (b Bundle, err error) {
	data, err := io.ReadAll(io.LimitReader(r, 2*storage.FetchBytesMax))
	if err == nil {
		err = table.Unmarshal(data, &b)
	}
	return b, storage.Wrap("feed.DecodeBundle", storage.KindUnavailable, err)
}

// Source is a cluster as its followers see it.
type Source interface {
	// Log returns the entries after a position.
	Log(ctx context.Context, after Position) (Batch, error)
	// Report commits an entry with a follower's progress. It returns KindConflict if there are too many followers,
	// or if another standby has the name.
	Report(ctx context.Context, p Progress) error
}
