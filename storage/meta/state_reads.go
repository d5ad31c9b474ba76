package meta

import (
	"cmp"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"slices"
	"strings"

	"ringbin/storage"
	"ringbin/storage/table"
)

// view calls `read` to read from the database. It takes no snapshot: log entries can be applied between two reads.
func (f *FSM) view(op string, read func(r table.Reader)) error {
	return wrapReadError(op, f.db.View(read))
}

// viewSnapshot is like view, but all reads see the same state.
func (f *FSM) viewSnapshot(op string, read func(r table.Reader)) error {
	return wrapReadError(op, f.db.ViewSnapshot(read))
}

func wrapReadError(op string, err error) error {
	if refused, ok := errors.AsType[*storage.Error](err); ok {
		return setRefusalOp(storedOp(op), refused)
	}
	return wrapInternalError(op, err)
}

// readString returns the value of a row as a string. It is used for index rows whose value is an id.
func readString(r table.Reader, key []byte) (string, bool) {
	b, ok := table.Value(r, key)
	return string(b), ok
}

// readCached returns a record from a cache. If the record is not cached, readCached
// reads it with `read` and caches it.
func readCached[K comparable, V any](f *FSM, op string, kept *table.Recent[K, V], k K, read func(r table.Reader) (V, bool)) (v V, found bool, err error) {
	v, found, drops := kept.Get(k)
	if found {
		return v, true, nil
	}
	err = f.view(op, func(r table.Reader) {
		v, found = read(r)
		if sized, ok := any(v).(interface{ fitsInCache() bool }); found && (!ok || sized.fitsInCache()) {
			kept.Put(k, v, drops)
		}
	})
	return v, found, err
}

// Account returns an account.
func (f *FSM) Account(id string) (Account, bool, error) {
	return readCached(f, "Account", &f.records.accounts, id, func(r table.Reader) (Account, bool) {
		return table.Get[Account](r, key(tableAccounts).str(id))
	})
}

// AccountByEmail returns the account with an e-mail address. It ignores upper and lower
// case.
func (f *FSM) AccountByEmail(email string) (a Account, found bool, err error) {
	err = f.view("AccountByEmail", func(r table.Reader) {
		id, ok := readString(r, emailKey(email))
		if !ok {
			return
		}
		a, found = table.Get[Account](r, key(tableAccounts).str(id))
	})
	return a, found, err
}

// Accounts returns one page of accounts, without deleted ones, sorted by id. Pass "" as cursor for the first page, and
// the returned next for the following page. After the last page, next is "".
func (f *FSM) Accounts(cursor string, limit int) (page []Account, next string, err error) {
	err = f.view("Accounts", func(r table.Reader) {
		page, next = readPage(r, []byte{tableAccounts}, cursor, limit, rowExistsFunc(r), func(_, v []byte) (a Account, ok bool) {
			table.AbortOnError(table.Unmarshal(v, &a))
			return a, !a.IsDeleted()
		})
	})
	return page, next, err
}

// cursorMax is the largest length of a decoded cursor in bytes.
const cursorMax = FilenameMax + 1

// decodeCursor returns the position that a cursor contains. ok is false if the cursor is
// not written as encodeCursor writes it.
func decodeCursor(cursor string) (position []byte, ok bool) {
	position, err := base64.RawURLEncoding.DecodeString(cursor)
	return position, err == nil && len(position) > 0 && len(position) <= cursorMax && encodeCursor(position) == cursor
}

func encodeCursor(position []byte) string { return base64.RawURLEncoding.EncodeToString(position) }

// unknownCursorError is the error for a cursor that the server never returned. Without this error, a
// client that invents a cursor would get the first page again and again.
func unknownCursorError() *storage.Error {
	return invalidParameterError("cursor", "one that a former answer gave")
}

// rowExistsFunc returns a function that reports whether a row exists. list uses it to validate cursors in
// tables whose rows are never removed.
func rowExistsFunc(r table.Reader) func(row []byte) bool {
	return func(row []byte) bool { return table.Has(r, row) }
}

// readPage returns one page of the rows under a key prefix, and the cursor for the next page. A cursor encodes
// the key of the page's last row, without the prefix. So paging never repeats or skips a row, even if other
// rows are added or removed. readPage refuses a cursor if the function `known` returns false for its key.
func readPage[T any](
	r table.Reader, prefix []byte, cursor string, limit int, known func(row []byte) bool, item func(k, v []byte) (T, bool),
) ([]T, string) {
	from := prefix
	if cursor != "" {
		rest, ok := decodeCursor(cursor)
		from = append(append([]byte(nil), prefix...), rest...)
		if !ok || !known(from) {
			table.AbortOnError(unknownCursorError())
		}
		from = append(from, 0)
	}
	page := make([]T, 0, limit)
	var last []byte
	next := ""
	table.ScanRange(r, from, table.PrefixEnd(prefix), func(k, v []byte) bool {
		if len(page) == limit {
			next = encodeCursor(last[len(prefix):])
			return false
		}
		it, ok := item(k, v)
		if ok {
			page = append(page, it)
			last = append(last[:0], k...)
		}
		return true
	})
	return page, next
}

// KeyByHash returns the API key whose secret has this SHA-256. The caller must not modify the result.
func (f *FSM) KeyByHash(hash [32]byte) (Key, bool, error) {
	id, found, err := readCached(f, "KeyByHash", &f.records.keyIDs, hash, func(r table.Reader) (string, bool) {
		return readString(r, key(tableKeyHashes).raw(hash[:]))
	})
	if err != nil || !found {
		return Key{}, false, err
	}
	return f.Key(id)
}

// Key returns a key by its id. The caller must not change it.
func (f *FSM) Key(id string) (Key, bool, error) {
	return readCached(f, "Key", &f.records.keys, id, func(r table.Reader) (Key, bool) {
		return keys.Get(r, id)
	})
}

// Keys returns all keys that an account has for one API, newest first.
func (f *FSM) Keys(account, api string) (all []Key, err error) {
	err = f.viewSnapshot("Keys", func(r table.Reader) { all = keys.ListByIndex(r, accountKeysPrefix(account, api)) })
	slices.SortStableFunc(all, func(a, b Key) int {
		return cmp.Or(cmp.Compare(b.Created, a.Created), cmp.Compare(b.Index, a.Index), strings.Compare(a.ID, b.ID))
	})
	return all, err
}

// Blob returns the metadata of a CID at the time now, in Unix milliseconds.
func (f *FSM) Blob(cid storage.CID, now int64) (b Blob, found bool, err error) {
	kept, found, drops := f.records.live.Get(cid)
	if found && kept.from <= now && now < kept.until {
		return kept.Blob, true, nil
	}
	err = f.view("Blob", func(r table.Reader) {
		rec, ok := readBlobRecord(r, cid)
		if !ok {
			return
		}
		b = Blob{CID: cid, Blocked: rec.Blocked, Condemned: rec.Condemned}
		found = true
		b.Expires, b.HasLiveUpload = rec.uploadExpiry(r, cid, now)
		if !b.HasLiveUpload {
			b.Expires = 0
			b.Alive = rec.isLiveAt(r, cid, now)
			return
		}
		b.Alive = true
		first := rec.earliestUpload(r, cid, now)
		b.ContentType, b.Uploaded = rec.contentTypeOf(first), first.Uploaded
		f.records.live.Put(cid, liveContent{Blob: b, from: now, until: first.Expires}, drops)
	})
	return b, found, err
}

// isLiveAt reports whether any reference to a CID has not expired at the time now, or is kept for its renewal.
func (b blobRecord) isLiveAt(r table.Reader, cid storage.CID, now int64) bool {
	for _, kind := range refKinds {
		expires, ok := b.latestExpiry(r, cid, kind)
		if ok && expires > now {
			return true
		}
	}
	return b.hasRenewal(r, cid, renewalScheduled) || b.hasRenewal(r, cid, renewalPaused)
}

// latestExpiry returns the latest expiry among the references of one kind to a CID.
func (b blobRecord) latestExpiry(r table.Reader, cid storage.CID, kind byte) (int64, bool) {
	if b.Only.Kind != 0 || b.References == 0 {
		return b.Only.Ref.Expires, b.Only.Kind == kind
	}
	return lastTimeInIndex(r, key(tableRefsExpiring).cid(cid).byte(kind))
}

// lastTimeInIndex returns the time that follows the prefix in the last key that has this prefix.
func lastTimeInIndex(r table.Reader, prefix []byte) (int64, bool) {
	it := table.Iterate(r, prefix, table.PrefixEnd(prefix))
	defer it.Close()
	if !it.Last() {
		return 0, false
	}
	return int64(binary.BigEndian.Uint64(it.Key()[len(prefix):])), true
}

// earliestUpload returns the oldest upload of a CID that has not expired at the time
// now.
func (b blobRecord) earliestUpload(r table.Reader, cid storage.CID, now int64) (first refRecord) {
	if b.Only.Kind == refUpload && b.Only.Ref.isServedAt(now) {
		return b.Only.Ref
	}
	prefix := key(tableRefsUploaded).cid(cid).byte(refUpload)
	table.Scan(r, prefix, func(k, _ []byte) bool {
		account := string(k[len(prefix)+8 : len(k)-1])
		ref, ok := table.Get[refRecord](r, uploadRef(cid, account).key())
		if ok && ref.isServedAt(now) {
			first = ref
			return false
		}
		return true
	})
	return first
}

// Reference returns an account's own upload of a CID, if it has not expired at the time
// now, in Unix milliseconds.
func (f *FSM) Reference(account string, cid storage.CID, now int64) (ref Reference, live bool, err error) {
	err = f.view("Reference", func(r table.Reader) {
		ref, live = readReference(r, account, cid, uploadFilter{now: now})
	})
	return ref, live, err
}

func readReference(r table.Reader, account string, cid storage.CID, filter uploadFilter) (Reference, bool) {
	ref, set, live := readUploadRef(r, account, cid, filter)
	if names := filenamesIn(r, set, 2); len(names) > 0 {
		ref.Filename, ref.MoreFilenames = names[0], len(names) > 1
	}
	return ref, live
}

// References returns one page of an account's unexpired uploads, sorted newest first, then by CID.
// Pass "" as cursor for the first page, and the returned next for the following page.
func (f *FSM) References(account, cursor string, limit int, now int64) (page []Reference, next string, err error) {
	err = f.view("References", func(r table.Reader) {
		prefix := key(tableRefsOf).str(account).byte(refUpload)
		known := func(row []byte) bool { return isUploadCursor(row[len(prefix):], now) }
		page, next = readPage(r, prefix, cursor, limit, known, func(k, _ []byte) (Reference, bool) {
			return readReference(r, account, cidFromKey(k[len(prefix)+8:]), uploadFilter{now: now})
		})
	})
	return page, next, err
}

// isUploadCursor reports whether b is a plausible cursor into an account's list of uploads: a
// timestamp followed by a CID. It does not look up the row, which may have been removed. The
// timestamp may be at most one minute after `now`, which allows for clock skew between nodes.
func isUploadCursor(b []byte, now int64) bool {
	if len(b) < 8 {
		return false
	}
	uploaded := ^binary.BigEndian.Uint64(b)
	_, err := storage.CIDFromBinary(b[8:])
	return err == nil && uploaded <= uint64(now)+60_000
}

// LedgerHistory returns one page of an account's ledger entries, newest first. Pass "" as cursor for the
// first page, and the returned next for the following page.
func (f *FSM) LedgerHistory(account, cursor string, limit int) (page []HistoryEntry, next string, err error) {
	err = f.view("LedgerHistory", func(r table.Reader) {
		page, next = readLedgerHistory(r, account, cursor, limit)
	})
	return page, next, err
}

func readLedgerHistory(r table.Reader, account, cursor string, limit int) ([]HistoryEntry, string) {
	prefix := key(tableEntriesOf).str(account)
	to := table.PrefixEnd(prefix)
	if cursor != "" {
		rest, ok := decodeCursor(cursor)
		to = append(append([]byte(nil), prefix...), rest...)
		if !ok || !table.Has(r, to) {
			table.AbortOnError(unknownCursorError())
		}
	}
	it := table.Iterate(r, prefix, to)
	defer it.Close()
	page := make([]HistoryEntry, 0, limit)
	next := ""
	var last []byte
	for ok := it.Last(); ok; ok = it.Prev() {
		if len(page) == limit {
			next = encodeCursor(last)
			break
		}
		e, found := table.Get[Entry](r, key(tableEntries).str(string(it.Value())))
		abortDamagedIf(!found, "history names no entry")
		page = append(page, e.toHistoryEntry(account))
		last = append(last[:0], it.Key()[len(prefix):]...)
	}
	return page, next
}

func (e Entry) toHistoryEntry(account string) HistoryEntry {
	amount := e.AmountCents
	if e.Debit == customerLedgerAccount(account) {
		amount = -amount
	}
	return HistoryEntry{ID: e.ID, Type: e.Kind, AmountCents: amount, BalanceAfterCents: e.Balance, CID: e.CID, Created: e.Time, Days: e.Days, Renewal: e.Renewal}
}

// Blobs returns up to limit stored blobs that are still in use by an unexpired upload, paste or
// other record. They are sorted by CID, and start after the CID `after` if it is not nil. Content
// that the operator has blocked is included, because it was paid for and may be unblocked. The pieces of
// resumable uploads are not, so backups and standbys omit them.
func (f *FSM) Blobs(after *storage.CID, limit int, now int64) (blobs []Blob, err error) {
	from := []byte{tableBlobs}
	if after != nil {
		from = append(key(tableBlobs).cid(*after), 0)
	}
	err = f.view("Blobs", func(r table.Reader) {
		table.ScanRange(r, from, []byte{tableBlobs + 1}, func(k, v []byte) bool {
			cid, rec := cidFromKey(k[1:]), table.Decode[blobRecord](k, v)
			if cid.Inline() || rec.References == 0 || rec.isPiece() {
				return true
			}
			if rec.isLiveAt(r, cid, now) {
				blobs = append(blobs, Blob{CID: cid, Alive: true, Condemned: rec.Condemned})
			}
			return len(blobs) < limit
		})
	})
	return blobs, err
}

// IdempotentResult returns the result that is stored under a client's Idempotency-Key.
// It also returns the fingerprint of the request that was answered, so that the caller
// can detect a different request with the same key.
func (f *FSM) IdempotentResult(scope string, k [32]byte) (fingerprint [32]byte, res Result, found bool, err error) {
	now := f.Times().Running
	err = f.view("IdempotentResult", func(r table.Reader) {
		s, ok := table.Get[storedResult](r, idempotencyRowKey(scope, k))
		if !ok || s.Forget <= now {
			return
		}
		found = true
		copy(fingerprint[:], s.Fingerprint)
		res = s.toResult()
		res.Replayed = true
	})
	return fingerprint, res, found, err
}

// appliedResult returns the stored result of the command with this request id, if that command was already applied.
func (f *FSM) appliedResult(id RequestID) (res Result, found bool) {
	err := f.view("appliedResult", func(r table.Reader) {
		var s storedResult
		if s, found = readStoredResult(r, id); found {
			res = s.toResult()
		}
	})
	return res, found && err == nil
}

// Ring returns the current hash ring, and the ring that will replace it if a change is in
// progress. Either may be nil. The caller must not modify them.
func (f *FSM) Ring() (cur, next *storage.Ring) {
	s := f.state.Load()
	return s.ring, s.next
}

// Nodes returns the members of the cluster, sorted by id.
func (f *FSM) Nodes() []Node {
	s := f.state.Load()
	all := make([]Node, 0, len(s.nodes))
	for _, n := range s.nodes {
		all = append(all, n)
	}
	slices.SortFunc(all, func(a, b Node) int { return strings.Compare(string(a.ID), string(b.ID)) })
	return all
}

// Node returns the record of the cluster member with this id, and whether there is one.
func (f *FSM) Node(id storage.NodeID) (Node, bool) {
	n, ok := f.state.Load().nodes[id]
	return n, ok
}

// Settings returns the cluster's settings.
func (f *FSM) Settings() Settings { return f.state.Load().settings }

// HasAllSettings reports whether the replicated state has a value for every setting. For a missing
// setting, each node uses its own built-in default.
func (f *FSM) HasAllSettings() bool { return f.state.Load().whole }

// RecordCounts returns how many records of each type the state contains.
func (f *FSM) RecordCounts() Counts { return f.state.Load().counts }
