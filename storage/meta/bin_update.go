package meta

import (
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

// binRules decides about an update of a bin. It only reads, so a node can ask it before it stores the record.
type binRules struct {
	r table.Reader
	*cached
}

func (t *tx) binRules() binRules { return binRules{t, t.cache} }

// binPlacement is where an update puts its content.
type binPlacement struct {
	version int64
	old     *heldContent // what it replaces; nil: the version is new
	class   usageClass
}

// UpdateBin gives a bin new content, as a new version or in place of the latest one.
// Apply chooses between the two by the fields below and the cluster's settings for versions of bins.
// Applying it returns a [BinUpdate].
type UpdateBin struct {
	ID             string            `cbor:"1,keyasint"`
	CID            storage.CID       `cbor:"2,keyasint"`
	Versioning     *bool             `cbor:"3,keyasint,omitempty"` // what the client asked for; nil: nothing
	Master         bool              `cbor:"4,keyasint,omitempty"` // the request came with the master key of the bin's account
	Keyless        bool              `cbor:"5,keyasint,omitempty"` // the request has no key with a right to the bin; allowed for public bins only
	SchemaDoc      string            `cbor:"6,keyasint,omitempty"` // id of the schema doc that validated the record; empty: none
	SchemaRevision uint64            `cbor:"7,keyasint,omitempty"`
	IfMatch        *Match            `cbor:"8,keyasint,omitempty"`
	Receipts       []storage.Receipt `cbor:"9,keyasint,omitempty"` // empty if the CID itself contains the content
}

// BinUpdate is the result of UpdateBin.
type BinUpdate struct {
	Bin     Bin   `cbor:"1,keyasint"`
	Version int64 `cbor:"2,keyasint,omitempty"` // number of the new version; 0: the update replaced the latest content
}

func (t *tx) updateBin(h Header, c UpdateBin) BinUpdate {
	b := t.requireBin(h, c.ID)
	t.binRules().requireUpdateAllowed(b, c)
	a := t.mustGetOwner(b.Account)
	p := t.binRules().placeUpdate(a, b, c)
	if p.class == classAnonymousWrite {
		a = a.quotaViewForAnonymousWrite()
	}
	content, known := t.requireContentAllowed(c.CID, c.Receipts)
	t.checkContentQuota(a, c.CID, p.old)

	t.raiseRevision(&b)
	b.Versions = p.version
	t.setVersionContent(&b, p.version, c.CID, false, p.class, content, known, p.old)
	bins.put(t, b)

	u := BinUpdate{Bin: b}
	if p.old == nil {
		u.Version = p.version
	}
	return u
}

// CheckBinUpdate returns the refusal that Apply would give an update now, apart from those for its receipts and the
// quota. For the latter, it returns the content that the update releases, or nil.
func (f *FSM) CheckBinUpdate(c UpdateBin) (replaces *storage.CID, err error) {
	s := f.state.Load()
	err = f.viewSnapshot("CheckBinUpdate", func(r table.Reader) {
		rules := binRules{r, &s.cached}
		b, found := readBin(r, c.ID)
		refuseIf(!found, storage.KindNotFound, errcode.BinNotFound)
		rules.requireUpdateAllowed(b, c)
		refuseIf(isTakenDown(r, c.CID), storage.KindForbidden, errcode.ContentBlocked)

		a, _ := table.Get[Account](r, key(tableAccounts).str(b.Account))
		a.requireNotDeleted()
		if old := rules.placeUpdate(a, b, c).old; old != nil && !old.takenDown {
			replaces = &old.cid
		}
	})
	return replaces, err
}

// requireUpdateAllowed refuses an update that the bin's present state or the settings of JSONBin
// do not allow.
func (x binRules) requireUpdateAllowed(b Bin, c UpdateBin) {
	s := x.settings.JSONBin
	refuseIf(c.Keyless && (b.Private || !s.PublicUpdate), storage.KindUnauthenticated, errcode.KeyNeeded)
	requireSchemaValidated(x.r, b.Collection, c.SchemaDoc, c.SchemaRevision)
	refuseIf(!s.Versioning && c.Versioning != nil && *c.Versioning, storage.KindForbidden, errcode.VersioningOff)
	c.IfMatch.requireRevision(b)
}

// placeUpdate decides whether an update of a bin of the account a adds a version, or replaces the latest content.
func (x binRules) placeUpdate(a Account, b Bin, c UpdateBin) binPlacement {
	versioned, class := x.updateCreatesVersion(b, c), classNone
	if c.Keyless && x.level >= Level3 {
		class = classAnonymousWrite
		if versioned && !x.settings.fitsAnonymousQuota(a, c.CID) {
			// Versions written without an API key have used up their share of the quota. Overwrite the latest content
			// instead of adding a version, but only if it was also written without a key.
			versioned = !x.wasWrittenAnonymously(b)
		}
	}

	if versioned {
		return binPlacement{version: b.Versions + 1, class: class}
	}
	return binPlacement{version: b.Versions, old: new(b.readVersionContent(x.r, b.Versions)), class: class}
}

// updateCreatesVersion reports whether an update makes a new version. Otherwise the update
// replaces the latest content.
func (x binRules) updateCreatesVersion(b Bin, c UpdateBin) bool {
	s := x.settings.JSONBin
	if !s.Versioning || b.Versions >= s.VersionsMax {
		return false
	}
	if b.Private {
		return c.Versioning != nil && *c.Versioning
	}
	return c.Versioning == nil || *c.Versioning || !c.Master
}

// wasWrittenAnonymously reports whether the latest content of a bin was written without an API key. It returns false
// for content written before the cluster reached the feature level Level3.
func (x binRules) wasWrittenAnonymously(b Bin) bool {
	latest := b.readVersionContent(x.r, b.Versions)
	blob, _ := readBlobRecord(x.r, latest.cid)
	ref, _ := blob.findReference(x.r, latest.refID())
	return ref.Class == classAnonymousWrite
}
