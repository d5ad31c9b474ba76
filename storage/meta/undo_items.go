package meta

import (
	"cmp"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

// displacedUpload is a deleted HashBin upload, or a filename that it has lost. The row's name is the filename, or else the CID.
type displacedUpload struct {
	CID     storage.CID `cbor:"1,keyasint"`
	Ref     refRecord   `cbor:"2,keyasint"` // without its filenames
	Unnamed bool        `cbor:"3,keyasint,omitempty"`
	// Next is the content that took the filename, or nil after a deletion. From Level8 on.
	Next *storage.CID `cbor:"4,keyasint,omitempty"`
}

// displacedFilenamesMax is how many filenames are kept of an upload that is deleted with all of them.
const displacedFilenamesMax = 1000

// remembersDeletionFor reports whether the current command keeps an item that it deletes. It does so only if the owner
// deletes it, and not the operator, an administrator or the holder of a delete link.
func (t *tx) remembersDeletionFor(owner string) bool {
	return t.cache.settings.Undo && owner != anonymous && t.actor.Account == owner
}

// itemRule decides which deleted items undo keeps, for Apply and for [FSM.ItemOutlook].
type itemRule struct {
	level  Level
	counts Counts
	now    int64
}

func (rule itemRule) keeps(r table.Reader, d displaced) bool {
	switch {
	case d.Note != nil && d.Note.Burn: // its key must not outlive it
		return false
	case d.Note != nil && (!d.Note.HasContent() || d.Note.Expired(rule.now)):
		return false
	case d.Bin != nil && d.Bin.BaseTakenDown:
		return rule.level >= Level8 && d.returnsWithoutBase(r)
	}
	return rule.level >= Level8 || !rule.isReported(r, d)
}

// isReported reports whether a paste, a note or a bin has a report. Below Level8, that could not return with it.
func (rule itemRule) isReported(r table.Reader, d displaced) bool {
	switch {
	case d.Paste != nil:
		return table.Has(r, Item{ItemPaste, d.Paste.ID}.reportKey())
	case d.Note != nil:
		return table.Has(r, Item{ItemNote, d.Note.Hash}.reportKey())
	case d.Bin != nil && rule.counts.Reports+rule.counts.Hidden > 0:
		return table.Has(r, Item{ItemXLBin, d.Bin.ID}.reportKey()) || hasRows(r, binReportsPrefix(d.Bin.ID), 1)
	}
	return false
}

func (t *tx) rememberItem(owner string, kind PlaceKind, name string, d displaced) {
	rule := itemRule{level: t.level(), counts: t.counts, now: t.now.Date}
	if t.remembersDeletionFor(owner) && rule.keeps(t, d) {
		t.remember(change{owner: owner, place: place{kind: kind}, name: name, what: wasDeleted}, d)
	}
}

func (t *tx) rememberPaste(p Paste) { t.rememberItem(p.Account, InPastes, p.ID, displaced{Paste: &p}) }

func (t *tx) rememberNote(n Note) { t.rememberItem(n.Account, InNotes, n.Hash, displaced{Note: &n}) }

func (t *tx) rememberBin(b Bin) { t.rememberItem(b.Account, InBins, b.ID, displaced{Bin: &b}) }

// rememberUpload keeps one filename of an upload, or the whole upload if filename is "".
func (t *tx) rememberUpload(u ownUpload, filename string) {
	owner := u.id.holder
	if !t.remembersDeletionFor(owner) || u.hasExpired(t.now.Date) {
		return
	}

	names := []string{filename}
	if filename == "" {
		names = filenamesIn(t, u.ref.Filenames, displacedFilenamesMax+1)
	}
	ref := u.displacedRef()
	for _, name := range names[:min(len(names), displacedFilenamesMax)] {
		t.rememberItem(owner, InUploads, name, displaced{Upload: &displacedUpload{CID: u.id.cid, Ref: ref}})
	}
	if filename == "" && (len(names) == 0 || u.ref.Unnamed) {
		t.rememberItem(owner, InUploads, u.id.cid.String(), displaced{Upload: &displacedUpload{CID: u.id.cid, Ref: ref, Unnamed: true}})
	}

	if len(names) > displacedFilenamesMax {
		log := undoLogs.MustGet(t, owner)
		log.IncompleteUntil = max(log.IncompleteUntil, t.now.Date)
		t.putUndoLog(log)
	}
}

// displacedRef returns what a displaced record keeps of an upload's reference.
func (u ownUpload) displacedRef() refRecord {
	return refRecord{Uploaded: u.ref.Uploaded, Expires: u.ref.Expires, Class: u.ref.Class, ContentType: u.blob.contentTypeOf(u.ref), Renewal: u.ref.Renewal}
}

// RestoreItem brings back a deleted upload, paste, note or bin at its address, with its expiry and protection, and
// charges nothing. Applying it returns an [ItemRestored].
type RestoreItem struct {
	Record   RecordID          `cbor:"1,keyasint"`
	Receipts []storage.Receipt `cbor:"2,keyasint,omitempty"`
	// Replaces is the upload that has the filename now, and may lose it, or else the later upload of the same content
	// whose expiry may move. nil: there must be neither.
	Replaces *storage.CID `cbor:"3,keyasint,omitempty"`
}

// ItemRestored is the result of [RestoreItem].
type ItemRestored struct {
	CID storage.CID `cbor:"1,keyasint,omitzero"` // of an upload
}

func (t *tx) restoreItem(h Header, c RestoreItem) ItemRestored {
	s := t.requireRecord(h, c.Record)
	cid, isItem := s.itemContent()
	refuseIf(!isItem, storage.KindNotFound, errcode.NotRestorable)
	refuseIf(s.isPastExpiry(t, t.now.Date, t.level()), storage.KindGone, errcode.ExpiredMeanwhile)
	owner := t.requireLiveAccount(s.id.group.owner)
	t.reopenReports(s.reportedItems(t)...)

	if s.Upload != nil {
		t.restoreUpload(owner.ID, s, c)
		return ItemRestored{CID: cid} // the record stays, so that repeating an undo chooses it again, and not a later one of the name
	}

	if t.level() >= Level8 && s.returnsWithoutBase(t) {
		s.Bin.BaseTakenDown = true
		t.restoreBin(s.displaced, blobRecord{}, false)
		t.forget(owner.ID, s.row)
		return ItemRestored{}
	}

	content, known := t.requireContentAllowed(cid, c.Receipts)
	t.requireWithinQuota(owner, cid, true, nil)
	switch {
	case s.Paste != nil:
		t.requireRowAbsent(pasteKey(s.Paste.ID))
		requireBelowItemLimit(owner.Pastes)
		t.putNewPaste(owner, *s.Paste, content, known)
	case s.Note != nil:
		t.requireRowAbsent(noteKey(s.Note.Hash))
		requireBelowItemLimit(owner.Notes)
		t.putNewNote(owner, *s.Note, content, known)
	default:
		t.restoreBin(s.displaced, content, known)
	}
	t.forget(owner.ID, s.row)
	return ItemRestored{}
}

// itemContent returns the content of an upload, a paste or a note, or the base of a bin.
func (d displaced) itemContent() (cid storage.CID, isItem bool) {
	switch {
	case d.Upload != nil:
		return d.Upload.CID, true
	case d.Paste != nil:
		return d.Paste.CID, true
	case d.Note != nil:
		return d.Note.CID, true
	case d.Bin != nil:
		return d.Bin.Base, true
	}
	return cid, false
}

// hasExpired reports whether the item would have expired by the date `now` if it had not been deleted.
func (d displaced) hasExpired(now int64, level Level) bool {
	switch {
	case d.Upload != nil && level >= Level8: // its renewal does not return
		return d.Upload.Ref.Expires <= now
	case d.Upload != nil:
		return !d.Upload.Ref.isServedAt(now)
	case d.Paste != nil:
		return !d.Paste.isLive(now)
	case d.Note != nil:
		return d.Note.Expired(now)
	}
	return false
}

// filename returns the filename of a displaced upload, or "".
func (s storedRecord) filename() string {
	if s.Upload.Unnamed {
		return ""
	}
	return s.id.name
}

// uploadWithFilename returns the content that one of an account's filenames resolves to at the date `now`, or nil.
func uploadWithFilename(r table.Reader, account, name string, now int64) *storage.CID {
	f, found := table.Get[filenameRecord](r, filenameKey(account, name))
	if !found {
		return nil
	}
	if _, live := f.resolveUpload(r, account, uploadFilter{now: now}); !live {
		return nil
	}
	return &f.CID
}

// restoreUpload gives the account the upload again, or adds the filename if it still has the upload.
func (t *tx) restoreUpload(account string, s storedRecord, c RestoreItem) {
	cid, filename := s.Upload.CID, s.filename()
	if holder := uploadWithFilename(t, account, filename, t.now.Date); holder != nil && *holder != cid {
		requirePrecondition(c.Replaces != nil && *c.Replaces == *holder)
	}

	old, held := t.findUploadToReplace(cid, account) // first, because it can change the account
	a := t.mustGetOwner(account)
	content, known := t.requireContentAllowed(cid, c.Receipts)
	live := held && old.isServedAt(t.now.Date)
	if live && s.Upload.outlasts(old) && t.level() >= Level8 {
		requirePrecondition(c.Replaces != nil)
	}
	next := s.Upload.restoredRef(old, live, t.level())
	if !held {
		t.requireWithinQuota(a, cid, next.Class != classPaid, nil)
	}

	var named filenameRecord
	if filename != "" {
		named = t.validateFilename(a, CommitUpload{Account: account, CID: cid, Filename: filename}, next.Filenames, held)
		next.Filenames = named.Set
	}
	if live && (old.Filenames == 0) != (filename == "") { // as in commitUpload
		next.Unnamed = true
	}

	t.addReference(&a, uploadRef(cid, account), content, known, refOrNil(held, old), next, Entry{})
	if !live {
		t.dropFilenames(account, old.Filenames)
	}
	if filename != "" {
		t.putFilenameWithRenewal(account, filename, named, named.Set != old.Filenames, endedRenewal{})
	}
}

// restoredRef returns the reference of a restored upload. If the account has a live one, that keeps its settings, and
// gets the later of the two expiries, both of which were paid for. From Level8 on, only the present one decides on renewal.
func (u displacedUpload) restoredRef(present refRecord, live bool, level Level) refRecord {
	next := u.Ref
	if live {
		next = present
		next.Expires = max(present.Expires, u.Ref.Expires)
	}

	days := present.Renewal.Days
	if level < Level8 {
		days = cmp.Or(days, u.Ref.Renewal.Days)
	}
	next.Renewal = scheduledRenewal(days)
	return next
}

// stagedMillis is for how long the versions of an interrupted restoration stay after the last one was added.
const stagedMillis = 60 * 60_000

// restoredBin returns a deleted bin as it returns. Its versions get new rows, because a sweep may not have removed the
// old ones yet.
func (d displaced) restoredBin() Bin {
	b := *d.Bin
	b.Clearings++
	return b
}

// returnsWithoutBase reports whether d is a bin whose first record was taken down, and that has later versions. From
// Level8 on, those return, as they would have stayed if the bin had not been deleted.
func (d displaced) returnsWithoutBase(r table.Reader) bool {
	return d.Bin != nil && d.Bin.Versions > 0 && (d.Bin.BaseTakenDown || isTakenDown(r, d.Bin.Base))
}

// RestoreBinVersion adds a reference to one version of a deleted bin. The versions stay invisible until [RestoreItem]
// restores the bin, and are removed if it does not. Applying it returns nothing.
type RestoreBinVersion struct {
	Record   RecordID          `cbor:"1,keyasint"`
	Number   int64             `cbor:"2,keyasint"`
	Receipts []storage.Receipt `cbor:"3,keyasint,omitempty"` // empty if the version was taken down
}

func (t *tx) restoreBinVersion(h Header, c RestoreBinVersion) none {
	s := t.requireRecord(h, c.Record)
	p, found := s.part(t, c.Number)
	refuseIf(s.Bin == nil || !found, storage.KindNotFound, errcode.NotRestorable)
	owner := t.requireLiveAccount(s.Bin.Account)
	t.requireRowAbsent(binKey(s.Bin.ID))

	b := s.restoredBin()
	t.setStagedUntil(s.displaced, t.now.Settled+stagedMillis)
	if table.Has(t, b.versionID(p.Number).key()) {
		return none{}
	}

	if p.TakenDown || isTakenDown(t, p.CID) { // it stays gone, and the other versions keep their numbers
		t.setVersionContent(&b, p.Number, p.CID, true, classNone, blobRecord{}, false, nil)
		return none{}
	}
	content, known := t.requireContentAllowed(p.CID, c.Receipts)
	t.checkContentQuota(owner, p.CID, nil)
	t.setVersionContent(&b, p.Number, p.CID, false, classNone, content, known, nil)
	return none{}
}

// setStagedUntil moves the removal of the versions that were added for a deleted bin, or cancels it if `until` is 0.
func (t *tx) setStagedUntil(d displaced, until int64) {
	list, _ := d.partList()
	b := d.restoredBin()
	job := versionCleanupJobID(b.ID, b.Clearings)
	modifyRecord(t, partListKey(list), func(l *partList) {
		t.cancelRemoval(l.StagedUntil, dueVersions, job)
		t.scheduleRemoval(until, dueVersions, job)
		l.StagedUntil = until
	})
}

func (t *tx) restoreBin(d displaced, content blobRecord, known bool) {
	b := d.restoredBin()
	t.requireRowAbsent(binKey(b.ID))
	has := t.binAccount(b.Account)
	requireBelowLimit(has.Bins, binsMax)
	if b.Versions > 0 {
		refuseIf(!hasRows(t, binVersionsPrefix(b.ID, b.Clearings), int(b.Versions)), storage.KindConflict, errcode.VersionsMissing)
		t.setStagedUntil(d, 0)
	}

	if _, found := collections.Get(t, b.Collection); !found {
		b.Collection = ""
	}
	t.raiseRevision(&b)
	has.Bins++
	t.addContentRef(b.baseContent(), content, known, nil)
	t.putBinAccount(b.Account, has)
	bins.put(t, b)
}
