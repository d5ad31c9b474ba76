package table

import "context"

// Compact rewrites the files that hold the keys from start to end, so that they drop the former values of those keys
// unless an open snapshot needs them.
func (d *DB) Compact(ctx context.Context, start, end []byte) error {
	defer d.HoldOpen()()
	return d.db.Compact(ctx, start, end, false)
}
