package meta

import (
	"bytes"

	"ringbin/storage"
	"ringbin/storage/table"
)

// takedownsScanned limits the keys that one read of the takedown history counts or searches.
const takedownsScanned = 100_000

// TakedownState is the present state of the content or the link destination that a [Takedown] names.
type TakedownState struct {
	Blocked bool
	// Gone is set if an undo would bring nothing back: the content was erased, or was never stored.
	Gone bool
}

func (t Takedown) readState(r table.Reader) TakedownState {
	if t.Destination != "" {
		return TakedownState{Blocked: isDestinationBlocked(r, t.Destination)}
	}
	b, _ := readBlobRecord(r, t.CID)
	return TakedownState{Blocked: b.Blocked, Gone: b.References == 0}
}

// PastTakedown is an entry of the takedown history, with the present state of what it names.
type PastTakedown struct {
	Takedown

	Now TakedownState
}

// RecentTakedowns returns a page of the takedown history, newest first. The total is -1 if it is too large to count.
func (f *FSM) RecentTakedowns(cursor string, limit int) (page []PastTakedown, next string, total int64, err error) {
	prefix := []byte{tableTakedowns}
	err = f.viewSnapshot("RecentTakedowns", func(r table.Reader) {
		page, next = readPageBackward(r, prefix, cursor, limit, func(rest, v []byte) PastTakedown {
			t := decodeTakedown(key(tableTakedowns).raw(rest), v)
			return PastTakedown{t, t.readState(r)}
		})

		table.Scan(r, prefix, func(_, _ []byte) bool {
			total++
			return total <= takedownsScanned
		})
	})
	if total > takedownsScanned {
		total = -1
	}
	return page, next, total, err
}

// LastTakedown returns the present state of a link destination or, if `target` is empty, of a content. It adds the
// newest entry of the takedown history about it, if there is one.
func (f *FSM) LastTakedown(cid storage.CID, target string) (last PastTakedown, err error) {
	const indexEnd = 1 + 8
	subject := key(tableTakedowns).u64(0).cid(cid)[indexEnd:]
	if target != "" {
		subject = destinationKey(target)[1:]
	}

	last.CID, last.Destination = cid, target
	err = f.viewSnapshot("LastTakedown", func(r table.Reader) {
		last.Now = last.readState(r)

		it := table.Iterate(r, []byte{tableTakedowns}, table.PrefixEnd([]byte{tableTakedowns}))
		defer it.Close()
		for ok, n := it.Last(), 0; ok && n < takedownsScanned; ok, n = it.Prev(), n+1 {
			if k := it.Key(); len(k) > indexEnd && bytes.Equal(k[indexEnd:], subject) {
				last.Takedown = decodeTakedown(k, it.Value())
				return
			}
		}
	})
	return last, err
}
