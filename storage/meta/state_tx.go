package meta

import (
	"ringbin/storage"
	"ringbin/storage/clock"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

// tx is the transaction in which one batch of Raft log entries is applied.
type tx struct {
	*table.Tx
	outcome

	index  uint64      // log index of the entry that is being applied
	now    clock.Times // the times of that entry
	clocks clock.Record
	actor  Actor  // of the command that is being applied
	sender Client // of that command, once [tx.client] has read its key
	newest Level  // the highest level that this program knows
	stored Counts // the counts as last written to the database

	initiator *Initiator // of the command that is being applied; may be nil

	restoring bool    // the command restores a displaced record; see [tx.requireRecord]
	resumed   *Object // the discarded version that the command restores, or nil

	watcher *Restrictions // nil except in a temporary replay; see [Restrictions.Watch]

	results []table.Result // results to the commands of the entry that is being applied
	queues  resultQueues
}

// outcome is the in-memory state that commands change in addition to the database rows. If a command
// is refused, this state is rolled back.
type outcome struct {
	ordinal uint32 // number of ledger entries that this log entry has written
	events  uint32 // number of S3 events that this log entry has queued

	counts       Counts
	cache        *cached // settings, rings and members at this log index; replaced, never changed
	cacheChanged bool    // the batch has replaced cache

	committed []storage.CID // stored content whose reference is new or was extended
	condemned []storage.CID // blobs that nodes may erase since this batch, or a grace period later
}

// runWithRollback runs a command. If the command is refused, or a read fails, runWithRollback rolls back all its
// changes and returns the error.
func (t *tx) runWithRollback(do func()) error {
	was := t.outcome
	err := t.RunWithRollback(do)
	if err != nil {
		t.outcome = was
	}
	return err
}

// refusalError returns the error for a command that is not allowed. It leaves Op empty; carryOut sets
// it to the command's name.
func refusalError(kind storage.Kind, code string, details map[string]any) *storage.Error {
	return &storage.Error{Kind: kind, Code: code, Details: details}
}

// refuse aborts a command that is not allowed, and rolls back its writes. It does not return.
func refuse(kind storage.Kind, code string, details map[string]any) {
	table.AbortOnError(refusalError(kind, code, details))
}

func refuseIf(is bool, kind storage.Kind, code string) {
	if is {
		refuse(kind, code, nil)
	}
}

// refuseMissingIf refuses the current command with the error not_found if the condition is true.
func refuseMissingIf(is bool) { refuseIf(is, storage.KindNotFound, errcode.NotFound) }

// refuseInvalidIf refuses the current command with the error invalid_parameter if the condition is true.
// The error names the field, and includes `want` as the description of a valid value.
func refuseInvalidIf(is bool, field, want string) {
	if is {
		table.AbortOnError(invalidParameterError(field, want))
	}
}

func invalidParameterError(field, want string) *storage.Error {
	return storage.Invalid("", errcode.InvalidParameter, field, want)
}

// abortDamagedIf aborts the current command or read with table.ErrDamaged if the condition is true.
// Callers use it when the stored state is inconsistent. In a command, this error halts the node.
func abortDamagedIf(is bool, what string) {
	if is {
		table.AbortDamaged("%s", what)
	}
}
