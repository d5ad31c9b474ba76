package meta

import (
	"fmt"
	"slices"

	"ringbin/storage/table"
)

// The methods in this file change a past state that no node has opened yet. That state reaches other nodes only as a
// snapshot, so they need no commands and no level.

// Correction is a difference between a past state and a later one that matters for safety.
type Correction struct {
	Kind string `json:"kind"`
	ID   string `json:"id"`
	Text string `json:"text"`
	// Changed is true if the past state was corrected. It is false for money, which the operator has to settle.
	Changed bool `json:"changed"`

	// Account owns the note, bin or upload, and Bucket is or has the item, whose access was narrowed.
	Account string `json:"-"`
	Bucket  string `json:"-"`

	// DisablesRule is true if the lifecycle rule RuleID of the bucket ID was disabled. A rule's id may be empty.
	DisablesRule bool   `json:"-"`
	RuleID       string `json:"-"`

	tally *tally // nil unless Text is a sum
}

// amendment is a change of a past state.
type amendment struct {
	*tx

	later        table.Reader // the newest state of a later history
	restrictions *Restrictions
	found        []Correction

	objectChanges map[objectChange]objectChanges
}

func (a *amendment) changed(kind, id, text string) {
	a.found = append(a.found, Correction{Kind: kind, ID: id, Text: text, Changed: true})
}

func (a *amendment) changedItem(kind, id, account, text string) {
	a.found = append(a.found, Correction{Kind: kind, ID: id, Text: text, Changed: true, Account: account})
}

func (a *amendment) changedInBucket(kind, id, bucket, text string) {
	a.found = append(a.found, Correction{Kind: kind, ID: id, Text: text, Changed: true, Bucket: bucket})
}

// amend changes the state as one more log entry would.
func (f *FSM) amend(op string, change func(*amendment)) ([]Correction, error) {
	defer f.db.HoldOpen()()
	was := f.state.Load()
	a := &amendment{tx: f.newTx(was), objectChanges: map[objectChange]objectChanges{}}
	defer func() { _ = a.Close() }()
	a.index = was.at.Index + 1
	err := table.Try(func() {
		change(a)
		a.storeClockAndCounts()
	})
	if err == nil {
		err = f.commit(a.tx, table.Position{Index: a.index, Term: was.at.Term}, was.check)
	}
	return a.found, wrapInternalError(op, err)
}

// selectRecords returns the records of a table that match, so that the caller can change the table afterwards.
func selectRecords[T any](r table.Reader, letter byte, matches func(T) bool) (all []T) {
	countRecords(r, letter, func(v T) {
		if matches(v) {
			all = append(all, v)
		}
	})
	return all
}

// KeepProtections is [Restrictions.Keep] for a history of which only one later state is known.
func (f *FSM) KeepProtections(later *FSM) ([]Correction, error) {
	restrictions, err := f.NewRestrictions(PastScope{})
	if err != nil {
		return nil, err
	}
	if err := restrictions.Observe(later); err != nil {
		return nil, err
	}
	return restrictions.Keep(later)
}

// Keep withdraws from the past state the access that the later history has withdrawn, and lists each change. `newest` is
// the last state that was observed. Keep adds no access, because that history may be the work of an intruder. The
// exceptions take the place of access that it withdraws: a new secret, a new password and a new owner.
func (r *Restrictions) Keep(newest *FSM) ([]Correction, error) {
	const op = "Keep"
	return r.past.amend(op, func(a *amendment) {
		table.AbortOnError(newest.viewSnapshot(op, func(later table.Reader) {
			a.later, a.restrictions = later, r
			observation{r, a, later}.observeMissingObjects() // the log shows the deletion of names, but not of all versions

			a.keepBuckets() // first, because it can add an account
			a.warnOfLostPayments()
			a.keepObjects()
			a.keepMoves()
			a.keepAccounts()
			a.keepIdentities()
			a.keepKeys()
			a.keepRevokedSecrets()
			a.keepPaymentTokens()
			a.keepLogouts()
			a.keepGroups()
			a.keepNotes()
			a.keepBins()
			a.keepUndoRecords()
			a.keepBucketRecords()
			a.keepTakedowns()
			a.keepHiddenItems()
			a.keepRenewals()
			a.keepWebhooks()
			a.keepSettings()
			a.keepEncryption()
		}))
	})
}

// DisableLifecycleRules disables every rule that deletes objects or versions. Reads judge expiry by today's date, so such a
// rule would immediately hide what a restore was meant to bring back.
func (f *FSM) DisableLifecycleRules() ([]Correction, error) {
	return f.amend("DisableLifecycleRules", func(a *amendment) {
		for _, b := range selectRecords(a, tableBuckets, Bucket.HasExpiry) {
			rules := slices.Clone(b.Rules)
			for i, r := range rules {
				if (Bucket{Rules: rules[i : i+1]}).HasExpiry() {
					rules[i].Disabled = true
					a.found = append(a.found, Correction{
						Kind: "bucket", ID: b.Name, Text: fmt.Sprintf("lifecycle rule %q is disabled", r.ID), Changed: true,
						DisablesRule: true, RuleID: r.ID,
					})
				}
			}
			a.setLifecycleRules(&b, rules)
			buckets.put(a.tx, b)
		}
	})
}

// UnlockAccount lets a new key of an account read all its data without limits. It is for a copy of the state that
// serves only one command, and is then deleted.
func (f *FSM) UnlockAccount(id string) error {
	_, err := f.amend("UnlockAccount", func(a *amendment) {
		if a.mustGetOwner(id).IsBeingDeleted() {
			a.restoreAccount(Header{}, RestoreAccount{ID: id, Partly: true})
		}
		a.updateAccount(Header{}, UpdateAccount{ID: id, Disabled: new(false)})
		a.servePausedUploads(id)
		for _, k := range selectRecords(a, tableKeys, func(k Key) bool { return k.Account == id }) { // they may have reached their limit
			a.revokeKeyAndSessions(keys.MustGet(a, k.ID))
		}
		for _, b := range selectRecords(a, tableBuckets, func(b Bucket) bool { return b.Account == id }) {
			b.Policy = nil // a Deny applies to the owner too
			buckets.put(a.tx, b)
		}
		s := a.cache.settings
		s.RateKeyPerMinute, s.RateIPPerMinute, s.ConcurrentKey, s.ConcurrentIP = 0, 0, 0, 0
		s.Paste69.Enabled = true
		table.Put(a, singletonKey(singleSettings), s)
		a.reloadCache()
	})
	return err
}
