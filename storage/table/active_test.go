package table

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/storage/durable"
	"ringbin/storage/pebbledb"
)

// TestDamagedNameErasesNoDatabase flips a bit that turns the active database's name into another valid one.
func TestDamagedNameErasesNoDatabase(t *testing.T) {
	t.Parallel()
	fs := vfs.NewMem()
	d, err := Open("db", testOptions(fs))
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(d.Close(), durable.WriteFile(fs, "db/"+activeFile, []byte("db-3\n"))); err != nil {
		t.Fatal(err)
	}

	_, openErr := Open("db", testOptions(fs))
	if _, err := fs.Stat("db/db-1"); err != nil || !errors.Is(openErr, ErrDamaged) {
		t.Errorf("the database: %v; opening it: %v", err, openErr)
	}
}

// TestDeletedMarkersEraseNoDatabase puts back the files that the error names. It names none if the manifest is in doubt.
func TestDeletedMarkersEraseNoDatabase(t *testing.T) {
	t.Parallel()
	const dir = "db/db-1/"
	key := localKey("kept")
	for deleted, wantNamed := range map[string]int{"marker.": 2, "marker.manifest": 1, "marker.format": 1, "marker.|SYNCED": 0} {
		fs := vfs.NewMem()
		d, err := Open("db", testOptions(fs))
		if err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(d.db.Set(key, nil, pebble.Sync), d.Flush(), d.Close()); err != nil {
			t.Fatal(err)
		}

		list := func() []string {
			names, _ := fs.List(dir)
			return slices.Sorted(slices.Values(names))
		}
		for _, name := range list() {
			if regexp.MustCompile(deleted).MatchString(name) {
				_ = fs.Remove(dir + name) // otherwise the database opens
			}
		}
		before := list()
		_, err = Open("db", testOptions(fs))
		named := regexp.MustCompile(`marker\.[\w-]+\.\d\S+`).FindAllString(fmt.Sprint(err), -1)
		if !pebbledb.IsCorrupt(err) || len(named) != wantNamed || !slices.Equal(list(), before) {
			t.Fatalf("without %s: %v; %q has become %q", deleted, err, before, list())
		}
		if wantNamed == 0 {
			continue
		}

		for _, name := range named {
			if strings.Contains(name, "format") && !strings.HasSuffix(name, format.String()) {
				t.Errorf("%s is not of format %s", name, format)
			}
			if err := durable.WriteFile(fs, dir+name, nil); err != nil {
				t.Fatal(err)
			}
		}
		if d, err = Open("db", testOptions(fs)); err != nil {
			t.Fatal(err)
		}
		isKept := false
		err = errors.Join(d.View(func(r Reader) { _, isKept = Value(r, key) }), d.Close())
		if err != nil || !isKept {
			t.Errorf("without %s, the row is lost: %v", deleted, err)
		}
	}
}
