package meta

import (
	"bytes"
	"cmp"
	"encoding/binary"

	"ringbin/storage/table"
)

// Revoked and expired keys are kept, and before Level4 an account could accumulate any number of them. The commands that
// count or replace an account's keys must not read all those. They use rows of the local index instead:
//
//	key    tableKeys, account, API, expiry, id
//	value  empty

// liveKeyRow returns the key of k's row in the local index, or nil if k is revoked. A revoked master key keeps its row,
// because the next master key replaces it.
func liveKeyRow(k Key) []byte {
	if k.Revoked != 0 && !k.isMaster() {
		return nil
	}
	return listIndexPrefix(tableKeys, k.Account).str(k.API).time(cmp.Or(k.Expires, never)).str(k.ID)
}

// liveKeys returns the keys of an account for one API that have a row in the local index and expire after `now`.
func liveKeys(r table.Reader, account, api string, now int64) (live []Key) {
	prefix := listIndexPrefix(tableKeys, account).str(api)
	table.ScanRange(r, prefix.time(now+1), table.PrefixEnd(prefix), func(row, _ []byte) bool {
		live = append(live, keys.MustGet(r, string(row[len(prefix)+8:len(row)-1])))
		return true
	})
	return live
}

// countLiveKeys returns the number of [liveKeys] in all APIs.
func countLiveKeys(r table.Reader, account string, now int64) (n int) {
	prefix := listIndexPrefix(tableKeys, account)
	table.Scan(r, prefix, func(row, _ []byte) bool {
		if _, expiry, _ := bytes.Cut(row[len(prefix):], []byte{0}); int64(binary.BigEndian.Uint64(expiry)) > now {
			n++
		}
		return true
	})
	return n
}
