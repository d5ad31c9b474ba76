package meta

import (
	"cmp"

	"ringbin/storage"
	"ringbin/storage/table"
)

// daysAheadMax is the largest number of days between now and an expiry.
const daysAheadMax = 36_500

// findUploadRef returns the reference that an account got by uploading a CID, if there is one.
func (t *tx) findUploadRef(cid storage.CID, account string) (refRecord, bool) {
	return t.findReference(uploadRef(cid, account))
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

func (c CommitUpload) requiredLevel() Level {
	if c.TypeDeclared {
		return Level5
	}
	return levelForFilename(c.Filename)
}

// commitUpload records that an account has uploaded content, and charges the account in the same
// log entry (invariant I7). The receipts must prove that enough nodes have stored the content.
func (t *tx) commitUpload(h Header, c CommitUpload) UploadResult {
	requireOwnAccount(h, c.Account)
	refuseInvalidIf(c.Days < 1 || c.Days > daysAheadMax, "days", "1 to 36500")
	a, ok := t.accountForQuota(c.Account)
	refuseMissingIf(!ok)
	a.requireNotDeleted()
	b, known := t.requireContentAllowed(c.CID, c.Receipts)
	old, held := t.findUploadRef(c.CID, c.Account)
	live := held && old.Expires > t.now.Date
	now := t.nowInWholeSeconds()
	next, days := refRecord{Uploaded: t.uploadTime(a, c.CID, b), Expires: now + int64(c.Days)*dayMillis}, c.Days
	if live {
		days = AddedDays(now, old.Expires, c.Days)
		next = old.extendedByDays(days)
	}
	cost := t.priceCents(a, c.CID, days)
	requireAffordable(a, cost)
	entry := Entry{ID: c.EntryID, Kind: kindUpload, AmountCents: cost, CID: &c.CID, Days: int64(days)}
	if storage.BugEnabled(storage.BugChargeFirst) {
		t.charge(&a, entry)
		t.putQuotaAccount(a)
		entry.AmountCents = 0
	}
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
	if c.Filename != "" {
		r.Filename, r.Former = c.Filename, t.putFilename(c.Account, c.Filename, named, named.Set != old.Filenames)
	}
	return r
}

// AddedDays returns how many whole days are added to an upload's expiry when the same content is
// uploaded again with a lifetime of `days`. Exactly these days are charged, so repeated uploads
// gain no unpaid time. The arguments `now` and `expires` are in Unix milliseconds.
func AddedDays(now, expires int64, days int) int {
	return int(max(0, (now+int64(days)*dayMillis-expires)/dayMillis))
}

// priceCents returns the present price of keeping content for a number of days. It is
// 0 for the anonymous account.
func (t *tx) priceCents(a Account, cid storage.CID, days int) int64 {
	if a.ID == anonymous {
		return 0
	}
	return PriceCents(cid.Size(), days, t.cache.settings.PriceCentsPerGiB)
}

func (t *tx) extend(h Header, c Extend) ExtendResult {
	requireOwnAccount(h, c.Account)
	old, held := t.findUploadRef(c.CID, c.Account)
	refuseMissingIf(!held || old.Expires <= t.now.Date)
	b, _ := readBlobRecord(t, c.CID)
	refuseMissingIf(b.Blocked)
	next := old.extendedByDays(c.Days)
	refuseInvalidIf(c.Days < 1 || c.Days > daysAheadMax || next.Expires > t.now.Date+daysAheadMax*dayMillis, "days", "an expiry is at most 36500 days ahead")
	a := t.requireLiveAccount(c.Account)
	cost := t.priceCents(a, c.CID, c.Days)
	requireAffordable(a, cost)
	entry := Entry{ID: c.EntryID, Kind: kindExtension, AmountCents: cost, CID: &c.CID, Days: int64(c.Days)}
	t.addReference(&a, uploadRef(c.CID, c.Account), b, true, &old, next, entry)
	return ExtendResult{CID: c.CID, CostCents: cost, BalanceCents: a.BalanceCents, Expires: next.Expires, Days: c.Days}
}

func (t *tx) deleteReference(h Header, c DeleteReference) DeleteResult {
	requireOwnAccount(h, c.Account)
	old, held := t.findUploadRef(c.CID, c.Account)
	refuseMissingIf(!held || old.Expires <= t.now.Date)
	if c.Filename == "" || !t.removeUploadFilename(c.Account, c.Filename, old.Filenames) && !old.Unnamed {
		t.dropRef(uploadRef(c.CID, c.Account), old)
	}
	hasLive := t.hasLiveUpload(c.CID)
	return DeleteResult{CID: c.CID, Exists: hasLive || c.CID.Inline()}
}
