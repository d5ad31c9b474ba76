package meta

import (
	"encoding/binary"

	"ringbin/storage"
	"ringbin/storage/table"
)

// The local index [lists] sorts each account's uploads by expiry. Every node derives these rows, so they need no
// cluster level, and cover the uploads of all releases:
//
//	key    tableExpiry, account, expiry, CID, source
//
// The source is tableExpiry, tableLapsed, or the state in a key of tableRenewals. It keeps the removal of an upload's
// old row from deleting its new one when the upload moves between those tables.

// expiringKeys are the keys from which the rows of uploads with a reference are derived. They omit references that never
// expire, so that building the index does not read a row for each S3 object.
var expiringKeys = []table.KeyRange{
	{From: string(key(tableExpiry)), To: string(key(tableExpiry).time(never))},
	{From: string(key(tableRenewals)), To: string(key(tableRenewals + 1))},
}

func uploadListKey(id refID, expires int64, source byte) []byte {
	return listIndexPrefix(tableExpiry, id.holder).time(expires).cid(id.cid).byte(source)
}

// uploadListKeyOf returns the index key for one of the expiringKeys, or nil unless that is for an account's upload.
func uploadListKeyOf(k []byte) []byte {
	if k[0] == tableRenewals {
		k = k[1:]
	}
	id := splitExpiryKey(k)
	if id.kind != refUpload || id.holder == anonymous {
		return nil
	}
	return uploadListKey(id, int64(binary.BigEndian.Uint64(k[1:])), k[0])
}

// splitUploadListPosition decodes what follows the account in an index key.
func splitUploadListPosition(b []byte) (cid storage.CID, source byte, ok bool) {
	if len(b) <= indexTimeBytes {
		return cid, 0, false
	}
	cid, err := storage.CIDFromBinary(b[indexTimeBytes : len(b)-1])
	return cid, b[len(b)-1], err == nil
}

// UploadQuery selects a page of an account's uploads.
type UploadQuery struct {
	Prefix  string // of the filenames; only for [FSM.FilesMatching]
	Cursor  string // "", or what the call for the previous page returned as next
	Limit   int
	Expired bool // include the expired uploads that can still be extended
}

// uploadFilter decides which uploads a reader sees.
type uploadFilter struct {
	now     int64
	expired bool
}

func (f *FSM) newUploadFilter(now int64, expired bool) uploadFilter {
	return uploadFilter{now: now, expired: expired && f.Level() >= Level7}
}

// readUploadRef returns an account's upload of a CID, if the filter accepts it. It does not load the upload's
// filenames. Instead, the result `set` is the id under which they are stored.
func readUploadRef(r table.Reader, account string, cid storage.CID, filter uploadFilter) (ref Reference, set uint64, found bool) {
	u, found := findOwnUpload(r, account, cid)
	if !found || u.isWithdrawn() {
		return Reference{}, 0, false
	}
	expired := u.hasExpired(filter.now)
	if expired && !filter.expired {
		return Reference{}, 0, false
	}

	return Reference{
		CID: cid, Account: account, ContentType: u.blob.contentTypeOf(u.ref), Uploaded: u.ref.Uploaded, Expires: u.ref.Expires,
		RenewDays: u.ref.Renewal.Days, RenewalUnpaid: u.ref.Renewal.State == renewalUnpaid, Expired: expired,
		KeptWhileLost: u.ref.Renewal == keptWhileLost,
	}, u.ref.Filenames, true
}

// ExtendableUpload is like [FSM.Reference], but also finds an expired upload that can still be extended.
func (f *FSM) ExtendableUpload(account string, cid storage.CID, now int64) (ref Reference, found bool, err error) {
	err = f.viewSnapshot("ExtendableUpload", func(r table.Reader) {
		ref, found = readReference(r, account, cid, f.newUploadFilter(now, true))
	})
	return ref, found, err
}

// UploadsByExpiry returns a page of an account's uploads, the earliest expiry first.
func (f *FSM) UploadsByExpiry(account string, q UploadQuery, now int64) (page []Reference, next string, err error) {
	filter := f.newUploadFilter(now, q.Expired)
	prefix := listIndexPrefix(tableExpiry, account)
	wellFormed := func(row []byte) bool {
		_, _, ok := splitUploadListPosition(row[len(prefix):])
		return ok
	}

	err = f.viewSnapshot("UploadsByExpiry", func(r table.Reader) {
		page, next = readPage(r, prefix, q.Cursor, max(q.Limit, 1), wellFormed, func(k, _ []byte) (Reference, bool) {
			cid, source, ok := splitUploadListPosition(k[len(prefix):])
			abortDamagedIf(!ok, "malformed key in the uploads by expiry")
			if source == tableLapsed && !filter.expired {
				return Reference{}, false
			}
			return readReference(r, account, cid, filter)
		})
	})
	return page, next, err
}
