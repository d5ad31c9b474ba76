package meta

import (
	"context"

	"ringbin/storage/table"
)

// ForEachSealedKey calls the callback for every key, in any account, whose secret is stored encrypted. It
// stops when the callback returns false. The caller uses it to encrypt the secrets again after the
// encryption key has changed.
func (f *FSM) ForEachSealedKey(each func(Key) bool) error {
	return f.view("SealedKeys", func(r table.Reader) {
		table.Scan(r, []byte{tableKeys}, func(row, v []byte) bool {
			k := table.Decode[Key](row, v)
			return len(k.Sealed) == 0 || each(k)
		})
	})
}

// CompactSealed removes the former values of the rows that hold encrypted secrets from this node's database files. It
// changes no state.
func (f *FSM) CompactSealed(ctx context.Context) error {
	for _, letter := range []byte{tableSingles, tableKeys, tableNotes, tableWebhooks} {
		if err := f.db.Compact(ctx, []byte{letter}, []byte{letter + 1}); err != nil {
			return wrapInternalError("CompactSealed", err)
		}
	}
	return nil
}
