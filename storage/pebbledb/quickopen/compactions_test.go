package quickopen_test

import (
	"encoding/binary"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/storage/pebbledb/quickopen"
	"ringbin/testcluster/testenv"
)

// TestOpenDoesNotWaitForCompactions opens a database in which a compaction is due, as it is after
// a crash. The compaction can't end before the test allows it. The database must open nevertheless,
// and the compaction must run afterwards.
func TestOpenDoesNotWaitForCompactions(t *testing.T) {
	t.Parallel()
	fs := vfs.NewMem()
	options := func() *pebble.Options {
		return &pebble.Options{FS: fs, L0CompactionThreshold: 2, Logger: quietLog{}}
	}
	o := options()
	o.DisableAutomaticCompactions = true
	db, err := pebble.Open("db", o)
	if err != nil {
		t.Fatal(err)
	}
	for file := range 8 {
		for i := range uint64(100) {
			key := binary.BigEndian.AppendUint64(nil, i*uint64(file+1))
			if err := db.Set(key, []byte(strings.Repeat("x", 100)), nil); err != nil {
				t.Fatal(err)
			}
		}
		if err := db.Flush(); err != nil {
			t.Fatal(err)
		}
	}
	if err := db.Set([]byte("last"), []byte("in the log only"), pebble.Sync); err != nil {
		t.Fatal(err)
	}
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}

	allowed, ended := make(chan struct{}), make(chan struct{})
	var begun, once sync.Once
	o = options()
	o.EventListener = &pebble.EventListener{
		CompactionBegin: func(pebble.CompactionInfo) { begun.Do(func() { <-allowed }) },
		CompactionEnd:   func(pebble.CompactionInfo) { once.Do(func() { close(ended) }) },
	}
	opened := make(chan *pebble.DB)
	go func() {
		db, err := quickopen.Open("db", o)
		if err != nil {
			t.Error(err)
		}
		opened <- db
	}()
	select {
	case db = <-opened:
	case <-time.After(testenv.Scale(30 * time.Second)):
		t.Error("opening waits for a compaction")
		close(allowed)
		_ = (<-opened).Close()
		return
	}
	close(allowed)
	select {
	case <-ended:
	case <-time.After(testenv.Scale(30 * time.Second)):
		t.Error("no compaction after the database is open")
	}
	if err := db.Close(); err != nil {
		t.Error(err)
	}
}

type quietLog struct{}

func (quietLog) Infof(string, ...any)  {}
func (quietLog) Errorf(string, ...any) {}
func (quietLog) Fatalf(format string, _ ...any) {
	panic(format)
}
