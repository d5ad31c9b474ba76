package meta

import (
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
