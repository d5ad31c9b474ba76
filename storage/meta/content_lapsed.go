package meta

import (
	"ringbin/storage"
	"ringbin/storage/table"
)

// From Level7 on, the sweep that removes an expired upload keeps its record and its filenames for the deletion grace
// period, so that the owner can still extend it. Deletions and takedowns keep nothing.
//
// Such a lapsed upload holds no reference. It neither delays erasure nor proves that the bytes exist, because repairs,
// rebalances and backups skip unreferenced content. Like any new reference, it is therefore restored only with receipts.

// lapsedUpload is an upload that has expired and lost its reference. An account never has both for one CID.
type lapsedUpload struct {
	Account string      `cbor:"1,keyasint"`
	CID     storage.CID `cbor:"2,keyasint"`
	Ref     refRecord   `cbor:"3,keyasint"`
	Since   int64       `cbor:"4,keyasint"` // running time when it lost the reference
	Due     int64       `cbor:"5,keyasint"` // settled date of its removal
}

var lapsedUploads = table.Table[lapsedUpload]{
	Name: "lapsed upload", Letter: tableLapsed, ID: lapsedUpload.id, Rows: lapsedUpload.indexRows,
	Key: func(id string) []byte { return key(tableLapsed).raw([]byte(id)) },
}

func lapsedID(account string, cid storage.CID) string {
	return string(keyBuilder(nil).str(account).cid(cid))
}

func (l lapsedUpload) id() string { return lapsedID(l.Account, l.CID) }

func (l lapsedUpload) indexRows() []table.Row {
	rows := []table.Row{{Key: scheduledRemovalKey(l.Due, dueLapsed, []byte(l.id()))}}
	if l.Ref.Renewal.isWaiting() {
		rows = append(rows, table.Row{Key: uploadRef(l.CID, l.Account).waitingRenewalKey(l.Ref.Renewal)})
	}
	return rows
}

// expireReference removes a reference that has expired.
func (t *tx) expireReference(id refID, r refRecord) {
	lapses := id.kind == refUpload && id.holder != anonymous && t.level() >= Level7
	if !lapses {
		t.dropRef(id, r)
		return
	}

	t.releaseRef(id, r)
	due := t.now.Settled + t.cache.settings.deletionGraceMillis()
	lapsedUploads.Set(t, lapsedUpload{Account: id.holder, CID: id.cid, Ref: r, Since: t.now.Running, Due: due})
}

// sweepLapsedUpload removes a lapsed upload that is due. If the settled date has jumped or the grace period has grown,
// the bytes are still kept, so it postpones the removal.
func (t *tx) sweepLapsedUpload(id string) {
	l := lapsedUploads.MustGet(t, id)
	graceLeft := l.Since + t.cache.settings.deletionGraceMillis() - t.now.Running
	if graceLeft <= 0 {
		t.dropLapsedUpload(id)
		return
	}

	l.Due = t.now.Settled + graceLeft
	lapsedUploads.Set(t, l)
}

// dropLapsedUpload removes a lapsed upload that must exist, with its filenames.
func (t *tx) dropLapsedUpload(id string) {
	l := lapsedUploads.Delete(t, id)
	t.dropFilenames(l.Account, l.Ref.Filenames)
}

func (s *purgeStep) removeLapsedUploads() (done bool) {
	return s.walk(key(tableLapsed).str(s.job.Account), func(row []byte) bool {
		s.dropLapsedUpload(string(row[1:]))
		return true
	})
}

// checkLapsedUploads checks the lapsed uploads, and returns how many rows of tableRenewalsWaiting belong to them.
func (c *check) checkLapsedUploads() (waiting int64) {
	forEachRecord(c, tableLapsed, func(_ []byte, l lapsedUpload) {
		for _, row := range l.indexRows() {
			c.expectRow(row.Key, nil, "an index row of the lapsed upload %s of account %s", l.CID, l.Account)
		}
		if l.Ref.Renewal.isWaiting() {
			waiting++
		}

		if l.Ref.Renewal.keepsReference() {
			c.reportProblem("the upload %s of account %s has lapsed before its renewal was tried", l.CID, l.Account)
		}
		if u, _ := findOwnUpload(c.r, l.Account, l.CID); !u.lapsed {
			c.reportProblem("the upload %s of account %s has lapsed, and still has a reference", l.CID, l.Account)
		}
	})
	return waiting
}
