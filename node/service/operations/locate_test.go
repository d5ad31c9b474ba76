package operations

import (
	"fmt"
	"testing"

	"ringbin/storage"
	"ringbin/storage/meta"
)

func TestPagesOfParts(t *testing.T) {
	t.Parallel()
	o := meta.ObjectState{Object: meta.Object{Upload: "first"}}
	for i := range 2 * locatePage {
		o.Parts = append(o.Parts, storage.SumCID([]byte{byte(i)}))
		o.PartNumbers = append(o.PartNumbers, uint16(2*i+1))
	}

	first, next, err := pageOfContents(o, "")
	if err != nil || len(first) != locatePage || next == nil {
		t.Fatalf("the first page has %d parts: %v", len(first), err)
	}
	second, end, err := pageOfContents(o, *next)
	if err != nil || len(second) != locatePage || end != nil {
		t.Fatalf("the second page has %d parts: %v", len(second), err)
	}
	for i, c := range append(first, second...) {
		if c.CID != o.Parts[i] || c.Part != 2*i+1 {
			t.Errorf("entry %d is %+v", i, c)
		}
	}

	o.Object.Upload = "second"
	for _, cursor := range []string{*next, "1", "second.-1", "second.128", "second.x"} {
		if _, _, err := pageOfContents(o, cursor); storage.KindOf(err) != storage.KindInvalid {
			t.Errorf("cursor %q: %v", cursor, err)
		}
	}
}

func TestRolesAndStatesOfCopies(t *testing.T) {
	t.Parallel()
	cid := storage.SumCID(make([]byte, 100))
	ring := func(owners ...uint16) *storage.Ring {
		r := &storage.Ring{Nodes: []storage.RingNode{{ID: "a"}, {ID: "b"}, {ID: "c"}, {ID: "d"}, {ID: "e"}}, Owners: make([][]uint16, storage.Partitions)}
		r.Owners[cid.Partition()] = owners
		return r
	}
	member := func(name string, status storage.CopyStatus) memberCopies {
		return memberCopies{id: storage.NodeID(name), name: name, copies: map[storage.CID]storage.CopyStatus{cid: status}}
	}
	s := copySurvey{cur: ring(0, 1, 2), next: ring(0, 1, 3, 4), members: []memberCopies{
		member("a", storage.CopyCorrupt),
		member("b", storage.CopyMissing),
		member("d", storage.CopyMissing),
		{id: "e", name: "e"},
		member("f", storage.CopyGood),
		member("g", storage.CopyMissing),
	}}

	for state, want := range map[ContentState]string{
		ContentLive:   "[a owner corrupt b owner missing c old_owner removed d new_owner pending e new_owner unreachable f leftover present]",
		ContentErased: "[a owner corrupt b owner absent c old_owner removed d new_owner absent e new_owner unreachable f leftover present]",
	} {
		var got []string
		for _, c := range s.copiesOf(storage.Form{Content: cid}, state) {
			got = append(got, c.Node, string(c.Role), string(c.State))
		}
		if fmt.Sprint(got) != want {
			t.Errorf("%s content:\n got %s\nwant %s", state, got, want)
		}
	}
}
