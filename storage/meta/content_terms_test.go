package meta

import (
	"testing"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

func TestTermsOfCondemning(t *testing.T) {
	t.Parallel()
	x := newTrial(t)
	var b blobRecord

	x.check(func(vary func()) any {
		b = blobRecord{Unreferenced: atRunning - trialGrace}
		vary()

		x.putBlob(oneGiB, b)
		x.condemn(Header{}, Condemn{CIDs: []storage.CID{oneGiB}})
		b, _ = readBlobRecord(x, oneGiB)
		return b.Condemned == trialIndex && b.CondemnedAt == atRunning
	}, []term{
		{"within the grace period", func() { b.Unreferenced++ }, false},
		{"not deleted", func() { b.Unreferenced = 0 }, false},
		{"a reference remains", func() { b.References = 1 }, false},
	})
}

func TestTermsOfCondemningEarly(t *testing.T) {
	t.Parallel()
	x := newTrial(t)
	var b blobRecord
	var a Account
	const belowHeadroom = 3 * referenceBytes

	x.check(func(vary func()) any {
		b = blobRecord{Unreferenced: atRunning, Deleted: deletedBy{Account: "ann", Class: classFree}}
		a = Account{ID: "ann", Free: Usage{DeletedBytes: belowHeadroom + 1}}
		x.cache.settings.FreeQuotaBytes = 4 * referenceBytes
		vary()

		x.putBlob(oneGiB, b)
		x.putAccount(a)
		return x.condemnEarly(Header{}, CondemnEarly{Account: "ann", CIDs: []storage.CID{oneGiB}}).Condemned == 1
	}, []term{
		{"referenced", func() { b.References = 1 }, false},
		{"deleted by another account", func() { b.Deleted.Account = "bob" }, false},
		{"not counted", func() { b.Deleted.Class = classNone }, false},
		{"paid for", func() { b.Deleted.Class = classPaid }, false},
		{"written by a stranger", func() { b.Deleted.Class = classAnonymousWrite }, false},
		{"no quota", func() { x.cache.settings.FreeQuotaBytes = 0 }, false},
		{"the bytes fit", func() { a.Free.DeletedBytes-- }, false},
		{"the number fits", func() { a.Free = Usage{Deleted: 3} }, false},
		{"too many", func() { a.Free = Usage{Deleted: 4} }, true},
	})
}

func TestTermsOfDroppingARecord(t *testing.T) {
	t.Parallel()
	x := newTrial(t)
	var at int64
	var b blobRecord

	x.check(func(vary func()) any {
		at = atRunning - 2*trialGrace
		b = blobRecord{}
		vary()

		x.markCondemned(oneGiB, b, at)
		x.dropCondemned(Header{}, DropCondemned{})
		floor, _ := table.Get[uint64](x, singletonKey(singleFloor))
		return floor == trialIndex
	}, []term{
		{"too recent", func() { at++ }, false},
		{"taken down", func() { b.Blocked = true }, false},
		{"the floor is higher", func() { table.Put(x, singletonKey(singleFloor), uint64(trialIndex+1)) }, false},
	})
}

func TestTermsOfReceipts(t *testing.T) {
	t.Parallel()
	x := newTrial(t)
	var r storage.Receipt

	x.check(func(vary func()) any {
		r = storage.Receipt{Node: "n3", Incarnation: 1, CID: oneGiB, Generation: 1, Time: atRunning - receiptMaxAge}
		vary()

		x.requireContentAllowed(oneGiB, append(x.quorum(oneGiB)[:1], r))
		return true
	}, []term{
		{"not a member", func() { r.Node = "n9" }, "not_enough_replicas"},
		{"the same node twice", func() { r.Node = "n1" }, "not_enough_replicas"},
		{"another incarnation", func() { r.Incarnation++ }, "not_enough_replicas"},
		{"other content", func() { r.CID = sized(gib, 2) }, "not_enough_replicas"},
		{"too old", func() { r.Time-- }, "not_enough_replicas"},
		{"half a grace period old", func() { x.cache.settings.DeletionGraceSeconds = 1799 }, "not_enough_replicas"},
		{"the grace period has changed", func() { x.cache.receiptsSince = r.Time + 1 }, "not_enough_replicas"},
		{"no generation", func() { r.Generation = 0 }, "not_enough_replicas"},
		{"condemned since", func() { x.putBlob(oneGiB, blobRecord{Condemned: 2}) }, "not_enough_replicas"},
		{"below the floor", func() { table.Put(x, singletonKey(singleFloor), uint64(2)) }, "not_enough_replicas"},
		{"no ring", func() { x.cache.ring = nil }, "not_enough_replicas"},
		{"not in the next ring", func() { x.cache.next = new(testRing(2, 1, "n2")) }, "not_enough_replicas"},
		{"taken down", x.takeDown, "content_blocked"},
	})
}

func TestTermsOfErasingAMovedCopy(t *testing.T) {
	t.Parallel()
	x := newTrial(t)
	var s state
	var b blobRecord

	x.check(func(vary func()) any {
		s = state{cached: *x.cache, now: x.now}
		s.ringStatus.Since = atRunning - trialGrace
		b = blobRecord{References: 1}
		vary()

		st := s.erasureStanding("n4", oneGiB, oneGiB, b)
		if st.Owned {
			return "owned"
		}
		return st.Now == atRunning && st.Settled && len(st.Witnesses) == 3
	}, []term{
		{"an owner", func() { s.ring = new(testRing(1, 1, "n4")) }, "owned"},
		{"an owner in the next ring", func() { s.next = new(testRing(2, 1, "n4")) }, "owned"},
		{"the ring is changing", func() { s.next = s.ring }, false},
		{"the ring is new", func() { s.ringStatus.Since++ }, false},
		{"the form is new", func() { b.Shards.Since = s.ringStatus.Since + 1 }, false},
		{"no ring", func() { s.ring = nil }, false},
		{"not referenced", func() { b.References = 0 }, false},
	})
}

// TestTermsOfTheFence checks the time before which a node that is short of space may erase its copies.
func TestTermsOfTheFence(t *testing.T) {
	t.Parallel()
	x := newTrial(t)
	var s state
	const changed = atRunning - 2*fenceLagMillis

	x.check(func(vary func()) any {
		s = state{cached: *x.cache, now: x.now}
		s.level = Level8
		s.ringStatus.Since = changed
		vary()

		if fence := s.erasureStanding("n4", oneGiB, oneGiB, blobRecord{References: 1}).Fence; fence != changed {
			return fence
		}
		return true
	}, []term{
		{"an owner", func() { s.ring = new(testRing(1, 1, "n4")) }, int64(0)},
		{"an owner in the next ring", func() { s.next = new(testRing(2, 1, "n4")) }, int64(0)},
		{"the ring is changing for others", func() { s.next = s.ring }, true},
		{"the ring has just changed", func() { s.ringStatus.Since = atRunning }, atRunning - fenceLagMillis},
		{"a new ring would expire no receipts", func() { s.level = Level7 }, int64(0)},
	})
}

// TestTermsOfVulnerableContent checks when the leftovers of content stay although their node is short of space.
func TestTermsOfVulnerableContent(t *testing.T) {
	t.Parallel()
	x := newTrial(t)
	var s state
	var b blobRecord
	spread := withShards(testRing(1, 3, "n1", "n2", "n3"), 0, 0, 1, 1, 2, 2)
	crowded := withShards(testRing(2, 2, "n1", "n2"), 0, 0, 0, 1, 1, 1)
	code := func() { b.Shards = shardRecord{Scheme: storage.Scheme42, Hashes: shardHashes(1), Current: 1} }

	x.check(func(vary func()) any {
		s = state{cached: *x.cache, now: x.now}
		s.ring = &spread
		b = blobRecord{References: 1}
		vary()
		return !s.erasureStanding("n4", codable, codable, b).Vulnerable
	}, []term{
		{"too few owners", func() { s.ring = &crowded }, false},
		{"too few owners in the next ring", func() { s.next = &crowded }, false},
		{"as many as the setting", func() { s.ring, s.settings.Copies = &crowded, 2 }, true},
		{"coded", code, true},
		{"shards share a node", both(code, func() { s.ring = &crowded }), false},
		{"they will in the next ring", both(code, func() { s.next = &crowded }), false},
	})
}

func TestTermsOfSweepingAnUpload(t *testing.T) {
	t.Parallel()
	x := newTrial(t)
	var r refRecord

	x.check(func(vary func()) any {
		r = refRecord{Expires: atSettled}
		vary()

		x.addUpload(r)
		x.sweep(Header{}, Sweep{})
		b, _ := readBlobRecord(x, oneGiB)
		if b.Unreferenced == erasableAtOnce {
			return "no grace period"
		}
		return b.Unreferenced == atRunning
	}, []term{
		{"not expired", func() { r.Expires++ }, false},
		{"its renewal is scheduled", func() { r.Renewal = renewal{30, renewalScheduled} }, false},
		{"its renewal is paused", func() { r.Renewal = renewal{30, renewalPaused} }, false},
		{"its renewal is unpaid", func() { r.Renewal = renewal{30, renewalUnpaid} }, true},
		{"graceless", func() { r.Graceless = true }, "no grace period"},
	})
}

func TestTermsOfSweepingALapsedUpload(t *testing.T) {
	t.Parallel()
	x := newTrial(t)
	var l lapsedUpload

	x.check(func(vary func()) any {
		l = lapsedUpload{Account: "ann", CID: oneGiB, Since: atRunning - trialGrace, Due: atSettled}
		vary()

		lapsedUploads.Set(x.tx, l)
		x.sweep(Header{}, Sweep{Limit: sweepMax})
		return !table.Has(x, lapsedUploads.Key(l.id()))
	}, []term{
		{"not due", func() { l.Due++ }, false},
		{"within the grace period", func() { l.Since++ }, false},
	})
}

func TestTermsOfChargingAnUpload(t *testing.T) {
	t.Parallel()
	x := newTrial(t)
	var h Header
	var c CommitUpload

	x.check(func(vary func()) any {
		h = Header{Actor: Actor{Account: "ann"}}
		c = CommitUpload{Account: "ann", CID: oneGiB, Days: 1000, EntryID: "e", Receipts: x.quorum(oneGiB)}
		vary()

		x.commitUpload(h, c)
		if left := x.mustGetOwner("ann").BalanceCents; left != 0 {
			return int(left)
		}
		return true
	}, []term{
		{"one cent short", func() { c.Days++ }, "insufficient_balance"},
		{"one day", func() { c.Days = 1 }, 999},
		{"no days", func() { c.Days = 0 }, "invalid_parameter"},
		{"too many days", func() { c.Days = daysAheadMax + 1 }, "invalid_parameter"},
		{"ten days are paid", func() { x.addUpload(refRecord{Expires: atDate + 10*dayMillis}) }, 10},
		{"a part of a day is paid", func() { x.addUpload(refRecord{Expires: atDate + 1}) }, 1},
		{"more days are paid", func() { x.addUpload(refRecord{Expires: atDate + 2000*dayMillis}) }, 1000},
		{"a renewal is overdue", func() { x.addUpload(refRecord{Expires: atSettled, Renewal: scheduledRenewal(30)}) }, true},
		{"anonymous", func() { h.Actor.Account, c.Account = anonymous, anonymous }, 1000},
		{"anonymous, with a key", func() { c.Account = anonymous }, "not_own_account"},
		{"another account's key", func() { h.Actor.Account = "bob" }, "not_own_account"},
		{"being deleted", x.deleteAnn, errcode.AccountDeleted},
	})
}

func TestTermsOfExtending(t *testing.T) {
	t.Parallel()
	x := newTrial(t)
	var h Header
	var c Extend
	expire := func() { x.now.Date += dayMillis }
	lapse := func() { x.expireReference(uploadRef(oneGiB, "ann"), refRecord{Expires: atDate + dayMillis}) }
	prove := func() { c.Receipts = new(x.quorum(oneGiB)) }

	x.check(func(vary func()) any {
		x.addUpload(refRecord{Expires: atDate + dayMillis})
		h = Header{}
		c = Extend{Account: "ann", CID: oneGiB, Days: 1000, EntryID: "e"}
		vary()

		return x.extend(h, c).Expires == atDate+1001*dayMillis && x.mustGetOwner("ann").BalanceCents == 0
	}, []term{
		{"one cent short", func() { c.Days++ }, "insufficient_balance"},
		{"no days", func() { c.Days = 0 }, "invalid_parameter"},
		{"too far ahead", func() { c.Days = daysAheadMax }, "invalid_parameter"},
		{"at the accepted cost", func() { c.CostMax = new(int64(1000)) }, true},
		{"above the accepted cost", func() { c.CostMax = new(int64(999)) }, "max_cost_exceeded"},
		{"the expected expiry", func() { c.IfExpires = atDate + dayMillis }, true},
		{"another expiry", func() { c.IfExpires = atDate }, "expiry_changed"},
		{"another account's key", func() { h.Actor.Account = "bob" }, "not_own_account"},
		{"another account's upload", func() { c.Account = "bob" }, "not_found"},
		{"being deleted", x.deleteAnn, errcode.AccountDeleted},
		{"taken down", x.takeDown, "not_found"},
		{"expired", expire, "not_enough_replicas"},
		{"expired, with receipts", both(expire, prove), true},
		{"expired at level 6", both(expire, x.atLevel(Level6)), "not_found"},
		{"lapsed", lapse, "not_enough_replicas"},
		{"lapsed, with receipts", both(lapse, prove), true},
		{"lapsed, above the quota", both(lapse, func() { x.cache.settings.QuotaBytes = gib - 1 }), "insufficient_storage"},
		{"lapsed and condemned", both(lapse, func() { x.markCondemned(oneGiB, blobRecord{}, atRunning) }), "not_found"},
		{"at level 6", x.atLevel(Level6), true},
	})
}

// renewalOutcome returns true if ann has paid for 30 days from now, and otherwise the state of her renewal.
func (x *trial) renewalOutcome() any {
	u, _ := findOwnUpload(x, "ann", oneGiB)
	if e, charged := table.Get[Entry](x, key(tableEntries).str("e")); charged {
		return e.AmountCents == 30 && u.ref.Expires == atDate+30*dayMillis && u.ref.Renewal == scheduledRenewal(30)
	}
	return u.ref.Renewal.State
}

func TestTermsOfRenewing(t *testing.T) {
	t.Parallel()
	x := newTrial(t)
	var h Header
	var c RenewDue

	x.check(func(vary func()) any {
		x.addUpload(refRecord{Expires: atSettled + renewalLeadMillis, Renewal: scheduledRenewal(30)})
		h = Header{}
		c = RenewDue{EntryIDs: []string{"e"}}
		vary()

		x.renewDue(h, c)
		return x.renewalOutcome()
	}, []term{
		{"not due", func() { x.now.Settled-- }, renewalScheduled},
		{"the exact balance", func() { x.putAccount(Account{ID: "ann", BalanceCents: 30}) }, true},
		{"one cent short", func() { x.putAccount(Account{ID: "ann", BalanceCents: 29}) }, renewalUnpaid},
		{"disabled", x.disableAnn, renewalPaused},
		{"taken down", x.takeDown, renewalPaused},
		{"lost", func() { c.Lost = []storage.CID{oneGiB} }, renewalPaused},
		{"other content is lost", func() { c.Lost = []storage.CID{sized(gib, 2)} }, true},
		{"revoked", func() { x.setRenewal(h, SetRenewal{Account: "ann", CID: oneGiB}) }, renewalState(0)},
		{"sent by a client", func() { h.Actor.Account = "ann" }, errcode.AccessDenied},
	})
}

func TestTermsOfRetryingARenewal(t *testing.T) {
	t.Parallel()
	x := newTrial(t)
	var h Header
	var r refRecord
	var c RetryRenewal

	x.check(func(vary func()) any {
		h = Header{}
		r = refRecord{Expires: atDate, Renewal: renewal{30, renewalUnpaid}}
		c = RetryRenewal{Account: "ann", CID: oneGiB, EntryID: "e", Receipts: x.quorum(oneGiB)}
		vary()

		x.addUpload(r)
		x.retryRenewal(h, c)
		return x.renewalOutcome()
	}, []term{
		{"paid meanwhile", func() { r.Renewal.State = renewalScheduled }, renewalScheduled},
		{"no receipts", func() { c.Receipts = nil }, "not_enough_replicas"},
		{"paused, no receipts", both(assign(&r.Renewal.State, renewalPaused), assign(&c.Receipts, nil)), true},
		{"disabled", x.disableAnn, renewalUnpaid},
		{"lost", func() { c.Lost = true }, renewalUnpaid},
		{"lost before its expiry", both(assign(&c.Lost, true), assign(&r.Expires, atDate+1)), renewalPaused},
		{"sent by a client", func() { h.Actor.Account = "ann" }, errcode.AccessDenied},
	})
}

func TestTermsOfChoosingARenewal(t *testing.T) {
	t.Parallel()
	x := newTrial(t)
	var h Header
	var r refRecord
	var c SetRenewal
	var blocked bool

	x.check(func(vary func()) any {
		blocked = false
		h = Header{}
		r = refRecord{Expires: atDate + 1}
		c = SetRenewal{Account: "ann", CID: oneGiB, Days: 30}
		vary()

		x.addUpload(r)
		x.blockContent(Header{}, BlockContent{CID: oneGiB, Block: blocked})
		x.setRenewal(h, c)
		return x.renewalOutcome() == renewalScheduled
	}, []term{
		{"expired", func() { r.Expires-- }, "conflict"},
		{"it stays unpaid", func() { r.Renewal = renewal{60, renewalUnpaid} }, false},
		{"no whole months", func() { c.Days++ }, "invalid_parameter"},
		{"negative", func() { c.Days = -30 }, "invalid_parameter"},
		{"another account's key", func() { h.Actor.Account = "bob" }, "not_own_account"},
		{"another account's upload", func() { c.Account = "bob" }, "not_found"},
		{"being deleted", x.deleteAnn, errcode.AccountDeleted},
		{"taken down", func() { blocked = true }, "not_found"},
		{"too long", func() { c.Days = 36_510 }, "invalid_parameter"},
	})
}

func TestTermsOfDeletingAnUpload(t *testing.T) {
	t.Parallel()
	x := newTrial(t)
	var h Header
	var c DeleteReference
	upload := func(name string) {
		x.commitUpload(Header{}, CommitUpload{
			Account: "ann", CID: oneGiB, Days: 1, EntryID: "e", Filename: name, Receipts: x.quorum(oneGiB),
		})
	}
	expire := func() { x.now.Date += dayMillis }
	pauseRenewal := func() {
		u, _ := findOwnUpload(x, "ann", oneGiB)
		x.putRenewal(u, renewal{30, renewalPaused})
	}

	x.check(func(vary func()) any {
		upload("a")
		h = Header{}
		c = DeleteReference{Account: "ann", CID: oneGiB, Filename: "a"}
		vary()

		x.deleteReference(h, c)
		return x.isUnreferenced()
	}, []term{
		{"it has another name", func() { upload("b") }, false},
		{"also uploaded without a name", func() { upload("") }, false},
		{"all of its names", both(func() { upload("b") }, assign(&c.Filename, "")), true},
		{"expired", expire, "not_found"},
		{"another account's key", func() { h.Actor.Account = "bob" }, "not_own_account"},
		{"another account's upload", func() { c.Account = "bob" }, "not_found"},
		{"expired, with a renewal", both(expire, pauseRenewal), true},
	})
}

func TestTermsOfBurning(t *testing.T) {
	t.Parallel()
	x := newTrial(t)
	var n Note

	x.check(func(vary func()) any {
		n = Note{Hash: "n", Account: "ann", CID: oneGiB, Burn: true, Revision: 1, Expires: atDate + 1}
		vary()

		x.putNote(x.mustGetOwner("ann"), n, nil, blobRecord{}, false)
		return x.burnNote(Header{ID: RequestID{1}}, BurnNote{Hash: "n", Revision: 1}).Won
	}, []term{
		{"an ordinary note", func() { n.Burn = false }, false},
		{"edited", func() { n.Revision++ }, false},
		{"expired", func() { n.Expires-- }, false},
		{"no expiry", func() { n.Expires = 0 }, true},
		{"burned", func() { n.Burned = 1 }, false},
		{"burned by this request", func() { n.Burned, n.BurnedBy = 1, RequestID{1} }, true},
	})
}

func TestTermsOfDeletingANote(t *testing.T) {
	t.Parallel()
	x := newTrial(t)
	var n Note
	var h Header
	var c DeleteNote
	byBob := assign(&c.Account, "bob")
	forgotten := assign(&n.Expires, atDate-dayMillis)

	x.check(func(vary func()) any {
		x.cache.settings.PasteWizard.ExpiredKeepDays = 1
		n = Note{Hash: "n", Account: "ann", CID: oneGiB}
		h = Header{}
		c = DeleteNote{Hash: "n", Account: "ann"}
		vary()

		x.putNote(x.mustGetOwner("ann"), n, nil, blobRecord{}, false)
		x.deleteNote(h, c)
		return x.isUnreferenced()
	}, []term{
		{"another account's key", func() { h.Actor.Account = "bob" }, "not_own_account"},
		{"a stranger", byBob, "not_owner"},
		{"private", func() { n.Privacy = PrivacyPrivate }, true},
		{"private, a stranger", both(byBob, assign(&n.Privacy, PrivacyPrivate)), "not_found"},
		{"an administrator", both(byBob, assign(&c.Admin, true)), true},
		{"almost forgotten", func() { n.Expires = atDate - dayMillis + 1 }, true},
		{"forgotten", forgotten, "not_found"},
		{"burned long ago", both(forgotten, assign(&n.Burned, 1)), true},
		{"its owner is being deleted", x.deleteAnn, errcode.AccountDeleted},
	})
}

func TestTermsOfReadingPastesAndLinks(t *testing.T) {
	t.Parallel()
	x := newTrial(t)
	var expires int64
	var blocked bool
	const target = "https://example.org/"

	x.check(func(vary func()) any {
		expires = atDate + 1
		blocked = false
		vary()

		table.Put(x, pasteKey("p"), Paste{CID: oneGiB, Expires: expires})
		x.putBlob(oneGiB, blobRecord{Blocked: blocked})
		_, paste := readPaste(x, "p", atDate)

		links.put(x.tx, Link{ID: "l", Destination: target, Expires: expires})
		x.blockDestination(Header{}, BlockDestination{Destination: target, Block: blocked})
		_, link := readLink(x, "l", atDate)

		if paste != link {
			return "only one is found"
		}
		return paste
	}, []term{
		{"expired", func() { expires-- }, false},
		{"no expiry", func() { expires = 0 }, true},
		{"taken down", func() { blocked = true }, false},
	})
}

// The outcome is whether the update keeps the bin's content as a version, instead of replacing it.
func TestTermsOfUpdatingABin(t *testing.T) {
	t.Parallel()
	x := newTrial(t)
	var b Bin
	var c UpdateBin
	var s JSONBinSettings
	byMaster := func(versioning *bool) { c = UpdateBin{Master: true, Versioning: versioning} }

	x.check(func(vary func()) any {
		b = Bin{}
		c = UpdateBin{Keyless: true}
		s = JSONBinSettings{PublicUpdate: true, Versioning: true, VersionsMax: 1}
		vary()

		x.cache.settings.JSONBin = s
		x.binRules().requireUpdateAllowed(b, c)
		return x.binRules().updateCreatesVersion(b, c)
	}, []term{
		{"private", func() { b.Private = true }, "key_needed"},
		{"no public updates", func() { s.PublicUpdate = false }, "key_needed"},
		{"no versioning", func() { s.Versioning = false }, false},
		{"no room for a version", func() { b.Versions = 1 }, false},
		{"a stranger wants no version", func() { c.Versioning = new(false) }, true},
		{"the owner", func() { byMaster(nil) }, true},
		{"the owner wants a version", func() { byMaster(new(true)) }, true},
		{"the owner wants no version", func() { byMaster(new(false)) }, false},
		{"private, the owner", both(assign(&b.Private, true), func() { byMaster(nil) }), false},
		{"private, with a version", both(assign(&b.Private, true), func() { byMaster(new(true)) }), true},
		{"private, without a version", both(assign(&b.Private, true), func() { byMaster(new(false)) }), false},
	})
}

// Content that is only maintained is repaired and backed up, but not served.
func TestTermsOfServingAnUpload(t *testing.T) {
	t.Parallel()
	x := newTrial(t)
	var r refRecord
	expire := assign(&r.Expires, atDate)

	x.check(func(vary func()) any {
		r = refRecord{Expires: atDate + 1}
		vary()

		x.addUpload(r)
		b, _ := readBlobRecord(x, oneGiB)
		served := x.hasLiveUpload(oneGiB)
		switch {
		case served != r.isServedAt(atDate):
			return "they differ"
		case served != b.isLiveAt(x, oneGiB, atDate):
			return "only maintained"
		}
		return served
	}, []term{
		{"expired", expire, false},
		{"its renewal is overdue", both(expire, assign(&r.Renewal, renewal{30, renewalScheduled})), true},
		{"its renewal is paused", both(expire, assign(&r.Renewal, renewal{30, renewalPaused})), "only maintained"},
		{"its renewal is unpaid", both(expire, assign(&r.Renewal, renewal{30, renewalUnpaid})), false},
	})
}

func TestTermsOfFindingARenewalToRetry(t *testing.T) {
	t.Parallel()
	x := newTrial(t)
	var a Account

	x.check(func(vary func()) any {
		a = Account{BalanceCents: 30}
		vary()

		return a.canPay(30)
	}, []term{
		{"one cent short", func() { a.BalanceCents-- }, false},
		{"disabled", func() { a.Disabled = true }, false},
	})
}

func TestTermsOfForgettingANote(t *testing.T) {
	t.Parallel()
	x := newTrial(t)

	x.check(func(vary func()) any {
		x.cache.settings.PasteWizard.ExpiredKeepDays = 1
		x.storeExpiredNote(Note{Hash: "n", Expires: atSettled - dayMillis})
		vary()

		x.sweep(Header{}, Sweep{Limit: sweepMax})
		return !table.Has(x, noteKey("n"))
	}, []term{
		{"not due", func() { x.now.Settled-- }, false},
		{"the setting was raised", func() { x.cache.settings.PasteWizard.ExpiredKeepDays++ }, false},
	})
}

func TestIsKeptByRenewal(t *testing.T) {
	t.Parallel()
	for ref, want := range map[Reference]bool{
		{RenewDays: 30}:                      true,
		{RenewDays: 0}:                       false,
		{RenewDays: 30, RenewalUnpaid: true}: false,
	} {
		if ref.IsKeptByRenewal() != want {
			t.Errorf("%+v: want %t", ref, want)
		}
	}
}
