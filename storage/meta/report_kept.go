package meta

import (
	"cmp"
	"slices"

	"ringbin/storage/table"
)

// From Level8 on, the open reports of an item that is gone are set aside for the deletion grace period, during which
// undo can bring the item back. They then return with it, so that a deletion and its undo shed no report. In the
// meantime they wait for no decision and hide nothing.

// keptReports are the reports that were open when their item was found to be gone.
type keptReports struct {
	Reports []Report `cbor:"1,keyasint"`
	Hidden  bool     `cbor:"2,keyasint,omitempty"`
	Since   int64    `cbor:"3,keyasint"` // running time; later than that of every displaced record of the item
}

// reportRowsMax is the size of the table of reports from which on no more reports are set aside.
const reportRowsMax = 5 * ReportedMax

// areDue reports whether the grace period of kept reports is over. k may be nil.
func (k *keptReports) areDue(s *Settings, running int64) bool {
	return k != nil && k.Since+s.deletionGraceMillis() <= running
}

// isOnlyKept reports whether a row has nothing but reports that were set aside.
func (r *Reported) isOnlyKept() bool { return r.Kept != nil && len(r.Reports) == 0 }

// mayKeepReports reports whether the current command sets reports aside instead of dropping them.
func (t *tx) mayKeepReports() bool {
	return t.level() >= Level8 && t.cache.settings.Undo && !hasRows(t, []byte{tableReports}, reportRowsMax)
}

// keepReports sets the open reports of an item aside. The caller has subtracted them from the counters.
func (t *tx) keepReports(r Reported) {
	if len(r.Reports) > 0 {
		r.takeBackKept()
		r.Kept = &keptReports{Reports: r.Reports, Hidden: r.Hidden, Since: t.now.Running}
		r.Reports, r.Hidden = nil, false
	}
	if r.Kept == nil {
		t.Del(r.Item.reportKey())
		return
	}
	table.Put(t, r.Item.reportKey(), r)
}

// dropDueReports removes the kept reports of an item if their grace period is over, and returns what is left.
func (t *tx) dropDueReports(r Reported) (left Reported, found bool) {
	if !r.Kept.areDue(&t.cache.settings, t.now.Running) {
		return r, true
	}

	r.Kept = nil
	if len(r.Reports) == 0 && r.Dismissed == 0 {
		t.Del(r.Item.reportKey())
		return r, false
	}
	table.Put(t, r.Item.reportKey(), r)
	return r, true
}

// takeBackKept puts the kept reports before the open ones. It does not update the counters.
func (r *Reported) takeBackKept() {
	if r.Kept == nil {
		return
	}

	all := slices.Clone(r.Kept.Reports)
	for _, later := range r.Reports {
		if at := indexOfReporter(all, later.From); at >= 0 {
			all[at], _ = all[at].extendedBy(later)
		} else {
			all = append(all, later)
		}
	}
	r.Reports = all[:min(len(all), ReportersMax)]
	r.Hidden = r.Hidden || r.Kept.Hidden
	r.Kept = nil
}

// reopenReports returns the kept reports of items that the current command restores to the operator's list.
func (t *tx) reopenReports(items ...Item) {
	for _, i := range items {
		was, _ := table.Get[Reported](t, i.reportKey())
		if was.Kept == nil {
			continue
		}

		r := was
		r.takeBackKept()
		if len(was.Reports) == 0 {
			t.counts.Reports++
		}
		r.Hidden = was.Hidden || r.Hidden && t.counts.Hidden < HiddenMax
		if r.Hidden && !was.Hidden {
			t.counts.Hidden++
		}
		table.Put(t, i.reportKey(), r)
	}
}

// reopenObjectReports is [tx.reopenReports] for an object. One that returns with its bucket can get another bucket name
// and another version id, so it takes over the reports of its former addresses.
func (t *tx) reopenObjectReports(b Bucket, s storedRecord) {
	current, null := ObjectItem(b.Name, s.id.name, ""), ObjectItem(b.Name, s.id.name, VersionNull)
	if returnsWithBucket := b.Undo.DeletedAs != "" && s.id.time <= b.Undo.Emptied.Until; returnsWithBucket {
		for _, version := range []string{"", cmp.Or(b.VersionID(s.Object.Was), VersionNull)} {
			if former := ObjectItem(b.Undo.DeletedAs, s.id.name, version); former != current && former != null {
				t.copyKeptReports(former, current, isGone(t, former, t.now.Date))
			}
		}
	}
	t.reopenReports(current, null)
}

// reportedItems returns the items under which visitors may have reported an upload, a paste, a note or a bin.
func (d displaced) reportedItems(r table.Reader) []Item {
	switch {
	case d.Upload != nil:
		return []Item{{ItemContent, d.Upload.CID.String()}}
	case d.Paste != nil:
		return []Item{{ItemPaste, d.Paste.ID}}
	case d.Note != nil:
		return []Item{{ItemNote, d.Note.Hash}}
	}

	items := []Item{{ItemXLBin, d.Bin.ID}}
	table.Scan(r, binReportsPrefix(d.Bin.ID), func(k, v []byte) bool {
		items = append(items, table.Decode[Reported](k, v).Item)
		return true
	})
	return items
}

func binReportsPrefix(bin string) keyBuilder {
	return key(tableReports).byte(byte(ItemBin)).raw([]byte(bin + "/"))
}
