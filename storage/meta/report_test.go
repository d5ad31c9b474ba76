package meta

import (
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

// goldenReportCommands returns the commands about abuse with all their fields set.
func goldenReportCommands() []Command {
	item := Item{Kind: ItemPaste, ID: "abc12345"}
	return []Command{
		BlockDestination{Destination: "https://evil.example/?ä", Block: true, Reason: "phishing"},
		AddReport{Item: item, From: [16]byte{1, 15: 0xff}, Reason: "This is Änn's\n", Contact: "ann@example.org"},
		DismissReports{Items: []Item{item, {Kind: ItemBin, ID: "665c6a0e4f3a2b1c0d9e8f7a/300"}}, Gone: true},
	}
}

// TestGoldenReported checks the stored form of reports.
func TestGoldenReported(t *testing.T) {
	t.Parallel()
	want := Reported{
		Item: Item{Kind: ItemNote, ID: goldenHash}, Hidden: true, Dismissed: testStart, Content: sized(1<<20, 0xab),
		Reports: []Report{{From: [16]byte{1}, Time: testStart, Reason: "spam", Contact: "ann@example.org"}},
	}
	b, err := table.Marshal(want)
	if err != nil {
		t.Fatal(err)
	}
	var got Reported
	if err := table.Unmarshal(golden(t, "record-Reported", b), &got); err != nil {
		t.Fatal(err)
	}
	equal(t, "record", got, want)
}

// newLimits returns a cluster that knows reports.
func newLimits(t *testing.T) *world {
	t.Helper()
	w := newCluster(t)
	w.must(w.raise(Level2))
	return w
}

// TestDestinationHash checks which spellings of a destination count as one. The hash itself is
// stored, so it never changes.
func TestDestinationHash(t *testing.T) {
	t.Parallel()
	hash := destinationHash("https://evil.example/Login?a=B")
	equal(t, "hash", hex.EncodeToString(hash[:]), "6065b5ec7be1ce5052d4cf3f4b470bf442900046276faedcde6406f49db0f1c2")
	for target, same := range map[string]bool{
		"http://evil.example/Login?a=B": true, "HTTPS://EVIL.example/Login?a=B#top": true, "https://evil.example:443/Login?a=B": true,
		"http://evil.example:80//Login?a=B": true, "https://bank.example@evil.example./Login?a=B": true, `https://evil.example\Login?a=B`: true,
		"https://evil.example/login?a=B": false, "https://evil.example/Login": false, "https://evil.example:8443/Login?a=B": false,
		"https://www.evil.example/Login?a=B": false, "https://evil.example": false,
	} {
		if (destinationHash(target) == hash) != same {
			t.Errorf("%s counts as the same: %t", target, !same)
		}
	}
	equal(t, "without a path", destinationHash("https://evil.example"), destinationHash("http://evil.example/#x"))
}

func TestBlockDestination(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	evil, good := w.link("evil", "ann"), w.link("good", "ann")
	evil.Destination = "https://evil.example/"
	block := BlockDestination{Destination: "http://EVIL.example", Block: true, Reason: "phishing"}
	w.must(evil)
	w.must(good)
	w.refused(Header{}, block, storage.KindUnavailable, errcode.UpgradeUnfinished)
	w.must(w.raise(Level2))
	w.refused(Header{}, BlockDestination{Block: true}, storage.KindInvalid, "invalid_parameter")
	w.refused(Header{}, BlockDestination{Destination: "x", Reason: strings.Repeat("x", reasonMax+1)}, storage.KindInvalid, "invalid_parameter")

	w.must(block)
	again := evil
	again.ID = "again"
	for range 2 {
		_, found := w.linkNow("evil")
		equal(t, "found once taken down", found, false)
		_, found = w.linkNow("good")
		equal(t, "another found", found, true)
		w.refused(Header{}, again, storage.KindForbidden, "content_blocked")
		w.refused(Header{}, SetLinkExpiry{ID: "evil"}, storage.KindNotFound, "not_found")
		if err := restore(w.f, snapshotOf(t, w.f)); err != nil { // the same holds for a node that gets a snapshot
			t.Fatal(err)
		}
	}
	w.must(BlockDestination{Destination: "https://evil.example/"})
	_, found := w.linkNow("evil")
	equal(t, "found once allowed", found, true)
	w.must(again)

	w.must(BlockContent{CID: sized(5, 2), Block: true, Reason: "court order"})
	all, _, err := w.f.Takedowns("", 10)
	if err != nil || len(all) != 3 {
		t.Fatal(all, err)
	}
	equal(t, "record", all[0], Takedown{Destination: block.Destination, Block: true, Reason: "phishing", Time: testStart, Index: all[0].Index})
	equal(t, "record of content", all[2].CID, sized(5, 2))
	w.sound(t)
}

func report(i Item, from byte) AddReport {
	return AddReport{Item: i, From: [16]byte{from}, Reason: "spam"}
}

// TestReports checks which items can be reported, and what is kept.
func TestReports(t *testing.T) {
	t.Parallel()
	w := newLimits(t)
	small := sized(5, 1)
	w.must(w.paste("public", "ann", small))
	private := w.paste("private", "ann", small)
	private.Private = true
	w.must(private)
	w.must(w.paste("blocked", "ann", sized(5, 2)))
	w.must(BlockContent{CID: sized(5, 2), Block: true, Reason: "x"})
	w.must(w.link("link", "ann"))
	w.mustUpload(w.upload("ann", sized(1<<20, 1), 30))
	paste, link := Item{ItemPaste, "public"}, Item{ItemLink, "link"}
	for _, i := range []Item{
		{ItemPaste, "private"},
		{ItemPaste, "blocked"},
		{ItemPaste, "none"},
		{ItemLink, "public"},
		{ItemNote, "public"},
		{ItemBin, "x"},
		{ItemContent, small.String()},
		{ItemContent, "x"},
		{'?', "public"},
	} {
		t.Log(i)
		w.refused(Header{}, report(i, 1), storage.KindNotFound, "not_found")
	}
	for _, c := range []AddReport{
		{Reason: "x"},
		{Item: paste},
		{Item: paste, Reason: strings.Repeat("x", reportReasonMax+1)},
		{Item: paste, Reason: "x", Contact: strings.Repeat("x", reportContactMax+1)},
		{Item: Item{ItemPaste, strings.Repeat("x", itemIDMax+1)}, Reason: "x"},
	} {
		w.refused(Header{}, c, storage.KindInvalid, "invalid_parameter")
	}
	for n := range byte(ReportersMax + 2) {
		w.must(report(paste, n))
	}
	w.must(report(paste, 5)) // again: the report moves to the end
	w.must(report(link, 1))
	w.must(report(Item{ItemContent, sized(1<<20, 1).String()}, 1))
	got, waits, err := w.f.ReportsOf(paste)
	from := ""
	for _, r := range got.Reports {
		from += fmt.Sprintf("%d ", r.From[0])
	}
	if err != nil || !waits || from != "2 3 4 6 7 8 9 10 11 5 " {
		t.Errorf("reports of %s, %t, %v", from, waits, err)
	}
	equal(t, "counts", w.f.RecordCounts().Reports, int64(3))
	first, next, err := w.f.Reports("", 2, w.now)
	if err != nil || len(first) != 2 || next == "" {
		t.Fatal(first, next, err)
	}
	rest, next, err := w.f.Reports(next, 2, w.now)
	if err != nil || len(rest) != 1 || next != "" {
		t.Fatal(rest, next, err)
	}
	equal(t, "shown", rest[0].Details, ItemDetails{Item: paste, CID: small, Name: "public.txt", Account: "ann", Created: testStart, Expires: rest[0].Details.Expires})

	equal(t, "dismissed", w.must(DismissReports{Items: []Item{link, link, {ItemLink, "none"}}}), int64(1))
	equal(t, "gone", w.must(DismissReports{Items: []Item{paste}, Gone: true}), int64(0))
	w.must(BlockContent{CID: small, Block: true, Reason: "x"})
	gone, err := w.f.StaleReports(w.now)
	if err != nil {
		t.Fatal(err)
	}
	equal(t, "taken down", gone, []Item{paste})
	equal(t, "gone then", w.must(DismissReports{Items: gone, Gone: true}), int64(1))
	equal(t, "counts then", w.f.RecordCounts().Reports, int64(1))
	w.sound(t)
}

// TestReportsHide checks that reports of several people hide an item, until the
// operator has decided about what it shows.
func TestReportsHide(t *testing.T) {
	t.Parallel()
	w := newLimits(t)
	w.must(w.link("link", "ann"))
	w.must(w.note("note", "ann", sized(5, 1)))
	set := func(n int64) { w.must(SetSettings{Patch: SettingsPatch{HideAfterReports: &n}}) }
	hidden := func(what string, i Item, want bool) {
		t.Helper()
		got, err := w.f.IsHidden(i)
		if err != nil {
			t.Fatal(err)
		}
		equal(t, what, got, want)
	}
	for _, n := range []int64{-1, 1, ReportersMax + 1} {
		w.refused(Header{}, SetSettings{Patch: SettingsPatch{HideAfterReports: &n}}, storage.KindInvalid, "invalid_parameter")
	}
	link, note := Item{ItemLink, "link"}, Item{ItemNote, "note"}
	w.must(report(link, 1))
	w.must(report(link, 2))
	w.must(report(link, 3))
	hidden("while the setting is off", link, false)

	set(3)
	w.must(report(note, 1))
	w.must(report(note, 1))
	w.must(report(note, 2))
	hidden("by two people", note, false)
	w.must(report(note, 3))
	hidden("by three", note, true)
	w.refused(Header{}, report(note, 4), storage.KindNotFound, "not_found")
	set(0)
	hidden("with the setting off again", note, false)
	set(3)

	w.must(DismissReports{Items: []Item{note}})
	hidden("dismissed", note, false)
	for n := range byte(5) {
		w.must(report(note, n))
	}
	hidden("what the operator has seen", note, false)
	w.must(EditNote{Hash: "note", Account: "ann", Content: &NoteContent{CID: sized(5, 2)}})
	w.must(report(note, 9))
	hidden("with other content", note, true)
	equal(t, "counts", w.f.RecordCounts().Hidden, int64(1))
	w.sound(t)
}

// TestHiddenMax checks that reports never hide more than HiddenMax items.
func TestHiddenMax(t *testing.T) {
	t.Parallel()
	w := newLimits(t)
	w.must(SetSettings{Patch: SettingsPatch{HideAfterReports: new(int64(2))}})
	for n := range HiddenMax + 2 {
		id := fmt.Sprint("l", n)
		w.must(w.link(id, "ann"))
		w.must(report(Item{ItemLink, id}, 1))
		w.must(report(Item{ItemLink, id}, 2))
	}
	equal(t, "counts", []int64{w.f.RecordCounts().Reports, w.f.RecordCounts().Hidden}, []int64{HiddenMax + 2, HiddenMax})
}

// TestReportedMax checks that no more items are reported once ReportedMax wait.
func TestReportedMax(t *testing.T) {
	t.Parallel()
	w := newLimits(t)
	w.must(w.link("l1", "ann"))
	w.must(w.link("l2", "ann"))
	w.must(report(Item{ItemLink, "l1"}, 1))
	w.poke(func(x *tx) {
		x.counts.Reports = ReportedMax
		table.Put(x, singletonKey(singleCounts), x.counts)
	})
	w.refused(Header{}, report(Item{ItemLink, "l2"}, 1), storage.KindUnavailable, "reports_full")
	w.must(report(Item{ItemLink, "l1"}, 2))
}

// TestCheckFindsWrongReports checks that Check counts the reports.
func TestCheckFindsWrongReports(t *testing.T) {
	t.Parallel()
	w := newLimits(t)
	w.must(w.link("link", "ann"))
	w.must(report(Item{ItemLink, "link"}, 1))
	equal(t, "problems", problemsOf(t, w.f), []string(nil))
	w.poke(func(x *tx) { x.Del(Item{ItemLink, "link"}.reportKey()) })
	if all := strings.Join(problemsOf(t, w.f), "\n"); !strings.Contains(all, "1 reported and 0 hidden items are counted, and 0 and 0 there") {
		t.Errorf("told: %s", all)
	}
}

// TestReportRows checks that a page of reports can end with an item of any kind.
func TestReportRows(t *testing.T) {
	t.Parallel()
	for k := range 256 {
		kind := ItemKind(k)
		known := kind.String() != strconv.Itoa(k)
		row := Item{Kind: kind, ID: "id"}.reportKey()
		if ok := isReportRow(row); ok != known {
			t.Errorf("a row of kind %s: %v, want %v", kind, ok, known)
		}
	}
}
