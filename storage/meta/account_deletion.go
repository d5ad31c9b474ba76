package meta

import (
	"cmp"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

// Deleting an account has three phases:
//
//  1. [DeleteAccount] disables the account, and refuses all additions to it. Nothing is removed during the deletion
//     grace period, so [RestoreAccount] can undo this completely.
//  2. Sweeps then remove the account's records in bounded steps; see account_purge.go. Locked versions stay, with
//     their buckets, until their locks have expired.
//  3. The record of the account loses its email address, name and number. The rest stays permanently, because ledger
//     entries name it and its balance must remain their sum (invariant I5).

// AccountDeletion is the progress of an account's deletion.
type AccountDeletion struct {
	Requested int64 `cbor:"1,keyasint,omitempty"`
	UndoUntil int64 `cbor:"2,keyasint,omitempty"` // nothing is removed before this time
	Started   bool  `cbor:"3,keyasint,omitempty"` // the removal has begun
	Finished  int64 `cbor:"4,keyasint,omitempty"`
	Locked    Locks `cbor:"5,keyasint,omitzero"` // what the last complete pass over the buckets had to keep
}

// Locks counts locked object versions.
type Locks struct {
	Versions int64 `cbor:"1,keyasint,omitempty"`
	Holds    int64 `cbor:"2,keyasint,omitempty"` // those of them with a legal hold
	Until    int64 `cbor:"3,keyasint,omitempty"` // the latest retention date
}

// countIfInForce counts a lock, and reports whether it is in force at the settled date.
func (n *Locks) countIfInForce(l ObjectLock, settled int64) bool {
	if !l.isInForce(settled) {
		return false
	}
	n.Versions++
	if l.Hold {
		n.Holds++
	}
	if l.Until > settled {
		n.Until = max(n.Until, l.Until)
	}
	return true
}

// IsBeingDeleted reports whether the account's deletion was requested and has not finished.
func (a Account) IsBeingDeleted() bool { return a.Deletion.Requested != 0 && !a.IsDeleted() }

// IsDeleted reports whether only the record for the ledger remains of the account.
func (a Account) IsDeleted() bool { return a.Deletion.Finished != 0 }

func (a Account) requireNotDeleted() {
	refuseIf(a.Deletion.Requested != 0, storage.KindConflict, errcode.AccountDeleted)
}

// requireOwnerNotDeleted refuses another client's change to an item of an account that is being deleted, so that
// [RestoreAccount] finds it as it was. The account's own keys are refused anyway.
func (t *tx) requireOwnerNotDeleted(owner string) {
	if t.level() >= Level6 && owner != "" && owner != t.actor.Account {
		t.mustGetOwner(owner).requireNotDeleted()
	}
}

// DeleteAccount begins the deletion of an account, unless it has begun. Applying it returns the [Account].
type DeleteAccount struct {
	ID string `cbor:"1,keyasint"`
}

// RestoreAccount cancels the deletion of an account. Applying it returns the [Account].
type RestoreAccount struct {
	ID string `cbor:"1,keyasint"`
	// Partly allows this after the removal has begun. Nothing else gives access to the locked versions that remain.
	Partly bool `cbor:"2,keyasint,omitempty"`
}

// purge is the job that removes the records of one account. It exists exactly while the account is being deleted.
type purge struct {
	Account     string `cbor:"1,keyasint"`
	Due         int64  `cbor:"2,keyasint"` // settled date of the next step
	GraceEnd    int64  `cbor:"3,keyasint"` // running time before which there is no step
	Epoch       uint64 `cbor:"4,keyasint,omitempty"`
	WasDisabled bool   `cbor:"5,keyasint,omitempty"`

	// The position of the current pass.
	Stage  int    `cbor:"6,keyasint,omitempty"`
	Bucket string `cbor:"7,keyasint,omitempty"`
	From   []byte `cbor:"8,keyasint,omitempty"` // the next row to read
	Locked Locks  `cbor:"9,keyasint,omitzero"`
}

var purges = declareTable(records[purge]{
	Table: table.Table[purge]{
		Name: "deletion of account", Letter: tablePurges, ID: func(p purge) string { return p.Account },
		Key: func(id string) []byte { return key(tablePurges).str(id) },
		Rows: func(p purge) []table.Row {
			return []table.Row{{Key: scheduledRemovalKey(p.Due, duePurge, []byte(p.Account))}}
		},
	},
	extraCheck: func(c *check, p purge) {
		if a, _ := table.Get[Account](c.r, key(tableAccounts).str(p.Account)); !a.IsBeingDeleted() {
			c.reportProblem("the removal of the records of account %s is scheduled, but its deletion was not requested", p.Account)
		}
	},
})

// requireAccountForOperator returns an account. It refuses a command that has a client's key.
func (t *tx) requireAccountForOperator(h Header, id string) Account {
	requireOperator(h)
	a, ok := t.getAccount(id)
	refuseMissingIf(!ok)
	return a
}

func (t *tx) deleteAccount(h Header, c DeleteAccount) Account {
	a := t.requireAccountForOperator(h, c.ID)
	if a.Deletion.Requested != 0 {
		return a
	}
	p := purge{Account: a.ID, WasDisabled: a.Disabled}
	a.Disabled, a.Deletion.Requested = true, t.now.Date
	t.beginGracePeriod(&a, &p)
	t.logAccountActivity(ActivityAccountDeleting, a)
	return a
}

// beginGracePeriod postpones the next step of a purge by the deletion grace period, and writes both records.
func (t *tx) beginGracePeriod(a *Account, p *purge) {
	grace := 1000 * t.cache.settings.DeletionGraceSeconds
	p.Due, p.GraceEnd, p.Epoch = t.now.Date+grace, t.now.Running+grace, t.cache.epoch.Number
	a.Deletion.UndoUntil = p.Due
	t.putAccount(*a)
	purges.put(t, *p)
}

// UndoDeadline returns the earliest date at which the removal of an account's records can begin. That is later than
// the stored [AccountDeletion].UndoUntil after downtime or a restore; see continuePurge.
func (f *FSM) UndoDeadline(a Account) (date int64, err error) {
	date = a.Deletion.UndoUntil
	if !a.IsBeingDeleted() || a.Deletion.Started {
		return date, nil
	}
	settings := f.Settings()
	err = f.viewSnapshot("UndoDeadline", func(r table.Reader) {
		p, ok := table.Get[purge](r, purges.Key(a.ID))
		if !ok {
			return
		}
		now := readTimes(r)
		dateAhead := now.Date - now.Running
		if e, _ := table.Get[Epoch](r, singletonKey(singleEpoch)); e.Number != p.Epoch { // the next step begins a new grace period
			p.GraceEnd = max(now.Running, earliestSettling(r, settings, p.Due)) + 1000*settings.DeletionGraceSeconds
			p.Due = p.GraceEnd + dateAhead
		}
		date = max(date, max(p.GraceEnd, earliestSettling(r, settings, p.Due))+dateAhead)
	})
	return date, err
}

func (t *tx) restoreAccount(h Header, c RestoreAccount) Account {
	a := t.requireAccountForOperator(h, c.ID)
	refuseIf(a.IsDeleted(), storage.KindConflict, errcode.AccountDeleted)
	refuseIf(!a.IsBeingDeleted(), storage.KindConflict, errcode.NotDeleted)
	refuseIf(a.Deletion.Started && !c.Partly, storage.KindConflict, errcode.RemovalStarted)
	a.Disabled, a.Deletion = purges.MustGet(t, a.ID).WasDisabled, AccountDeletion{}
	t.putAccount(a)
	purges.remove(t, a.ID)
	t.logAccountActivity(ActivityAccountRestored, a)
	return a
}

func (t *tx) logAccountActivity(kind string, a Account) {
	t.appendActivity(Activity{Kind: kind, Subject: a.ID, Text: cmp.Or(a.Email, a.Name), Amount: a.BalanceCents})
}

// checkDeletion checks that an account is disabled and has a purge while it is being deleted, and counts deleted accounts.
func (c *check) checkDeletion(a Account) {
	if a.Deletion.Requested != 0 && !a.Disabled {
		c.reportProblem("account %s is deleted and not disabled", a.ID)
	}
	if a.IsBeingDeleted() {
		c.expectRow(purges.Key(a.ID), nil, "the deletion of account %s", a.ID)
	}
	if a.IsDeleted() {
		c.deletedAccounts++
	}
}
