package meta

import (
	"ringbin/storage"
	"ringbin/storage/table"
)

// recordCache caches decoded records that are read often, which saves reading and decoding them. A
// batch removes each record that it changes, after its commit and before its index becomes visible.
// So a reader that waited for an index (invariant I4), or for the answer to a command (invariant
// I14), never gets older data.
type recordCache struct {
	accounts table.Recent[string, Account]
	keys     table.Recent[string, Key]
	keyIDs   table.Recent[[32]byte, string] // key ids by the SHA-256 of the secret
	shown    table.Recent[storage.CID, shown]
}

// shown is the cached metadata of content that has an unexpired upload. It is valid in the time
// interval [from, until). `until` is when the oldest such upload expires, which would change
// Blob.Uploaded.
type shown struct {
	Blob
	from, until int64
}

// changedRecords are the cached records that a batch changes.
type changedRecords struct {
	accounts, keys []string
	keyIDs         [][32]byte
	shown          []storage.CID
}

// add adds the record to which a changed row belongs.
func (w *changedRecords) add(key []byte) {
	switch key[0] {
	case tableAccounts:
		w.accounts = append(w.accounts, string(key[1:len(key)-1]))
	case tableKeys:
		w.keys = append(w.keys, string(key[1:len(key)-1]))
	case tableKeyHashes:
		w.keyIDs = append(w.keyIDs, [32]byte(key[1:]))
	case tableBlobs, tableRefs, tableRefsUploaded, tableRefsExpiring:
		cid, _ := cutCID(key[1:])
		if last := len(w.shown) - 1; last < 0 || w.shown[last] != cid { // the rows of one reference follow each other
			w.shown = append(w.shown, cid)
		}
	}
}

func (c *recordCache) drop(w changedRecords) {
	c.accounts.Drop(w.accounts)
	c.keys.Drop(w.keys)
	c.keyIDs.Drop(w.keyIDs)
	c.shown.Drop(w.shown)
}

// clear empties the cache, because the database was replaced.
func (c *recordCache) clear() {
	c.accounts.Clear()
	c.keys.Clear()
	c.keyIDs.Clear()
	c.shown.Clear()
}
