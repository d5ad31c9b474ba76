package meta

import (
	"bytes"
	"cmp"
	"slices"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

// Prospect says what undo would do with a name. Its values are part of the API.
type Prospect string

// The values of Prospect.
const (
	Restorable Prospect = "restorable"
	Unchanged  Prospect = "unchanged" // the name has what undo would restore
	Newer      Prospect = "newer"     // restoring would replace something that was written after the change

	ContentErased    Prospect = "erased"
	ContentTakenDown Prospect = "taken_down"
	VersionDeleted   Prospect = "version_deleted" // permanently, or by a lifecycle rule
	ExpiredMeanwhile Prospect = "expired"
	WouldPublish     Prospect = "would_publish" // by the bucket's policy, which no ACL overrides
)

// Restoration is the record to restore for one name.
type Restoration struct {
	Record   RecordID
	Name     string
	Size     int64
	Prospect Prospect

	Title       string // of an item whose name is an id; may be empty
	Overwritten bool   // the record was overwritten, and not deleted
	Records     int64  // how many the selection has of the name
	IsVersion   bool   // the bucket keeps the object as an old version

	WasReadable bool // by anonymous clients, when it was displaced
	IsReadable  bool // by anonymous clients, once it is restored

	Replaces  bool // the name is in use, and what it has now would be displaced in turn
	WasPublic bool // the object had a public ACL, which does not return
	// StaysPrivate is set if the object was not private, but a later object of its name was, or the bucket's ACL would
	// publish it.
	StaysPrivate bool
	// LosesRenewal is set if the upload had a renewal when it was deleted, and has none now. It does not return, because
	// the owner may have revoked it since.
	LosesRenewal bool
	Restrictions BucketRestrictions // of a bucket

	// The fields below are for the commands.

	Content      storage.CID  // needs receipts; zero for a bucket, a version or a multipart object
	Parts        int64        // of a multipart object, or the versions of a bin; see [FSM.DisplacedParts]
	Match        ObjectMatch  // holds until another client writes the object
	FilenameFrom *storage.CID // for [RestoreItem].Replaces
	Emptied      Burst        // the deletions that preceded that of a bucket

	modified   int64 // of the object
	wasPrivate bool
}

// RestorationPage is a page of restorations, sorted by name.
type RestorationPage struct {
	Restorations []Restoration
	More         bool
}

// planPartsMax ends a page once its records have this many parts, each of which is read.
const planPartsMax = 2 * PartsMax

// Restorations returns the record to restore for up to limit selected names that sort after `after`. `now` is in Unix
// milliseconds.
func (f *FSM) Restorations(c Client, q Selection, after string, limit int, now int64) (page RestorationPage, err error) {
	isOn, grace := f.Settings().Undo, f.Settings().deletionGraceMillis()
	err = f.viewSnapshot("Restorations", func(r table.Reader) {
		s, found := newSelector(r, c, q)
		if !found || !isOn || q.Kind == 0 {
			return
		}

		// A period that begins before the oldest records may have lost the mistake that an undo has repaired. Its first record
		// would then be what that undo replaced, so repeating the undo would bring the mistake back.
		s.withoutUndos = q.By == nil && q.Since < now-grace

		var parts int64
		for _, h := range s.histories(after, limit+1) {
			page.More = len(page.Restorations) == limit || parts >= planPartsMax
			if page.More {
				break
			}
			next := s.plan(h, now)
			page.Restorations = append(page.Restorations, next)
			parts += next.Parts
		}
		s.keepLaterPrivacy(page.Restorations, after)
		s.markReadableObjects(page.Restorations)
	})
	return page, err
}

// markReadableObjects sets IsReadable, once it is decided which objects stay private.
func (s *selector) markReadableObjects(page []Restoration) {
	if s.Kind != InBucket {
		return
	}
	for i, p := range page {
		var acl ObjectProperties
		if p.wasPrivate || p.StaysPrivate {
			acl.Access = AccessPrivate
		}
		page[i].IsReadable = s.known[s.only].audienceOf(p.Name, acl) > audienceNone
	}
}

// history has the first and the last selected row of a name.
type history struct {
	name        string
	first, last historyRow
	rows        int64
}

type historyRow struct {
	rowOrder

	key []byte
}

// histories merges the groups, and returns the lowest `limit` names after `after`.
func (s *selector) histories(after string, limit int) (all []history) {
	s.eachGroup(nil, func(g changeGroup, it *table.Iterator) bool {
		s.eachRow(g, it, after, func(name []byte, o rowOrder) bool {
			at, known := slices.BinarySearchFunc(all, string(name), func(h history, name string) int { return cmp.Compare(h.name, name) })
			if at == limit {
				return false
			}

			row := historyRow{o, bytes.Clone(it.Key())}
			if known {
				all[at].add(row)
				return true
			}
			all = slices.Insert(all, at, history{name: string(name), first: row, last: row, rows: 1})
			all = all[:min(len(all), limit)]
			return true
		})
		return true
	})
	return all
}

func (h *history) add(row historyRow) {
	h.rows++
	if row.isBefore(h.first.rowOrder) {
		h.first = row
	}
	if row.sequence > h.last.sequence {
		h.last = row
	}
}

func (s *selector) read(row historyRow) storedRecord {
	record, found := findRecord(s.r, recordIDOf(s.owner, row.key))
	abortDamagedIf(!found, "displaced record that vanished from a snapshot")
	return record
}

// prefersLast reports whether a name gets its last record back, and not the one from the beginning of the selection.
func (s *selector) prefersLast(h history) bool {
	if s.Kind == InBuckets {
		return true // the rows of one name are different buckets, and users mean the latest
	}
	// A listed change joins all that a key did without a pause, so it can begin with ordinary saves of what it deletes.
	isListedChange := s.By != nil
	return isListedChange && h.first.what != wasErased && h.last.what == wasDeleted
}

func (s *selector) plan(h history, now int64) Restoration {
	if s.prefersLast(h) {
		h.first = h.last
	}
	record := s.read(h.first)
	p := Restoration{Record: recordIDOf(s.owner, h.first.key), Name: h.name, Title: record.title(), Overwritten: h.first.what == wasOverwritten, Records: h.rows}

	switch {
	case record.Object != nil:
		s.planObject(&p, record, s.read(h.last).Object, now)
	case record.Bucket != nil:
		p.Prospect, p.Emptied = Restorable, record.Bucket.Emptied
		p.Restrictions = record.Bucket.restrictions()
	default:
		s.planItem(&p, record, now)
		p.WasReadable = record.isReadableByLink()
		p.IsReadable = p.WasReadable
	}
	return p
}

// isReadableByLink reports whether an item's address is enough to read it. An item returns with its protection.
func (d displaced) isReadableByLink() bool {
	switch {
	case d.Note != nil:
		return d.Note.Privacy != PrivacyPrivate && d.Note.Password == ""
	case d.Bin != nil:
		return !d.Bin.Private
	case d.Paste != nil:
		return !d.Paste.Private
	}
	return true
}

// planObject fills p. `last` is the latest selected displacement of the name.
func (s *selector) planObject(p *Restoration, record storedRecord, last *displacedObject, now int64) {
	b := *s.known[s.only]
	old := record.Object.object(s.r, b, p.Name)
	if old == nil {
		p.Prospect = VersionDeleted
		return
	}
	p.Size, p.WasPublic = old.Size, old.Properties.Access == AccessPublic
	p.modified, p.wasPrivate = old.Modified, old.Properties.Access == AccessPrivate
	p.IsVersion = record.Object.IsVersion
	p.WasReadable = record.Object.knownAudience(*old) > audienceNone

	current := currentVersion(s.r, b, p.Name)
	p.Replaces = current != nil && !b.isObjectExpired(*current, now)
	p.Match = ObjectMatch{Absent: true}
	if p.Replaces {
		p.Match = ObjectMatch{ETag: current.ETag, If: &ObjectConditions{Modified: &current.Modified}}
		p.StaysPrivate = current.Properties.Access == AccessPrivate && !p.wasPrivate
	}
	if p.Replaces && current.isRestorationOf(*old) {
		p.Prospect = Unchanged
		return
	}

	switch {
	case !b.Undo.offers(record.id.rowOrder):
		p.Prospect = VersionDeleted
	case old.TakenDown:
		p.Prospect = ContentTakenDown
	case record.Object.IsVersion:
		p.Prospect = Restorable
	case old.Upload != "":
		p.Prospect, p.Parts = partsProspect(s.r, record.displaced), old.Parts
	default:
		p.Prospect, p.Content = contentProspect(s.r, old.CID), old.CID
	}
	if p.Prospect == Restorable && p.Replaces && isNewerWork(*current, record.Object, last) {
		p.Prospect = Newer
	}
	p.keepAudience(&b, *old, record.Object.knownAudience(*old))
}

// isNewerWork reports whether an object is anything else than what overwrote the record `first`. A client that repeats
// its request writes the same content again, which is no newer work. `last` is the name's latest selected record.
func isNewerWork(current Object, first, last *displacedObject) bool {
	return current.ETag != first.NextETag || !last.wrote(current)
}

func (s *selector) planItem(p *Restoration, record storedRecord, now int64) {
	if !record.returnsWithoutBase(s.r) {
		p.Content, _ = record.itemContent()
	}
	p.Size = p.Content.Size()
	_, p.Parts = record.partList()

	p.Prospect = contentProspect(s.r, p.Content)
	switch {
	case record.Upload != nil && record.isUploadBack(s.r, now):
		p.Prospect = Unchanged
	case record.isPastExpiry(s.r, now, LevelNewest):
		p.Prospect = ExpiredMeanwhile
	case p.Prospect != Restorable:
	case record.Bin != nil:
		p.Prospect = partsProspect(s.r, record.displaced)
		if latest, found := record.part(s.r, record.Bin.Versions); found {
			p.Size = latest.CID.Size()
		}
	case record.Upload != nil:
		record.planUpload(p, s.r, now)
	}
}

// isUploadBack reports whether the account has the upload under the record's name, for at least as long.
func (s storedRecord) isUploadBack(r table.Reader, now int64) bool {
	owner, cid := s.id.group.owner, s.Upload.CID
	u, found := findOwnUpload(r, owner, cid)
	if !found || u.hasExpired(now) || u.ref.Expires < s.Upload.Ref.Expires {
		return false
	}
	if s.Upload.Unnamed {
		return u.ref.Filenames == 0 || u.ref.Unnamed
	}
	holder := uploadWithFilename(r, owner, s.id.name, now)
	return holder != nil && *holder == cid
}

// contentProspect returns Restorable unless content is taken down, or nodes were allowed to erase it.
func contentProspect(r table.Reader, cid storage.CID) Prospect {
	b, _ := readBlobRecord(r, cid)
	switch {
	case b.Blocked:
		return ContentTakenDown
	case cid.Inline() || b.References > 0 || b.Unreferenced != 0:
		return Restorable
	}
	return ContentErased
}

// partsProspect is like contentProspect for all parts of an object, or all versions of a bin. A bin returns without the
// versions that were taken down.
func partsProspect(r table.Reader, d displaced) Prospect {
	parts, complete := d.parts(r)
	if !complete {
		return ContentErased
	}
	for _, p := range parts {
		prospect := contentProspect(r, p.CID)
		if p.TakenDown {
			prospect = ContentTakenDown
		}
		if prospect == ContentErased || prospect == ContentTakenDown && d.Bin == nil {
			return prospect
		}
	}
	return Restorable
}

// DisplacedParts returns the parts of a displaced object, or the versions of a displaced bin. Those that are taken down
// have TakenDown set. It returns KindNotFound if the record or one of them is gone.
func (f *FSM) DisplacedParts(id RecordID) (parts []Part, err error) {
	err = f.viewSnapshot("DisplacedParts", func(r table.Reader) {
		record, found := findRecord(r, id)
		if found {
			parts, found = record.parts(r)
		}
		refuseIf(!found, storage.KindNotFound, errcode.NotRestorable)

		for i, p := range parts {
			parts[i].TakenDown = p.TakenDown || isTakenDown(r, p.CID)
		}
	})
	return parts, err
}
