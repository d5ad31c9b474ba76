package blob

import (
	"context"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/storage/pebbledb"
)

// CheckTables is [pebbledb.Check] for the current database of a closed store. It skips the tables of large blobs, which
// are verified when those are hashed.
func CheckTables(ctx context.Context, fs vfs.FS, dir string) error {
	names, err := fs.List(dir)
	numbers := dbNumbers(names)
	if err != nil || len(numbers) == 0 {
		return err
	}

	path := fs.PathJoin(dir, dbName(numbers[len(numbers)-1]))
	return pebbledb.Check(ctx, fs, path, func(firstKey []byte) bool { return firstKey[0] == classLarge })
}
