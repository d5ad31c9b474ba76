package table

import (
	"encoding/binary"
	"math"
)

// A Raft log entry contains several requests, and one database row stores the results to all of them.
// Other rows refer to a single answer by its [ResultPosition].

// Result is the encoded result of one request of a log entry.
type Result struct {
	ID   [16]byte // of the request
	Data []byte
}

// ResultPosition locates the stored result of a request. Index is the Raft log entry that contained the request, and
// N is the result's position among the results for that entry.
type ResultPosition struct {
	Index uint64
	N     uint32
}

// Bytes returns the stored form of a place.
func (p ResultPosition) Bytes() []byte {
	return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(make([]byte, 0, 8+4), p.Index), p.N)
}

// ParseResultPosition reads what [ResultPosition.Bytes] has returned.
func ParseResultPosition(b []byte) ResultPosition {
	if len(b) != 8+4 {
		AbortDamaged("place of an answer %x", b)
	}
	return ResultPosition{Index: binary.BigEndian.Uint64(b), N: binary.BigEndian.Uint32(b[8:])}
}

// EncodeResults encodes the results of a log entry as one row. The row begins with `forget`, the time
// from which the row may be deleted. Each request id follows with its result.
func EncodeResults(forget int64, all []Result) []byte {
	b := binary.BigEndian.AppendUint64(nil, uint64(forget))
	for _, a := range all {
		b = append(b, a.ID[:]...)
		b = binary.AppendUvarint(b, uint64(len(a.Data)))
		b = append(b, a.Data...)
	}
	return b
}

// DecodeResults reads what [EncodeResults] has returned.
func DecodeResults(b []byte) (forget int64, all []Result) {
	if len(b) < 8 {
		AbortDamaged("answers of %d bytes", len(b))
	}
	forget = int64(binary.BigEndian.Uint64(b))
	for b = b[8:]; len(b) > 0; {
		var a Result
		if len(b) < len(a.ID) {
			AbortDamaged("answers are cut short")
		}
		var err error
		if a.Data, b, err = CutLengthPrefixed(b[copy(a.ID[:], b):]); err != nil {
			AbortDamaged("answers: %w", err)
		}
		all = append(all, a)
	}
	return forget, all
}

// ResultAt returns the result of the request `id`. The argument `row` holds all results of the request's log entry.
func ResultAt(row []byte, p ResultPosition, id [16]byte) []byte {
	_, all := DecodeResults(row)
	if uint64(p.N) >= uint64(len(all)) || all[p.N].ID != id {
		AbortDamaged("entry %d has no answer %d to the request that points there", p.Index, p.N)
	}
	return all[p.N].Data
}

// Queue caches the key and expiry time of the oldest row in a table whose rows expire in key order. It saves
// [Tx.Expire] a search of the table for every Raft log entry.
type Queue struct {
	from []byte // no row is before this key; nil: unknown
	at   int64  // the first row must not be dropped before this time

	inBatch int64 // expiry time of the first row that this batch wrote; 0: it wrote none
}

// Next returns a copy of q to use for the next batch of Raft log entries. The copy keeps the position of the
// oldest row, and omits q.inBatch, which applies only to the current batch.
func (q *Queue) Next() Queue { return Queue{from: q.from, at: q.at} }

// RecordAdded records that a row was added to the queue's table. `forget` is the time at which the row expires.
func (q *Queue) RecordAdded(forget int64) {
	q.at = min(q.at, forget)
	if q.inBatch == 0 {
		q.inBatch = forget
	}
}

// Expire deletes expired rows, oldest first, from the table with the key prefix `letter`. For each row it calls
// `each`, which returns the row's expiry time. If that time has come, `each` must also delete the rows that
// depend on this one, and return their number. Expire stops at the first row that has not expired at `now`,
// or once these numbers add up to n.
func (t *Tx) Expire(letter byte, q *Queue, now int64, n int, each func(k, v []byte) (forget int64, dropped int)) {
	if q.from == nil {
		q.from = []byte{letter}
	}
	for n > 0 && q.at <= now {
		// Rows written by the current batch sort last, and including them makes the search slower. Include
		// them only if one has expired already, which happens only if the clock jumped within the batch.
		k, v := t.firstRowFrom(q.from, q.inBatch != 0 && q.inBatch <= now)
		if k == nil { // no row is left, except those that this batch wrote
			if q.at = q.inBatch; q.at == 0 {
				q.at = math.MaxInt64
			}
			return
		}
		forget, dropped := each(k, v)
		if forget > now {
			// Start the next search at this key's prefix: the table byte and the 8-byte time or log index. The
			// whole key would skip rows that are added later with the same time and sort before this row.
			q.from, q.at = k[:1+8], forget
			return
		}
		t.DeleteKnown(k, v)
		q.from = append(k, 0)
		n -= dropped
	}
}
