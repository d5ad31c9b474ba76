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
	Account string        `cbor:"3,keyasint,omitempty"` // whose Usage.Answers counts the record; empty before Level4
}

func callKey(c Call) []byte { return key(tableCalls).raw(c[:]) }

// callResult returns the result that was stored for an earlier attempt of the same S3 request, unless it has expired.
func (t *tx) callResult(c Call) (w ObjectWritten, found bool) {
	if c == (Call{}) {
		return w, false
	}
	r, ok := table.Get[callRecord](t, callKey(c))
	return r.Written, ok && r.Expires > t.now.Settled
}

// storeCallResult stores the result to an S3 request, so that a retry of the request gets the same result. It
// refuses the request if the account's quota allows no more results.
func (t *tx) storeCallResult(account string, c Call, w ObjectWritten) {
	if c == (Call{}) {
		return
	}
	old := t.takeCallResult(c)
	r := callRecord{Written: w, Expires: t.now.Settled + callKept}
	if t.level() >= Level4 {
		t.requireStoredResultQuota(t.mustGetOwner(account))
		t.countStoredResult(account, 1)
		r.Account = account
	}
	t.cancelRemoval(old.Expires, dueCall, c[:])
	t.scheduleRemoval(r.Expires, dueCall, c[:])
	table.Put(t, callKey(c), r)
}

// takeCallResult removes the stored result of a request, if there is one, and returns it. The caller cancels its
// scheduled removal.
func (t *tx) takeCallResult(c Call) callRecord {
	r, found := table.Get[callRecord](t, callKey(c))
	if found {
		t.Del(callKey(c))
	}
	if r.Account != "" {
		t.countStoredResult(r.Account, -1)
	}
	return r
}

// HasCallResult reports whether an earlier attempt of the S3 request c has a stored result that has not expired.
func (f *FSM) HasCallResult(c Call) (found bool, err error) {
	if c == (Call{}) {
		return false, nil
	}
	err = f.view("AnsweredCall", func(r table.Reader) {
		rec, ok := table.Get[callRecord](r, callKey(c))
		found = ok && rec.Expires > f.Times().Settled
	})
	return found, err
}
