package apilog

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"
	"github.com/fxamacker/cbor/v2"
	"github.com/oklog/ulid/v2"

	"ringbin/storage/pebbledb"
)

// EpochDay returns the day of a time in Unix milliseconds. Days begin at midnight UTC, and are counted
// from 1970-01-01, which is day 0.
func EpochDay(millis int64) int64 { return millis / (24 * 60 * 60 * 1000) }

// UsageQuery selects requests on the bins of one account.
type UsageQuery struct {
	Account string    `cbor:"1,keyasint"`
	Day     int64     `cbor:"2,keyasint,omitempty"` // 0: list the days that have entries
	From    int64     `cbor:"3,keyasint,omitempty"` // first day of that list
	After   ulid.ULID `cbor:"4,keyasint"`           // last entry of the page before; zero: none
}

// UsageResult is one node's answer to a [UsageQuery], which asks for logged requests to JSON bins.
type UsageResult struct {
	Days    []int64 `cbor:"1,keyasint,omitempty"` // ascending
	Entries []Entry `cbor:"2,keyasint,omitempty"` // oldest first, at most LimitMax
	More    bool    `cbor:"3,keyasint,omitempty"` // there are entries after the last one of Entries
}

// usageKey returns the database key for a logged request to a JSON bin: tag, day, account, a zero byte, entry id. So
// one account's entries for a day are contiguous, and can be read without scanning those of other accounts.
func usageKey(e Entry) []byte { return append(usagePrefix(EpochDay(e.Time()), e.Account), e.ID[:]...) }

// usagePrefix returns the prefix of an account's keys of one day.
func usagePrefix(day int64, account string) []byte {
	return append(append(dayKey(day), account...), 0)
}

func dayKey(day int64) []byte {
	return binary.BigEndian.AppendUint32([]byte{tagUsage}, uint32(max(day, 0)))
}

// DropUsageBefore erases the requests on bins from before a day.
func (l *Log) DropUsageBefore(ctx context.Context, day int64) error {
	return l.dropRange(ctx, "apilog.DropUsageBefore", []byte{tagUsage}, dayKey(day))
}

// queryUsage answers a query for requests on bins. The caller has locked l.life.
func (l *Log) queryUsage(ctx context.Context, q UsageQuery) (UsageResult, error) {
	o := &pebble.IterOptions{LowerBound: dayKey(q.From), UpperBound: []byte{tagUsage + 1}}
	if q.Day != 0 {
		o.LowerBound = usagePrefix(q.Day, q.Account)
		o.UpperBound = append(usagePrefix(q.Day, q.Account), bytes.Repeat([]byte{0xff}, len(ulid.ULID{})+1)...)
	}
	it, err := l.db.NewIter(o)
	if err != nil {
		return UsageResult{}, fmt.Errorf("read the requests on bins: %w", err)
	}
	var found UsageResult
	if q.Day == 0 {
		found.Days, err = usageDays(ctx, it, q.Account, q.From)
	} else {
		found, err = usagePage(it, q)
	}
	return found, errors.Join(err, it.Close()) // Close also returns the iterator's error
}

// usageDays returns the days on which an account has entries, starting at the argument `day`. It
// reads one or two keys for each day.
func usageDays(ctx context.Context, it pebbledb.Iterator, account string, day int64) (days []int64, err error) {
	for {
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		prefix := usagePrefix(day, account)
		if !it.SeekGE(prefix) {
			return days, nil
		}
		next := int64(binary.BigEndian.Uint32(it.Key()[1:]))
		switch {
		case bytes.HasPrefix(it.Key(), prefix):
			days = append(days, day)
			day++
		case next > day:
			day = next
		default: // this day has only entries of accounts that sort after this one
			day++
		}
	}
}

// usagePage returns the entries after q.After.
func usagePage(it pebbledb.Iterator, q UsageQuery) (found UsageResult, err error) {
	ok := it.First()
	if !q.After.IsZero() {
		ok = it.SeekGE(append(append(usagePrefix(q.Day, q.Account), q.After[:]...), 0))
	}
	for ; ok; ok = it.Next() {
		if len(found.Entries) == LimitMax {
			found.More = true
			return found, nil
		}
		var e Entry
		if err := cbor.Unmarshal(it.Value(), &e); err != nil {
			return found, fmt.Errorf("entry %x: %w", it.Key(), err)
		}
		found.Entries = append(found.Entries, e)
	}
	return found, nil
}
