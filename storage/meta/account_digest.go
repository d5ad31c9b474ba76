package meta

import (
	"bytes"
	"encoding/binary"

	"ringbin/storage"
	"ringbin/storage/table"
)

// Digest records what the last expiry digest told an account, and when a node may send the next one.
type Digest struct {
	Account  string `cbor:"1,keyasint"`
	Revision uint64 `cbor:"2,keyasint"` // counts the changes of this record
	// NotBefore is the running time until which a node has claimed the next digest, or has postponed it.
	NotBefore int64 `cbor:"3,keyasint,omitempty"`
	Sent      int64 `cbor:"4,keyasint,omitempty"` // settled date of the last digest; 0: none was sent

	Uploads  Warned `cbor:"5,keyasint,omitzero"`
	Renewals Warned `cbor:"6,keyasint,omitzero"`
	Keys     Warned `cbor:"7,keyasint,omitzero"`
}

// Warned identifies the expiries of one kind that a digest has reported.
type Warned struct {
	First   []uint64 `cbor:"1,keyasint,omitempty"` // sorted fingerprints of the earliest WarnedMax
	RestSum uint64   `cbor:"2,keyasint,omitempty"` // sum of the fingerprints of the others
	RestEnd int64    `cbor:"3,keyasint,omitempty"` // when the last of the others expires; 0: there are none
}

// WarnedMax is the largest length of [Warned].First.
const WarnedMax = 1000

// SetDigest replaces an account's [Digest]. It is refused with KindConflict unless the revision follows the stored
// one, so only one of several nodes can claim a digest. Applying it returns nothing.
type SetDigest struct {
	Digest Digest `cbor:"1,keyasint"`
}

const singleDigestPaused = "digest-paused" // exists from a restore until [ResumeEvents]

var digests = declareTable(records[Digest]{
	Table: table.Table[Digest]{
		Name: "digest", Letter: tableDigests,
		ID:   func(d Digest) string { return d.Account },
		Key:  func(account string) []byte { return key(tableDigests).str(account) },
		Rows: func(Digest) []table.Row { return nil },
	},
	extraCheck: func(c *check, d Digest) { c.checkOwnerExists(d.Account, "a digest") },
})

func (t *tx) setDigest(_ Header, c SetDigest) none {
	next := c.Digest
	longest := max(len(next.Uploads.First), len(next.Renewals.First), len(next.Keys.First))
	refuseInvalidIf(longest > WarnedMax, "digest", "at most 1000 fingerprints of each kind")

	owner, found := table.Get[Account](t, key(tableAccounts).str(next.Account))
	refuseMissingIf(!found || owner.IsDeleted())

	stored, _ := digests.Get(t, next.Account)
	refuseIf(next.Revision != stored.Revision+1, storage.KindConflict, "digest_changed")

	digests.put(t, next)
	return none{}
}

func (t *tx) removeDigest(account string) {
	if _, found := digests.Get(t, account); found {
		digests.remove(t, account)
	}
}

// pauseDigest needs no check of the level, because the setting cannot be on below Level7.
func (t *tx) pauseDigest() {
	if t.cache.settings.ExpiryDigest {
		table.Put(t, singletonKey(singleDigestPaused), true)
	}
}

func (t *tx) resumeDigest() {
	if table.Has(t, singletonKey(singleDigestPaused)) {
		t.Del(singletonKey(singleDigestPaused))
	}
}

// IsDigestPaused reports whether the expiry digest is turned on, but paused since a restore.
func (f *FSM) IsDigestPaused() (paused bool, err error) {
	if !f.Settings().ExpiryDigest {
		return false, nil
	}
	err = f.view("IsDigestPaused", func(r table.Reader) { paused = table.Has(r, singletonKey(singleDigestPaused)) })
	return paused, err
}

// Digest returns an account's record, which has revision 0 if none is stored.
func (f *FSM) Digest(account string) (d Digest, err error) {
	err = f.view("Digest", func(r table.Reader) { d, _ = digests.Get(r, account) })
	d.Account = account
	return d, err
}

// KeysExpiring returns an account's keys of all APIs that are valid at `now`, but not after `until`.
func (f *FSM) KeysExpiring(account string, now, until int64) (expiring []Key, err error) {
	prefix := listIndexPrefix(tableKeys, account)
	err = f.viewSnapshot("KeysExpiring", func(r table.Reader) {
		table.Scan(r, prefix, func(row, _ []byte) bool {
			_, rest, _ := bytes.Cut(row[len(prefix):], []byte{0}) // see liveKeyRow
			expires := int64(binary.BigEndian.Uint64(rest))
			if expires <= now || expires > until {
				return true
			}

			if k := keys.MustGet(r, lastKeyString(rest[indexTimeBytes:])); k.Revoked == 0 {
				expiring = append(expiring, k)
			}
			return true
		})
	})
	return expiring, err
}
