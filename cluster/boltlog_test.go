package cluster

import (
	"errors"
	"path/filepath"
	"testing"

	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"
)

// TestBoltPageSize opens a file from a kernel with large pages, which gets small ones when it is rewritten.
func TestBoltPageSize(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), raftFile)
	large, err := bbolt.Open(path, 0o600, &bbolt.Options{PageSize: 64 << 10})
	if err != nil {
		t.Fatal(err)
	}
	if err := large.Close(); err != nil {
		t.Fatal(err)
	}

	b, err := openBoltLog(path, new(writeGuard))
	if err != nil {
		t.Fatal(err)
	}
	var e raft.Log
	err = errors.Join(b.StoreLog(&raft.Log{Index: 1, Term: 7}), b.dropDeleted(t.Context()), b.GetLog(1, &e), b.Close())
	if err != nil || e.Term != 7 {
		t.Fatalf("entry of term %d, %v", e.Term, err)
	}

	db, err := bbolt.Open(path, 0o600, &bbolt.Options{ReadOnly: true})
	if err != nil {
		t.Fatal(err)
	}
	if size, configured := db.Info().PageSize, boltOptions(false).PageSize; size != 4096 || configured != 4096 {
		t.Errorf("pages of %d bytes, and of %d on any kernel", size, configured)
	}
	if err := db.Close(); err != nil {
		t.Error(err)
	}
}
