package meta

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

// Reported is a paste, a link or another [Item] that visitors have reported as abuse,
// with the reports about it.
type Reported struct {
	Item    Item     `cbor:"1,keyasint"`
	Reports []Report `cbor:"2,keyasint,omitempty"` // of different people, the oldest first; empty once the operator has dismissed them
	Hidden  bool     `cbor:"3,keyasint,omitempty"` // visitors cannot see it until the operator decides; no effect if the setting HideAfterReports is 0

	// Dismissed is when the operator last dismissed the abuse reports and left the item online; 0: never. Content is
	// the CID that the item had then. New reports do not hide the item as long as its CID stays the same.
	Dismissed int64       `cbor:"4,keyasint,omitempty"`
	Content   storage.CID `cbor:"5,keyasint"`

	Kept *keptReports `cbor:"6,keyasint,omitempty"` // from Level8 on
}

// Report is one visitor's abuse report about a paste, link or other [Item].
type Report struct {
	From    [16]byte `cbor:"1,keyasint"` // identifies the person, see [AddReport]
	Time    int64    `cbor:"2,keyasint"`
	Reason  string   `cbor:"3,keyasint"`
	Contact string   `cbor:"4,keyasint,omitempty"`
}

// AddReport adds a visitor's report that an item is abuse. It extends an earlier report by the same person, and
// replaces it below Level8. If visitors cannot see the item, the command is refused with not_found. A presigned URL opens
// a private S3 object, so for objects the proposer checks that. Applying it returns a [ReportAdded].
type AddReport struct {
	Item    Item     `cbor:"1,keyasint"`
	From    [16]byte `cbor:"2,keyasint"` // keyed hash of the item and the client's address; detects repeated reports
	Reason  string   `cbor:"3,keyasint"`
	Contact string   `cbor:"4,keyasint,omitempty"`
}

// ReportAdded is the result of [AddReport]. It is zero for a person's first report of an item, and below Level8.
type ReportAdded struct {
	Extended bool `cbor:"1,keyasint,omitempty"` // the person's earlier report has got the new text
	Repeated bool `cbor:"2,keyasint,omitempty"` // the earlier report had all of it already
}

// DismissReports removes the reports of items, because the operator has decided to
// leave the items online. Applying it returns an int64: the number of items that had
// reports.
type DismissReports struct {
	Items []Item `cbor:"1,keyasint"`           // at most [DismissMax]
	Gone  bool   `cbor:"2,keyasint,omitempty"` // dismiss only items that are gone or taken down; skip all others

	Reason string `cbor:"3,keyasint,omitempty"` // the operator's, for the event log; from Level8 on
}

// Limits of abuse reports.
const (
	// ReportedMax is the maximum number of items (pastes, links and so on) with abuse reports that await the operator's
	// decision. At this limit, reports about other items are refused.
	ReportedMax = 10_000
	// HiddenMax is the maximum number of items (pastes, links and so on) that abuse reports can hide at one time. It
	// keeps an attacker from hiding a whole site with false reports.
	HiddenMax = 100
	// ReportersMax is the maximum number of abuse reports, each from a different person, that are kept for one [Item].
	// A further report replaces the oldest.
	ReportersMax = 10
	// DismissMax is the maximum number of reported items that one [DismissReports] command may list.
	DismissMax = 200

	reportReasonMax  = 4000 // bytes, for 1000 characters
	reportContactMax = 800  // bytes, for 200 characters
	// reportGrowthMax is by which factor additions may make a report longer than one submission.
	reportGrowthMax = 2
)

func (i Item) reportKey() []byte {
	id := i.ID
	if i.isObject() { // an object's key is too long for a cursor
		sum := sha256.Sum256([]byte(id))
		id = hex.EncodeToString(sum[:])
	}
	return key(tableReports).byte(byte(i.Kind)).str(id)
}

// isReportRow reports whether b is a well-formed database key of tableReports.
func isReportRow(b []byte) bool {
	id, end := bytes.CutSuffix(b[min(len(b), 2):], []byte{0})
	return end && len(id) > 0 && !bytes.Contains(id, []byte{0}) && slices.Contains(itemKinds, ItemKind(b[1]))
}

func (c AddReport) check() {
	refuseInvalidIf(c.Item.ID == "" || len(c.Item.ID) > itemIDMax && !c.Item.isObject(), "item", "an id of 1 to 128 bytes")
	refuseInvalidIf(c.Reason == "" || len(c.Reason) > reportReasonMax, "reason", "1 to 4000 bytes")
	refuseInvalidIf(len(c.Contact) > reportContactMax, "contact", "at most 800 bytes")
}

func (t *tx) addReport(_ Header, c AddReport) ReportAdded {
	c.check()
	s, ok := readItemDetails(t, c.Item, t.now.Date)
	refuseMissingIf(!ok || s.Item != c.Item || s.Private && !c.Item.isObject() || s.Blocked)
	r, _ := table.Get[Reported](t, c.Item.reportKey())
	refuseMissingIf(t.cache.settings.shouldHideReportedItem(r))
	if len(r.Reports) == 0 {
		refuseIf(t.counts.Reports >= ReportedMax, storage.KindUnavailable, errcode.ReportsFull)
		t.counts.Reports++
		t.appendActivity(Activity{Kind: ActivityReported, Subject: s.Title()})
	}
	r.Item = c.Item
	added := r.add(Report{From: c.From, Time: t.now.Date, Reason: c.Reason, Contact: c.Contact}, t.level())
	after, decided := t.cache.settings.HideAfterReports, r.Dismissed != 0 && r.Content == s.CID
	// Reports never hide a private object: its presigned URLs read it as the owner.
	if after > 0 && int64(len(r.Reports)) >= after && !decided && !s.Private && !r.Hidden && t.counts.Hidden < HiddenMax {
		r.Hidden = true
		t.counts.Hidden++
	}
	table.Put(t, c.Item.reportKey(), r)
	return added
}

// add adds a report to the open ones, which have one entry for each person.
func (r *Reported) add(next Report, level Level) ReportAdded {
	at := indexOfReporter(r.Reports, next.From)
	if at >= 0 && level >= Level8 {
		earlier := r.Reports[at]
		extended, fits := earlier.extendedBy(next)
		refuseIf(!fits, storage.KindConflict, errcode.ReportTooLong)
		r.Reports[at] = extended
		return ReportAdded{Extended: extended != earlier, Repeated: extended == earlier}
	}

	if at >= 0 {
		r.Reports = slices.Delete(r.Reports, at, at+1)
	}
	r.Reports = append(r.Reports, next)
	r.Reports = r.Reports[max(0, len(r.Reports)-ReportersMax):]
	return ReportAdded{}
}

func indexOfReporter(reports []Report, from [16]byte) int {
	return slices.IndexFunc(reports, func(r Report) bool { return r.From == from })
}

// extendedBy returns a report with the texts of a later one by the same person, or unchanged if they do not fit.
func (r Report) extendedBy(later Report) (extended Report, fits bool) {
	extended = r
	extended.Reason = appendNew(r.Reason, "\n\n", later.Reason)
	extended.Contact = appendNew(r.Contact, ", ", later.Contact)
	if len(extended.Reason) > reportGrowthMax*reportReasonMax || len(extended.Contact) > reportGrowthMax*reportContactMax {
		return r, false
	}
	return extended, true
}

// appendNew appends a part to a text, unless the text has that part already.
func appendNew(text, separator, part string) string {
	switch {
	case text == "":
		return part
	case part == "" || strings.Contains(separator+text+separator, separator+part+separator):
		return text
	}
	return text + separator + part
}

// shouldHideReportedItem reports whether a reported item is hidden from visitors.
func (s Settings) shouldHideReportedItem(r Reported) bool { return r.Hidden && s.HideAfterReports > 0 }

func (t *tx) dismissReports(_ Header, c DismissReports) int64 {
	refuseInvalidIf(len(c.Items) > DismissMax, "items", "at most 200")
	var dismissed int64
	mayKeep := c.Gone && t.mayKeepReports()
	for _, i := range c.Items {
		r, ok := table.Get[Reported](t, i.reportKey())
		if ok {
			r, ok = t.dropDueReports(r)
		}
		if !ok {
			continue
		}
		s, shown := readItemDetails(t, i, t.now.Settled)
		gone := !shown || s.Blocked
		if c.Gone && !gone {
			continue
		}
		if len(r.Reports) > 0 {
			t.counts.Reports--
			dismissed++
			if !gone {
				t.appendActivity(Activity{Kind: ActivityDismissed, Subject: s.Title(), Text: c.Reason})
			}
		}
		if r.Hidden {
			t.counts.Hidden--
		}

		switch {
		case !gone:
			table.Put(t, i.reportKey(), Reported{Item: i, Dismissed: t.now.Date, Content: s.CID})
		case !shown && mayKeep:
			t.keepReports(r)
		default:
			t.Del(i.reportKey())
		}
	}
	return dismissed
}

// Waiting is a reported item that awaits the operator's decision, with a description of its content.
type Waiting struct {
	Reported
	Details ItemDetails
}

// Reports lists the items reported as abuse that await the operator's decision. It omits items that
// are gone or taken down at the time `now`, in Unix milliseconds. cursor is what the call for the
// previous page returned as next, or "" for the first page.
func (f *FSM) Reports(cursor string, limit int, now int64) (page []Waiting, next string, err error) {
	err = f.viewSnapshot("Reports", func(r table.Reader) {
		page, next = readPage(r, []byte{tableReports}, cursor, limit, isReportRow, func(k, v []byte) (w Waiting, ok bool) {
			if w.Reported = table.Decode[Reported](k, v); len(w.Reports) == 0 {
				return w, false
			}
			w.Details, ok = readItemDetails(r, w.Item, now)
			return w, ok && !w.Details.Blocked
		})
	})
	return page, next, err
}

// ReportsOf returns the abuse reports about an item. `waits` is true if they still await the operator's decision.
func (f *FSM) ReportsOf(i Item) (r Reported, waits bool, err error) {
	err = f.view("ReportsOf", func(rows table.Reader) {
		r, _ = table.Get[Reported](rows, i.reportKey())
	})
	return r, len(r.Reports) > 0, err
}

// IsHidden reports whether visitors must not see an item, because it was reported and the
// operator has not decided yet.
func (f *FSM) IsHidden(i Item) (bool, error) {
	s := f.state.Load()
	if s.settings.HideAfterReports == 0 || s.counts.Hidden == 0 {
		return false, nil
	}
	r, _, err := f.ReportsOf(i)
	return s.settings.shouldHideReportedItem(r), err
}

// StaleReports returns up to [DismissMax] reported items that are deleted, expired or taken down at the
// time `now`, in Unix milliseconds, or whose kept reports are due. The leader removes their reports, or sets them aside.
func (f *FSM) StaleReports(now int64) (gone []Item, err error) {
	settings, running := f.Settings(), f.Times().Running
	err = f.viewSnapshot("StaleReports", func(r table.Reader) {
		idBytes := 0
		table.Scan(r, []byte{tableReports}, func(k, v []byte) bool {
			reported := table.Decode[Reported](k, v)
			if reported.Kept.areDue(&settings, running) || !reported.isOnlyKept() && isGone(r, reported.Item, now) {
				gone, idBytes = append(gone, reported.Item), idBytes+len(reported.Item.ID)
			}
			return len(gone) < DismissMax && idBytes < CommandMax/2 // they must fit into one command
		})
	})
	return gone, err
}

func isGone(r table.Reader, i Item, now int64) bool {
	s, shown := readItemDetails(r, i, now)
	return !shown || s.Blocked
}

// checkReports checks the counters of reported and hidden items.
func (c *check) checkReports() {
	var waiting, hidden int64
	forEachRecord(c, tableReports, func(k []byte, r Reported) {
		if len(r.Reports) > 0 {
			waiting++
		}
		if r.Hidden {
			hidden++
		}
		if string(k) != string(r.Item.reportKey()) || r.Hidden && len(r.Reports) == 0 {
			c.reportProblem("reports of %s are under key %x", r.Item.ID, k)
			return
		}
	})
	counts, _ := table.Get[Counts](c.r, singletonKey(singleCounts))
	if counts.Reports != waiting || counts.Hidden != hidden {
		c.reportProblem("%d reported and %d hidden items are counted, and %d and %d there", counts.Reports, counts.Hidden, waiting, hidden)
	}
}
