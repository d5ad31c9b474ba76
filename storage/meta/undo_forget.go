package meta

import (
	"bytes"

	"ringbin/storage"
	"ringbin/storage/table"
)

// ForgetDisplaced makes deletions and overwrites final, by dropping displaced records that the client could restore. A
// member of a bucket also needs the right to delete versions. An S3 key may not send it. Applying it returns a
// [Forgotten].
type ForgetDisplaced struct {
	Kind   PlaceKind `cbor:"1,keyasint"`
	Bucket string    `cbor:"2,keyasint,omitempty"`
	Prefix string    `cbor:"3,keyasint,omitempty"`
	Exact  bool      `cbor:"4,keyasint,omitempty"`
	Since  int64     `cbor:"5,keyasint,omitempty"`
	Until  int64     `cbor:"6,keyasint,omitempty"`
	By     *Author   `cbor:"7,keyasint,omitempty"`
	Resume []byte    `cbor:"8,keyasint,omitempty"` // of the previous result
	// Erased selects only the versions that were deleted by their ids, which could return with their bucket.
	Erased bool `cbor:"9,keyasint,omitempty"`
}

// Forgotten is the result of [ForgetDisplaced].
type Forgotten struct {
	Records int64  `cbor:"1,keyasint,omitempty"`
	Resume  []byte `cbor:"2,keyasint,omitempty"` // empty: no selected record is left
}

// forgetWorkMax limits the groups that one command visits, together with the records that it drops.
const forgetWorkMax = 1000

func (t *tx) forgetDisplaced(h Header, c ForgetDisplaced) Forgotten {
	refuseInvalidIf(c.Kind == 0, "kind", "one kind of item")
	if c.Kind == InBucket {
		t.requireBucketFor(h, c.Bucket)
	}
	client := t.client(h)
	refuseIf(!client.InPerson, storage.KindForbidden, codeDenied)
	s, _ := newSelector(t, client, Selection{Kind: c.Kind, Bucket: c.Bucket, Prefix: c.Prefix, Exact: c.Exact, Since: c.Since, Until: c.Until, By: c.By})
	s.withErased = true
	b := s.known[s.only]

	var rows []displacedRow
	var resume []byte
	work := 0
	s.eachGroup(c.Resume, func(g changeGroup, it *table.Iterator) bool {
		work++
		s.eachRow(g, it, "", func(name []byte, o rowOrder) bool {
			if c.Erased && o.what != wasErased {
				return true
			}
			refuseIf(b != nil && !client.mayEraseVersions(b, string(name)), storage.KindForbidden, codeDenied)
			rows = append(rows, displacedRow{bytes.Clone(it.Key()), bytes.Clone(it.Value())})
			work++
			return work < forgetWorkMax
		})
		if work >= forgetWorkMax {
			resume = table.PrefixEnd(g.prefix()) // the group may have more rows
		}
		return resume == nil
	})

	t.forget(s.owner, rows...)
	return Forgotten{Records: int64(len(rows)), Resume: resume}
}
