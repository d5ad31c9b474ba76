package meta

import (
	"slices"
	"strings"

	"ringbin/storage/table"
)

// ChangeKeepsUndoOff is the [RecordActivity].Change for an operator who sets undo=false while it is off, below Level8.
// That changes no setting, so the event log would have no entry.
const ChangeKeepsUndoOff = "set undo=false"

// turnUndoOn runs when the cluster reaches Level8. It gives an upgraded cluster the default of a new one, unless the
// operator has turned undo off.
func (t *tx) turnUndoOn() {
	isFounding := !t.cache.whole && !table.Has(t, singletonKey(singleRing)) // the leader stores its first settings next
	if isFounding || t.cache.settings.Undo || readUndoHistory(t, t.cache.settings).wasTurnedOff() {
		return
	}

	s := t.cache.settings
	s.Undo = true
	t.logSettingsChange(&t.cache.settings, &s)
	table.Put(t, singletonKey(singleSettings), s)
	t.reloadCache()
}

// undoHistory is what a cluster in which undo is off knows about the past of that setting. The event log forgets a
// change after [ActivityKept], so the other traces count too.
type undoHistory struct {
	wasChanged bool // the event log shows that the operator has set it
	wasInUse   bool // a record shows that undo was on

	// hasLevel7Defaults is set if MediumBlobsOnDrives is on, and the event log has no change of it. Only a cluster that
	// began at Level7 gets that by default, together with undo.
	hasLevel7Defaults bool
	predatesLevel7    bool // a record was written at a lower level
}

func (h undoHistory) wasTurnedOff() bool {
	beganWithUndo := h.hasLevel7Defaults && !h.predatesLevel7
	return h.wasChanged || h.wasInUse || beganWithUndo
}

func readUndoHistory(r table.Reader, s Settings) undoHistory {
	var changed []string
	for _, a := range activitiesOf(r, ActivitySettings) {
		changed = append(changed, strings.Split(a.Text, ", ")...)
	}

	keepsOff := func(a Activity) bool { return a.Text == ChangeKeepsUndoOff }

	h := undoHistory{
		wasChanged:        slices.Contains(changed, "undo") || slices.ContainsFunc(activitiesOf(r, ActivityChange), keepsOff),
		wasInUse:          hasRows(r, key(tableUndoLogs), 1),
		hasLevel7Defaults: s.MediumBlobsOnDrives && !slices.Contains(changed, "medium_blobs_on_drives"),
		predatesLevel7:    table.Has(r, singletonKey(singleScopeUpgrade)),
	}
	countRecords(r, tableBuckets, func(b Bucket) {
		h.wasInUse = h.wasInUse || b.Undo.Emptying != Burst{}
		h.predatesLevel7 = h.predatesLevel7 || b.Level < Level7
	})
	return h
}

func activitiesOf(r table.Reader, kind string) []Activity {
	return readRecords[Activity](r, key(tableActivities).raw([]byte(kind+"-")))
}
