package cluster

import (
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc64"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"

	"ringbin/storage"
)

// LogSummary describes the Raft log that CheckLog read.
type LogSummary struct {
	First    uint64 `json:"first_index"`
	Last     uint64 `json:"last_index"`
	Term     uint64 `json:"term"`
	Commands int64  `json:"commands"`
	Snapshot uint64 `json:"snapshot_index"` // index of the newest snapshot; 0: none
}

// logProblemsMax is the maximum number of bad entries that CheckLog reports.
const logProblemsMax = 100

// CheckLog reads a Raft directory without changing it. It checks the pages of the database, the journal, each
// entry, and the checksum of each snapshot. It also checks that no entry is missing between the
// newest snapshot and the end of the log. It passes the data of each command to the callback
// `check`, and a description of each problem to the callback `problem`.
func CheckLog(dir string, check func(command []byte) error, problem func(string)) LogSummary {
	c := &logCheck{dir: dir, check: check, problem: problem}
	kind, err := detectLogKind(vfs.Default, dir)
	if err != nil {
		c.reportProblem("%v", err)
		return c.sum
	}
	checkStore := c.checkBolt
	if kind == LogPebble {
		checkStore = c.checkPebble
	}
	if err := checkStore(); err != nil && !errors.Is(err, errTooMany) {
		c.reportProblem("%v", err)
	}
	return c.sum
}

type logCheck struct {
	dir     string
	check   func([]byte) error
	problem func(string)
	sum     LogSummary
	newest  position // of the newest intact snapshot
}

// recordSnapshot records an intact snapshot.
func (c *logCheck) recordSnapshot(at position) {
	if at.index > c.newest.index {
		c.newest, c.sum.Snapshot = at, at.index
	}
}

var errTooMany = errors.New("too many problems")

func (c *logCheck) reportProblem(format string, args ...any) {
	c.problem("raft log: " + fmt.Sprintf(format, args...))
}

// runRecoveringPanic calls check and turns a panic into an error, because bbolt panics on corrupt pages.
func (c *logCheck) runRecoveringPanic(check func() error) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("%s: %v", raftFile, p)
		}
	}()
	return check()
}

// checkBolt checks a directory with a bbolt log.
func (c *logCheck) checkBolt() error {
	c.checkSnapshots()
	path := filepath.Join(c.dir, raftFile)
	warmPageCache(path)
	if err := c.runRecoveringPanic(func() error { return c.checkPages(path) }); err != nil {
		return err // entries on corrupt pages can't be read
	}
	return c.runRecoveringPanic(func() (err error) {
		bolt, err := raftboltdb.New(raftboltdb.Options{Path: path, BoltOptions: readOnlyBoltOptions(), MsgpackUseNewTimeFormat: true})
		if err != nil {
			return fmt.Errorf("open: %w", err)
		}
		defer func() { err = errors.Join(err, bolt.Close()) }()
		return c.checkEntries(bolt)
	})
}

// checkPebble checks a directory with a Pebble log. Pebble verifies the checksum of
// each block that it reads.
func (c *logCheck) checkPebble() error {
	snaps := &snapshotFiles{fs: vfs.Default, dir: filepath.Join(c.dir, snapshotsDir)}
	list, err := snaps.List()
	if err != nil {
		c.reportProblem("%v", err)
	}
	for _, s := range list {
		_, from, err := snaps.Open(s.ID)
		if err != nil {
			c.reportProblem("%v", err)
			continue
		}
		_ = from.Close() // an error does not matter after reading
		c.recordSnapshot(position{s.Index, s.Term})
	}
	log, err := openPebbleLog(LogOptions{FS: vfs.Default, Dir: c.dir, Logger: slog.New(slog.DiscardHandler)}, true)
	if err != nil {
		return err
	}
	return errors.Join(c.checkEntries(log), log.Close())
}

func readOnlyBoltOptions() *bbolt.Options {
	return &bbolt.Options{ReadOnly: true, Timeout: time.Second}
}

func (c *logCheck) checkPages(path string) error {
	db, err := bbolt.Open(path, 0o600, readOnlyBoltOptions())
	if err != nil {
		return fmt.Errorf("open: %w", err)
	}
	err = db.View(func(tx *bbolt.Tx) error {
		var errs []error
		for err := range tx.Check() {
			errs = append(errs, err)
		}
		return errors.Join(errs...)
	})
	return errors.Join(err, db.Close())
}

func (c *logCheck) checkEntries(db raftDisk) error {
	disk, err := readJournal(vfs.Default, c.dir, db, nil)
	if err != nil {
		return err
	}
	if damage, found := errors.AsType[*storage.Error](disk.damage); found {
		c.reportProblem("%s: %v", damage.Text, damage.Err)
	}

	stable := checkedStable{disk}
	for _, fault := range checkStoredVote(stable) {
		c.reportProblem("%v", fault)
	}
	if c.sum.Term, err = stable.GetUint64(keyCurrentTerm); err != nil {
		c.reportProblem("its term: %v", err)
	}
	bad, term := 0, uint64(0)
	c.sum.First, c.sum.Last, err = readEntries(disk, c.newest, c.check, func(e *raft.Log, fault error) error {
		term = max(term, e.Term)
		if e.Type == raft.LogCommand {
			c.sum.Commands++
		}
		if fault == nil {
			return nil
		}
		if bad++; bad > logProblemsMax {
			c.reportProblem("more than %d bad entries; further ones are not listed", logProblemsMax)
			return errTooMany
		}
		c.problem(fault.Error())
		return nil
	})
	if err != nil {
		return err
	}
	if err := c.checkArchive(stable); err != nil {
		return err
	}
	switch {
	case c.sum.First > c.sum.Snapshot+1:
		c.reportProblem("it begins at %d, and the newest snapshot ends at %d: entries between are missing", c.sum.First, c.sum.Snapshot)
	case c.sum.First == 0 && c.sum.Snapshot == 0:
		c.reportProblem("it is empty, and there is no snapshot")
	}
	if term > c.sum.Term {
		c.reportProblem("its last entry is of term %d, and the node's term is %d", term, c.sum.Term)
	}
	return nil
}

// checkArchive checks the archived entries that lead up to those in the database, and extends the summary by them.
func (c *logCheck) checkArchive(stable raft.StableStore) error {
	a, err := openArchive(vfs.Default, c.dir, stable)
	if err != nil || c.sum.First == 0 {
		return err
	}
	last := c.sum.First - 1
	c.sum.First = a.firstLeadingTo(last)
	for i := c.sum.First; i <= last; i++ {
		var e raft.Log
		if err := a.read(i, &e); err != nil {
			return fmt.Errorf("entry %d: %w", i, err)
		}
		if e.Type == raft.LogCommand {
			c.sum.Commands++
		}
	}
	return nil
}

// checkSnapshots checks all complete snapshots of a bbolt log. It does not use
// Raft's own store, which writes to the directory when it is opened.
func (c *logCheck) checkSnapshots() {
	dirs, err := filepath.Glob(filepath.Join(c.dir, "snapshots", "*", "meta.json"))
	if err != nil {
		c.reportProblem("%v", err)
	}
	slices.Sort(dirs)
	for _, path := range dirs {
		dir := filepath.Dir(path)
		if strings.HasSuffix(dir, ".tmp") {
			continue // the snapshot is unfinished
		}
		at, err := checkSnapshotDir(dir)
		if err != nil {
			c.reportProblem("snapshot %s: %v", filepath.Base(dir), err)
			continue
		}
		c.recordSnapshot(at)
	}
}

// checkSnapshotDir compares a snapshot with the checksum in its meta.json, and
// returns the position of its last entry.
func checkSnapshotDir(dir string) (position, error) {
	var m struct {
		Index uint64
		Term  uint64
		Size  int64
		CRC   []byte
	}
	b, err := os.ReadFile(filepath.Join(dir, "meta.json"))
	if err == nil {
		err = json.Unmarshal(b, &m)
	}
	if err != nil {
		return position{}, storage.E("cluster.checkSnapshotDir", storage.KindCorrupt, err)
	}
	f, err := os.Open(filepath.Join(dir, "state.bin"))
	if err != nil {
		return position{}, storage.E("cluster.checkSnapshotDir", storage.KindCorrupt, err)
	}
	defer func() { _ = f.Close() }() // an error does not matter after reading
	h := crc64.New(crc64.MakeTable(crc64.ECMA))
	n, err := io.Copy(h, f)
	if err == nil && (n != m.Size || string(h.Sum(nil)) != string(m.CRC)) {
		err = fmt.Errorf("%d bytes fail their checksum", n)
	}
	if err != nil {
		return position{}, storage.E("cluster.checkSnapshotDir", storage.KindCorrupt, err)
	}
	return position{m.Index, m.Term}, nil
}
