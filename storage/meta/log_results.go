package meta

import (
	"encoding/binary"

	"ringbin/storage/table"
)

// The state contains the results to recent commands, so that a repeated command has no
// second effect and gets the same result. A result is stored under its request id for
// as long as the command may be repeated. If the client sent an Idempotency-Key, the
// answer is also stored under that key for as long as the APIs promise. One row
// contains the results of all commands of one Raft log entry. The row of a request id
// contains only the index of that entry, and the result's position in it.

// How long the results of commands are stored for retries, in milliseconds on the cluster's monotonic clock.
const (
	requestKept = 15 * 60 * 1000          // under a request id; ample, since a command expires after 60 s
	idemKept    = 7 * 24 * 60 * 60 * 1000 // under an Idempotency-Key; 7 days, as the APIs promise
	forgetMin   = 8                       // each log entry drops at least this many expired answers, if there are so many
)

func requestKey(id RequestID) []byte { return key(tableRequests).raw(id[:]) }

func resultsKey(index uint64) []byte { return key(tableResults).u64(index) }

func idempotencyRowKey(scope string, k [32]byte) []byte { return key(tableIdem).str(scope).raw(k[:]) }

func parseResult(b []byte) (s storedResult) {
	if err := table.Unmarshal(b, &s); err != nil {
		table.AbortDamaged("answer: %w", err)
	}
	return s
}

// findStoredResult returns the result of a request that was carried out before.
func (t *tx) findStoredResult(id RequestID) (storedResult, bool) {
	if b, ok := table.Value(t, requestKey(id)); ok {
		if p := table.ParseResultPosition(b); p.Index == t.index {
			return parseResult(t.results[p.N].Data), true
		}
		s, ok := readStoredResult(t, id)
		abortDamagedIf(!ok, "request without its answer")
		return s, true
	}
	return storedResult{}, false
}

// readStoredResult returns the stored result of a request that an earlier log entry has carried out.
func readStoredResult(r table.Reader, id RequestID) (storedResult, bool) {
	b, ok := table.Value(r, requestKey(id))
	if !ok {
		return storedResult{}, false
	}
	p := table.ParseResultPosition(b)
	row, ok := table.Value(r, resultsKey(p.Index))
	if !ok { // a concurrent Apply dropped the row between the two reads
		return storedResult{}, false
	}
	return parseResult(table.ResultAt(row, p, id)), true
}

// storeCommandResult stores a command's answer under its request id. A success is also stored under the client's
// Idempotency-Key, if there is one. A replayed answer is not stored under that key again, so retries
// do not extend its lifetime.
func (t *tx) storeCommandResult(d decoded, r Result) {
	s := toStoredResult(d.spec.typ, r)
	b, err := table.Marshal(s)
	table.AbortOnError(err)
	t.Set(requestKey(d.header.ID), table.ResultPosition{Index: t.index, N: uint32(len(t.results))}.Bytes())
	t.results = append(t.results, table.Result{ID: d.header.ID, Data: b})
	idem := d.header.Idem
	if idem == nil || r.Err != nil || r.Replayed {
		return // a refusal is not stored under the client's Idempotency-Key
	}
	t.dropExpiredIdempotencyKey(idem.Scope, idem.Key)
	if idem.isSealed() {
		outline, _ := outlineOf(r.Value)
		s.Value, s.Outline, s.Sealed = nil, &outline, idem.Sealed
	}
	s.Forget, s.Fingerprint = t.now.Running+idemKept, idem.Fingerprint[:]
	table.Put(t, idempotencyRowKey(idem.Scope, idem.Key), s)
	t.queues.idem.RecordAdded(s.Forget)
	var counted []byte
	if t.level() >= Level3 && t.adjustStoredResultCount(idem.Scope, 1) {
		counted = []byte{1}
	}
	t.Add(key(tableIdemAge).time(s.Forget).str(idem.Scope).raw(idem.Key[:]), counted)
}

// scopeFromIdempotencyExpiryKey extracts the scope of an Idempotency-Key (an account id, or "operator") from a key of
// tableIdemAge.
func scopeFromIdempotencyExpiryKey(k []byte) string {
	return string(k[1+8 : len(k)-1-len(Idempotency{}.Key)])
}

// uncountResult subtracts a stored result from its account's counters. k and v are the result's row
// in tableIdemAge. v is empty if the result was never counted.
func (t *tx) uncountResult(k, v []byte) {
	if len(v) > 0 {
		t.adjustStoredResultCount(scopeFromIdempotencyExpiryKey(k), -1)
	}
}

// putResults stores the results of all commands of the current log entry, in one row.
func (t *tx) putResults() {
	if len(t.results) == 0 {
		return
	}
	forget := t.now.Running + requestKept
	t.queues.results.RecordAdded(forget)
	t.Add(resultsKey(t.index), table.EncodeResults(forget, t.results))
}

// dropExpiredIdempotencyKey prepares the reuse of an expired Idempotency-Key: it removes the old answer's row from
// the expiry index, tableIdemAge.
func (t *tx) dropExpiredIdempotencyKey(scope string, k [32]byte) {
	old, ok := table.Get[storedResult](t, idempotencyRowKey(scope, k))
	if !ok {
		return
	}
	age := key(tableIdemAge).time(old.Forget).str(scope).raw(k[:])
	v, _ := table.Value(t, age)
	t.uncountResult(age, v)
	t.Del(age)
}

// resultQueues caches the position of the oldest row in tableResults and in tableIdemAge.
type resultQueues struct{ results, idem table.Queue }

// expireStoredResults removes expired command results: up to n that are stored by request id, and up to n that are
// stored by Idempotency-Key. It may remove a few more, because the results of one log entry share a row. It runs for
// each log entry, with an n that grows with the entry's number of commands. So the tables stay bounded under any load,
// and no single call takes long.
func (t *tx) expireStoredResults(n int) {
	t.Expire(tableResults, &t.queues.results, t.now.Running, n, func(k, v []byte) (int64, int) {
		forget, results := table.DecodeResults(v)
		if forget > t.now.Running {
			return forget, 0
		}
		index := binary.BigEndian.Uint64(k[1:])
		for i, a := range results {
			t.DeleteKnown(requestKey(a.ID), table.ResultPosition{Index: index, N: uint32(i)}.Bytes())
		}
		return forget, len(results)
	})
	t.Expire(tableIdemAge, &t.queues.idem, t.now.Running, n, func(k, v []byte) (int64, int) {
		forget := int64(binary.BigEndian.Uint64(k[1:]))
		if forget > t.now.Running {
			return forget, 0
		}
		t.uncountResult(k, v)
		t.Del(append([]byte{tableIdem}, k[1+8:]...))
		return forget, 1
	})
}
