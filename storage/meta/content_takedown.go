package meta

import (
	"cmp"
	"encoding/binary"

	"ringbin/storage"
	"ringbin/storage/table"
)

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

// blockContent takes content down, or allows it again, and records the reason.
func (t *tx) blockContent(_ Header, c BlockContent) BlockResult {
	b, known := readBlobRecord(t, c.CID)
	if !known {
		t.counts.Blobs++
	}
	switch {
	case c.Block && !b.Blocked:
		b.Blocked, b.CondemnedAt = true, 0 // the record of content that was taken down is never dropped
		if b.Unreferenced == 0 && (b.References > 0 || !known) {
			b.Unreferenced = t.now.Running
		}
	case !c.Block && b.Blocked:
		b.Blocked = false
		switch {
		case b.References > 0:
			b.Unreferenced = 0
		case b.Unreferenced == 0: // a Condemn has already allowed nodes to erase the content
			b.CondemnedAt = t.now.Running
		}
	case !known:
		b.Unreferenced = t.now.Running // never stored: mark it as deleted, so that its record is dropped later
	}
	t.putBlob(c.CID, b)
	record := takedown{Block: c.Block, Reason: c.Reason, Time: t.now.Date, Name: truncateActivityText(c.Name)}
	table.Put(t, key(tableTakedowns).u64(t.index).cid(c.CID), record)
	t.recordTakedown(cmp.Or(c.Name, c.CID.String()), c.Block, c.Reason)
	return BlockResult{CID: c.CID, Blocked: c.Block}
}

func (t *tx) recordTakedown(name string, block bool, reason string) {
	kind := ActivityAllowed
	if block {
		kind = ActivityTakedown
	}
	t.appendActivity(Activity{Kind: kind, Subject: name, Text: reason})
}

// Takedown records that the operator has taken something down (Block is true) or
// allowed it again. Either CID identifies content, or Destination is a URL to which short
// links must not lead.
type Takedown struct {
	CID         storage.CID
	Destination string
	Name        string // of the file or paste that showed the content; empty if it is not known
	Block       bool
	Reason      string
	Time        int64
	Index       uint64 // index of the log entry that recorded it
}

// Takedowns lists all takedowns, oldest first. cursor is what the call for the previous
// page returned as next, or "" for the first page.
func (f *FSM) Takedowns(cursor string, limit int) (page []Takedown, next string, err error) {
	err = f.view("Takedowns", func(r table.Reader) {
		page, next = readPage(r, []byte{tableTakedowns}, cursor, limit, rowExistsFunc(r), func(k, v []byte) (Takedown, bool) {
			return decodeTakedown(k, v), true
		})
	})
	return page, next, err
}

func decodeTakedown(k, v []byte) Takedown {
	if len(k) < 1+8 {
		table.AbortDamaged("key %x", k)
	}
	rec := table.Decode[takedown](k, v)
	t := Takedown{Destination: rec.Destination, Name: rec.Name, Block: rec.Block, Reason: rec.Reason, Time: rec.Time, Index: binary.BigEndian.Uint64(k[1:])}
	if t.Destination != "" {
		return t
	}

	var err error
	if t.CID, err = storage.CIDFromBinary(k[1+8:]); err != nil {
		table.AbortDamaged("%w", err)
	}
	return t
}
