package meta

import (
	"ringbin/storage"
	"ringbin/storage/table"
)

// From Level8 on, undo treats a filename that moves to other content as an overwrite. The previous upload stays stored
// until it expires, so undoing that usually only moves the name back.

// rememberOverwrittenFilename keeps the upload `former`, whose filename the content `next` has just taken.
func (t *tx) rememberOverwrittenFilename(account, name string, former ownUpload, next storage.CID) {
	if !t.remembersDeletionFor(account) {
		return
	}
	d := displacedUpload{CID: former.id.cid, Ref: former.displacedRef(), Next: &next}
	t.remember(change{owner: account, place: place{kind: InUploads}, name: name, what: wasOverwritten}, displaced{Upload: &d})
}

// liveUpload returns the owner's present upload of the record's content, if that is served at the date `now`.
func (s storedRecord) liveUpload(r table.Reader, now int64) (u ownUpload, live bool) {
	u, found := findOwnUpload(r, s.id.group.owner, s.Upload.CID)
	return u, found && !u.hasExpired(now)
}

// isPastExpiry reports whether it is too late to restore an item. From Level8 on, a filename can return to its upload
// for as long as that lives, which may have been extended since.
func (s storedRecord) isPastExpiry(r table.Reader, now int64, level Level) bool {
	if s.Upload != nil && level >= Level8 {
		if _, live := s.liveUpload(r, now); live {
			return false
		}
	}
	return s.hasExpired(now, level)
}

// outlasts reports whether the owner has uploaded the content anew since, with an earlier expiry. That is a later
// decision, so the record's paid time returns only on request.
func (u displacedUpload) outlasts(present refRecord) bool {
	return present.Uploaded > u.Ref.Uploaded && present.Expires < u.Ref.Expires
}

// planUpload completes the plan for an upload that can be restored.
func (s storedRecord) planUpload(p *Restoration, r table.Reader, now int64) {
	owner := s.id.group.owner
	present, live := s.liveUpload(r, now)
	_, inheritsRenewal := findRenewedHolder(r, owner, s.filename(), s.Upload.CID)
	p.LosesRenewal = s.Upload.Ref.Renewal.Days != 0 && present.ref.Renewal.Days == 0 && !inheritsRenewal

	if live && s.Upload.outlasts(present.ref) {
		p.Prospect, p.Replaces, p.FilenameFrom = Newer, true, &s.Upload.CID
	}

	holder := uploadWithFilename(r, owner, s.filename(), now)
	if holder == nil || *holder == s.Upload.CID {
		return
	}
	p.Replaces, p.FilenameFrom = true, holder
	if overwroteIt := s.Upload.Next != nil && *s.Upload.Next == *holder; !overwroteIt {
		p.Prospect = Newer
	}
}
