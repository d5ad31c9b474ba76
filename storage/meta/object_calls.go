package meta

import (
	"ringbin/storage/table"
)

// Call identifies an S3 request across its retries, for example by a hash of the id that SDKs send with every attempt.
// A conditional write that is retried with the same Call returns the first result and has no second effect. Without
// this, a retry after a lost response would fail its precondition, because the first attempt has changed the object.
// Results are stored for 10 minutes. The zero value means that the request has no id.
type Call [32]byte

// callRecord is the result to an S3 request, stored for the client's retries.
type callRecord struct {
	Written ObjectWritten `cbor:"1,keyasint"`
	Expires int64         `cbor:"2,keyasint"`
	Account string        `cbor:"3,keyasint,omitempty"` // whose Usage.Results counts the record; empty before Level4
	// Deleted is the result of a [DeleteObjects], from Level5 on.
	Deleted *ObjectsDeleted `cbor:"4,keyasint,omitempty"`
}

func s3ResultKey(c Call) []byte { return key(tableCalls).raw(c[:]) }

// storedS3Result returns the result that was stored for an earlier attempt of the same S3 request, unless it has
// expired.
func (t *tx) storedS3Result(c Call) (w ObjectWritten, found bool) {
	r, found := t.storedCall(c)
	return r.Written, found
}

// storedDeletions is like storedS3Result, for a [DeleteObjects].
func (t *tx) storedDeletions(c Call) (d ObjectsDeleted, found bool) {
	r, found := t.storedCall(c)
	if r.Deleted != nil {
		d = *r.Deleted
	}
	return d, found
}

func (t *tx) storedCall(c Call) (r callRecord, found bool) {
	if c == (Call{}) {
		return r, false
	}
	r, found = table.Get[callRecord](t, s3ResultKey(c))
	return r, found && r.Expires > t.now.Settled
}

// storeS3Result stores the result to an S3 request, so that a retry of the request gets the same result. It
// refuses the request if the account's quota allows no more results.
func (t *tx) storeS3Result(account string, c Call, w ObjectWritten) {
	t.storeCall(account, c, callRecord{Written: w})
}

func (t *tx) storeCall(account string, c Call, r callRecord) {
	if c == (Call{}) {
		return
	}
	old := t.takeStoredS3Result(c)
	r.Expires = t.now.Settled + callKept
	if t.level() >= Level4 {
		t.requireStoredResultQuota(t.mustGetOwner(account))
		t.adjustStoredResultCount(account, 1)
		r.Account = account
	}
	t.cancelRemoval(old.Expires, dueCall, c[:])
	t.scheduleRemoval(r.Expires, dueCall, c[:])
	table.Put(t, s3ResultKey(c), r)
}

// takeStoredS3Result removes the stored result of a request, if there is one, and returns it. The caller cancels its
// scheduled removal.
func (t *tx) takeStoredS3Result(c Call) callRecord {
	r, found := table.Get[callRecord](t, s3ResultKey(c))
	if found {
		t.Del(s3ResultKey(c))
	}
	if r.Account != "" {
		t.adjustStoredResultCount(r.Account, -1)
	}
	return r
}

// HasStoredS3Result reports whether an earlier attempt of the S3 request c has a stored result that has not expired.
func (f *FSM) HasStoredS3Result(c Call) (found bool, err error) {
	if c == (Call{}) {
		return false, nil
	}
	err = f.view("AnsweredCall", func(r table.Reader) {
		rec, ok := table.Get[callRecord](r, s3ResultKey(c))
		found = ok && rec.Expires > f.Times().Settled
	})
	return found, err
}
