package meta

import (
	"strings"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

// From Level8 on, an account can have two kinds of restricted key, which are meant for CI jobs and browsers: one that only
// uploads, and a JSONBin access key for one collection. No command changes the API or the collection of a key.

// APIUpload is the value of [Key].API for upload-only keys. It differs from that of full-access keys, so that code
// which does not know these keys refuses them.
const APIUpload = "hashbin-upload"

func (c CreateKey) requiredLevel() Level {
	if c.API == APIUpload {
		return Level8
	}
	return LevelReleased
}

func (c CreateAccessKey) requiredLevel() Level {
	if c.Collection != "" {
		return Level8
	}
	return LevelReleased
}

// checkKeyRestriction refuses every command of a restricted key that is not listed for its kind.
func (t *tx) checkKeyRestriction(h Header, c Command) {
	k := t.sendingKey(h)
	switch {
	case k.API == APIUpload:
		refuseIf(!isUploadCommand(c), storage.KindUnauthenticated, errcode.AuthInvalid)
	case k.Collection != "":
		refuseIf(!staysInCollection(t, k.Collection, c), storage.KindUnauthenticated, errcode.AccessInvalid)
	}
}

// sendingKey returns the key that has sent a command, or the zero Key.
func (t *tx) sendingKey(h Header) (k Key) {
	if h.Actor.Key != "" {
		k, _ = keys.Get(t, h.Actor.Key)
	}
	return k
}

func isUploadCommand(c Command) bool {
	switch c.(type) {
	case CommitUpload, BeginResumable, AppendPiece, AbortResumable:
		return true
	}
	return false
}

// staysInCollection reports whether a command touches no more than the bins of a collection.
func staysInCollection(r table.Reader, collection string, c Command) bool {
	isNotOutside := func(id string) bool {
		b, found := readBin(r, id)
		return !found || b.Collection == collection // the command reports a missing bin
	}

	switch c := c.(type) {
	case CreateBin:
		return c.Collection == collection
	case UpdateBin:
		return c.Keyless || isNotOutside(c.ID)
	case DeleteBin:
		return isNotOutside(c.ID)
	case ReserveRequests:
		return true
	}
	return false
}

// requireFilenameFree refuses a name with which the content cid would displace or hide another upload of the account. A file
// and a folder with the same name hide each other, because no file system can store both. An expired upload keeps its
// names while its owner can still extend it.
func requireFilenameFree(r table.Reader, account, name string, cid storage.CID) {
	if !ValidFilename(name) {
		return // there is none, or the upload is refused anyway
	}

	holder, isHeld := findFilenameHolder(r, account, name)
	if isHeld {
		refuseIf(holder != cid, storage.KindConflict, errcode.FilenameTaken)
		return
	}

	below := key(tableFilenames).str(account).raw([]byte(name + "/"))
	isFolder := len(table.Keys(r, below, table.PrefixEnd(below), 1)) > 0
	refuseIf(isFolder, storage.KindConflict, errcode.FilenameTaken)

	for end := strings.LastIndex(name, "/"); end > 0; end = strings.LastIndex(name[:end], "/") {
		_, isFile := findFilenameHolder(r, account, name[:end])
		refuseIf(isFile, storage.KindConflict, errcode.FilenameTaken)
	}
}

// findFilenameHolder returns the content of the account's upload that has a filename, even if it has expired.
func findFilenameHolder(r table.Reader, account, name string) (cid storage.CID, found bool) {
	f, taken := table.Get[filenameRecord](r, filenameKey(account, name))
	if !taken {
		return cid, false
	}
	u, found := findOwnUpload(r, account, f.CID)
	return f.CID, found && u.ref.Filenames == f.Set
}

// CheckFilenameFree returns KindConflict (filename_taken) if an upload-only key may not give a name to the content cid.
func (f *FSM) CheckFilenameFree(account, name string, cid storage.CID) error {
	return f.viewSnapshot("CheckFilenameFree", func(r table.Reader) { requireFilenameFree(r, account, name, cid) })
}
