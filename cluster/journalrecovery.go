package cluster

import (
	"fmt"
	"slices"

	"github.com/hashicorp/raft"

	"ringbin/storage/durable"
)

// salvage returns the consecutive entries from an index on that are intact in a damaged journal.
func (j *journaledLog) salvage(first uint64) ([]*raft.Log, error) {
	if j.damage == nil || !j.state.isInUse() {
		return nil, nil
	}
	image, err := j.readImage()
	if err != nil || image.hasForeignSector(j.state.salt) {
		return nil, err
	}

	var logs []*raft.Log
	for _, e := range image.intactEntries(j.state.salt) {
		if e.Index == first+uint64(len(logs)) {
			logs = append(logs, e)
		}
	}
	return logs, nil
}

// intactEntries returns the entries of all intact records with a salt. None replaces another, because that takes a new salt.
func (m journalImage) intactEntries(salt uint64) (entries []*raft.Log) {
	for block := range len(m) / blockBytes {
		payload, finished, err := m.readRecord(salt, block)
		if err != nil || !finished {
			continue
		}
		if logs, err := decodePayload(payload); err == nil {
			entries = append(entries, logs...)
		}
	}
	return entries
}

// salts returns the salts of the records.
func (m journalImage) salts() (salts []uint64) {
	for block := range len(m) / blockBytes {
		if head, found := m.firstIntactHead(block); found && head.length > 0 && !slices.Contains(salts, head.salt) {
			salts = append(salts, head.salt)
		}
	}
	return salts
}

// storeForRecovery appends entries even if the journal is damaged, which it then sets aside. Until the last step, the damage
// keeps the node from starting, so it never runs with a shorter log but without those entries.
func (j *journaledLog) storeForRecovery(logs []*raft.Log) error {
	if j.damage == nil {
		return j.StoreLogs(logs)
	}

	defer j.lock()()
	if err := j.keepDamagedCopy(logs[len(logs)-1].Index); err != nil {
		return err
	}

	whole := slices.Concat(*j.tail.Load(), logs)
	j.tail.Store(&whole)
	if err := j.checkpoint(j.state.stopped()); err != nil {
		return err
	}
	j.damage = nil
	return j.removeFile()
}

// keepDamagedCopy copies the file, because it may have intact entries that cannot be applied without a lost one.
func (j *journaledLog) keepDamagedCopy(recoveryIndex uint64) error {
	image, err := j.readImage()
	if err != nil || len(image) == 0 {
		return err
	}
	name := fmt.Sprint(journalFile, damagedInfix, recoveryIndex)
	return durable.WriteFile(j.fs, j.fs.PathJoin(j.fs.PathDir(j.path), name), image)
}

// removeDamagedCopies is for a purge, after which no file may have an old entry.
func (j *journaledLog) removeDamagedCopies() error {
	dir := j.fs.PathDir(j.path)
	names, err := j.fs.List(dir)
	if err != nil {
		return err
	}

	for _, name := range names {
		if !isSetAside(name) {
			continue
		}
		if err := j.fs.RemoveAll(j.fs.PathJoin(dir, name)); err != nil {
			return err
		}
	}
	return durable.SyncDir(j.fs, dir)
}
