package apilog

import (
	"context"
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"
	"github.com/fxamacker/cbor/v2"
	"github.com/oklog/ulid/v2"

	"ringbin/storage"
	"ringbin/storage/pebbledb"
)

// Limits of one query.
const (
	LimitMax = 500     // entries in a result
	readMax  = 100_000 // entries that one query reads
	checkAt  = 1000    // entries between two checks for cancellation
)

// Query selects entries. A filter with the zero value matches all entries.
type Query struct {
	API      string `cbor:"1,keyasint,omitempty"`
	From     int64  `cbor:"2,keyasint,omitempty"` // Unix milliseconds, inclusive
	To       int64  `cbor:"3,keyasint,omitempty"` // exclusive
	Token    int64  `cbor:"4,keyasint,omitempty"`
	Account  string `cbor:"5,keyasint,omitempty"`
	Endpoint string `cbor:"6,keyasint,omitempty"`
	Status   int    `cbor:"7,keyasint,omitempty"`
	Addr     string `cbor:"8,keyasint,omitempty"`
	// Before is an id. Only entries older than it match; zero means no bound.
	Before ulid.ULID `cbor:"9,keyasint"`
	Limit  int       `cbor:"10,keyasint"`
	// Usage, if set, queries the separate log of requests to JSON bins, and the filters above do not apply.
	Usage *UsageQuery `cbor:"11,keyasint,omitempty"`
}

func (q Query) matches(e Entry) bool {
	return (q.API == "" || q.API == e.API) &&
		(q.Token == 0 || q.Token == e.Token) &&
		(q.Account == "" || q.Account == e.Account) &&
		(q.Endpoint == "" || q.Endpoint == e.Endpoint) &&
		(q.Status == 0 || q.Status == e.Status) &&
		(q.Addr == "" || q.Addr == e.Addr)
}

// keyRange returns the range of keys to read.
func (q Query) keyRange() (first, end []byte) {
	first, end = []byte{tagEntry}, []byte{tagEntry + 1}
	if q.From != 0 {
		first = entryKey(Entry{ID: firstIDAt(q.From)})
	}
	if q.To != 0 {
		end = entryKey(Entry{ID: firstIDAt(q.To)})
	}
	if before := entryKey(Entry{ID: q.Before}); !q.Before.IsZero() && string(before) < string(end) {
		end = before
	}
	return first, end
}

// QueryResult is the result of a query on one node.
type QueryResult struct {
	Entries []Entry `cbor:"1,keyasint"` // newest first
	// SearchedTo is the id down to which the node has searched, inclusive. Zero means that there
	// are no more entries.
	SearchedTo ulid.ULID `cbor:"2,keyasint"`
	// Usage is the result of a query for requests to JSON bins (Query.Usage). It is nil for other queries.
	Usage *UsageResult `cbor:"3,keyasint,omitempty"`
}

// Query returns matching entries, newest first. It stops when it has found q.Limit of them, or
// when it has read readMax entries, so that one query does not delay others.
func (l *Log) Query(ctx context.Context, q Query) (QueryResult, error) {
	const op = "apilog.Query"
	l.life.RLock()
	defer l.life.RUnlock()
	if l.closed {
		return QueryResult{}, storage.E(op, storage.KindUnavailable, errClosed)
	}
	if q.Usage != nil {
		found, err := l.queryUsage(ctx, *q.Usage)
		if err != nil {
			return QueryResult{}, storage.E(op, storage.KindInternal, err)
		}
		return QueryResult{Usage: &found}, nil
	}
	first, end := q.keyRange()
	it, err := l.db.NewIter(&pebble.IterOptions{LowerBound: first, UpperBound: end})
	if err != nil {
		return QueryResult{}, storage.E(op, storage.KindInternal, err)
	}
	found, err := scanEntries(ctx, it, q, readMax)
	if err = errors.Join(err, it.Close()); err != nil { // Close also returns the iterator's error
		return QueryResult{}, storage.E(op, storage.KindInternal, err)
	}
	return found, nil
}

func scanEntries(ctx context.Context, it pebbledb.Iterator, q Query, readLimit int) (QueryResult, error) {
	found := QueryResult{Entries: []Entry{}}
	limit := min(max(q.Limit, 1), LimitMax)
	read := 0
	for ok := it.Last(); ok; ok = it.Prev() {
		if read%checkAt == 0 && ctx.Err() != nil {
			return found, context.Cause(ctx)
		}
		var e Entry
		if err := cbor.Unmarshal(it.Value(), &e); err != nil {
			return found, fmt.Errorf("entry %x: %w", it.Key(), err)
		}
		if q.matches(e) {
			found.Entries = append(found.Entries, e)
		}
		if read++; read == readLimit || len(found.Entries) == limit {
			if it.Prev() {
				found.SearchedTo = e.ID
			}
			break
		}
	}
	return found, nil
}
