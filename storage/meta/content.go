package meta

import (
	"cmp"

	"ringbin/storage"
	"ringbin/storage/table"
)

// daysAheadMax is the largest number of days between now and an expiry.
const daysAheadMax = 36_500

// findUploadToReplace returns the account's upload that a new upload of a CID replaces or extends. If that has lapsed,
// it is removed, and only its renewal, present or ended, is returned.
func (t *tx) findUploadToReplace(cid storage.CID, account string) (old refRecord, held bool) {
	u, found := findOwnUpload(t, account, cid)
	if !u.lapsed {
		return u.ref, found
	}
	t.dropLapsedUpload(lapsedID(account, cid))
	return refRecord{Renewal: u.ref.Renewal, Ended: u.ref.Ended}, false
}

// nowInWholeSeconds returns the present time of the replicated state, rounded down to whole
// seconds. API responses show no milliseconds.
func (t *tx) nowInWholeSeconds() int64 { return t.now.Date / 1000 * 1000 }

// uploadTime returns the timestamp for a new upload of the content b, in Unix milliseconds. Only its seconds are real
// time. The milliseconds order the account's uploads within that second for its lists, and from Level5 on also the uploads
// of one CID, whose oldest decides the content type. Two of them get the same timestamp only if there are more than 1000
// in one second.
func (t *tx) uploadTime(a Account, cid storage.CID, b blobRecord) int64 {
	now, last := t.nowInWholeSeconds(), a.LastUpload
	if t.level() >= Level5 {
		last = max(last, b.latestUploadTime(t, cid))
	}
	if t.level() < Level2 || last < now {
		return now
	}
	return min(last+1, now+999)
}

// latestUploadTime returns the timestamp of the newest upload of a CID, or 0 if it has none.
func (b blobRecord) latestUploadTime(r table.Reader, cid storage.CID) int64 {
	switch {
	case b.Only.Kind == refUpload:
		return b.Only.Ref.Uploaded
	case b.Only.Kind != 0 || b.References == 0:
		return 0
	}
	uploaded, _ := lastTimeInIndex(r, key(tableRefsUploaded).cid(cid).byte(refUpload))
	return uploaded
}

// contentTypeOf returns the content type of one upload of the content b.
func (b blobRecord) contentTypeOf(upload refRecord) string {
	return cmp.Or(upload.ContentType, b.ContentType)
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
	// Resumable is the id of the resumable upload that the command finishes, if any. From Level8 on.
	Resumable string `cbor:"10,keyasint,omitempty"`
}

// UploadResult is the result of CommitUpload.
type UploadResult struct {
	CID          storage.CID `cbor:"1,keyasint"`
	CostCents    int64       `cbor:"2,keyasint"`
	BalanceCents int64       `cbor:"3,keyasint"` // balance of the account after the charge; 0 for an upload-only key
	Existing     bool        `cbor:"4,keyasint"` // the account had uploaded the content before, and that upload had not expired
	Uploaded     int64       `cbor:"5,keyasint"`
	Expires      int64       `cbor:"6,keyasint"`

	Filename string       `cbor:"7,keyasint,omitempty"`
	Former   *storage.CID `cbor:"8,keyasint,omitempty"` // other content of the account that had the filename until now
}

func (c CommitUpload) requiredLevel() Level {
	if c.CostMax != nil || c.Resumable != "" {
		return Level8
	}
	if c.TypeDeclared {
		return Level5
	}
	return levelForFilename(c.Filename)
}

// commitUpload records that an account has uploaded content, and charges the account in the same
// log entry (invariant I7). The receipts must prove that enough nodes have stored the content.
func (t *tx) commitUpload(h Header, c CommitUpload) UploadResult {
	if c.Resumable != "" {
		return t.finishResumable(h, c)
	}

	requireOwnAccount(h, c.Account)
	refuseInvalidIf(c.Days < 1 || c.Days > daysAheadMax, "days", "1 to 36500")
	old, held := t.findUploadToReplace(c.CID, c.Account) // first, because it can change the account
	onlyAdds := t.sendingKey(h).API == APIUpload
	if onlyAdds { // such a key changes neither the name, the type nor the renewal of an existing upload
		requireFilenameFree(t, c.Account, c.Filename, c.CID)
		c.TypeDeclared, old.Ended = false, endedRenewal{}
	}
	a, ok := t.accountForQuota(c.Account)
	refuseMissingIf(!ok)
	a.requireNotDeleted()
	b, known := t.requireContentAllowed(c.CID, c.Receipts)
	live := held && old.isServedAt(t.now.Date)
	now := t.nowInWholeSeconds()
	next, days := refRecord{Uploaded: t.uploadTime(a, c.CID, b), Expires: now + int64(c.Days)*dayMillis}, c.Days
	next.Renewal = scheduledRenewal(old.Renewal.Days)
	if live {
		days = AddedDays(now, old.Expires, c.Days)
		next = old.extendedByDays(now, days)
	}
	cost := t.priceCents(a, c.CID, days)
	table.AbortOnError(CheckCostLimit(cost, c.CostMax))
	requireAffordable(a, cost)
	entry := Entry{ID: c.EntryID, Kind: kindUpload, AmountCents: cost, CID: &c.CID, Days: int64(days)}
	if !held {
		t.requireWithinQuota(a, c.CID, cost == 0, nil)
	}
	var named filenameRecord
	if c.Filename != "" {
		named = t.validateFilename(a, c, next.Filenames, held)
		next.Filenames = named.Set
	}
	if live && (old.Filenames == 0) != (c.Filename == "") { // one of the two uploads has a filename
		next.Unnamed = true
	}
	switch {
	case t.level() >= Level5 && (!live || c.TypeDeclared):
		next.ContentType = c.ContentType
	case t.level() < Level5 && (b.References == 0 || !t.hasLiveUpload(c.CID)):
		b.ContentType = c.ContentType
	}
	if !live && t.level() >= Level2 {
		a.LastUpload = next.Uploaded
	}
	t.addReference(&a, uploadRef(c.CID, c.Account), b, known, refOrNil(held, old), next, entry)
	if !live {
		t.dropFilenames(c.Account, old.Filenames)
	}
	r := UploadResult{
		CID: c.CID, CostCents: cost, BalanceCents: a.BalanceCents, Existing: live, Uploaded: next.Uploaded, Expires: next.Expires,
	}
	if onlyAdds {
		r.BalanceCents = 0
	}
	if c.Filename != "" {
		r.Filename = c.Filename
		r.Former = t.putFilenameWithRenewal(c.Account, c.Filename, named, named.Set != old.Filenames, old.Ended)
	}
	return r
}

// AddedDays returns how many whole days are added to an upload's expiry when the same content is
// uploaded again with a lifetime of `days`. Exactly these days are charged, so repeated uploads
// gain no unpaid time. The arguments `now` and `expires` are in Unix milliseconds.
func AddedDays(now, expires int64, days int) int {
	return int(max(0, (now+int64(days)*dayMillis-max(expires, now))/dayMillis))
}

// priceCents returns the present price of keeping content for a number of days. It is
// 0 for the anonymous account.
func (t *tx) priceCents(a Account, cid storage.CID, days int) int64 {
	if a.ID == anonymous {
		return 0
	}
	return PriceCents(cid.Size(), days, t.cache.settings.PriceCentsPerGiB)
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

func (t *tx) deleteReference(h Header, c DeleteReference) DeleteResult {
	requireOwnAccount(h, c.Account)
	u, found := findOwnUpload(t, c.Account, c.CID)
	// An expired upload with a renewal would return after a deposit or with a copy, so its owner must be able to delete it.
	hasEnded := u.hasExpired(t.now.Date) && u.ref.Renewal == renewal{}
	refuseMissingIf(!found || hasEnded)

	t.rememberUpload(u, c.Filename)
	stays := false
	if c.Filename != "" {
		hasOtherNames := t.removeUploadFilename(c.Account, c.Filename, u.ref.Filenames)
		stays = hasOtherNames || u.ref.Unnamed
	}
	switch {
	case stays:
	case u.lapsed:
		t.dropLapsedUpload(lapsedID(c.Account, c.CID))
	default:
		t.dropRef(u.id, u.ref)
	}

	hasLive := t.hasLiveUpload(c.CID)
	return DeleteResult{CID: c.CID, Exists: hasLive || c.CID.Inline()}
}
