package meta

import (
	"context"

	"ringbin/storage/table"
)

// AccountContents counts what an account has, which is what its deletion removes.
type AccountContents struct {
	Buckets, Objects int64
	OldVersions      int64 // including delete markers
	Locked           Locks

	Uploads              int64 // through HashBin
	Pastes, Links, Notes int64

	Bins, Collections, SchemaDocs int64
	Keys                          int64 // neither revoked nor expired
}

// AccountContents counts what an account has. It reads every version in the account's buckets with object lock.
func (f *FSM) AccountContents(ctx context.Context, account string) (n AccountContents, err error) {
	err = f.viewSnapshot("AccountContents", func(r table.Reader) {
		now := readTimes(r)
		scan := func(prefix []byte, each func(k, v []byte)) {
			table.Scan(r, prefix, func(k, v []byte) bool {
				each(k, v)
				return ctx.Err() == nil
			})
		}
		a, _ := table.Get[Account](r, key(tableAccounts).str(account))
		has, _ := table.Get[binAccount](r, binAccountKey(account))
		n = AccountContents{Pastes: a.Pastes, Links: a.Links, Notes: a.Notes, Bins: has.Bins, Collections: has.Collections, SchemaDocs: has.SchemaDocs}
		scan(key(tableRefsOf).str(account), func(_, _ []byte) { n.Uploads++ })
		scan(key(tableKeysOf).str(account), func(k, _ []byte) {
			if keys.MustGet(r, lastKeyString(k)).revokedOrExpiresAt() > now.Date {
				n.Keys++
			}
		})
		prefix := accountBucketsPrefix(account)
		scan(prefix, func(k, _ []byte) {
			b := buckets.MustGet(r, string(k[len(prefix):len(k)-1]))
			n.Buckets, n.Objects, n.OldVersions = n.Buckets+1, n.Objects+b.Objects, n.OldVersions+b.Versions
			if !b.Lock.On {
				return
			}
			for _, rows := range []keyBuilder{bucketObjectsPrefix(b.Number), noncurrentVersionsPrefix(b.Number)} {
				scan(rows, func(k, v []byte) { n.Locked.countIfInForce(table.Decode[Object](k, v).Properties.Lock, now.Settled) })
			}
		})
	})
	if err == nil {
		err = ctx.Err()
	}
	return n, err
}
