package table

import (
	"errors"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/storage/durable"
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
