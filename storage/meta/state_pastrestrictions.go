package meta

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"

	"ringbin/storage"
	"ringbin/storage/table"
)

// Restrictions collects how one later history has narrowed the access to the items of a past state. The newest state
// alone cannot show that, because it lacks an item that was restricted and then deleted. So the caller passes every
// state and log entry in order, and the last record of each item counts.
//
// Apart from the buckets, the maps of later records have only the items that are narrower than in the past state.
type Restrictions struct {
	past  *FSM
	until int64 // date of the last observed state

	bucketOfPlace map[place]int64          // the numbers of the buckets that displaced objects belong to
	renewers      map[storage.CID][]string // the accounts that renew content in the past state

	// These are the items that undo can bring back in the past state.
	undoableNames  map[bucketEntry]bool
	undoableNotes  map[string]Note
	undoableBins   map[string]Bin
	bucketRecords  []displacedRow
	deletedBuckets map[string]place // of those records, by name

	ancestors map[int64]int64 // the past number of each bucket that undo has brought back
	heirs     map[int64]heirRestrictions

	buckets   map[int64]bucketAccess
	versions  map[objectVersion]ObjectProperties // the ACL of the same content
	names     map[bucketEntry]ObjectProperties   // the ACL of the current version, whatever its content
	notes     map[string]Note
	bins      map[string]Bin
	hidden    map[Item]Reported
	addresses map[string]string // by account
	unrenewed map[refID]int64   // the expiry of an upload whose renewal was revoked
}

// bucketEntry is the name of an object in the bucket with a number.
type bucketEntry struct {
	bucket int64
	name   string
}

type objectVersion struct {
	bucketEntry

	sequence int64
}

// NewRestrictions begins to collect the restrictions of f, which must not change until [Restrictions.Keep].
func (f *FSM) NewRestrictions() (*Restrictions, error) {
	r := &Restrictions{
		past:           f,
		until:          f.Now(),
		bucketOfPlace:  map[place]int64{},
		renewers:       map[storage.CID][]string{},
		undoableNames:  map[bucketEntry]bool{},
		undoableNotes:  map[string]Note{},
		undoableBins:   map[string]Bin{},
		deletedBuckets: map[string]place{},
		ancestors:      map[int64]int64{},
		heirs:          map[int64]heirRestrictions{},
		buckets:        map[int64]bucketAccess{},
		versions:       map[objectVersion]ObjectProperties{},
		names:          map[bucketEntry]ObjectProperties{},
		notes:          map[string]Note{},
		bins:           map[string]Bin{},
		hidden:         map[Item]Reported{},
		addresses:      map[string]string{},
		unrenewed:      map[refID]int64{},
	}
	settings := f.Settings()
	return r, f.viewSnapshot("NewRestrictions", func(past table.Reader) {
		countRecords(past, tableBuckets, func(b Bucket) { r.bucketOfPlace[b.undoPlace()] = b.Number })
		for _, id := range renewedUploads(past, settings) {
			r.renewers[id.cid] = append(r.renewers[id.cid], id.holder)
		}
		table.Scan(past, key(tableDisplaced), func(k, v []byte) bool {
			r.addUndoableBucket(displacedRow{k, v})
			return true
		})
		table.Scan(past, key(tableDisplaced), func(k, v []byte) bool {
			r.addUndoable(splitDisplacedKey(k), displacedRow{k, v}.decode())
			return true
		})
	})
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
	return bucketEntry{r.bucketOfPlace[id.group.place], id.name}
}

// Observe reads a later state.
func (r *Restrictions) Observe(later *FSM) error {
	const op = "Observe"
	return r.past.viewSnapshot(op, func(past table.Reader) {
		table.AbortOnError(later.viewSnapshot(op, func(state table.Reader) {
			o := observation{r, past, state}
			o.observeTables(tableBuckets)
			o.observeDisplaced() // they need the buckets' places, and are older than the records below
			o.observeTables(tableVersions, tableObjects, tableNotes, tableBins, tableReports, tableAccounts)
			for cid := range r.renewers {
				o.observeRenewals(cid)
			}
			r.until = later.Now()
		}))
	})
}

// Watch observes every command that a later state applies from now on. The same goroutine must apply them.
func (r *Restrictions) Watch(later *FSM) { later.watcher = r }

// observeCommand reads the rows that a command has just written.
func (r *Restrictions) observeCommand(t *tx) {
	table.AbortOnError(r.past.view("observeCommand", func(past table.Reader) {
		o := observation{r, past, t}
		for _, written := range t.LastWritten() {
			k := []byte(written)
			if v, exists := table.Value(t, k); exists {
				o.observeRow(k, v)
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

func (o observation) observeTables(letters ...byte) {
	for _, letter := range letters {
		table.Scan(o.is, key(letter), func(k, v []byte) bool {
			o.observeRow(k, v)
			return true
		})
	}
}

func (o observation) observeRow(k, v []byte) {
	const nameStart = 1 + 8 // after the table and the number of the bucket
	switch k[0] {
	case tableBuckets:
		o.observeBucket(table.Decode[Bucket](k, v))
	case tableObjects:
		id := bucketEntry{o.pastNumber(int64(binary.BigEndian.Uint64(k[1:]))), string(k[nameStart : len(k)-1])}
		current := table.Decode[Object](k, v)
		o.observeVersion(id, current)
		o.observeCurrent(id, current)
	case tableVersions:
		id := bucketEntry{int64(binary.BigEndian.Uint64(k[1:])), nameFromVersionKey(k)}
		o.observeVersion(id, table.Decode[Object](k, v))
	case tableNotes:
		o.observeNote(table.Decode[Note](k, v))
	case tableBins:
		o.observeBin(table.Decode[Bin](k, v))
	case tableReports:
		reported := table.Decode[Reported](k, v)
		storeIf(reported.Hidden, o.hidden, reported.Item, reported)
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
		if _, order := splitRowOrder(k); order.time >= o.until && !table.Has(o.was, k) {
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
		case d.Object != nil && !d.Object.IsVersion:
			o.observeVersion(o.displacedName(id), d.Object.Was)
			if id.what != wasErased {
				o.observeCurrent(o.displacedName(id), d.Object.Was)
			}
		case d.Bucket != nil:
			o.observeBucketRecord(id.name, *d.Bucket)
		case d.Note != nil:
			o.observeNote(*d.Note)
		case d.Bin != nil:
			o.observeBin(*d.Bin)
		case d.Upload != nil:
			o.observeRenewal(uploadRef(d.Upload.CID, id.group.owner), d.Upload.Ref)
		}
	}
}

func (o observation) observeBucket(later Bucket) {
	o.observeHeir(later)
	if was, _ := buckets.Get(o.was, later.Name); was.Number == later.Number {
		o.buckets[later.Number] = readBucketAccess(o.is, later)
		o.bucketOfPlace[later.undoPlace()] = later.Number
	}
}

func (o observation) observeVersion(id bucketEntry, later Object) {
	was, found := table.Get[Object](o.was, versionRowKey(o.was, id.bucket, id.name, later.Sequence))
	if found && !later.Marker && was.ETag == later.ETag {
		storeIf(later.Traits.isMorePrivateThan(was.Traits), o.versions, objectVersion{id, was.Sequence}, later.Traits.ACL())
	}
}

// observeCurrent is for clients that make an object private by uploading it again, or by copying it onto itself.
func (o observation) observeCurrent(id bucketEntry, later Object) {
	was, found := table.Get[Object](o.was, bucketObjectsPrefix(id.bucket).str(id.name))
	isUncovered := later.Sequence < was.Sequence // by the deletion of the newer version
	if isUncovered || !found && !o.undoableNames[id] {
		return
	}

	restricts := later.Traits.isMorePrivateThan(was.Traits)
	storeIf(restricts, o.names, id, later.Traits.ACL())
	if found && was.ETag == later.ETag {
		storeIf(restricts, o.versions, objectVersion{id, was.Sequence}, later.Traits.ACL())
	}
}

func (o observation) observeNote(later Note) {
	was, found := table.Get[Note](o.was, noteKey(later.Hash))
	if !found {
		was = o.undoableNotes[later.Hash]
	}
	_, changes := was.restrictedBy(later)
	storeIf(was.HasContent() && changes != nil, o.notes, later.Hash, later)
}

func (o observation) observeBin(later Bin) {
	was, found := bins.Get(o.was, later.ID)
	if !found {
		was, found = o.undoableBins[later.ID]
	}
	storeIf(found && later.Private && !was.Private, o.bins, later.ID, later)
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
