package pebbledb

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// filter stands for the filters of all ringbin's databases. A reader ignores one whose kind it was not given.
const filter = bloom.FilterPolicy(10)

// Check opens a database that is not in use, and verifies every block of its tables. Reading the rows would miss filters,
// properties and replaced rows, at which a lookup or a compaction fails later. It skips the tables whose first key
// `skip` selects; that may be nil. It changes nothing.
func Check(ctx context.Context, fs vfs.FS, path string, skip func(firstKey []byte) bool) error {
	levels, err := ListTables(fs, path)
	if err != nil {
		return err
	}

	o := &pebble.Options{FS: fs, Filters: map[string]pebble.FilterPolicy{filter.Name(): filter}}
	o.EnsureDefaults()
	var faults []error
	for _, level := range levels {
		for i := range level {
			if ctx.Err() != nil || skip != nil && skip(level[i].Smallest.UserKey) {
				continue
			}
			table := fs.PathJoin(path, TableFile(&level[i]))
			if err := checkTable(ctx, o, table); err != nil {
				faults = append(faults, fmt.Errorf("%s: %w", table, err))
			}
		}
	}
	return errors.Join(append(faults, ctx.Err())...)
}

// ListTables returns the tables of a database that is not in use, by level. It changes nothing.
func ListTables(fs vfs.FS, path string) ([][]pebble.SSTableInfo, error) {
	o := &pebble.Options{
		FS: fs, ReadOnly: true, Logger: Log{Logger: slog.New(slog.DiscardHandler)},
		EventListener: &pebble.EventListener{DataCorruption: func(pebble.DataCorruptionInfo) {}}, // the default exits
	}
	db, err := Open(fs, path, o)
	if err != nil {
		return nil, err
	}
	levels, err := db.SSTables()
	return levels, errors.Join(err, db.Close())
}

// TableFile returns the name of the file that has a table.
func TableFile(t *pebble.SSTableInfo) string { return t.BackingSSTNum.String() + ".sst" }

func checkTable(ctx context.Context, o *pebble.Options, path string) error {
	f, err := o.FS.Open(path)
	if err != nil {
		return err
	}
	readable, err := sstable.NewSimpleReadable(f)
	if err != nil {
		return errors.Join(err, f.Close())
	}
	r, err := sstable.NewReader(ctx, readable, o.MakeReaderOptions())
	if err != nil {
		return errors.Join(err, readable.Close())
	}
	return errors.Join(r.ValidateBlockChecksums(), r.Close())
}
