package meta

import (
	"cmp"

	"ringbin/storage"
	"ringbin/storage/table"
)

// Paste is the record of a paste, without its content. The paste has a reference to the
// content, which keeps the content stored. Record and reference are always removed
// together.
type Paste struct {
	ID        string      `cbor:"1,keyasint"`
	Filename  string      `cbor:"2,keyasint"`
	Extension string      `cbor:"3,keyasint"`
	MediaType string      `cbor:"4,keyasint"`
	CID       storage.CID `cbor:"5,keyasint"`
	Account   string      `cbor:"6,keyasint,omitempty"` // id of the account that owns the paste; empty: anonymous
	UTF8      bool        `cbor:"7,keyasint,omitempty"` // the whole content is valid UTF-8 text
	Private   bool        `cbor:"8,keyasint,omitempty"`
	Created   int64       `cbor:"9,keyasint"`
	Expires   int64       `cbor:"10,keyasint,omitempty"` // 0: never
	DeleteKey [32]byte    `cbor:"11,keyasint"`           // SHA-256 of the delete key
	Views     int64       `cbor:"12,keyasint,omitempty"`
	Index     uint64      `cbor:"13,keyasint,omitempty"` // log index of the entry that made the paste; 0 below Level2
	Charset   string      `cbor:"14,keyasint,omitempty"` // encoding of text that is not valid UTF-8; "": unknown. From Level5 on
}

// CreatePaste makes a paste, if the receipts from storage nodes prove that enough of
// them have synced its content to disk. Pastes are free. Applying it returns a [Paste].
type CreatePaste struct {
	ID        string            `cbor:"1,keyasint"`
	Account   string            `cbor:"2,keyasint,omitempty"` // empty: an anonymous paste, which counts against the common quota of all anonymous uploads
	CID       storage.CID       `cbor:"3,keyasint"`
	Filename  string            `cbor:"4,keyasint"`
	Extension string            `cbor:"5,keyasint"`
	MediaType string            `cbor:"6,keyasint"`
	UTF8      bool              `cbor:"7,keyasint"`
	Private   bool              `cbor:"8,keyasint"`
	Created   int64             `cbor:"9,keyasint"`
	Expires   int64             `cbor:"10,keyasint"` // 0: never
	DeleteKey [32]byte          `cbor:"11,keyasint"`
	Receipts  []storage.Receipt `cbor:"12,keyasint,omitempty"` // empty if the CID itself contains the content
	Imported  bool              `cbor:"13,keyasint,omitempty"` // the id is from another host
	Charset   string            `cbor:"14,keyasint,omitempty"`
}

func (c CreatePaste) requiredLevel() Level {
	if c.Charset != "" {
		return Level5
	}
	return level3If(c.Imported)
}

// DeletePaste removes a paste; applying it returns the removed [Paste].
type DeletePaste struct {
	ID    string `cbor:"1,keyasint"`
	Final bool   `cbor:"2,keyasint,omitempty"` // it cannot be undone, because the client used the delete key
}

func (c DeletePaste) requiredLevel() Level {
	if c.Final {
		return Level7
	}
	return LevelReleased
}

// SetPasteExpiry changes when a paste expires, to an earlier or a later time; applying
// it returns the [Paste].
type SetPasteExpiry struct {
	ID      string `cbor:"1,keyasint"`
	Expires int64  `cbor:"2,keyasint"` // 0: never
}

func pasteKey(id string) []byte { return key(tablePastes).str(id) }

func (p Paste) accountIndexKey() []byte {
	return key(tablePastesOf).str(p.Account).timeDesc(p.Created).str(p.ID)
}

// refID returns the id of the reference that keeps the paste's content stored.
func (p Paste) refID() refID { return refID{cid: p.CID, kind: refPaste, holder: p.ID} }

func (p Paste) toRefRecord() refRecord {
	r := refRecord{Uploaded: p.Created, Expires: p.Expires}
	r.Expires = cmp.Or(r.Expires, never)
	return r
}

// isLive reports whether the paste has not expired at the time now.
func (p Paste) isLive(now int64) bool { return p.Expires == 0 || p.Expires > now }

func (t *tx) createPaste(h Header, c CreatePaste) Paste {
	requireOwnAccount(h, c.Account)
	requireOperatorImport(h, c.Account, c.Imported)
	t.requireIDNeverIssued(c.ID)
	t.requireFutureExpiry(c.Expires)
	a, ok := t.accountForQuota(c.Account)
	refuseMissingIf(!ok)
	b, known := t.requireContentAllowed(c.CID, c.Receipts)
	requireBelowItemLimit(a.Pastes)
	t.requireWithinQuota(a, c.CID, true, nil)
	p := Paste{
		ID: c.ID, Filename: c.Filename, Extension: c.Extension, MediaType: c.MediaType, CID: c.CID, Account: c.Account,
		UTF8: c.UTF8, Private: c.Private, Created: c.Created, Expires: c.Expires, DeleteKey: c.DeleteKey, Index: t.logIndexForNewRecord(),
		Charset: c.Charset,
	}
	t.markIDIssued(p.ID)
	t.putNewPaste(a, p, b, known)
	return p
}

// putNewPaste stores a paste with its reference. b is the record of its content; `known` is false if there is none yet.
func (t *tx) putNewPaste(a Account, p Paste, b blobRecord, known bool) {
	a.Pastes++ // not stored for the anonymous account
	t.counts.Pastes++
	t.addReference(&a, p.refID(), b, known, nil, p.toRefRecord(), Entry{})
	t.Set(p.accountIndexKey(), nil)
	table.Put(t, pasteKey(p.ID), p)
}

// findLivePaste returns a paste that has not expired, even if it is taken down.
func (t *tx) findLivePaste(id string) (Paste, bool) {
	p, ok := table.Get[Paste](t, pasteKey(id))
	return p, ok && p.isLive(t.now.Date)
}

func (t *tx) deletePaste(_ Header, c DeletePaste) Paste {
	p, ok := t.findLivePaste(c.ID)
	refuseMissingIf(!ok)
	t.requireOwnerNotDeleted(p.Account)
	if !c.Final {
		t.rememberPaste(p)
	}
	t.dropRef(p.refID(), p.toRefRecord())
	return p
}

// dropPaste removes the record of a paste after dropRef has removed its
// reference.
func (t *tx) dropPaste(id string) Paste {
	p, ok := table.Get[Paste](t, pasteKey(id))
	abortDamagedIf(!ok, "reference of a paste that is not there")
	t.counts.Pastes--
	t.Del(p.accountIndexKey())
	t.Del(pasteKey(id))
	return p
}

func (t *tx) setPasteExpiry(_ Header, c SetPasteExpiry) Paste {
	p, ok := t.findLivePaste(c.ID)
	refuseMissingIf(!ok)
	t.requireOwnerNotDeleted(p.Account)
	b, known := readBlobRecord(t, p.CID)
	refuseMissingIf(!known || b.Blocked)
	t.requireFutureExpiry(c.Expires)
	a, ok := t.accountForQuota(p.Account)
	abortDamagedIf(!ok, "paste of an account that is not there")
	old := p.toRefRecord()
	p.Expires = c.Expires
	t.addReference(&a, p.refID(), b, true, &old, p.toRefRecord(), Entry{})
	table.Put(t, pasteKey(p.ID), p)
	return p
}

// addViews adds views to a paste that has not expired.
func (t *tx) addViews(v ViewCount) {
	p, ok := t.findLivePaste(v.ID)
	if !ok || v.N < 1 || v.N > countMax {
		return
	}
	p.Views += v.N
	table.Put(t, pasteKey(p.ID), p)
}

// Paste returns a paste that has not expired at the time now, in Unix milliseconds, and
// is not taken down.
func (f *FSM) Paste(id string, now int64) (p Paste, found bool, err error) {
	err = f.view("Paste", func(r table.Reader) {
		p, found = readPaste(r, id, now)
	})
	return p, found, err
}

func readPaste(r table.Reader, id string, now int64) (Paste, bool) {
	p, ok := table.Get[Paste](r, pasteKey(id))
	if !ok || !p.isLive(now) {
		return Paste{}, false
	}
	b, ok := readBlobRecord(r, p.CID)
	if !ok || b.Blocked {
		return Paste{}, false
	}
	return p, true
}

// checkPastes checks that the reference, the account and the index rows of each paste exist.
func (c *check) checkPastes() {
	forEachRecord(c, tablePastes, func(_ []byte, p Paste) {
		c.expectReference(p.refID(), new(p.toRefRecord()), "the reference of paste %s", p.ID)
		c.checkOwnerExists(p.Account, "paste "+p.ID)
		c.expectRow(p.accountIndexKey(), nil, "paste %s among those of account %q", p.ID, p.Account)
		c.expectRow(key(tableIssued).str(p.ID), nil, "the id of paste %s among those issued", p.ID)
	})
	c.expectRowCount(tablePastesOf, c.rows[tablePastes], "the index of pastes by account")
}

// checkOwnerExists reports a problem if the account that owns a record does not exist. `of` describes the record for
// the message. Anonymous records are skipped, because no account is stored for them.
func (c *check) checkOwnerExists(account, of string) {
	if account == anonymous {
		return
	}
	c.expectRow(key(tableAccounts).str(account), nil, "account %s of %s", account, of)
}
