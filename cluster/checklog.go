package cluster

import (
	"context"
	"errors"
	"fmt"
	iofs "io/fs"
	"log/slog"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"

	"ringbin/storage/pebbledb"
)

// LogSummary describes the Raft log that CheckLog read.
type LogSummary struct {
	First    uint64 `json:"first_index"`
	Last     uint64 `json:"last_index"`
	Term     uint64 `json:"term"`
	Commands int64  `json:"commands"`
	Snapshot uint64 `json:"snapshot_index"` // index of the newest snapshot; 0: none

	// Damaged is set if a problem keeps the node from starting. It repairs the others with its next snapshot.
	Damaged bool `json:"damaged,omitempty"`
	// Denied is set if a file could not be checked for lack of permission.
	Denied bool `json:"-"`
}

// logProblemsMax is the maximum number of bad entries that CheckLog reports.
const logProblemsMax = 100

// CheckLog reads a Raft directory without changing it. It checks the pages of the database, the journal, each
// entry, and the checksum of each snapshot. It also checks that no entry is missing between the
// newest snapshot and the end of the log. It passes the data of each command to the callback
// `check`, and a description of each problem to the callback `problem`.
func CheckLog(dir string, check func(command []byte) error, problem func(string)) LogSummary {
	c := &logCheck{o: LogOptions{FS: vfs.Default, Dir: dir, Logger: slog.New(slog.DiscardHandler)}, check: check, problem: problem}
	c.checkSnapshots()
	if err := c.checkDatabase(); !errors.Is(err, errTooMany) {
		c.reportProblem(err)
	}
	return c.sum
}

type logCheck struct {
	o       LogOptions
	check   func([]byte) error
	problem func(string)
	sum     LogSummary
	newest  position // of the newest snapshot
}

var errTooMany = errors.New("too many problems")

// reportProblem does nothing for nil.
func (c *logCheck) reportProblem(err error) {
	c.sum.Denied = c.sum.Denied || errors.Is(err, iofs.ErrPermission)
	if damage, found := errors.AsType[*DamageError](err); found {
		c.sum.Damaged = true
		err = damage
	}
	if err != nil {
		c.problem("raft log: " + strings.ReplaceAll(err.Error(), "\n", "; "))
	}
}

// reportDamage reports a fault of the database.
func (c *logCheck) reportDamage(format string, args ...any) {
	c.reportProblem(damageIn(c.o.databasePath(), fmt.Errorf(format, args...)))
}

func (c *logCheck) checkDatabase() (err error) {
	if c.o.Kind, err = detectLogKind(c.o.FS, c.o.Dir); err != nil {
		return err
	}
	if err := requireDatabase(c.o); err != nil {
		return err
	}
	db, err := c.openDatabase()
	if err != nil {
		return err
	}
	return errors.Join(blameIfCorrupt(c.o.databasePath(), c.checkEntries(db)), db.Close())
}

func (c *logCheck) openDatabase() (raftDisk, error) {
	if c.o.Kind == LogPebble {
		if err := pebbledb.Check(context.Background(), c.o.FS, c.o.databasePath(), nil); err != nil {
			return nil, blameIfCorrupt(c.o.databasePath(), err)
		}
		return openPebbleLog(c.o, true)
	}

	path := c.o.databasePath()
	if err := checkBoltFile(path); err != nil {
		return nil, err
	}
	store, err := raftboltdb.New(raftboltdb.Options{Path: path, BoltOptions: boltOptions(true), MsgpackUseNewTimeFormat: true})
	return &boltLog{path: path, guard: new(writeGuard), store: store}, err
}

func (c *logCheck) checkEntries(db raftDisk) error {
	disk, err := readJournal(c.o.FS, c.o.Dir, db, nil)
	if err != nil {
		return err
	}
	c.reportProblem(disk.damage)

	stable := checkedStable{disk}
	for _, fault := range checkStoredVote(stable) {
		c.reportDamage("%w", fault)
	}
	if c.sum.Term, err = stable.GetUint64(keyCurrentTerm); err != nil {
		c.reportDamage("its term: %w", err)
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
			c.reportDamage("more than %d bad entries; further ones are not listed", logProblemsMax)
			return errTooMany
		}
		c.reportDamage("%w", fault)
		return nil
	})
	if err != nil {
		return err
	}
	if term > c.sum.Term {
		c.reportDamage("its last entry is of term %d, and the node's term is %d", term, c.sum.Term)
	}
	if c.sum.First == 0 && c.sum.Snapshot == 0 {
		c.reportDamage("%w", errNoEntries)
	}
	return c.checkArchive(stable)
}

// checkArchive checks the archived entries that lead up to those in the database, and extends the summary by them.
func (c *logCheck) checkArchive(stable raft.StableStore) error {
	a, err := openArchive(c.o.FS, c.o.Dir, stable)
	if err != nil || c.sum.First == 0 {
		return err
	}
	last := c.sum.First - 1
	c.sum.First = a.firstLeadingTo(last)
	if c.sum.First > c.sum.Snapshot+1 {
		gap := fmt.Errorf("it begins at %d, and the newest snapshot ends at %d: entries between are missing", c.sum.First, c.sum.Snapshot)
		if last > a.lastIndex() {
			gap = damageIn(c.o.databasePath(), gap)
		}
		c.reportProblem(gap)
	}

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

func (c *logCheck) checkSnapshots() {
	all, err := inspectSnapshots(c.o.FS, c.o.Dir)
	c.reportProblem(err)
	for i, s := range all {
		if i == 0 {
			c.newest, c.sum.Snapshot = s.at, s.at.index
		}

		if s.fault != nil && i == 0 {
			c.reportProblem(s.fault)
		} else if s.fault != nil {
			c.reportProblem(fmt.Errorf("the older snapshot %s: %w", s.descriptionPath(), errors.Unwrap(s.fault)))
		} else if from, err := s.openContent(c.o.FS); err != nil {
			c.reportProblem(fmt.Errorf("snapshot %s: %w", s.path, err))
		} else {
			_ = from.Close() // an error does not matter after reading
		}
	}
}
