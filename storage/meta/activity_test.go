package meta

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
	"ringbin/testcluster/testenv"
)

// happened returns the entries since the one with a number, the oldest first, without their times and numbers.
func (w *world) happened(since int64) (all []string) {
	w.t.Helper()
	page, _, err := w.f.Activities(0, 100_000, w.now)
	if err != nil {
		w.t.Fatal(err)
	}
	for _, a := range slices.Backward(page) {
		if a.Number > since {
			all = append(all, strings.TrimSpace(fmt.Sprintf("%s|%s|%s|%d", a.Kind, a.Subject, a.Text, a.Amount)))
		}
	}
	return all
}

func goldenActivityCommands() []Command {
	return []Command{
		RecordActivity{Kind: ActivityBackup, Node: "n1"},
		ObserveCluster{Leader: "n1", Conditions: []Condition{{Code: "node_down", Node: "n2", Count: 300, Since: testStart}}},
	}
}

// TestGoldenActivities checks the stored form of the record.
func TestGoldenActivities(t *testing.T) {
	t.Parallel()
	for _, v := range []any{
		Activity{Kind: ActivityDeposit, Number: 70_000, Slot: 300, Date: testStart, Subject: "acc_1", Text: "wire 17", Amount: 5000},
		Observed{Since: testStart, Leader: "n1", Conditions: []Condition{{Code: "lost", Node: "n2", Count: 3, Since: testStart + 1}}},
		Backup{Date: testStart, Node: "a"},
		takedown{Block: true, Reason: "phishing", Time: testStart, Destination: "https://example.org/", Name: "guard.go"},
	} {
		name := strings.TrimPrefix(fmt.Sprintf("%T", v), "meta.")
		mustBeFilled(t, name, reflect.ValueOf(v))
		b, err := table.Marshal(v)
		if err != nil {
			t.Fatal(err)
		}
		golden(t, "record-"+name, b)
	}
	b, err := table.Marshal(Backup{Date: testStart, Node: "a", Target: "nas:/saved"})
	if err != nil {
		t.Fatal(err)
	}
	golden(t, "record-Backup.Target", b)
}

// TestCommandsRecord checks what commands add to the record in their own step, and that they add nothing below the level
// that has it.
func TestCommandsRecord(t *testing.T) {
	t.Parallel()
	cid := sized(1000, 1)
	paste := Item{Kind: ItemPaste, ID: "p1"}
	deposit := Deposit{EntryID: "txn_2", Account: "ann", AmountCents: 1250, Reference: "invoice 17"}
	settings := func(contact string) SetSettings { return SetSettings{Patch: SettingsPatch{Contact: &contact}} }
	steps := []struct {
		what    string
		command Command
		want    string // "": nothing
	}{
		{"a deposit", deposit, "deposit|ann|invoice 17|1250"},
		{"the same again", deposit, ""},
		{"a report", AddReport{Item: paste, From: [16]byte{1}, Reason: "abuse"}, "reported|p1.txt||0"},
		{"a second report", AddReport{Item: paste, From: [16]byte{2}, Reason: "abuse"}, ""},
		{"left online", DismissReports{Items: []Item{paste}}, "report_dismissed|p1.txt||0"},
		{"a takedown", BlockContent{CID: cid, Name: "guard.go", Block: true, Reason: "reported"}, "takedown|guard.go|reported|0"},
		{"allowed again", BlockContent{CID: cid}, "allowed_again|" + cid.String() + "||0"},
		{"a target", BlockDestination{Destination: "https://example.org/", Block: true, Reason: "phishing"}, "takedown|https://example.org/|phishing|0"},
		{"a setting", settings("ann@example.org"), "settings||contact|0"},
		{"the same setting", settings("ann@example.org"), ""},
		{"no setting", SetSettings{}, ""},
		{"a new member", PutNode{Node: Node{ID: "n4", Name: "d", Incarnation: 1, Level: Level3}}, "node_joined|d||0"},
		{"the same member", PutNode{Node: Node{ID: "n4", Name: "e", Incarnation: 2, Level: Level3}}, ""},
		{"a removed member", RemoveNode{ID: "n4"}, "node_removed|e||0"},
		{"a login", RecordActivity{Kind: ActivityLogin, Node: "n1"}, "operator_login|node n1||0"},
		{"a backup with its target", RecordActivity{Kind: ActivityBackup, Node: "n2", Target: "nas:/saved"}, "backup|node n2|nas:/saved|0"},
		{"a backup", RecordActivity{Kind: ActivityBackup, Node: "n2"}, "backup|node n2||0"},
	}
	for _, level := range []Level{Level2, Level3} {
		w := newCluster(t)
		w.must(w.raise(level))
		w.must(SetSettings{}) // a new cluster stores its first settings
		c := w.paste("p1", "ann", cid)
		c.Filename = "p1.txt"
		w.must(c)
		equal(t, "at first", w.happened(0), []string(nil))
		for i, s := range steps {
			before, _, err := w.f.Activities(0, 1, w.now)
			if err != nil {
				t.Fatal(err)
			}
			newest := int64(0)
			if len(before) > 0 {
				newest = before[0].Number
			}
			if RequiredLevel(s.command) > level {
				w.refused(Header{}, s.command, storage.KindUnavailable, errcode.UpgradeUnfinished)
				continue
			}
			if w.must(s.command); level < Level3 {
				equal(t, s.what+" below the level", w.happened(0), []string(nil))
				continue
			}
			want := []string{s.want}
			if s.want == "" {
				want = nil
			}
			equal(t, fmt.Sprint(i, ", ", s.what), w.happened(newest), want)
		}
		w.sound(t)
	}
}

// TestObserveCluster checks that the record gets what has changed since the last report, whoever sends it.
func TestObserveCluster(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	w.must(w.raise(Level3))
	away := func(id storage.NodeID) Condition { return Condition{Code: "node_down", Node: id} }
	lost := Condition{Code: "lost", Count: 3}
	for i, s := range []struct {
		report ObserveCluster
		want   []string
	}{
		{ObserveCluster{Leader: "n1"}, []string{"leader|node n1||0"}},
		{ObserveCluster{Leader: "n1", Conditions: []Condition{away("n2")}}, []string{"node_away|node n2||0"}},
		{ObserveCluster{Leader: "n1", Conditions: []Condition{away("n2")}}, nil},
		{ObserveCluster{Leader: "n3", Conditions: []Condition{lost, away("n1"), away("n2")}}, []string{"leader|node n3||0", "problem|lost||3", "node_away|node n1||0"}},
		{ObserveCluster{Leader: "n3", Conditions: []Condition{{Code: "lost", Count: 5}, away("n1")}}, []string{"node_back|node n2||180000"}},
		{ObserveCluster{Leader: "n3", Conditions: []Condition{away("n1")}}, []string{"problem_solved|lost||120000"}},
	} {
		before := int64(len(w.happened(0)))
		w.must(s.report)
		equal(t, fmt.Sprint("report ", i), w.happened(before), s.want)
		w.now += minute
	}
	w.must(RemoveNode{ID: "n1"})
	before := int64(len(w.happened(0)))
	w.must(ObserveCluster{Leader: "n3"})
	equal(t, "a removed member is not back", w.happened(before), []string(nil))

	o, last, err := w.f.LastObservation()
	equal(t, "observed", []any{o, last, err}, []any{Observed{Since: testStart, Leader: "n3"}, Backup{}, error(nil)})
	w.must(w.raise(Level6))
	w.must(RecordActivity{Kind: ActivityBackup, Node: "n2", Target: "nas:/saved"})
	_, last, _ = w.f.LastObservation()
	equal(t, "last backup", last, Backup{Date: w.now, Node: "node n2", Target: "nas:/saved"})
	w.refused(Header{}, RecordActivity{Kind: ActivityDeposit, Node: "n2"}, storage.KindInvalid, "invalid_parameter")
	w.refused(Header{}, RecordActivity{Kind: ActivityBackup, Node: "n1"}, storage.KindNotFound, "not_found")
	w.refused(Header{}, ObserveCluster{Conditions: make([]Condition, conditionsMax+1)}, storage.KindInvalid, "invalid_parameter")
	w.sound(t)
}

// TestActivityLimits checks that a member that comes and goes replaces only entries about members, and that entries end.
func TestActivityLimits(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	w := newCluster(t)
	w.must(w.raise(Level3))
	w.must(Deposit{EntryID: "txn_2", Account: "ann", AmountCents: 1, Reference: strings.Repeat("ä", 1000)})
	for range ActivityMax + 5 {
		w.now += 1000
		w.must(ObserveCluster{Conditions: []Condition{{Code: "node_down", Node: "n2"}}})
		w.must(ObserveCluster{})
	}
	all, more, err := w.f.Activities(0, 3*ActivityMax, w.now)
	if err != nil || more || len(all) != 2*ActivityMax+1 {
		t.Fatalf("%d entries, more %t, %v", len(all), more, err)
	}
	oldest := all[len(all)-1]
	if oldest.Kind != ActivityDeposit || len(oldest.Text) > activityTextMax || !utf8.ValidString(oldest.Text) || !strings.HasSuffix(oldest.Text, "ä...") {
		t.Errorf("the oldest entry is %+v", oldest)
	}
	var paged []Activity
	for before, more := int64(0), true; more; before = paged[len(paged)-1].Number {
		var page []Activity
		if page, more, err = w.f.Activities(before, 300, w.now); err != nil {
			t.Fatal(err)
		}
		paged = append(paged, page...)
	}
	equal(t, "pages", paged, all)
	w.sound(t)

	first := w.now
	w.now = oldest.Date + ActivityKept.Milliseconds()
	equal(t, "without the oldest", len(w.happened(0)), 2*ActivityMax)
	w.now = first + ActivityKept.Milliseconds() + time.Second.Milliseconds()
	w.must(Tick{})
	w.sweep(500)
	equal(t, "rows after 90 days", w.rows(tableActivities), 0)
	w.sound(t)
}
