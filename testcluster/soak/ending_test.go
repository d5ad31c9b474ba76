package soak

import (
	"fmt"
	"log/slog"
	"path/filepath"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/node/datadir"
	"ringbin/storage/meta"
	"ringbin/testcluster/internal/replay"
	"ringbin/testcluster/workload"
)

// restartAndAudit restarts all nodes with fsck in between, and compares the cluster with what the clients saw.
func (s *soak) restartAndAudit() {
	s.logf("all nodes are restarted")
	s.p.Check()
	s.history = s.load.History.Check()
	for _, v := range s.history.Violations {
		s.t.Errorf("I4: no order explains what clients saw of %s; the history is in %s", v, s.load.History.Save(s.t))
	}
	auditor := workload.NewAuditor(s.load.Clients)
	auditor.CheckLedger()
	auditor.CheckBuckets("")
	s.audit = auditor.Audit
	inventory := s.load.Inventory()
	for i := range nodes {
		if err := inventory.Check(s.p.Clients(), i); err != nil {
			s.t.Errorf("node %d: %v", i, err)
		}
		s.checkLarge(s.p, i)
	}
	s.live = inventory.Len()
}

// drain skips days without load until only the permanent content and the records that are kept by design are left. Unlike
// the measurements under load, this finds a leak of a few rows or blobs.
func (s *soak) drain() {
	const daysPerStep, daysMax, pause = 10, 150, 500 * time.Millisecond
	s.logf("the idle cluster cleans up")
	// An acknowledged write issues at most two ids (a paste's hash and code), and a ledger entry has two accounts.
	burned := int(s.load.Burned.Load())
	kept := map[byte]int{
		tableEntries: s.audit.Entries, tableEntriesOf: s.audit.Entries, tableDeposits: s.audit.Entries,
		tableRemoved: s.events[eventReplacement] + s.coding.resizes, tableIssued: 2 * s.writes, tableNotes: burned, tableNoteCodes: burned,
	}
	// No record is kept for daysMax. Single days follow, for a machine that needs more steps.
	lastDay := s.calendar.days.Load() + daysMax
	s.waitFor("clean-up", func() string {
		if s.calendar.days.Load() < lastDay {
			s.skipDays(daysPerStep)
		} else {
			s.skipDays(1)
		}
		time.Sleep(pause) // a step of the clean-up may depend on the one before it
		left, err := s.load.RetireExpired()
		if err != nil {
			s.t.Fatal(err)
		}
		s.drained = s.census()
		found := s.drained.leftovers(s.load.MaxPermanentContents()+largeObjects, kept)
		if left > 0 {
			found = append(found, fmt.Sprintf("%d items have not ended", left))
		}
		return strings.Join(append(found, s.garbage()...), "; ")
	})
	s.checkLarge(s.p, 0)
}

// garbage describes the nodes that store more blobs than the state has records for. A node has two shards for the
// record of each coded content.
func (s *soak) garbage() (found []string) {
	coded, err := s.countCoded()
	if err != nil {
		found = append(found, err.Error())
	}
	for i := range nodes {
		m, err := metricsOf(s.p, i)
		if stored, records := int(m["ringbin_store_blobs"]), s.drained[tableBlobs].rows; err != nil || stored > records+coded {
			found = append(found, fmt.Sprintf("node %d stores %d blobs for %d records: %v", i, stored, records, err))
		}
	}
	return found
}

func (s *soak) waitConverged() {
	s.waitFor("convergence", func() string {
		if s.p.Converged() {
			return ""
		}
		return fmt.Sprint(s.p.Status(0))
	})
}

// checkDirectories stops the cluster and checks its files: fsck, missing copies, a replay of the log, and secrets.
func (s *soak) checkDirectories() {
	s.logf("the directories are checked")
	s.waitConverged()
	for i, report := range s.p.StopAndFsck() {
		if report.Unheld > 0 {
			s.t.Errorf("I17: node %d lacks %d blobs that it owns", i, report.Unheld)
		}
		s.audit.Copies += int(report.Blobs)
		s.audit.Garbage += int(report.Orphans)
		s.checkDriveFiles(i, report.Drives)
		s.replayLog(i)
	}
	secrets := s.p.Clients().Secrets
	secrets.SearchFiles(s.t, s.backups)
	for i := range nodes {
		secrets.SearchFiles(s.t, s.p.Dir(i))
		secrets.SearchFiles(s.t, s.p.LogPath(i))
	}
}

// replayLog applies a stopped node's snapshot and log again, which must give the state that it has (invariant I10).
func (s *soak) replayLog(i int) {
	fsm, err := meta.Open(filepath.Join(s.p.Dir(i), datadir.Meta), meta.Options{FS: vfs.Default, Logger: slog.New(slog.DiscardHandler), ReadOnly: true})
	if err != nil {
		s.t.Fatal(err)
	}
	defer func() { _ = fsm.Close() }() // it was only read
	index, hash, err := fsm.StateHash()
	if err != nil {
		s.t.Fatal(err)
	}
	result, err := replay.Run(vfs.Default, filepath.Join(s.p.Dir(i), datadir.Raft), index, hash, s.r)
	if err != nil {
		s.t.Errorf("I10: the log of node %d, applied again: %v", i, err)
	}
	s.replayed += result.Entries
}
