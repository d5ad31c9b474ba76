package meta

import (
	"fmt"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/storage/pebbledb"
	"ringbin/storage/table"
)

// TestListsWithinASecond checks that pastes and short links of one second are listed
// newest first once the cluster has the feature level, and by id below it.
func TestListsWithinASecond(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	for _, id := range []string{"b", "c", "a"} {
		w.must(w.paste(id, "ann", sized(5, 1)))
	}
	equal(t, "below the level", w.pasteIDs("ann"), []string{"a", "b", "c"})
	w.must(w.raise(Level2))
	for _, id := range []string{"e", "f", "d"} {
		w.must(w.paste(id, "ann", sized(5, 1)))
		w.must(w.link("l"+id, "ann"))
	}
	equal(t, "pastes", w.pasteIDs("ann"), []string{"d", "f", "e", "a", "b", "c"})
	var links []string
	for _, l := range listed(t, w.f.ListLinks, "ann", w.now) {
		links = append(links, string(l.ID))
	}
	equal(t, "short links", links, []string{"ld", "lf", "le"})
	w.sound(t)
}

// TestListsAreBuilt checks that a node builds the index for lists when it opens a state
// that has none, and one that an older program has changed.
func TestListsAreBuilt(t *testing.T) {
	t.Parallel()
	for name, spoil := range map[string]func(db pebbledb.DB) error{
		"of an older program": func(db pebbledb.DB) error {
			return db.DeleteRange(table.DerivedPrefix, table.PrefixEnd(table.DerivedPrefix), pebble.Sync)
		},
		"changed by an older program": func(db pebbledb.DB) error {
			// Such a program applies entries, but changes neither the index nor its row.
			b := db.NewBatch()
			err := b.Set(table.DerivedPrefix, append([]byte{lists.Format}, make([]byte, 16)...), nil)
			if err == nil {
				err = b.Delete(listIndexPrefix(tablePastes, "ann").timeDesc(testStart).u64(^uint64(0)).str("p1"), nil)
			}
			if err == nil {
				err = b.Set(listIndexPrefix(tablePastes, "ann").timeDesc(testStart).u64(^uint64(0)).str("gone"), encodeListValue(0, 1, 2, nil, ""), nil)
			}
			if err == nil {
				err = b.Commit(pebble.Sync)
			}
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			fs := vfs.NewMem()
			f, err := Open(testDir, testOptions(fs))
			if err != nil {
				t.Fatal(err)
			}
			w := &world{t: t, f: f, now: testStart}
			w.found()
			w.must(w.paste("p1", "ann", sized(5, 1)))
			w.must(w.paste("p2", "ann", sized(5, 1)))
			w.must(w.link("l1", "ann"))
			hash := stateHash(t, f)
			pastes, links := fmt.Sprint(listed(t, f.ListPastes, "ann", w.now)), fmt.Sprint(listed(t, f.ListLinks, "ann", w.now))
			if err := spoil(f.db.Pebble()); err != nil {
				t.Fatal(err)
			}
			if err := f.Close(); err != nil {
				t.Fatal(err)
			}
			w.f = openTest(t, testOptions(fs))
			equal(t, "pastes", fmt.Sprint(listed(t, w.f.ListPastes, "ann", w.now)), pastes)
			equal(t, "short links", fmt.Sprint(listed(t, w.f.ListLinks, "ann", w.now)), links)
			equal(t, "state hash", stateHash(t, w.f), hash)
			w.sound(t)
		})
	}
}

// TestSnapshotsHaveNoLists checks that the index for lists is in no snapshot, and that a
// restore builds it.
func TestSnapshotsHaveNoLists(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	w.must(w.paste("p1", "ann", sized(5, 1)))
	before := snapshotOf(t, w.f)
	if err := w.f.db.Pebble().DeleteRange(table.DerivedPrefix, table.PrefixEnd(table.DerivedPrefix), pebble.Sync); err != nil {
		t.Fatal(err)
	}
	equal(t, "the snapshot without an index", snapshotOf(t, w.f), before)
	other := openTest(t, testOptions(vfs.NewMem()))
	if err := restore(other, before); err != nil {
		t.Fatal(err)
	}
	w.f = other
	equal(t, "pastes", w.pasteIDs("ann"), []string{"p1"})
	w.sound(t)
}

// TestCheckFindsFalseLists checks that Check reports wrong and surplus entries of the
// index for lists.
func TestCheckFindsFalseLists(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	w.must(w.paste("p1", "ann", sized(5, 1)))
	k := listIndexPrefix(tablePastes, "ann").timeDesc(testStart).u64(^uint64(0))
	for _, c := range []struct{ id, want string }{
		{"p1", "metadata: entry of p1 in the index for lists names another one"},
		{"p2", "metadata: the index for lists has 2 entries, want 1"},
	} {
		if err := w.f.db.Pebble().Set(append(slices.Clip(k), c.id+"\x00"...), encodeListValue(1, 2, 3, nil, ""), pebble.Sync); err != nil {
			t.Fatal(err)
		}
		problems := problemsOf(t, w.f)
		if len(problems) == 0 || problems[len(problems)-1] != c.want {
			t.Errorf("%s: %q", c.id, problems)
		}
	}
}
