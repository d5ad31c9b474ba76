package meta

import (
	"bytes"
	"cmp"
	"slices"

	"ringbin/storage"
	"ringbin/storage/table"
)

// Restrictions collects how one later history has narrowed the access to the items of a past state. The newest state
// alone cannot show that, because it lacks an item that was restricted and then deleted. So the caller passes every
// state and log entry in order.
//
// A restriction counts as lifted only if the past content was reopened, because an owner who cleans up a leak closes
// the item, replaces its content, and opens it again. For a bucket, the narrowest access counts.
//
// Apart from the buckets, the maps of later records have only the items that are narrower than in the past state.
type Restrictions struct {
	past  *FSM
	scope PastScope
	until int64 // date of the last observed state

	pastBuckets map[int64]Bucket
	compared    map[int64]bool           // the buckets whose objects are in the scope, including deleted ones
	publishes   map[int64]bool           // caches whether a past bucket has a version with a public ACL
	renewers    map[storage.CID][]string // the accounts that renew content in the past state

	// These give the number under which the past state knows a later bucket.
	bucketOfID     map[bucketID]int64
	bucketOfPlace  map[ownedPlace]int64
	bucketOfNumber map[int64]int64 // valid only for the buckets of the last observed state

	origins map[bucketEntry]bucketEntry // the past names of the public objects that were moved

	// These are the items that undo can bring back in the past state.
	undoableNames map[bucketEntry]bool
	undoableNotes map[string]Note
	undoableBins  map[string]Bin
	bucketRecords []displacedRow

	buckets   map[int64]accessHistory
	heirs     map[int64][]heirRestrictions
	versions  map[objectVersion]ObjectProperties // the ACL of the same content
	names     map[bucketEntry]ObjectProperties   // the ACL of the current version, whatever its content
	closed    map[bucketEntry]map[string]bool    // the undoable names that became private, with the ETags that were reopened
	moved     map[bucketEntry]laterPlace
	notes     map[string]Note
	bins      map[string]Bin
	hidden    map[Item]Reported
	addresses map[string]string // by account
	unrenewed map[refID]int64   // the expiry of an upload whose renewal was revoked
}

// PastScope is the part of a past state that will be read. The zero value is all of it. The items outside of it may
// keep access that was withdrawn.
type PastScope struct {
	Bucket    string // only the objects of this bucket, and no notes or bins
	NoObjects bool
}

func (s PastScope) hasObjectsOf(bucket string) bool {
	return !s.NoObjects && (s.Bucket == "" || s.Bucket == bucket)
}

// NewRestrictions begins to collect the restrictions of f, which must not change until [Restrictions.Keep].
func (f *FSM) NewRestrictions(scope PastScope) (*Restrictions, error) {
	r := &Restrictions{
		past:           f,
		scope:          scope,
		until:          f.Now(),
		pastBuckets:    map[int64]Bucket{},
		compared:       map[int64]bool{},
		publishes:      map[int64]bool{},
		renewers:       map[storage.CID][]string{},
		bucketOfID:     map[bucketID]int64{},
		bucketOfPlace:  map[ownedPlace]int64{},
		bucketOfNumber: map[int64]int64{},
		undoableNames:  map[bucketEntry]bool{},
		undoableNotes:  map[string]Note{},
		undoableBins:   map[string]Bin{},
		buckets:        map[int64]accessHistory{},
		heirs:          map[int64][]heirRestrictions{},
		versions:       map[objectVersion]ObjectProperties{},
		names:          map[bucketEntry]ObjectProperties{},
		closed:         map[bucketEntry]map[string]bool{},
		moved:          map[bucketEntry]laterPlace{},
		origins:        map[bucketEntry]bucketEntry{},
		notes:          map[string]Note{},
		bins:           map[string]Bin{},
		hidden:         map[Item]Reported{},
		addresses:      map[string]string{},
		unrenewed:      map[refID]int64{},
	}
	settings := f.Settings()
	return r, f.viewSnapshot("NewRestrictions", func(past table.Reader) {
		countRecords(past, tableBuckets, func(b Bucket) { r.addPastBucket(past, b) })
		for _, id := range renewedUploads(past, settings) {
			r.renewers[id.cid] = append(r.renewers[id.cid], id.holder)
		}
		table.Scan(past, key(tableDisplaced), func(k, v []byte) bool {
			r.addUndoableBucket(displacedRow{k, v})
			return true
		})
		table.Scan(past, key(tableDisplaced), func(k, v []byte) bool {
			if id := splitDisplacedKey(k); r.comparesRecord(id) {
				r.addUndoable(id, displacedRow{k, v}.decode())
			}
			return true
		})
	})
}

func (r *Restrictions) addPastBucket(past table.Reader, b Bucket) {
	r.pastBuckets[b.Number] = b
	r.compared[b.Number] = r.scope.hasObjectsOf(b.Name)
	r.bucketOfID[b.identity()] = b.Number
	r.bucketOfPlace[b.ownedPlace()] = b.Number
	r.bucketOfNumber[b.Number] = b.Number
	r.buckets[b.Number] = newAccessHistory(readBucketAccess(past, b))
}

func (r *Restrictions) addUndoable(id displacedID, d displaced) {
	switch {
	case d.Object != nil:
		r.undoableNames[r.displacedName(id)] = true
	case d.Note != nil:
		r.undoableNotes[d.Note.Hash] = *d.Note
	case d.Bin != nil:
		r.undoableBins[d.Bin.ID] = *d.Bin
	}
}

// displacedName has the bucket 0 if the past state lacks the object's bucket.
func (r *Restrictions) displacedName(id displacedID) bucketEntry {
	return bucketEntry{r.bucketOfPlace[ownedPlace{id.group.owner, id.group.place}], id.name}
}

// comparesRecord is false for the undo record of an object whose bucket is unknown or outside the scope.
func (r *Restrictions) comparesRecord(id displacedID) bool {
	return id.group.place.kind != InBucket || r.compared[r.displacedName(id).bucket]
}

// Observe reads a later state.
func (r *Restrictions) Observe(later *FSM) error {
	const op = "Observe"
	return r.past.viewSnapshot(op, func(past table.Reader) {
		table.AbortOnError(later.viewSnapshot(op, func(state table.Reader) {
			o := observation{r, past, state}
			o.observeRows(key(tableBuckets))
			o.observeDisplaced() // they need the buckets' places, and are older than the records below
			o.observeObjects()
			o.observeMissingObjects()
			if r.scope.Bucket == "" {
				o.observeRows(key(tableNotes), key(tableBins))
			}
			o.observeRows(key(tableReports), key(tableAccounts))
			for cid := range r.renewers {
				o.observeRenewals(cid)
			}
			r.until = later.Now()
		}))
	})
}

// Watch observes every command that a later state applies from now on. The same goroutine must apply them.
func (r *Restrictions) Watch(later *FSM) { later.watcher = r }

// observeCommand reads the rows that a command has just written or removed.
func (r *Restrictions) observeCommand(t *tx) {
	table.AbortOnError(r.past.view("observeCommand", func(past table.Reader) {
		o := observation{r, past, t}
		for _, written := range t.LastWritten() {
			k := []byte(written)
			if v, exists := table.Value(t, k); exists {
				o.observeRow(k, v)
			} else if k[0] == tableObjects {
				o.observeRemovedRow(k)
			}
		}
	}))
	r.until = t.now.Date
}

// observation compares one later state with the past one.
type observation struct {
	*Restrictions

	was, is table.Reader
}

func (o observation) observeRows(prefixes ...keyBuilder) {
	for _, prefix := range prefixes {
		table.Scan(o.is, prefix, func(k, v []byte) bool {
			o.observeRow(k, v)
			return true
		})
	}
}

func (o observation) observeRow(k, v []byte) {
	switch k[0] {
	case tableBuckets:
		o.observeBucket(table.Decode[Bucket](k, v))
	case tableObjects, tableVersions:
		o.observeObjectRow(k, v)
	case tableNotes:
		o.observeNote(table.Decode[Note](k, v))
	case tableBins:
		o.observeBin(table.Decode[Bin](k, v))
	case tableReports:
		o.observeReports(table.Decode[Reported](k, v))
	case tableAccounts:
		o.observeAddress(table.Decode[Account](k, v))
	case tableBlobs:
		o.observeRenewals(cidFromKey(k[1:]))
	case tableLapsed:
		o.observeRenewals(table.Decode[lapsedUpload](k, v).CID)
	}
}

// storeIf stores a restriction, or else forgets an earlier one, which has been lifted.
func storeIf[K comparable, V any](restricts bool, restrictions map[K]V, id K, later V) {
	if restricts {
		restrictions[id] = later
	} else {
		delete(restrictions, id)
	}
}

// observeDisplaced reads what undo has kept of the items that were deleted since the last observed state.
func (o observation) observeDisplaced() {
	var rows []displacedRow
	table.Scan(o.is, key(tableDisplaced), func(k, v []byte) bool {
		_, order := splitRowOrder(k)
		if order.time >= o.until && o.comparesRecord(splitDisplacedKey(k)) && !table.Has(o.was, k) {
			rows = append(rows, displacedRow{bytes.Clone(k), bytes.Clone(v)})
		}
		return true
	})
	slices.SortFunc(rows, func(x, y displacedRow) int {
		_, first := splitRowOrder(x.key)
		_, second := splitRowOrder(y.key)
		return cmp.Compare(first.sequence, second.sequence)
	})

	for _, row := range rows {
		switch id, d := splitDisplacedKey(row.key), row.decode(); {
		case d.Object != nil:
			o.observeObjectRecord(id, *d.Object)
		case d.Bucket != nil:
			o.observeBucketRecord(id, *d.Bucket)
		case d.Note != nil:
			o.observeNote(*d.Note)
		case d.Bin != nil:
			o.observeBin(*d.Bin)
		case d.Upload != nil:
			o.observeRenewal(uploadRef(d.Upload.CID, id.group.owner), d.Upload.Ref)
		}
	}
}

func (o observation) observeNote(later Note) {
	was, found := table.Get[Note](o.was, noteKey(later.Hash))
	if !found {
		was = o.undoableNotes[later.Hash]
	}

	hasSameContent := later.CID == was.CID && later.Title == was.Title
	if earlier, isRestricted := o.notes[later.Hash]; isRestricted && !hasSameContent {
		later, _ = earlier.restrictedBy(later)
	}
	_, changes := was.restrictedBy(later)
	storeIf(was.HasContent() && changes != nil, o.notes, later.Hash, later)
}

func (o observation) observeBin(later Bin) {
	was, found := bins.Get(o.was, later.ID)
	if !found {
		was, found = o.undoableBins[later.ID]
	}
	switch {
	case !found || was.Private:
	case later.Private:
		o.bins[later.ID] = later
	case o.hasSameVersions(was, later):
		delete(o.bins, later.ID)
	}
}

// hasSameVersions relies on the rule that an update changes only the base or the latest version. It is false for a
// deleted bin whose versions are gone.
func (o observation) hasSameVersions(was, later Bin) bool {
	if was.Base != later.Base || was.versionID(was.Versions) != later.versionID(later.Versions) {
		return false
	}
	if was.Versions == 0 {
		return true
	}

	row := was.versionID(was.Versions).key()
	before, found := table.Get[versionRecord](o.was, row)
	after, _ := table.Get[versionRecord](o.is, row)
	return found && before.CID == after.CID
}

func (o observation) observeReports(later Reported) {
	if later.Hidden {
		o.hidden[later.Item] = later
		return
	}
	if _, wasHidden := o.hidden[later.Item]; !wasHidden {
		return
	}
	if was, _ := readItemDetails(o.was, later.Item, o.past.Now()); was.CID == later.Content { // which the operator has reviewed
		delete(o.hidden, later.Item)
	}
}

func (o observation) observeAddress(later Account) {
	if later.IsDeleted() { // its record has lost the address
		return
	}
	was, _ := table.Get[Account](o.was, key(tableAccounts).str(later.ID))
	isChanged := was.Email != "" && lowerASCII(was.Email) != lowerASCII(later.Email)
	storeIf(isChanged, o.addresses, later.ID, later.Email)
}

func (o observation) observeRenewals(cid storage.CID) {
	for _, account := range o.renewers[cid] {
		if later, found := findOwnUpload(o.is, account, cid); found {
			o.observeRenewal(later.id, later.ref)
		}
	}
}

func (o observation) observeRenewal(id refID, later refRecord) {
	wasRenewed := slices.Contains(o.renewers[id.cid], id.holder)
	storeIf(wasRenewed && later.Renewal.Days == 0, o.unrenewed, id, later.Expires)
}
