package table

import (
	"encoding/binary"
	"math"
)

// One row stores the answers to all requests of a log entry. Other rows point to an answer by its [Place].

// Reply is the encoded answer to one request of a log entry.
type Reply struct {
	ID     [16]byte // of the request
	Answer []byte
}

// Place is the location of an answer: the log index of its entry, and its
// position among the answers of that entry.
type Place struct {
	Index uint64
	N     uint32
}

// Bytes returns the stored form of a place.
func (p Place) Bytes() []byte {
	return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(make([]byte, 0, 8+4), p.Index), p.N)
}

// ParsePlace reads what [Place.Bytes] has returned.
func ParsePlace(b []byte) Place {
	if len(b) != 8+4 {
		Damaged("place of an answer %x", b)
	}
	return Place{Index: binary.BigEndian.Uint64(b), N: binary.BigEndian.Uint32(b[8:])}
}

// PackReplies encodes the answers of a log entry as one row. The row begins with `forget`, the time
// from which the row may be deleted. Each request id follows with its answer.
func PackReplies(forget int64, all []Reply) []byte {
	b := binary.BigEndian.AppendUint64(nil, uint64(forget))
	for _, a := range all {
		b = append(b, a.ID[:]...)
		b = binary.AppendUvarint(b, uint64(len(a.Answer)))
		b = append(b, a.Answer...)
	}
	return b
}

// UnpackReplies reads what [PackReplies] has returned.
func UnpackReplies(b []byte) (forget int64, all []Reply) {
	if len(b) < 8 {
		Damaged("answers of %d bytes", len(b))
	}
	forget = int64(binary.BigEndian.Uint64(b))
	for b = b[8:]; len(b) > 0; {
		var a Reply
		if len(b) < len(a.ID) {
			Damaged("answers are cut short")
		}
		var err error
		if a.Answer, b, err = CutBytes(b[copy(a.ID[:], b):]); err != nil {
			Damaged("answers: %w", err)
		}
		all = append(all, a)
	}
	return forget, all
}

// ReplyAt returns the answer to the request `id`. The argument `row` holds all answers of the request's log entry.
func ReplyAt(row []byte, p Place, id [16]byte) []byte {
	_, all := UnpackReplies(row)
	if uint64(p.N) >= uint64(len(all)) || all[p.N].ID != id {
		Damaged("entry %d has no answer %d to the request that points there", p.Index, p.N)
	}
	return all[p.N].Answer
}

// Queue is the cached position of the oldest row in a table whose rows are dropped by age. Without it, each log entry
// would search the table again.
type Queue struct {
	from []byte // no row is before this key; nil: unknown
	at   int64  // the first row must not be dropped before this time

	inBatch int64 // expiry time of the first row that this batch wrote; 0: it wrote none
}

// Next returns a copy of the queue for the next batch of log entries, without the current batch's state.
func (q *Queue) Next() Queue { return Queue{from: q.from, at: q.at} }

// Added records that a row was added. The argument `forget` is the time from which the row may be dropped.
func (q *Queue) Added(forget int64) {
	q.at = min(q.at, forget)
	if q.inBatch == 0 {
		q.inBatch = forget
	}
}

// Expire drops the oldest rows of the table whose keys begin with the byte `letter`. It stops after
// n items, or at a row that is not yet due at the time `now`. For every row it calls the function
// `each`, which returns the time from which the row may be dropped. If that time has come, `each`
// also drops the items that belong to the row, and returns their number.
func (t *Tx) Expire(letter byte, q *Queue, now int64, n int, each func(k, v []byte) (forget int64, dropped int)) {
	if q.from == nil {
		q.from = []byte{letter}
	}
	for n > 0 && q.at <= now {
		// Rows that this batch wrote sort last. They can have expired already only if the clock
		// jumped within the batch, so only then does the search include them.
		k, v := t.first(q.from, q.inBatch != 0 && q.inBatch <= now)
		if k == nil { // no row is left, except those that this batch wrote
			if q.at = q.inBatch; q.at == 0 {
				q.at = math.MaxInt64
			}
			return
		}
		forget, dropped := each(k, v)
		if forget > now {
			// Keep only the key's table and timestamp. Later log entries can add rows with the same
			// timestamp that sort before this row.
			q.from, q.at = k[:1+8], forget
			return
		}
		t.Drop(k, v)
		q.from = append(k, 0)
		n -= dropped
	}
}
