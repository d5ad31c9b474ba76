package meta

import (
	"bytes"
	"cmp"
	"maps"
	"slices"
	"strings"

	"ringbin/storage"
	"ringbin/storage/table"
)

// restrictedBy returns n with the later privacy if that is stricter, and with the later password. `changes` describes
// the differences, and is nil if there are none.
func (n Note) restrictedBy(later Note) (restricted Note, changes []string) {
	if later.Privacy > n.Privacy {
		n.Privacy = later.Privacy
		changes = append(changes, [...]string{PrivacyUnlisted: "unlisted", PrivacyPrivate: "private"}[n.Privacy])
	}
	if later.Password != "" && later.Password != n.Password {
		n.Password = later.Password
		n.PasswordRevision = max(n.PasswordRevision+1, later.PasswordRevision) // which ends earlier unlocks
		changes = append(changes, "protected by its later password")
	}
	return n, changes
}

func (a *amendment) keepNotes() {
	a.burnAll(selectRecords(a, tableNotes, func(n Note) bool {
		if !n.Burn || !n.HasContent() {
			return false
		}
		later, _ := table.Get[Note](a.later, noteKey(n.Hash))
		return !later.HasContent() && table.Has(a.later, key(tableIssued).str(n.Hash))
	}))

	for _, hash := range slices.Sorted(maps.Keys(a.restrictions.notes)) {
		if n, _ := table.Get[Note](a, noteKey(hash)); n.HasContent() {
			table.Put(a, noteKey(hash), a.restrictNote(n))
		}
	}
}

func (a *amendment) restrictNote(n Note) Note {
	n, changes := n.restrictedBy(a.restrictions.notes[n.Hash])
	a.changedItem("note", n.Hash, n.Account, strings.Join(changes, " and "))
	return n
}

func (a *amendment) burnAll(notes []Note) {
	for _, n := range notes {
		a.burn(n, RequestID{})
		a.changed("note", n.Hash, "burned")
	}
}

// BurnNotesWithout burns the burn-after-read notes whose content the cluster has erased.
func (f *FSM) BurnNotesWithout(erased map[storage.CID]bool) ([]Correction, error) {
	if len(erased) == 0 {
		return nil, nil
	}
	return f.amend("BurnNotesWithout", func(a *amendment) {
		a.burnAll(selectRecords(a, tableNotes, func(n Note) bool { return n.Burn && erased[n.CID] }))
	})
}

func (a *amendment) keepBins() {
	for _, id := range slices.Sorted(maps.Keys(a.restrictions.bins)) {
		if b, found := bins.Get(a, id); found {
			bins.put(a.tx, a.restrictBin(b))
		}
	}
}

func (a *amendment) restrictBin(b Bin) Bin {
	b.Private = true
	a.changedItem("bin", b.ID, b.Account, "private")
	return b
}

// keepUndoRecords restricts the deleted items that were brought back and restricted later, because undo can bring them
// back once more.
func (a *amendment) keepUndoRecords() {
	var rows []displacedRow
	table.Scan(a, key(tableDisplaced), func(k, v []byte) bool {
		if row := (displacedRow{k, v}); a.restrictions.restrictsRecord(row) {
			rows = append(rows, displacedRow{bytes.Clone(k), bytes.Clone(v)})
		}
		return true
	})

	for _, row := range rows {
		d, name := row.decode(), a.restrictions.displacedName(splitDisplacedKey(row.key))
		switch {
		case d.Note != nil:
			d.Note = new(a.restrictNote(*d.Note))
		case d.Bin != nil:
			d.Bin = new(a.restrictBin(*d.Bin))
		case d.Object.IsVersion:
			a.restrictVersion(objectVersion{name, d.Object.Was.Sequence}, ObjectProperties{Access: AccessPrivate})
		default:
			d.Object.Was.Properties.Access, d.Object.Was.Properties.AnyHost = AccessPrivate, false
			a.changedObject(objectChange{a.restrictions.pastBuckets[name.bucket].Name, "private if undo brings it back"}, name.name, "")
		}
		a.replaceDisplaced(row, d)
	}
}

func (r *Restrictions) restrictsRecord(row displacedRow) (restricts bool) {
	switch d := row.decode(); {
	case d.Note != nil:
		_, restricts = r.notes[d.Note.Hash]
	case d.Bin != nil:
		_, restricts = r.bins[d.Bin.ID]
	case d.Object != nil:
		reopened, wasClosed := r.closed[r.displacedName(splitDisplacedKey(row.key))]
		restricts = wasClosed && !reopened[d.Object.Was.ETag] && d.Object.Was.Properties.Access != AccessPrivate
	}
	return restricts
}

func (a *amendment) replaceDisplaced(row displacedRow, d displaced) {
	value, err := table.Marshal(d)
	table.AbortOnError(err)
	a.Set(row.key, value)

	log := undoLogs.MustGet(a, splitDisplacedKey(row.key).group.owner)
	log.Cost += displacedRow{row.key, value}.cost(d) - row.cost(d)
	a.putUndoLog(log)
}

func (a *amendment) keepTakedowns() {
	table.Scan(a.later, []byte{tableTakedowns}, func(k, v []byte) bool {
		switch d := table.Decode[takedown](k, v); {
		case !d.Block:
		case d.Destination == "":
			if cid := cidFromKey(k[1+8:]); isTakenDown(a.later, cid) && !isTakenDown(a, cid) {
				a.blockContent(Header{}, BlockContent{CID: cid, Block: true, Reason: d.Reason, Name: d.Name})
				a.changed("content", cid.String(), "taken down")
			}
		case isDestinationBlocked(a.later, d.Destination) && !isDestinationBlocked(a, d.Destination):
			a.blockDestination(Header{}, BlockDestination{Destination: d.Destination, Block: true, Reason: d.Reason})
			a.changed("destination", d.Destination, "taken down")
		}
		return true
	})
}

// keepHiddenItems copies the abuse reports that have hidden an item, so that the operator can still review them.
func (a *amendment) keepHiddenItems() {
	inOrder := func(x, y Item) int { return cmp.Or(cmp.Compare(x.Kind, y.Kind), cmp.Compare(x.ID, y.ID)) }
	for _, item := range slices.SortedFunc(maps.Keys(a.restrictions.hidden), inOrder) {
		was, _ := table.Get[Reported](a, item.reportKey())
		details, exists := readItemDetails(a, item, a.now.Date)
		if was.Hidden || !exists || details.Blocked {
			continue
		}

		if len(was.Reports) == 0 {
			a.counts.Reports++
		}
		a.counts.Hidden++
		table.Put(a, item.reportKey(), a.restrictions.hidden[item])
		a.changed("report", item.Kind.String()+" "+item.ID, "hidden until the operator reviews its abuse reports")
	}
}
