package meta

import (
	"strings"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

// From Level8 on, a HashBin upload can arrive in several requests. Until it is finished, it is an [Upload] without a
// bucket, whose parts are called pieces. The last bytes never become a piece: a node stores the whole content under its
// CID, and one [CommitUpload] charges for it and releases the pieces. So the offset equals the length exactly if the
// content is stored.
//
// The client still has the bytes of an unfinished upload, so pieces get less care than content. Nodes repair and
// rebalance them, but backups and standbys omit them, a new epoch ends their uploads, and they have no grace period.

// PieceHeaderBytes is the size of the prefix that makes the blob of a piece unique. Without it, releasing a piece could
// cut short the grace period of deleted content with the same bytes.
const PieceHeaderBytes = 64

// ResumableMetadataMax is the length of the longest [ResumableTerms].Metadata in bytes.
const ResumableMetadataMax = 4096

// ResumableTerms is what a client states when it begins a resumable upload.
type ResumableTerms struct {
	Length      int64        `cbor:"1,keyasint"`
	CID         *storage.CID `cbor:"2,keyasint,omitempty"` // nil: not announced
	Days        int          `cbor:"3,keyasint"`
	Filename    string       `cbor:"4,keyasint,omitempty"`
	ContentType string       `cbor:"5,keyasint,omitempty"`
	CostMax     *int64       `cbor:"6,keyasint,omitempty"` // in cents; see [Resumable.CostLimit]
	Metadata    string       `cbor:"7,keyasint,omitempty"` // is only returned to the client
}

// Resumable is the part of an [Upload] that only a resumable HashBin upload has.
type Resumable struct {
	Terms      ResumableTerms `cbor:"1,keyasint"`
	PriceCents int64          `cbor:"2,keyasint,omitempty"` // of the whole retention, when the upload began
	// Paid exempts the pieces from the quota for free content, because the balance covered the upload when it began.
	Paid bool `cbor:"3,keyasint,omitempty"`

	Offset int64 `cbor:"4,keyasint,omitempty"` // bytes of content that the cluster has
	Pieces int64 `cbor:"5,keyasint,omitempty"` // numbered from 1
	// Receiving means that a request may be about to add a piece. It is a hint, and stays set if that node fails.
	Receiving bool `cbor:"6,keyasint,omitempty"`

	Result *UploadResult `cbor:"7,keyasint,omitempty"` // nil until the upload is finished
}

// CostLimit returns the most cents that the upload may cost. Days can pass until the charge, so a client that set no
// limit pays at most the price at which it began.
func (r *Resumable) CostLimit() *int64 {
	if r.Terms.CostMax != nil {
		return r.Terms.CostMax
	}
	return &r.PriceCents
}

// IsFinished reports whether the content is stored and paid for. It is false for nil.
func (r *Resumable) IsFinished() bool { return r != nil && r.Result != nil }

// PieceBytes returns how many bytes of content the blob of a piece holds.
func PieceBytes(blob storage.CID) int64 { return blob.Size() - PieceHeaderBytes }

// BeginResumable begins a resumable upload of the sender's account. Applying it returns the [Upload].
type BeginResumable struct {
	ID    string         `cbor:"1,keyasint"` // random; refused with id_taken if there is such an upload
	Terms ResumableTerms `cbor:"2,keyasint"`
}

// AppendPiece adds a piece to a resumable upload, and sets [Resumable].Receiving. It is refused with upload_changed
// unless the upload is unfinished and has that offset, so of two concurrent requests only one continues. Applying it
// returns nothing.
type AppendPiece struct {
	Upload   string            `cbor:"1,keyasint"`
	Offset   int64             `cbor:"2,keyasint"`
	CID      *storage.CID      `cbor:"3,keyasint,omitempty"` // nil: no piece is added
	Receipts []storage.Receipt `cbor:"4,keyasint,omitempty"`
	// Extends means that the piece begins with the content of the last one, and replaces it.
	Extends   bool `cbor:"5,keyasint,omitempty"`
	Receiving bool `cbor:"6,keyasint,omitempty"`
}

// AbortResumable ends an unfinished resumable upload and releases its pieces. Applying it returns nothing.
type AbortResumable struct {
	Upload string `cbor:"1,keyasint"`
}

// noBucket takes the place of a bucket's number in the rows of tableUploadsOf that list resumable uploads.
const noBucket = 0

func allResumablesPrefix() keyBuilder { return key(tableUploadsOf).u64(noBucket) }

// resumablesPrefix returns the prefix of an account's finished or unfinished uploads. Only the latter are few.
func resumablesPrefix(account string, finished bool) keyBuilder {
	if finished {
		return allResumablesPrefix().str(account).str("finished")
	}
	return allResumablesPrefix().str(account).str("unfinished")
}

func listedUpload(r table.Reader, row []byte) Upload {
	u, ok := table.Get[Upload](r, uploadKey(uploadIDFromListKey(row)))
	abortDamagedIf(!ok, "list of an upload that is not there")
	return u
}

// IsResumableOf reports whether u is a resumable upload of the account that has not ended at the date `now`.
func (u Upload) IsResumableOf(account string, now int64) bool {
	isListed := u.References > 0
	return u.Resumable != nil && u.Account == account && isListed && u.Expires > now
}

func (t *tx) requireResumable(account, id string) Upload {
	u, _ := table.Get[Upload](t, uploadKey(id))
	refuseIf(!u.IsResumableOf(account, t.now.Date), storage.KindNotFound, errcode.NoSuchUpload)
	return u
}

func (c ResumableTerms) check() {
	refuseInvalidIf(c.Length < 0 || c.Length > storage.ContentMax, "length", "the size of the content")
	refuseInvalidIf(c.CID != nil && c.CID.Size() != c.Length, "length", "the size in the CID")
	refuseInvalidIf(c.Days < 1 || c.Days > daysAheadMax, "days", "1 to 36500")
	refuseInvalidIf(c.Filename != "" && !ValidFilename(c.Filename), "filename", "a relative path")
	refuseInvalidIf(strings.HasSuffix(c.Filename, "/") && c.Length > 0, "filename", "ends with a slash only if the content is empty")
	refuseInvalidIf(len(c.Metadata) > ResumableMetadataMax, "metadata", "at most 4096 bytes")
}

func (t *tx) beginResumable(h Header, c BeginResumable) Upload {
	refuseInvalidIf(c.ID == "" || len(c.ID) > uploadIDMax || strings.ContainsAny(c.ID, "\x00."), "id", "1 to 64 bytes without NUL and dots")
	c.Terms.check()
	a, ok := t.getAccount(h.Actor.Account)
	refuseMissingIf(!ok)
	t.requireRowAbsent(uploadKey(c.ID))

	cost := t.costOfTerms(a, c.Terms)
	table.AbortOnError(CheckCostLimit(cost, c.Terms.CostMax))
	requireAffordable(a, cost)

	r := &Resumable{Terms: c.Terms, PriceCents: PriceCents(c.Terms.Length, c.Terms.Days, t.cache.settings.PriceCentsPerGiB)}
	r.Paid = r.PriceCents > 0 && t.coversUnfinishedUploads(a, r.PriceCents)
	t.requireWithinQuotas(a, c.Terms.Length, 1, !r.Paid)

	u := Upload{ID: c.ID, Account: a.ID, Begun: t.now.Date, By: h.Actor.Key, Resumable: r}
	t.countUpload(&u, len(c.Terms.Filename)+len(c.Terms.ContentType)+len(c.Terms.Metadata), !r.Paid)
	t.listResumable(&u)
	return u
}

// costOfTerms returns what an upload would cost now. If the account has the content, that is only the added days.
func (t *tx) costOfTerms(a Account, c ResumableTerms) int64 {
	days := c.Days
	if c.CID != nil {
		if ref, _, live := readUploadRef(t, a.ID, *c.CID, uploadFilter{now: t.now.Date}); live {
			days = AddedDays(t.nowInWholeSeconds(), ref.Expires, c.Days)
		}
	}
	return PriceCents(c.Length, days, t.cache.settings.PriceCentsPerGiB)
}

// coversUnfinishedUploads reports whether the balance pays for all unfinished uploads that count as paid, and one more.
// Otherwise the same cent would exempt any number of them from the quota for free content.
func (t *tx) coversUnfinishedUploads(a Account, cents int64) bool {
	left := a.BalanceCents - cents
	prefix := resumablesPrefix(a.ID, false)
	for _, row := range table.Keys(t, prefix, table.PrefixEnd(prefix), UploadsMax) {
		if r := listedUpload(t, row).Resumable; r.Paid && left >= 0 {
			left -= r.PriceCents
		}
	}
	return left >= 0
}

// listResumable writes an upload that has just begun or finished, and starts its lifetime.
func (t *tx) listResumable(u *Upload) {
	u.Expires = t.now.Date + t.cache.settings.UploadDays()*dayMillis
	t.Set(u.listKey(), nil)
	t.scheduleRemoval(u.Expires, dueUpload, []byte(u.ID))
	t.putUpload(*u)
}

func (t *tx) appendPiece(h Header, c AppendPiece) none {
	u := t.requireResumable(h.Actor.Account, c.Upload)
	r := u.Resumable
	refuseIf(r.IsFinished() || r.Offset != c.Offset, storage.KindConflict, errcode.UploadChanged)

	if c.CID != nil {
		t.addPiece(u, c)
	}
	r.Receiving = c.Receiving
	t.putUpload(u)
	return none{}
}

// addPiece stores the piece of a command, and updates u.Resumable.
func (t *tx) addPiece(u Upload, c AppendPiece) {
	r := u.Resumable
	refuseInvalidIf(c.Extends && r.Pieces == 0, "piece", "the first one extends none")
	if c.Extends {
		r.Offset -= t.dropPart(u, r.Pieces) - PieceHeaderBytes
		r.Pieces--
	}
	r.Offset += PieceBytes(*c.CID)
	r.Pieces++
	refuseInvalidIf(r.Offset <= c.Offset || r.Offset >= r.Terms.Length, "piece", "adds bytes, but not the last one")
	refuseInvalidIf(r.Pieces > PartsMax, "piece", "at most 10000")

	blob, known := t.requireContentAllowed(*c.CID, c.Receipts)
	t.requireWithinQuota(t.mustGetOwner(u.Account), *c.CID, !r.Paid, nil)

	p := Part{Number: r.Pieces, CID: *c.CID, Modified: t.now.Date}
	held := u.partContentRef(p)
	if r.Paid {
		held.class = classPaid
	}
	t.addContentRef(held, blob, known, nil)
	table.Put(t, partKey(u.ID, p.Number), p)
}

// dropPieces releases all pieces of an upload.
func (t *tx) dropPieces(u Upload) {
	for number := range u.Resumable.Pieces {
		t.dropPart(u, number+1)
	}
	u.Resumable.Pieces = 0
}

// uncountDeletedPiece keeps a released piece out of the account's deleted content, where it could cause the early
// erasure of something that the owner may want back.
func (t *tx) uncountDeletedPiece(cid storage.CID) {
	b, _ := readBlobRecord(t, cid)
	t.releaseDeletedQuota(cid, &b, nil)
	t.putBlob(cid, b)
}

// finishResumable is [tx.commitUpload] for the content of a resumable upload. A repetition returns the first result.
func (t *tx) finishResumable(h Header, c CommitUpload) UploadResult {
	requireOwnAccount(h, c.Account)
	u := t.requireResumable(c.Account, c.Resumable)
	r := u.Resumable
	if r.IsFinished() {
		return *r.Result
	}
	isAnnounced := r.Terms.CID == nil || *r.Terms.CID == c.CID
	refuseIf(!isAnnounced || c.CID.Size() != r.Terms.Length, storage.KindInvalid, errcode.HashMismatch)

	t.dropPieces(u) // first, so that the quota need not hold the content twice
	c.Resumable, c.CostMax = "", r.CostLimit()
	result := t.commitUpload(h, c)

	a := t.mustGetOwner(u.Account)
	a.Free.Uploads--
	t.putAccount(a)
	t.Del(u.listKey())
	t.cancelRemoval(u.Expires, dueUpload, []byte(u.ID))

	r.Offset, r.Receiving, r.Result = r.Terms.Length, false, &result
	t.listResumable(&u)
	return result
}

func (t *tx) abortResumable(h Header, c AbortResumable) none {
	u := t.requireResumable(h.Actor.Account, c.Upload)
	refuseIf(u.Resumable.IsFinished(), storage.KindConflict, errcode.UploadChanged)
	t.endResumable(u)
	return none{}
}

// endResumable releases the pieces of an upload, and leaves its record to the next sweep.
func (t *tx) endResumable(u Upload) {
	t.dropPieces(u)
	t.abortUploadNow(u)
}

// endUnfinishedResumables ends the uploads whose pieces a new epoch may lack.
func (t *tx) endUnfinishedResumables() {
	var unfinished []Upload
	table.Scan(t, allResumablesPrefix(), func(row, _ []byte) bool {
		if u := listedUpload(t, row); !u.Resumable.IsFinished() {
			unfinished = append(unfinished, u)
		}
		return true
	})
	for _, u := range unfinished {
		t.endResumable(u)
	}
}

func (s *purgeStep) removeResumables() (done bool) {
	return s.walk(allResumablesPrefix().str(s.job.Account), func(row []byte) bool {
		u := listedUpload(s.tx, row)
		s.work -= int(u.Resumable.Pieces) * purgeRemovalCost
		s.endResumable(u)
		return true
	})
}

// isPiece reports whether only a resumable upload refers to the blob.
func (b blobRecord) isPiece() bool { return b.Only.Kind == refObject && b.Only.Ref.Graceless }

// UnfinishedResumables returns a page of those unfinished uploads of an account for which `wanted` is true, sorted by id.
func (f *FSM) UnfinishedResumables(account, cursor string, limit int, wanted func(Upload) bool) (page []Upload, next string, err error) {
	now := f.Now()
	err = f.viewSnapshot("UnfinishedResumables", func(r table.Reader) {
		known := func(row []byte) bool { return row[len(row)-1] == 0 }
		page, next = readPage(r, resumablesPrefix(account, false), cursor, limit, known, func(row, _ []byte) (Upload, bool) {
			u := listedUpload(r, row)
			return u, u.IsResumableOf(account, now) && wanted(u)
		})
	})
	return page, next, err
}

// checkListedResumable checks a row of tableUploadsOf that belongs to no bucket.
func (c *check) checkListedResumable(row []byte) {
	id := uploadIDFromListKey(row)
	u, found := table.Get[Upload](c.r, uploadKey(id))
	if !found || u.Resumable == nil || string(u.listKey()) != string(row) {
		c.reportProblem("resumable upload %s is in a list, but has no such record", id)
		return
	}
	if u.Resumable.IsFinished() || u.Expires <= readTimes(c.r).Settled { // a sweep may have removed some pieces
		return
	}

	pieces, _, _ := readParts(c.r, id, 0, PartsMax)
	var size int64
	for _, p := range pieces {
		size += PieceBytes(p.CID)
	}
	if int64(len(pieces)) != u.Resumable.Pieces || size != u.Resumable.Offset {
		c.reportProblem("resumable upload %s counts %d pieces with %d bytes, and has %d with %d", id, u.Resumable.Pieces, u.Resumable.Offset, len(pieces), size)
	}
}
