package client

import (
	"bufio"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"ringbin/storage"
)

// Acknowledged is one line of the journal's file: an operation that a client saw
// succeed.
type Acknowledged struct {
	What    string      `json:"what"` // upload, extend, delete, deposit
	Account string      `json:"account"`
	Idem    string      `json:"idempotency_key"`
	CID     storage.CID `json:"cid"`
	Size    int64       `json:"size"`
	Cents   int64       `json:"cents"`
	Entry   string      `json:"entry,omitempty"` // id of the ledger entry, if the answer contains it
	Expires time.Time   `json:"expires,omitzero"`
	Index   uint64      `json:"index"` // the answering node's applied log index just afterwards; 0: not known
}

// CreateFile creates the journal's file. Without a file, [Journal.Write] does nothing.
func (j *Journal) CreateFile(tb testing.TB) {
	tb.Helper()
	j.path = filepath.Join(tb.TempDir(), "journal.jsonl")
	f, err := os.OpenFile(j.path, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		tb.Fatal(err)
	}
	j.file = f
	tb.Cleanup(func() { _ = f.Close() })
}

// Path returns the path of the journal's file; "" if there is none.
func (j *Journal) Path() string { return j.path }

// Write appends an acknowledged operation to the journal's file and fsyncs it. The file is outside
// the cluster, so the record survives any failure of the cluster.
func (j *Journal) Write(a Acknowledged) error {
	if j.file == nil {
		return nil
	}
	b, err := json.Marshal(a)
	if err != nil {
		return err
	}
	j.fileMu.Lock()
	_, err = j.file.Write(append(b, '\n'))
	j.fileMu.Unlock()
	return errors.Join(err, j.file.Sync())
}

// Lines returns all acknowledged operations in the journal's file, one per line.
func (j *Journal) Lines() ([]Acknowledged, error) {
	f, err := os.Open(j.path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }()
	var all []Acknowledged
	d := json.NewDecoder(bufio.NewReader(f))
	for {
		var a Acknowledged
		if err := d.Decode(&a); errors.Is(err, io.EOF) {
			return all, nil
		} else if err != nil {
			return nil, err
		}
		all = append(all, a)
	}
}
