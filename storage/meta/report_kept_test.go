package meta

import (
	"strings"
	"testing"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/testcluster/testenv"
)

// dropStaleReports does what the leader does every minute.
func (w *world) dropStaleReports() {
	w.t.Helper()
	w.must(Sweep{Limit: 1}) // moves the running time
	gone, err := w.f.StaleReports(w.now)
	if err != nil {
		w.t.Fatal(err)
	}
	w.must(DismissReports{Items: gone, Gone: true})
}

func (w *world) openReports(i Item) Reported {
	w.t.Helper()
	r, _, err := w.f.ReportsOf(i)
	if err != nil {
		w.t.Fatal(err)
	}
	return r
}

// reportable is a public item of ann, and the command that deletes it.
type reportable struct {
	item    Item
	place   Selection
	deletes Command
}

var reportables = map[string]func(*world) reportable{
	"paste": func(w *world) reportable {
		w.must(w.paste("p", "ann", sized(1000, 1)))
		return reportable{Item{ItemPaste, "p"}, inPastes, DeletePaste{ID: "p"}}
	},
	"note": func(w *world) reportable {
		w.must(w.note("n", "ann", sized(1000, 1)))
		return reportable{Item{ItemNote, "n"}, inNotes, DeleteNote{Hash: "n", Account: "ann"}}
	},
	"upload": func(w *world) reportable {
		cid := sized(1000, 1)
		w.must(w.upload("ann", cid, 30))
		return reportable{Item{ItemContent, cid.String()}, inUploads, DeleteReference{Account: "ann", CID: cid}}
	},
	"version of a bin": func(w *world) reportable {
		public := w.newBin(1)
		public.Private = false
		id := mustBe[Bin](w, public).ID
		w.must(w.update(id, 2))
		return reportable{BinItem(id, 1), inBins, DeleteBin{ID: id}}
	},
	"object": func(w *world) reportable {
		c := w.object("o", 1000)
		c.Properties.Access = AccessPublic
		w.must(c)
		return reportable{ObjectItem("one", "o", ""), inOne, DeleteObjects{Bucket: "one", Objects: []ObjectDeletion{{Key: "o"}}}}
	},
}

// newReportedDeletion returns a cluster in which ann has deleted an item that two reports had hidden.
func newReportedDeletion(t *testing.T, kind string) (*world, reportable, Reported) {
	t.Helper()
	w := newNewestUndoWorld(t)
	w.must(SetSettings{Patch: SettingsPatch{HideAfterReports: new(int64(2))}})
	r := reportables[kind](w)
	w.must(report(r.item, 1))
	w.must(report(r.item, 2))
	before := w.openReports(r.item)

	w.mustAs(asAnn, r.deletes)
	w.dropStaleReports()
	return w, r, before
}

func TestReportsReturnWithTheirItem(t *testing.T) {
	t.Parallel()
	for kind := range reportables {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			w, r, before := newReportedDeletion(t, kind)
			equal(t, "waiting while it is gone", w.f.RecordCounts().Reports+w.f.RecordCounts().Hidden, int64(0))
			w.sound(t)

			w.dropStaleReports()
			equal(t, "restored", w.undo(asAnn, r.place), 1)
			equal(t, "reports", w.openReports(r.item), before)
			equal(t, "waiting", w.f.RecordCounts().Reports, int64(1))
			w.sound(t)
		})
	}
}

func TestReportsReturnWithARenamedBucket(t *testing.T) {
	t.Parallel()
	w, _, before := newReportedDeletion(t, "object")
	w.mustAs(asAnn, DeleteBucket{Name: "one"})
	w.mustAs(asAnn, RestoreBucket{Record: w.onlyRestoration(asAnn, Selection{Kind: InBuckets}).Record, Name: "two"})

	equal(t, "restored", w.undo(asAnn, Selection{Kind: InBucket, Bucket: "two"}), 1)
	equal(t, "reports", w.openReports(ObjectItem("two", "o", "")).Reports, before.Reports)
	w.sound(t)
}

func TestKeptReportsEndWithTheGracePeriod(t *testing.T) {
	t.Parallel()
	w, r, _ := newReportedDeletion(t, "upload")
	w.must(w.upload(anonymous, sized(1000, 1), 30))
	w.dropStaleReports()
	equal(t, "another upload of the content", len(w.openReports(r.item).Reports), 0)
	equal(t, "rows", w.rows(tableReports), 1)

	w.passTime(dayMillis + minute)
	w.dropStaleReports()
	equal(t, "rows afterwards", w.rows(tableReports), 0)
	w.sound(t)
}

func TestKeptReportsYieldToTheOperator(t *testing.T) {
	t.Parallel()
	w, r, _ := newReportedDeletion(t, "upload")
	w.must(w.upload(anonymous, sized(1000, 1), 30))
	w.must(report(r.item, 3))
	w.must(DismissReports{Items: []Item{r.item}})
	equal(t, "restored", w.undo(asAnn, r.place), 1)
	equal(t, "after a dismissal", len(w.openReports(r.item).Reports), 0)

	w, r, _ = newReportedDeletion(t, "paste")
	w.must(BlockContent{CID: sized(1000, 1), Block: true, Reason: "r"})
	equal(t, "after a takedown", w.prospects(asAnn, r.place), "p taken_down")
}

func TestPowerLossWhileReportsAreKept(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	w, r, _ := newReportedDeletion(t, "paste")
	equal(t, "restored", w.undo(asAnn, r.place), 1)
	chronicleOf(t, w).losePowerAtEveryWrite(t, 100)
}

func TestSecondReportExtendsTheFirst(t *testing.T) {
	t.Parallel()
	w := newNewestUndoWorld(t)
	w.must(SetSettings{Patch: SettingsPatch{HideAfterReports: new(int64(2))}})
	item := reportables["paste"](w).item
	add := func(reason, contact string) AddReport {
		return AddReport{Item: item, From: [16]byte{1}, Reason: reason, Contact: contact}
	}

	equal(t, "first", mustBe[ReportAdded](w, add("my passport", "me@example.org")), ReportAdded{})
	equal(t, "second", mustBe[ReportAdded](w, add("see above", "")), ReportAdded{Extended: true})
	equal(t, "the first again", mustBe[ReportAdded](w, add("my passport", "me@example.org")), ReportAdded{Repeated: true})
	got := w.openReports(item)
	equal(t, "reports", got.Reports, []Report{{From: [16]byte{1}, Time: got.Reports[0].Time, Reason: "my passport\n\nsee above", Contact: "me@example.org"}})
	equal(t, "hidden by one person", got.Hidden, false)

	w.must(add(strings.Repeat("x", reportReasonMax), ""))
	w.refused(Header{}, add(strings.Repeat("y", reportReasonMax), ""), storage.KindConflict, errcode.ReportTooLong)
}

func TestItemOutlookAgreesWithUndo(t *testing.T) {
	t.Parallel()
	for kind, create := range reportables {
		for _, level := range []Level{Level7, Level8} {
			w := newUndoWorld(t)
			w.must(w.raise(level))
			r := create(w)
			if r.item.isObject() {
				continue
			}
			w.must(report(r.item, 1))

			id, _, _ := strings.Cut(r.item.ID, "/")
			outlook, err := w.f.ItemOutlook("ann", r.place.Kind, id, w.now)
			if err != nil {
				t.Fatal(err)
			}
			_, err = w.f.ItemOutlook("bob", r.place.Kind, id, w.now)
			equal(t, "for another account", storage.KindOf(err), storage.KindNotFound)

			w.mustAs(asAnn, r.deletes)
			equal(t, kind, outlook.Restorable, w.undo(asAnn, r.place) == 1)
		}
	}
}

func TestGoldenKeptReports(t *testing.T) {
	t.Parallel()
	goldenRecord(t, "reports-kept", Reported{Kept: &keptReports{[]Report{{From: [16]byte{1}, Time: testStart, Reason: "spam"}}, true, testStart}})
	goldenRecord(t, "report-added", ReportAdded{true, true})
}
