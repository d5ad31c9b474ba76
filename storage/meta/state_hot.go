package meta

import (
	"bytes"

	"ringbin/storage"
	"ringbin/storage/table"
)

// recordCache caches decoded records that are read often. Applying a batch of Raft log entries
// evicts or replaces every record that the batch changes. That happens after the database commit, but
// before readers learn the new log index. So a reader never gets stale data after it has waited
// for a log index (invariant I4) or for a command's result (invariant I14).
type recordCache struct {
	accounts table.Recent[string, Account]
	keys     table.Recent[string, Key]
	keyIDs   table.Recent[[32]byte, string] // key ids by the SHA-256 of the secret
	live     table.Recent[storage.CID, liveContent]
	buckets  table.Recent[string, Bucket] // only those with up to cachedRulesMax rules
	epoch    table.Recent[struct{}, Epoch]
	noText   table.Recent[string, struct{}] // ids of bucket configurations that do not exist
}

// liveContent is a cache entry: the metadata of content that has at least one unexpired upload. The entry is valid for
// times in [from, until). It ends when the oldest of those uploads expires, because Blob.Uploaded and
// Blob.ContentType change then.
type liveContent struct {
	Blob
	from, until int64
}

// These limits keep large records out of the cache, which limits only the number of its entries.
const (
	cachedRulesMax       = 4
	cachedPolicyBytesMax = 2 << 10
)

func (b Bucket) fitsInCache() bool {
	return len(b.Rules)+len(b.Grants)+len(b.Events) <= cachedRulesMax && b.Policy.Size() <= cachedPolicyBytesMax
}

func (k Key) fitsInCache() bool {
	fits := func(p *KeyPolicy) bool {
		return p == nil || max(len(p.Text), p.Statements.Size()) <= cachedPolicyBytesMax
	}
	return fits(k.Policy) && (k.Imported == nil || fits(k.Imported.Inherited))
}

// changedRecords lists the cache entries to evict, because a batch of Raft log entries has changed their records.
type changedRecords struct {
	accounts, keys, buckets, texts []string
	keyIDs                         [][32]byte
	epoch                          []struct{}
	live                           []storage.CID

	// Every write changes its account and bucket, and the next request reads them. So these are replaced instead.
	newAccounts []Account
	newBuckets  []Bucket
}

// add takes the database key of a row that t has changed, and lists the cache entry that depends on that row.
func (w *changedRecords) add(t *tx, key []byte) {
	switch key[0] {
	case tableAccounts:
		if a, ok := table.Get[Account](t, key); ok {
			w.newAccounts = append(w.newAccounts, a)
		} else {
			w.accounts = append(w.accounts, string(key[1:len(key)-1]))
		}
	case tableKeys:
		w.keys = append(w.keys, string(key[1:len(key)-1]))
	case tableBuckets:
		if b, ok := table.Get[Bucket](t, key); ok && b.fitsInCache() {
			w.newBuckets = append(w.newBuckets, b)
		} else {
			w.buckets = append(w.buckets, string(key[1:len(key)-1]))
		}
	case tableBucketTexts:
		w.texts = append(w.texts, string(key[1:len(key)-1]))
	case tableSingles:
		if bytes.Equal(key, singletonKey(singleEpoch)) {
			w.epoch = []struct{}{{}}
		}
	case tableKeyHashes:
		w.keyIDs = append(w.keyIDs, [32]byte(key[1:]))
	case tableBlobs, tableRefs, tableRefsUploaded, tableRefsExpiring:
		cid, _ := cutCID(key[1:])
		if last := len(w.live) - 1; last < 0 || w.live[last] != cid { // the rows of one reference follow each other
			w.live = append(w.live, cid)
		}
	}
}

func (c *recordCache) update(w changedRecords) {
	for _, a := range w.newAccounts {
		c.accounts.Replace(a.ID, a)
	}
	for _, b := range w.newBuckets {
		c.buckets.Replace(b.Name, b)
	}
	c.accounts.Invalidate(w.accounts)
	c.keys.Invalidate(w.keys)
	c.keyIDs.Invalidate(w.keyIDs)
	c.live.Invalidate(w.live)
	c.epoch.Invalidate(w.epoch)
	c.buckets.Invalidate(w.buckets)
	c.noText.Invalidate(w.texts)
}

// clear empties the cache, because the database was replaced.
func (c *recordCache) clear() {
	c.accounts.Clear()
	c.keys.Clear()
	c.keyIDs.Clear()
	c.live.Clear()
	c.epoch.Clear()
	c.buckets.Clear()
	c.noText.Clear()
}
