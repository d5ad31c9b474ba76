package meta

import (
	"bytes"

	"ringbin/storage"
	"ringbin/storage/errcode"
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
	Erased bool   `cbor:"9,keyasint,omitempty"`
	After  string `cbor:"10,keyasint,omitempty"` // of the previous result
	// Rows has the [RecordID].Row of objects' records to drop, instead of all that the other fields select. From Level8 on.
	Rows [][]byte `cbor:"11,keyasint,omitempty"`
}

func (c ForgetDisplaced) requiredLevel() Level {
	if len(c.Rows) > 0 {
		return Level8
	}
	return LevelReleased
}

// Forgotten is the result of [ForgetDisplaced].
type Forgotten struct {
	Records int64  `cbor:"1,keyasint,omitempty"`
	Resume  []byte `cbor:"2,keyasint,omitempty"` // empty: no selected record is left
	After   string `cbor:"3,keyasint,omitempty"` // the last name in the group of Resume that the client may not restore
}

// forgetWorkMax limits the groups that one command visits, together with the records that it examines.
const forgetWorkMax = 1000

// forgetWorkMin lets a command get past the group at which it resumes, if that has nothing left.
const forgetWorkMin = 3

// forgetDecisionsEach is how many access decisions one record needs.
const forgetDecisionsEach = 3

func (t *tx) forgetDisplaced(h Header, c ForgetDisplaced) Forgotten {
	refuseInvalidIf(c.Kind == 0, "kind", "one kind of item")
	if c.Kind == InBucket {
		t.requireBucketFor(h, c.Bucket)
	}
	client := t.client(h)
	refuseIf(!client.InPerson, storage.KindForbidden, errcode.AccessDenied)
	s, _ := newSelector(t, client, Selection{Kind: c.Kind, Bucket: c.Bucket, Prefix: c.Prefix, Exact: c.Exact, Since: c.Since, Until: c.Until, By: c.By})
	s.withErased = true
	b := s.known[s.only]
	workMax := forgetWorkMax
	if b != nil {
		workMax = min(workMax, forgetWorkMin+client.NamesPerCommand(*b)/forgetDecisionsEach)
	}
	if len(c.Rows) > 0 {
		refuseInvalidIf(b == nil || len(c.Rows) > workMax, "rows", "fewer records, and only those of objects")
		return t.forgetRows(s, b, c.Rows)
	}

	var rows []displacedRow
	var done Forgotten
	work := 0
	s.eachGroup(c.Resume, func(g changeGroup, it *table.Iterator) bool {
		work++
		end := table.PrefixEnd(g.prefix())
		after := ""
		if bytes.Equal(end, c.Resume) {
			after = c.After
		}

		s.eachStoredRow(g, it, after, func(name []byte, o rowOrder) bool {
			if c.Erased && o.what != wasErased {
				return true
			}
			work++
			if !s.shows(b, name, o) {
				after = string(name)
				return work < workMax
			}
			refuseIf(b != nil && !client.mayEraseVersions(b, string(name)), storage.KindForbidden, errcode.AccessDenied)
			rows = append(rows, displacedRow{bytes.Clone(it.Key()), bytes.Clone(it.Value())})
			return work < workMax
		})
		if work >= workMax {
			done.Resume, done.After = end, after // the group may have more rows
		}
		return done.Resume == nil
	})

	t.forget(s.owner, rows...)
	done.Records = int64(len(rows))
	return done
}

// forgetRows skips the records that are gone, or that the client does not see.
func (t *tx) forgetRows(s *selector, b *Bucket, rows [][]byte) (done Forgotten) {
	for _, row := range rows {
		record, found := findRecord(t, RecordID{Owner: s.owner, Row: row})
		if !found || !s.selects(record.id.group) || !s.shows(b, []byte(record.id.name), record.id.rowOrder) {
			continue
		}

		refuseIf(!s.client.mayEraseVersions(b, record.id.name), storage.KindForbidden, errcode.AccessDenied)
		t.forget(s.owner, record.row)
		done.Records++
	}
	return done
}
