package meta

import (
	"cmp"
	"errors"
	"fmt"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

// applyEntry applies one log entry. If it fails, the node must halt.
func (t *tx) applyEntry(index uint64, data []byte) []applied {
	stamp, commands, err := table.DecodeEntry(data)
	table.AbortOnError(err)
	t.index, t.ordinal, t.events, t.results = index, 0, 0, t.results[:0]
	t.advanceClock(stamp)
	results := make([]applied, len(commands))
	for i, c := range commands {
		results[i] = t.applyCommand(c)
	}
	t.expireStoredResults(forgetMin + 2*len(commands))
	t.putResults()
	t.storeClockAndCounts()
	return results
}

// applied is the result of one command in a Raft log entry, with the command's request id.
type applied struct {
	id     RequestID
	result Result
}

// storeClockAndCounts stores the cluster's running time and the record counts, which many commands change. It
// runs once for each log entry, not once for each database batch. So the state after an entry does not
// depend on how entries were batched.
func (t *tx) storeClockAndCounts() {
	table.Put(t, singletonKey(singleTime), t.now.Running)
	if t.counts != t.stored {
		t.stored = t.counts
		table.Put(t, singletonKey(singleCounts), t.counts)
	}
}

func (t *tx) applyCommand(b []byte) applied {
	d, err := decodeCommand(b)
	table.AbortOnError(err)
	// A request takes effect only one time. If it is repeated, it gets the first
	// answer.
	if known, ok := t.findStoredResult(d.header.ID); ok {
		return applied{d.header.ID, known.toResult()}
	}
	r := t.executeCommand(d)
	if t.watcher != nil && r.Err == nil {
		t.watcher.observeCommand(t)
	}
	r.Index = t.index
	t.storeCommandResult(d, r)
	return applied{d.header.ID, r}
}

// executeCommand applies one command. If the command is refused, the error is returned in Result.Err.
func (t *tx) executeCommand(d decoded) Result {
	var known Result
	var replay bool
	var value any
	t.actor, t.sender = d.header.Actor, Client{}
	t.restoring, t.resumed, t.initiator = false, nil, d.header.Initiator
	err := t.runWithRollback(func() {
		t.checkDeadline(d.header)
		t.checkKeyRestriction(d.header, d.body)
		if known, replay = t.replayIdempotent(d); replay {
			return
		}
		if d.spec.requiredLevel(d.body) > t.level() {
			table.AbortOnError(setRefusalOp(opCarryOut, refusalError(storage.KindUnavailable, errcode.UpgradeUnfinished, nil)))
		}
		t.checkNotHandedOver(d.spec)
		t.checkIdempotencyQuota(d.header)
		value = t.applyAndLogEdits(d)
	})
	if err == nil {
		if replay {
			return known
		}
		return Result{Value: value}
	}
	refused, ok := errors.AsType[*storage.Error](err)
	if !ok {
		table.AbortOnError(fmt.Errorf("%s: %w", d.spec.name, err))
	}
	return Result{Err: setRefusalOp(d.spec.name, refused)}
}

// storedOp is the name of the command or check that refused a request. It is part of the stored result, and so of
// the hashed state: members that disagreed about a name would diverge. A name therefore never changes, even if the
// Go type or function that it was taken from is renamed.
type storedOp string

// Names of the checks that several commands share. Any other refusal has the name of its command.
const (
	opAdmit           storedOp = "admit"
	opCarryOut        storedOp = "carryOut"
	opCheckReceipts   storedOp = "checkReceipts"
	opCheckProperties storedOp = "CheckTraits"
	opEmailTaken      storedOp = "emailTaken"
	opPost            storedOp = "post"
	opReplay          storedOp = "replay"
	opResultQuota     storedOp = "roomForAnswer"
	opWithinQuota     storedOp = "withinQuota"
)

// setRefusalOp sets the Op of a refusal to "meta."+op, unless Op is already set.
func setRefusalOp(op storedOp, refused *storage.Error) *storage.Error {
	refused.Op = cmp.Or(refused.Op, "meta."+string(op))
	return refused
}

// checkDeadline refuses a command whose deadline, h.NotAfter, has passed. It also refuses a command whose API key was
// revoked or has expired, or whose account is disabled.
func (t *tx) checkDeadline(h Header) {
	deny := func(is bool, kind storage.Kind, code string) {
		if is {
			table.AbortOnError(setRefusalOp(opAdmit, refusalError(kind, code, nil)))
		}
	}
	deny(h.NotAfter != 0 && t.now.Running > h.NotAfter, storage.KindUnavailable, errcode.TooLate)
	if h.Actor.Key == "" {
		return
	}
	k, ok := keys.Get(t, h.Actor.Key)
	deny(!ok || k.Account != h.Actor.Account, storage.KindUnauthenticated, errcode.AuthInvalid)
	deny(k.Revoked != 0 || h.Temporary != nil && h.Temporary.KeyIndex != k.Index, storage.KindUnauthenticated, errcode.AuthRevoked)
	deny(k.Expires != 0 && k.Expires <= t.now.Date, storage.KindUnauthenticated, errcode.AuthExpired)
	a, ok := t.getAccount(k.Account)
	deny(!ok || a.Disabled, storage.KindUnauthenticated, errcode.AccountDisabled)
}

// replayIdempotent returns the stored result if the client's Idempotency-Key was used
// before.
func (t *tx) replayIdempotent(d decoded) (Result, bool) {
	idem := d.header.Idem
	if idem == nil {
		return Result{}, false
	}
	known, ok := table.Get[storedResult](t, idempotencyRowKey(idem.Scope, idem.Key))
	if !ok || known.Forget <= t.now.Running {
		return Result{}, false
	}
	if string(known.Fingerprint) != string(idem.Fingerprint[:]) || known.Type != d.spec.typ {
		table.AbortOnError(setRefusalOp(opReplay, refusalError(storage.KindMismatch, errcode.IdempotencyConflict, nil)))
	}
	if known.Outline != nil {
		return Result{Value: none{}, Replayed: true}, true
	}
	r := known.toResult()
	r.Replayed = true
	return r, true
}
