package meta

import (
	"slices"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

// Bin describes a bin: a JSON document of the JSONBin API. Its first content is the
// base. Updates can add numbered versions, which are stored separately.
type Bin struct {
	ID         string      `cbor:"1,keyasint"`
	Account    string      `cbor:"2,keyasint"`           // id of the account that owns the bin; never changes
	Name       string      `cbor:"3,keyasint,omitempty"` // empty: the bin has no name
	Private    bool        `cbor:"4,keyasint,omitempty"`
	Collection string      `cbor:"5,keyasint,omitempty"` // id of its collection; empty: none
	Revision   uint64      `cbor:"6,keyasint"`           // 1 at creation; grows with each change of content, versions, name or privacy
	Versions   int64       `cbor:"7,keyasint,omitempty"` // number of versions after the base; they are numbered from 1
	Created    int64       `cbor:"8,keyasint"`
	Base       storage.CID `cbor:"9,keyasint"`
	// BaseTakenDown is true if the operator took down the bin's initial content (Base), and its bytes are erased.
	BaseTakenDown bool `cbor:"10,keyasint,omitempty"`
	// Clearings counts how many times all versions were deleted in one step. Versions from before
	// the last such deletion no longer belong to the bin, even if their records are not removed
	// yet.
	Clearings uint64 `cbor:"11,keyasint,omitempty"`
	// XL marks an extra-large bin. Such a bin never has versions or a collection, and lists of bins
	// leave it out. XL bins need the feature level [Level2].
	XL bool `cbor:"12,keyasint,omitempty"`
	// Modified is when Revision last grew. It is 0 if that has not happened since Level6.
	Modified int64 `cbor:"13,keyasint,omitempty"`
}

// Match is the condition of a change, from the If-Match header of a request: the bin
// must have one of these revisions.
type Match struct {
	Any       bool     `cbor:"1,keyasint,omitempty"` // every revision will do
	Revisions []uint64 `cbor:"2,keyasint,omitempty"` // at most [MatchMax]
}

// MatchMax is the largest number of revisions that an If-Match condition ([Match]) may list.
const MatchMax = 1000

// CreateBin makes a bin, if the receipts from storage nodes prove that enough of them
// have synced its content to disk. Applying it returns a [Bin].
type CreateBin struct {
	Account        string            `cbor:"1,keyasint"`
	Random         RandomID          `cbor:"2,keyasint"`
	CID            storage.CID       `cbor:"3,keyasint"`
	Name           string            `cbor:"4,keyasint,omitempty"`
	Private        bool              `cbor:"5,keyasint,omitempty"`
	Collection     string            `cbor:"6,keyasint,omitempty"`
	SchemaDoc      string            `cbor:"7,keyasint,omitempty"` // id of the schema doc that validated the record; empty: none
	SchemaRevision uint64            `cbor:"8,keyasint,omitempty"`
	Receipts       []storage.Receipt `cbor:"9,keyasint,omitempty"` // empty if the CID itself contains the content
	XL             bool              `cbor:"10,keyasint,omitempty"`
	Imported       *Origin           `cbor:"11,keyasint,omitempty"` // nil: the id is made of Random
}

// requiredLevel returns the lowest feature level of the cluster at which the command may be proposed.
func (c CreateBin) requiredLevel() Level {
	if c.Imported != nil {
		return Level3
	}
	if c.XL {
		return Level2
	}
	return LevelReleased
}

// DeleteBin removes a bin with all its versions; applying it returns the removed [Bin].
type DeleteBin struct {
	ID      string `cbor:"1,keyasint"`
	IfMatch *Match `cbor:"2,keyasint,omitempty"`
}

// SetBinPrivacy makes a bin private or public; applying it returns a [Bin].
type SetBinPrivacy struct {
	ID      string `cbor:"1,keyasint"`
	Private bool   `cbor:"2,keyasint,omitempty"`
	IfMatch *Match `cbor:"3,keyasint,omitempty"`
}

// RenameBin gives a bin another name; applying it returns a [Bin].
type RenameBin struct {
	ID      string `cbor:"1,keyasint"`
	Name    string `cbor:"2,keyasint"`
	IfMatch *Match `cbor:"3,keyasint,omitempty"`
}

func binKey(id string) []byte { return key(tableBins).str(id) }

func collectionBinsPrefix(account, collection string) keyBuilder {
	return key(tableBinsOf).str(account).str(collection)
}

// xlBins is the pseudo collection id under which extra-large (XL) bins are indexed. JSONBin has no
// collection for them, so they appear in no list that clients can read. No real collection has this
// id, because ids are hexadecimal.
const xlBins = "xl"

var bins = declareTable(records[Bin]{
	Table: table.Table[Bin]{
		Name: "bin", Letter: tableBins, Key: binKey, ID: func(b Bin) string { return b.ID },
		Rows: func(b Bin) []table.Row {
			if b.XL {
				b.Collection = xlBins
			}
			return []table.Row{{Key: collectionBinsPrefix(b.Account, b.Collection).str(b.ID)}}
		},
		Indexes: map[byte]string{tableBinsOf: "bins by collection"},
	},
	count:      func(c *Counts) *int64 { return &c.Bins },
	extraCheck: (*check).checkBin,
})

// requireBin returns the bin that a command wants to change. It refuses the command if the
// client's key belongs to another account.
func (t *tx) requireBin(h Header, id string) Bin {
	b, ok := readBin(t, id)
	refuseIf(!ok, storage.KindNotFound, errcode.BinNotFound)
	requireOwnAccount(h, b.Account)
	return b
}

// readBin returns a bin. If its collection was deleted, the returned bin is in no
// collection, even if its stored record still names the old one.
func readBin(r table.Reader, id string) (Bin, bool) {
	b, ok := bins.Get(r, id)
	if !ok || b.Collection == "" {
		return b, ok
	}
	_, there := table.Get[Collection](r, collectionKey(b.Collection))
	if !there {
		b.Collection = ""
	}
	return b, true
}

func (t *tx) raiseRevision(b *Bin) {
	b.Revision = nextCounterValue(t, b.Revision)
	if t.level() >= Level6 {
		b.Modified = t.now.Date
	}
}

// requireRevision refuses a change if the bin does not have a revision that the client expects.
func (m *Match) requireRevision(b Bin) {
	switch {
	case m == nil || m.Any:
		return
	case len(m.Revisions) > MatchMax:
		table.AbortOnError(invalidParameterError("if_match", "at most 1000 revisions"))
	case slices.Contains(m.Revisions, b.Revision):
		return
	}
	refuse(storage.KindPrecondition, errcode.RevisionMismatch, map[string]any{"revision": int64(b.Revision)})
}

func (t *tx) createBin(h Header, c CreateBin) Bin {
	requireOwnAccount(h, c.Account)
	a := t.requireLiveAccount(c.Account)
	refuseInvalidIf(c.XL && c.Collection != "", "collection", "none for an XL bin")
	if c.Collection != "" {
		t.requireCollection(c.Account, c.Collection)
	}
	requireSchemaValidated(t, c.Collection, c.SchemaDoc, c.SchemaRevision)
	content, known := t.requireContentAllowed(c.CID, c.Receipts)
	t.checkContentQuota(a, c.CID, nil)
	has := t.binAccount(c.Account)
	requireBelowLimit(has.Bins, binsMax)
	id, created := t.assignIDAndTime(h, c.Account, &has, c.Random, c.Imported)
	t.requireRowAbsent(binKey(id))
	has.Bins++
	b := Bin{
		ID: id, Account: c.Account, Name: c.Name, Private: c.Private, Collection: c.Collection, Revision: 1, Created: created, Base: c.CID,
		XL: c.XL,
	}
	t.addContentRef(b.baseContent(), content, known, nil)
	t.putBinAccount(c.Account, has)
	bins.put(t, b)
	return b
}

func (t *tx) deleteBin(h Header, c DeleteBin) Bin {
	b := t.requireBin(h, c.ID)
	c.IfMatch.requireRevision(b)
	t.rememberBin(b)
	t.removeBin(b)
	return b
}

func (t *tx) removeBin(b Bin) {
	has := t.binAccount(b.Account)
	has.Bins--
	t.dropContentRef(b.baseContent())
	t.scheduleVersionRemoval(b)
	t.putBinAccount(b.Account, has)
	bins.remove(t, b.ID)
	t.retireBinID(b.ID)
}

func (t *tx) setBinPrivacy(h Header, c SetBinPrivacy) Bin {
	return t.changeBin(h, c.ID, c.IfMatch, func(b *Bin) { b.Private = c.Private })
}

func (t *tx) renameBin(h Header, c RenameBin) Bin {
	return t.changeBin(h, c.ID, c.IfMatch, func(b *Bin) { b.Name = c.Name })
}

func (t *tx) changeBin(h Header, id string, match *Match, by func(*Bin)) Bin {
	b := t.requireBin(h, id)
	match.requireRevision(b)
	by(&b)
	t.raiseRevision(&b)
	bins.put(t, b)
	return b
}

// Bin returns the bin with this id.
func (f *FSM) Bin(id string) (b Bin, found bool, err error) {
	err = f.viewSnapshot("Bin", func(r table.Reader) {
		b, found = readBin(r, id)
	})
	return b, found, err
}

// checkBin checks that a bin's content, versions and collection exist.
func (c *check) checkBin(b Bin) {
	c.checkReferenceExists(b.baseContent())
	c.checkOwnerExists(b.Account, "bin "+b.ID)
	c.expectRow(binAccountKey(b.Account), nil, "JSONBin's record of account %s, which has bin %s", b.Account, b.ID)
	versions := table.Keys(c.r, b.versionID(1).key(), table.PrefixEnd(b.versionID(b.Versions+1).key()), int(b.Versions)+1)
	if int64(len(versions)) != b.Versions {
		c.reportProblem("bin %s has not %d versions", b.ID, b.Versions)
	}
	_, there := collections.Get(c.r, b.Collection)
	if b.Collection != "" && !there && !c.isRemovalScheduled(dueCollection, collectionCleanupJobID(b.Account, b.Collection)) {
		c.reportProblem("bin %s is in collection %s, which is not there", b.ID, b.Collection)
	}
}
