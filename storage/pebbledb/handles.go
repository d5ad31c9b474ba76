package pebbledb

import (
	"context"
	"io"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/batchrepr"
)

// The interfaces in this file exist to save compile time. A package compiles the methods of every generic type that it
// can reach from the types that it uses, even through unexported fields and the signatures of unexported methods. Pebble's
// DB, Batch, Iterator, Snapshot, Options, Cache and Metrics lead to up to 5 MB of generic code. So a type that other
// packages use must name none of them in a field or method. Plain functions and local variables may.
// TestPebbleIsCompiledOnce in cmd/ringbin checks the result.
//
// The methods are those of Pebble. Their arguments escape to the heap, which a hot path avoids with [Unwrap] or [UnwrapBatch].

// Reader is a database, a snapshot or an indexed batch.
type Reader interface {
	Get(key []byte) ([]byte, io.Closer, error)
	NewIter(o *pebble.IterOptions) (Iterator, error)
	Close() error
}

// Writer is a database or a batch.
type Writer interface {
	Set(key, value []byte, o *pebble.WriteOptions) error
	Delete(key []byte, o *pebble.WriteOptions) error
	DeleteRange(start, end []byte, o *pebble.WriteOptions) error
}

// DB stands for a [pebble.DB]. Get one from [Wrap].
type DB interface {
	Reader
	Writer
	NewBatch() Batch
	NewBatchWithSize(size int) Batch
	NewIndexedBatch() Batch
	NewSnapshot() Reader
	Flush() error
	Compact(ctx context.Context, start, end []byte, parallelize bool) error
	Excise(ctx context.Context, span pebble.KeyRange) error
	Ingest(ctx context.Context, paths []string) error
}

// Batch stands for a [pebble.Batch].
type Batch interface {
	Reader
	Writer
	SetDeferred(keyLen, valueLen int) *pebble.DeferredBatchOp
	Commit(o *pebble.WriteOptions) error
	Indexed() bool
	Len() int
	Reader() batchrepr.Reader
	Reset()
}

// Iterator stands for a [pebble.Iterator].
type Iterator interface {
	First() bool
	Next() bool
	SeekGE(key []byte) bool
	SeekPrefixGE(key []byte) bool
	NextWithLimit(limit []byte) pebble.IterValidityState
	PrevWithLimit(limit []byte) pebble.IterValidityState
	SeekGEWithLimit(key, limit []byte) pebble.IterValidityState
	SeekLTWithLimit(key, limit []byte) pebble.IterValidityState
	Last() bool
	Prev() bool
	Valid() bool
	Key() []byte
	Value() []byte
	ValueAndErr() ([]byte, error)
	Stats() pebble.IteratorStats
	Error() error
	Close() error
}

// Wrap returns a Pebble database as a DB.
func Wrap(db *pebble.DB) DB { return database{db} }

// Unwrap returns the Pebble database behind a DB. It is no method, because that would make [pebble.DB] reachable.
func Unwrap(db DB) *pebble.DB {
	return db.(database).DB //nolint:errcheck,forcetypeassert // the only implementation
}

// UnwrapBatch is like [Unwrap], for a batch.
func UnwrapBatch(b Batch) *pebble.Batch {
	return b.(batch).Batch //nolint:errcheck,forcetypeassert // the only implementation
}

// Each of these types is one pointer, so converting it to an interface allocates nothing.
type (
	database struct{ *pebble.DB }
	snapshot struct{ *pebble.Snapshot }
	batch    struct{ *pebble.Batch }
)

func (d database) NewBatch() Batch                 { return batch{d.DB.NewBatch()} }
func (d database) NewBatchWithSize(size int) Batch { return batch{d.DB.NewBatchWithSize(size)} }
func (d database) NewIndexedBatch() Batch          { return batch{d.DB.NewIndexedBatch()} }
func (d database) NewSnapshot() Reader             { return snapshot{d.DB.NewSnapshot()} }

func (d database) NewIter(o *pebble.IterOptions) (Iterator, error) {
	return asIterator(d.DB.NewIter(o))
}

func (s snapshot) NewIter(o *pebble.IterOptions) (Iterator, error) {
	return asIterator(s.Snapshot.NewIter(o))
}

func (b batch) NewIter(o *pebble.IterOptions) (Iterator, error) {
	return asIterator(b.Batch.NewIter(o))
}

// asIterator keeps a failed call from returning an Iterator that holds a nil pointer, and so is not nil.
func asIterator(it *pebble.Iterator, err error) (Iterator, error) {
	if err != nil {
		return nil, err
	}
	return it, nil
}
