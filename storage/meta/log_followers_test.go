package meta

import (
	"fmt"
	"reflect"
	"testing"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

func goldenFollowerCommands() []Command {
	return []Command{
		ReportFollower{"nas:/saved", "1-a", 7, testStart, "a gap", true},
		RemoveFollower{"nas:/saved"},
		BeginHandover{"b"},
		CancelHandover{true},
		CompleteHandover{"1-a", 7, "next", "x", true},
	}
}

func TestGoldenFollowers(t *testing.T) {
	t.Parallel()
	b, err := table.Marshal([]Follower{{ReportFollower{Name: "a"}, 1, 2, 3}})
	if err != nil {
		t.Fatal(err)
	}
	golden(t, "followers", b)
	goldenRecord(t, "handover", SiteHandover{"b", "1-a", 7, testStart, "next", "x", true})
}

func TestFollowers(t *testing.T) {
	t.Parallel()
	w, _ := newTeam(t)
	for i := range FollowersMax {
		w.must(ReportFollower{Name: fmt.Sprint("f", i), Log: fmt.Sprint(i), Index: 1, Reaches: 5, Problem: "a gap"})
	}
	w.refused(Header{}, ReportFollower{Name: "more", Log: "more"}, storage.KindConflict, "conflict")
	w.must(ReportFollower{Name: "another host", Log: "0", Index: 2})
	w.must(RemoveFollower{"f1"})
	w.refused(Header{}, RemoveFollower{"f0"}, storage.KindNotFound, "not_found")
	if all, err := w.f.Followers(); err != nil || len(all) != FollowersMax-1 || all[0].Last != (ReportFollower{"another host", "0", 2, 5, "a gap", false}) {
		t.Errorf("%+v: %v", all, err)
	}
}

// TestFeedNamesAllNewContent fills in each place where a command can have receipts.
func TestFeedNamesAllNewContent(t *testing.T) {
	t.Parallel()
	receipts, places := []storage.Receipt{{CID: sized(100, 'x')}}, 0
	var visit func(command, v reflect.Value)
	visit = func(command, v reflect.Value) {
		switch {
		case !v.CanSet():
		case v.Type() == reflect.TypeFor[[]storage.Receipt]():
			v.Set(reflect.ValueOf(receipts))
			if cid, _ := newContentOf(command.Interface()); cid != receipts[0].CID {
				t.Errorf("a backup would omit the content of %v", command.Type())
			}
			v.SetZero()
			places++
		case v.Kind() == reflect.Pointer:
			v.Set(reflect.New(v.Type().Elem()))
			visit(command, v.Elem())
		case v.Kind() == reflect.Slice:
			v.Set(reflect.MakeSlice(v.Type(), 1, 1))
			visit(command, v.Index(0))
		case v.Kind() == reflect.Struct:
			for _, field := range v.Fields() {
				visit(command, field)
			}
		}
	}
	for typ := range byCommand {
		if command := reflect.New(typ).Elem(); typ != reflect.TypeFor[SetForm]() && typ != reflect.TypeFor[AppendPiece]() {
			visit(command, command)
		}
	}
	if places < 11 {
		t.Errorf("only %d places", places)
	}
}

func TestHandover(t *testing.T) {
	t.Parallel()
	w, _ := newTeam(t)
	conflicts := func(c Command) { t.Helper(); w.refused(Header{}, c, storage.KindConflict, "conflict") }
	for _, name := range []string{"b", "c", "backup"} {
		w.must(ReportFollower{Name: name, Log: name, Standby: name != "backup"})
	}
	w.refused(Header{}, BeginHandover{"backup"}, storage.KindNotFound, "not_found")
	conflicts(CompleteHandover{Successor: "next"})
	w.must(BeginHandover{"b"})
	at := w.f.Handover().Index
	w.refused(Header{}, Deposit{EntryID: "e1", Account: "ann", AmountCents: 500, Reference: "r1"}, storage.KindUnavailable, errcode.HandedOver)
	w.refused(Header{}, Sweep{Limit: 1}, storage.KindUnavailable, errcode.HandedOver)
	conflicts(BeginHandover{"c"})
	conflicts(CompleteHandover{"c", at, "next", "x", false})
	conflicts(CompleteHandover{"b", at - 1, "next", "x", false})
	for range 2 {
		w.must(BeginHandover{"b"})
		w.must(CompleteHandover{"b", at, "next", "x", false})
		conflicts(CancelHandover{})
		conflicts(CompleteHandover{"b", at, "next", "a clone", false})
	}
	w.must(CancelHandover{Force: true})
	w.must(Deposit{EntryID: "e1", Account: "ann", AmountCents: 500, Reference: "r1"})
}
