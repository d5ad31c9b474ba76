package meta

import (
	"cmp"

	"ringbin/storage"
	"ringbin/storage/table"
)

// From Level8 on, renewal follows a filename. Content that takes the name of a renewed upload is renewed too, and the
// previous content keeps only its paid time unless the owner still knows it by another name.

// renameWindowMillis is for how long an upload gets its renewal back together with a new filename. The files of a
// folder arrive in any order, so a renamed file can lose its old name before it gets the new one.
const renameWindowMillis = dayMillis

// endedRenewal is the renewal that an upload has lost together with its last filename.
type endedRenewal struct {
	Days  int   `cbor:"1,keyasint"`
	Until int64 `cbor:"2,keyasint"` // running time until which a new filename brings it back
}

// daysAt returns the period that a new filename brings back at a running time, or 0.
func (e endedRenewal) daysAt(running int64) int {
	if running > e.Until {
		return 0
	}
	return e.Days
}

// findRenewedHolder returns the upload that has a filename, if that is renewed and its content is not cid. It may
// have expired, because its renewal can still bring it back.
func findRenewedHolder(r table.Reader, account, name string, cid storage.CID) (u ownUpload, found bool) {
	f, taken := table.Get[filenameRecord](r, filenameKey(account, name))
	if !taken || f.CID == cid {
		return u, false
	}
	u, found = findOwnUpload(r, account, f.CID)
	return u, found && u.ref.Filenames == f.Set && u.ref.Renewal.Days != 0
}

// IsFilenameRenewed reports whether an account's filename belongs to a renewed upload of other content than cid.
func (f *FSM) IsFilenameRenewed(account, name string, cid storage.CID) (renewed bool, err error) {
	err = f.viewSnapshot("IsFilenameRenewed", func(r table.Reader) {
		_, renewed = findRenewedHolder(r, account, name, cid)
	})
	return renewed, err
}

// putFilenameWithRenewal is like [tx.putFilename] for a live upload, and moves the renewal with the name. `ended` is
// what the upload's reference had before this command.
func (t *tx) putFilenameWithRenewal(account, name string, f filenameRecord, first bool, ended endedRenewal) (former *storage.CID) {
	if t.level() < Level8 {
		return t.putFilename(account, name, f, first)
	}

	holder, isRenewed := findRenewedHolder(t, account, name, f.CID)
	former = t.putFilename(account, name, f, first)
	if former != nil {
		overwritten, _ := findOwnUpload(t, account, *former)
		t.rememberOverwrittenFilename(account, name, overwritten, f.CID)
	}

	var days int
	switch {
	case isRenewed:
		days = cmp.Or(ended.daysAt(t.now.Running), holder.ref.Renewal.Days)
		t.endRenewalIfNameless(holder)
	case former == nil: // a file whose renewal is off does not get one by changing back
		days = ended.daysAt(t.now.Running)
	}
	if u, _ := findOwnUpload(t, account, f.CID); days != 0 && u.ref.Renewal.Days == 0 {
		t.putRenewal(u, scheduledRenewal(days))
	}
	return former
}

// endRenewalIfNameless revokes the renewal of an upload that has just lost a filename, if that was its last. An
// upload that was also made without a name is known by its CID, and stays renewed.
func (t *tx) endRenewalIfNameless(u ownUpload) {
	hasOtherName := u.ref.Unnamed || len(filenamesIn(t, u.ref.Filenames, 1)) > 0
	if hasOtherName {
		return
	}
	t.putRenewals(u, renewal{}, endedRenewal{Days: u.ref.Renewal.Days, Until: t.now.Running + renameWindowMillis})
}
