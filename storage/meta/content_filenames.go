package meta

import (
	"encoding/binary"
	"io/fs"
	"strings"

	"ringbin/storage"
	"ringbin/storage/table"
)

// From the feature level Level3 on, an account can give filenames to its uploads. Within the account, a filename
// resolves to one upload. An upload can have any number of filenames, because a folder may contain identical files.
// There may be too many to remove in one command.
//
// The filenames of an upload therefore form a numbered set, and the upload's record stores only that number. When the
// upload is removed, its filenames stop resolving at once, and later [Sweep] commands remove their rows. A later upload
// of the same content gets a new set.

// FilenameMax is the length of the longest filename in bytes.
const FilenameMax = 1024

// filenamesAtOnce is the most filenames that are removed in the same command as their upload. If the
// upload has more, later Sweep commands remove them.
const filenamesAtOnce = 4

// filenameRecord is what is stored about a filename.
type filenameRecord struct {
	CID        storage.CID `cbor:"1,keyasint"`
	Set        uint64      `cbor:"2,keyasint"`
	References int64       `cbor:"3,keyasint,omitempty"` // how many references it counts as in the account's quotas
}

// ValidFilename reports whether an upload may have this filename: a relative path in UTF-8, whose
// parts are not empty, "." or "..". A slash at the end makes it the name of an empty folder.
func ValidFilename(name string) bool {
	path := strings.TrimSuffix(name, "/")
	return len(name) <= FilenameMax && path != "." && fs.ValidPath(path) && !strings.Contains(path, "\x00")
}

func filenameKey(account, name string) []byte { return key(tableFilenames).str(account).str(name) }

func filenameSetPrefix(set uint64) keyBuilder { return key(tableFilenameSets).u64(set) }

// filenameRemovalID returns the id of the scheduled job (a row of tableDue) that removes the filenames of a deleted upload.
func filenameRemovalID(set uint64, account string) []byte {
	return keyBuilder(nil).u64(set).raw([]byte(account))
}

// filenamesIn returns up to limit filenames of one upload, sorted bytewise. `set` is the number under which the
// upload's filenames are indexed, or 0 if it has none.
func filenamesIn(r table.Reader, set uint64, limit int) (names []string) {
	if set == 0 {
		return nil
	}
	prefix := filenameSetPrefix(set)
	for _, k := range table.Keys(r, prefix, table.PrefixEnd(prefix), limit) {
		names = append(names, string(k[len(prefix):len(k)-1]))
	}
	return names
}

func (c DeleteReference) requiredLevel() Level { return levelForFilename(c.Filename) }

func levelForFilename(name string) Level {
	if name != "" {
		return Level3
	}
	return LevelReleased
}

// validateFilename validates c.Filename, checks the quota, and returns the record to store for the filename. `set`
// is the number under which the upload's filenames are indexed, or 0 if it has none yet. `held` is true if the
// account has this upload already.
//
// A filename is stored in two database keys, so its bytes count twice towards the quota. As with an S3 object's name,
// the upload's own cost covers one quota unit (a reference) of its first filename.
func (t *tx) validateFilename(a Account, c CommitUpload, set uint64, held bool) filenameRecord {
	refuseInvalidIf(c.Account == anonymous || !ValidFilename(c.Filename), "filename", "a relative path")
	refuseInvalidIf(strings.HasSuffix(c.Filename, "/") && c.CID.Size() > 0, "filename", "ends with a slash only if the content is empty")
	old, taken := table.Get[filenameRecord](t, filenameKey(c.Account, c.Filename))
	if taken && old.Set == set {
		return old
	}
	f := filenameRecord{CID: c.CID, Set: set, References: quotaCostOfText(2 * len(c.Filename))}
	if set == 0 {
		last, _ := table.Get[uint64](t, singletonKey(singleFilenameSet))
		f.Set = last + 1
		f.References--
	}
	if more := f.References - old.References; more > 0 {
		if !held {
			more++
		}
		t.requireWithinQuotas(a, 0, more, true)
	}
	return f
}

// putFilename stores a filename that validateFilename has validated. `first` is true if the upload had no filename
// before. If the filename belonged to another upload, putFilename returns that upload's CID. That upload loses the
// filename but stays stored.
func (t *tx) putFilename(account, name string, f filenameRecord, first bool) (former *storage.CID) {
	if old, taken := table.Get[filenameRecord](t, filenameKey(account, name)); taken {
		if old == f {
			return nil
		}
		if _, live := old.resolveUpload(t, account, uploadFilter{now: t.now.Date}); live {
			former = &old.CID
		}
		t.dropFilename(account, name)
	}
	if first {
		table.Put(t, singletonKey(singleFilenameSet), f.Set)
	}
	t.chargeMetadataQuota(account, f.References)
	table.Put(t, filenameKey(account, name), f)
	t.Add(filenameSetPrefix(f.Set).str(name), nil)
	return former
}

// dropFilename removes a filename that must exist.
func (t *tx) dropFilename(account, name string) {
	f, ok := table.Get[filenameRecord](t, filenameKey(account, name))
	abortDamagedIf(!ok, "filename of a set without its record")
	t.Del(filenameKey(account, name))
	t.Del(filenameSetPrefix(f.Set).str(name))
	t.chargeMetadataQuota(account, -f.References)
}

// removeUploadFilename removes one filename of an upload. It reports whether the upload has others.
func (t *tx) removeUploadFilename(account, name string, set uint64) (others bool) {
	f, ok := table.Get[filenameRecord](t, filenameKey(account, name))
	refuseMissingIf(!ok || f.Set != set)
	t.dropFilename(account, name)
	return len(filenamesIn(t, set, 1)) > 0
}

// dropFilenames removes the filenames of an upload that is gone, or schedules their removal.
func (t *tx) dropFilenames(account string, set uint64) {
	names := filenamesIn(t, set, filenamesAtOnce+1)
	if len(names) > filenamesAtOnce {
		t.scheduleRemoval(t.now.Settled, dueFilenames, filenameRemovalID(set, account))
		return
	}
	for _, name := range names {
		t.dropFilename(account, name)
	}
}

// removeFilenameSet removes up to limit filenames of a set. After the last one it also removes `row`,
// the row of tableDue that scheduled the removal.
func (t *tx) removeFilenameSet(row, id []byte, limit int) int {
	abortDamagedIf(len(id) <= 8, "removal of filenames without their account")
	names := filenamesIn(t, binary.BigEndian.Uint64(id), limit)
	for _, name := range names {
		t.dropFilename(string(id[8:]), name)
	}
	if len(names) == limit {
		return limit // there may be more
	}
	t.Del(row)
	return len(names) + 1
}

// resolveUpload returns the upload that a filename resolves to. It returns false if that upload was deleted, or the
// filter rejects it.
func (f filenameRecord) resolveUpload(r table.Reader, account string, filter uploadFilter) (Reference, bool) {
	ref, set, live := readUploadRef(r, account, f.CID, filter)
	return ref, live && set == f.Set
}

// Files lists an account's filenames that begin with prefix, in sorted order, each with its upload. It skips expired
// uploads. cursor is the `next` result of the previous call, or "" for the first page.
func (f *FSM) Files(account, prefix, cursor string, limit int, now int64) (page []Reference, next string, err error) {
	return f.FilesMatching(account, UploadQuery{Prefix: prefix, Cursor: cursor, Limit: limit}, now)
}

// FilesMatching is like [FSM.Files], but can include expired uploads.
func (f *FSM) FilesMatching(account string, q UploadQuery, now int64) (page []Reference, next string, err error) {
	filter := f.newUploadFilter(now, q.Expired)
	err = f.viewSnapshot("Files", func(r table.Reader) {
		all := key(tableFilenames).str(account)
		known := func(row []byte) bool { return row[len(row)-1] == 0 }
		page, next = readPage(r, all.raw([]byte(q.Prefix)), q.Cursor, max(q.Limit, 1), known, func(k, v []byte) (Reference, bool) {
			ref, live := table.Decode[filenameRecord](k, v).resolveUpload(r, account, filter)
			ref.Filename = string(k[len(all) : len(k)-1])
			return ref, live
		})
	})
	return page, next, err
}

// splitFilenameKey splits a key of tableFilenames.
func splitFilenameKey(k []byte) (account, name string) {
	parts := strings.Split(string(k[1:]), "\x00")
	if len(parts) != 3 {
		table.AbortDamaged("key %x", k)
	}
	return parts[0], parts[1]
}

// countFilenames adds the quota cost of each stored filename to the usage that the audit recomputes for its account.
func (a *audit) countFilenames(r table.Reader) {
	table.Scan(r, []byte{tableFilenames}, func(k, v []byte) bool {
		account, _ := splitFilenameKey(k)
		a.updateRecomputedUsage(account, func(u *Account) { u.Free.References += table.Decode[filenameRecord](k, v).References })
		return true
	})
}

// checkFilenames checks that each filename is indexed in its upload's set of filenames. It also checks that
// the upload exists, or else that the removal of the set is scheduled.
func (c *check) checkFilenames() {
	forEachRecord(c, tableFilenames, func(k []byte, f filenameRecord) {
		account, name := splitFilenameKey(k)
		c.expectRow(filenameSetPrefix(f.Set).str(name), nil, "the row of a filename of %s in its set", f.CID)
		u, _ := findOwnUpload(c.r, account, f.CID)
		if u.ref.Filenames != f.Set && !c.isRemovalScheduled(dueFilenames, filenameRemovalID(f.Set, account)) {
			c.reportProblem("account %s has a filename for %s, but no such upload", account, f.CID)
		}
	})
	c.expectRowCount(tableFilenameSets, c.rows[tableFilenames], "the index of filenames by upload")
}
