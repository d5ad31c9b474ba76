package meta

import (
	"fmt"
	"reflect"
	"slices"
	"strconv"

	"ringbin/storage"
	"ringbin/storage/table"
)

// The methods in this file change a past state that no node has opened yet. That state reaches other nodes only as a
// snapshot, so they need no commands and no level.

// Correction is a difference between a past state and a later one that matters for safety.
type Correction struct {
	Kind string `json:"kind"`
	ID   string `json:"id"`
	Text string `json:"text"`
	// Changed is true if the past state was corrected, and false if the operator has to decide.
	Changed bool `json:"changed"`

	// DisablesRule is true if the lifecycle rule RuleID of the bucket ID was disabled. A rule's id may be empty.
	DisablesRule bool   `json:"-"`
	RuleID       string `json:"-"`

	tally *tally // nil unless Text is a sum
}

// amendment is a change of a past state.
type amendment struct {
	*tx

	later table.Reader
	found []Correction
}

func (a *amendment) changed(kind, id, text string) {
	a.found = append(a.found, Correction{Kind: kind, ID: id, Text: text, Changed: true})
}

func (a *amendment) warn(kind, id, text string) {
	a.found = append(a.found, Correction{Kind: kind, ID: id, Text: text})
}

// amend changes the state as one more log entry would.
func (f *FSM) amend(op string, change func(*amendment)) ([]Correction, error) {
	defer f.db.HoldOpen()()
	was := f.state.Load()
	a := &amendment{tx: f.newTx(was)}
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

// KeepProtections withdraws the access that a later state of the same cluster has withdrawn. It never grants any,
// because the later state may be the work of an intruder.
func (f *FSM) KeepProtections(later *FSM) ([]Correction, error) {
	const op = "KeepProtections"
	return f.amend(op, func(a *amendment) {
		table.AbortOnError(later.viewSnapshot(op, func(r table.Reader) {
			a.later = r
			a.warnOfLostPayments()
			for _, keep := range []func(){a.keepAccounts, a.keepKeys, a.keepPaymentTokens, a.keepLogouts, a.keepNotes, a.keepBins, a.keepTakedowns, a.keepBuckets, a.keepGroups} {
				keep()
			}
			a.warnOfRevivedRenewals()
		}))
	})
}

func (a *amendment) laterAccount(id string) (Account, bool) {
	return table.Get[Account](a.later, key(tableAccounts).str(id))
}

func (a *amendment) keepAccounts() {
	for _, was := range readRecords[Account](a, key(tableAccounts)) {
		later, known := a.laterAccount(was.ID)
		if later.Disabled && !was.Disabled {
			a.updateAccount(Header{}, UpdateAccount{ID: was.ID, Disabled: new(true)})
			a.changed("account", was.ID, "disabled, because it was disabled or deleted later")
		}
		if known && was.Admin && !later.Admin && !was.IsDeleted() {
			a.updateAccount(Header{}, UpdateAccount{ID: was.ID, Admin: new(false)})
			a.changed("account", was.ID, "no longer an administrator")
		}
		if known {
			a.warnOfLoginLinks(was, later)
		}
	}
}

func (a *amendment) keepKeys() {
	for _, k := range selectRecords(a, tableKeys, func(k Key) bool { return k.Revoked == 0 }) {
		if _, known := a.laterAccount(k.Account); !known { // the histories forked before it was created
			continue
		}
		k = keys.MustGet(a, k.ID) // revoking its parent may have changed it
		later, _ := keys.Get(a.later, k.ID)
		scopes := slices.DeleteFunc(slices.Clone(k.Scopes), func(s string) bool { return !slices.Contains(later.Scopes, s) })
		narrower, shorter := len(scopes) < len(k.Scopes), later.revokedOrExpiresAt() < k.revokedOrExpiresAt()
		owner := fmt.Sprintf(" (%q of account %s)", k.Name, k.Account)
		if a.level() >= Level7 && later.isRotationOf(k) { // below that, only a revocation bars the old secret from an import
			k.RevokedImports = later.RevokedImports
			k = a.withSecret(k, later.Hash, later.Sealed)
			keys.put(a.tx, k)
			a.changed("key", k.ID, "given its later secret"+owner)
		}
		isSameKey := later.Hash == k.Hash && later.Account == k.Account
		lostAllScopes := narrower && len(scopes) == 0
		if !isSameKey || later.Revoked != 0 || lostAllScopes {
			a.revokeKeyAndSessions(k)
			a.changed("key", k.ID, "revoked"+owner)
			continue
		}
		k.Scopes = scopes
		if shorter {
			k.Expires = later.Expires
		}
		if narrower || shorter {
			keys.put(a.tx, k)
			a.changed("key", k.ID, "restricted to its later scopes and expiry"+owner)
		}
		samePolicies := reflect.DeepEqual(k.Policy, later.Policy) && reflect.DeepEqual(k.Imported, later.Imported)
		if !samePolicies || !slices.Equal(k.Buckets, later.Buckets) {
			a.warn("key", k.ID, "its policy was changed later"+owner)
		}
	}
}

func (a *amendment) keepPaymentTokens() {
	for _, token := range readPaymentTokens(a) {
		if _, valid := findPaymentToken(a.later, token.Hash); !valid {
			a.revokePaymentToken(Header{}, RevokePaymentToken{Name: token.Name})
			a.changed("token", token.Name, "payment token revoked")
		}
	}
}

// removeEnded removes the records that the later state lacks.
func removeEnded[T any](a *amendment, d *records[T]) []T {
	ended := selectRecords(a, d.Letter, func(v T) bool { return !table.Has(a.later, d.Key(d.ID(v))) })
	for _, v := range ended {
		d.remove(a.tx, d.ID(v))
	}
	return ended
}

func (a *amendment) keepLogouts() {
	if ended := len(removeEnded(a, sessions)) + len(removeEnded(a, keyRequests)); ended > 0 {
		a.changed("logins", strconv.Itoa(ended), "ended, including links to new keys")
	}
}

func (a *amendment) keepGroups() {
	for _, m := range removeEnded(a, memberships) {
		a.changed("group", m.Group, "without account "+m.Account)
	}
}

func (a *amendment) keepNotes() {
	var read []Note
	countRecords(a, tableNotes, func(n Note) {
		later, _ := table.Get[Note](a.later, noteKey(n.Hash))
		switch {
		case !n.HasContent():
		case n.Burn && !later.HasContent() && table.Has(a.later, key(tableIssued).str(n.Hash)):
			read = append(read, n)
		case later.HasContent() && (later.Privacy > n.Privacy || later.Password != "" && later.Password != n.Password):
			a.warn("note", n.Hash, "it got a password or more privacy later")
		}
	})
	a.burnAll(read)
}

func (a *amendment) burnAll(notes []Note) {
	for _, n := range notes {
		a.burn(n, RequestID{})
		a.changed("note", n.Hash, "burned")
	}
}

// BurnNotesWithout burns the burn-after-read notes whose content the cluster has erased.
func (f *FSM) BurnNotesWithout(erased map[storage.CID]bool) ([]Correction, error) {
	return f.amend("BurnNotesWithout", func(a *amendment) {
		a.burnAll(selectRecords(a, tableNotes, func(n Note) bool { return n.Burn && erased[n.CID] }))
	})
}

func (a *amendment) keepBins() {
	countRecords(a, tableBins, func(b Bin) {
		if later, _ := bins.Get(a.later, b.ID); later.Private && !b.Private {
			a.warn("bin", b.ID, "it is public again")
		}
	})
}

func (a *amendment) keepTakedowns() {
	table.Scan(a.later, []byte{tableTakedowns}, func(k, v []byte) bool {
		switch d := table.Decode[takedown](k, v); {
		case !d.Block:
		case d.Target == "":
			if cid := cidFromKey(k[1+8:]); isTakenDown(a.later, cid) && !isTakenDown(a, cid) {
				a.blockContent(Header{}, BlockContent{CID: cid, Block: true, Reason: d.Reason, Name: d.Name})
				a.changed("content", cid.String(), "taken down")
			}
		case isDestinationBlocked(a.later, d.Target) && !isDestinationBlocked(a, d.Target):
			a.blockDestination(Header{}, BlockDestination{Target: d.Target, Block: true, Reason: d.Reason})
			a.changed("destination", d.Target, "taken down")
		}
		return true
	})
}

func (a *amendment) keepBuckets() {
	for _, b := range readRecords[Bucket](a, key(tableBuckets)) {
		later, _ := buckets.Get(a.later, b.Name)
		exists := later.Number == b.Number
		if b.HasPublicAccess() && (!exists || !later.HasPublicAccess()) {
			a.warn("bucket", b.Name, "it is public again")
		}
		switch {
		case !exists && (len(b.Members) > 0 || b.HasPolicy()):
			a.warn("bucket", b.Name, "it was deleted later, and returns with its members and its policy")
		case exists && (!reflect.DeepEqual(b.Grants, later.Grants) || !reflect.DeepEqual(b.Policy, later.Policy) || b.Block != later.Block):
			a.warn("bucket", b.Name, "its policy or public access block was changed later")
		}
		if exists && later.Account != b.Account {
			a.warn("bucket", b.Name, "it belongs to its earlier owner "+b.Account)
		}
		if exists {
			a.keepMembers(b, later)
		}
	}
}

func (a *amendment) keepMembers(b, later Bucket) {
	for _, m := range b.Members {
		role := NoRole
		if at := slices.IndexFunc(later.Members, m.Is); at >= 0 {
			role = later.Members[at].Role
		}
		if role >= m.Role || m.Account == later.Account {
			continue
		}
		text := "no longer shared with "
		b = b.withoutMember(m)
		if role != NoRole {
			m.Role = role
			b.Members = append(b.Members, m)
			text = "only readable for "
		}
		buckets.put(a.tx, b)
		a.changed("bucket", b.Name, text+m.Account+m.Group)
	}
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
		table.Put(a, singletonKey(singleSettings), s)
		a.reloadCache()
	})
	return err
}
