package meta

import (
	"cmp"

	"ringbin/storage/table"
)

// Abuse reports and displaced records know an object by its name, so a move takes them along.

func (t *tx) moveObjectReports(b Bucket, source, moved Object) {
	version := func(o Object) Item { return ObjectItem(b.Name, o.Key, cmp.Or(b.VersionID(o), VersionNull)) }
	t.moveReports(ObjectItem(b.Name, source.Key, ""), ObjectItem(b.Name, moved.Key, ""))
	t.moveReports(version(source), version(moved))
}

// moveReports joins the reports about an item with any that a deleted item has left under the new name. Kept reports
// stay, because they are about deleted items.
func (t *tx) moveReports(from, to Item) {
	r, found := table.Get[Reported](t, from.reportKey())
	if !found || len(r.Reports) == 0 && r.Dismissed == 0 {
		return
	}
	t.keepReports(Reported{Item: from, Kept: r.Kept})

	left, _ := table.Get[Reported](t, to.reportKey())
	t.counts.Reports -= countIf(len(r.Reports) > 0 && len(left.Reports) > 0)
	t.counts.Hidden -= countIf(r.Hidden && left.Hidden)

	r.Item, r.Kept = to, left.Kept
	r.Hidden = r.Hidden || left.Hidden
	r.Reports = append(r.Reports, left.Reports...)
	r.Reports = r.Reports[:min(len(r.Reports), ReportersMax)]
	table.Put(t, to.reportKey(), r)
}

// copyKeptReports lets the reports about a deleted item return with it under another name. `isGone` says that no item has
// the old name, so that its open reports are about a deleted one too.
func (t *tx) copyKeptReports(from, to Item, isGone bool) {
	r, _ := table.Get[Reported](t, from.reportKey())
	if !isGone {
		r = Reported{Kept: r.Kept}
	}
	r.takeBackKept()
	if len(r.Reports) == 0 {
		return
	}

	target, _ := table.Get[Reported](t, to.reportKey())
	r.Kept = target.Kept
	r.takeBackKept()
	target.Item = to
	target.Kept = &keptReports{Reports: r.Reports, Hidden: r.Hidden, Since: t.now.Running}
	table.Put(t, to.reportKey(), target)
}

// moveDisplaced gives displaced records the new name of their object, so that undo does not bring back the old name, and a
// permanent deletion finds them. It drops those that point to an old version, because that stays.
func (t *tx) moveDisplaced(b Bucket, m ObjectMove) {
	renamed := 0
	for _, row := range m.Records {
		s, found := findRecord(t, RecordID{Owner: b.Account, Row: row})
		isOfName := found && s.id.group.place == b.undoPlace() && s.id.name == m.From
		switch {
		case !isOfName: // a sweep has dropped it
		case s.Object.IsVersion:
			t.forget(b.Account, s.row)
		default:
			t.renameDisplaced(s, m.To)
			renamed++
		}
	}
	if renamed == 0 {
		return
	}

	isGone := currentVersion(t, b, m.From) == nil
	for _, version := range []string{"", VersionNull} {
		t.copyKeptReports(ObjectItem(b.Name, m.From, version), ObjectItem(b.Name, m.To, version), isGone)
	}
}

func (t *tx) renameDisplaced(s storedRecord, name string) {
	s.id.name = name
	row := displacedRow{s.id.key(), s.row.value}
	t.DeleteKnown(s.row.key, s.row.value)
	t.Add(row.key, row.value)

	log := undoLogs.MustGet(t, s.id.group.owner)
	log.Cost += row.cost(s.displaced) - s.row.cost(s.displaced)
	t.putUndoLog(log)
}
