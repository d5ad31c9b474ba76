package meta

import (
	"ringbin/storage"
	"ringbin/storage/table"
)

// ItemOutlook says what undo would keep if an item's owner deleted it now.
type ItemOutlook struct {
	Restorable bool
	Expires    int64 // the item cannot be restored after this date; 0: it does not expire

	// These are only for uploads.
	Filenames     int  // which the deletion removes and undo keeps
	MoreFilenames bool // it has more than undo keeps
	Renews        bool // its renewal would not return
}

// ItemOutlook returns the outlook for an upload, a paste, a note or a bin at the date `now`. It returns KindNotFound if
// the account has no such item. `id` is the CID of an upload, and the hash of a note.
func (f *FSM) ItemOutlook(account string, kind PlaceKind, id string, now int64) (o ItemOutlook, err error) {
	rule, isOn := itemRule{level: f.Level(), counts: f.RecordCounts(), now: now}, f.Settings().Undo
	err = f.viewSnapshot("ItemOutlook", func(r table.Reader) {
		d, found := readOwnItem(r, account, kind, id)
		refuseMissingIf(!found)

		cid, _ := d.itemContent()
		o.Restorable = isOn && rule.keeps(r, d) && !d.hasExpired(now, LevelNewest) && !isTakenDown(r, cid)
		switch {
		case d.Upload != nil:
			o.Expires, o.Renews = d.Upload.Ref.Expires, d.Upload.Ref.Renewal.Days != 0
			names := len(filenamesIn(r, d.Upload.Ref.Filenames, displacedFilenamesMax+1))
			o.Filenames, o.MoreFilenames = min(names, displacedFilenamesMax), names > displacedFilenamesMax
		case d.Paste != nil:
			o.Expires = d.Paste.Expires
		case d.Note != nil:
			o.Expires = d.Note.Expires
		}
	})
	return o, err
}

// readOwnItem returns an existing item in the form of a displaced record.
func readOwnItem(r table.Reader, account string, kind PlaceKind, id string) (d displaced, found bool) {
	switch kind {
	case InUploads:
		cid, err := storage.ParseCID(id)
		if err != nil {
			return d, false
		}
		u, found := findOwnUpload(r, account, cid)
		return displaced{Upload: &displacedUpload{CID: cid, Ref: u.ref}}, found
	case InPastes:
		p, found := table.Get[Paste](r, pasteKey(id))
		return displaced{Paste: &p}, found && p.Account == account
	case InNotes:
		n, found := readNote(r, id)
		return displaced{Note: &n}, found && n.Account == account
	case InBins:
		b, found := bins.Get(r, id)
		return displaced{Bin: &b}, found && b.Account == account
	case InBucket, InBuckets:
	}
	return d, false
}

// MayRestore reports whether a client could undo its own deletion of a name in a bucket.
func (c Client) MayRestore(b *Bucket, name string) bool { return c.mayRestore(b, []byte(name)) }

// MayEraseVersions reports whether a client may delete the versions of a name, and make its changes final.
func (c Client) MayEraseVersions(b *Bucket, name string) bool { return c.mayEraseVersions(b, name) }
