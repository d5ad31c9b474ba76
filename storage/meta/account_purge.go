package meta

import (
	"bytes"

	"ringbin/storage/table"
)

// A purge removes an account's records in passes, and a pass goes through the stages of purgeStep.run. It drops
// references as the owner's own deletions would, so the content is erased under the usual rules, after another grace
// period. Nothing can be added to the account during a pass, so a pass leaves only buckets: those with locked versions,
// and those in which a lifecycle rule has just put a delete marker.

// Work of one step, in the units of [Sweep].Limit. Reading a row costs 1.
const (
	purgeRemovalCost = 4 // removing a record changes several rows
	purgeWorkMax     = 500
)

// continuePurge takes the next step of an account's purge, or postpones it.
func (t *tx) continuePurge(account string, limit int) {
	p, a := purges.MustGet(t, account), t.mustGetOwner(account)
	abortDamagedIf(!a.IsBeingDeleted(), "purge of an account whose deletion was not requested")
	switch {
	case p.Epoch != t.cache.epoch.Number:
		// The backup may have been restored to get this account back, so the grace period starts again.
		t.beginGracePeriod(&a, &p)
		return
	case t.now.Running < p.GraceEnd: // the cluster was off for a part of the grace period
		p.Due = t.now.Settled + p.GraceEnd - t.now.Running
		purges.put(t, p)
		return
	}
	s := purgeStep{tx: t, job: &p, work: min(limit, purgeWorkMax)}
	passed := s.run()
	a = t.mustGetOwner(account)
	a.Deletion.Started = true
	p.Due = t.now.Settled // behind all removals that are due already
	if passed {
		if !s.hasBuckets() {
			t.finishDeletion(a)
			return
		}
		a.Deletion.Locked, p.Due = p.Locked, p.Locked.nextPass(t.now.Settled)
		p.Stage, p.Bucket, p.From, p.Locked = 0, "", nil, Locks{}
	}
	t.putAccount(a)
	purges.put(t, p)
}

// nextPass returns when to look at the kept versions again: after a day, or when their last retention period ends.
func (n *Locks) nextPass(settled int64) int64 {
	if n.Holds > 0 && n.Until == 0 {
		return settled + dayMillis
	}
	return min(settled+dayMillis, max(settled, n.Until))
}

// finishDeletion reduces an account to what the ledger needs. It keeps the usage counters, from which other sweeps and
// [Condemn] still subtract.
func (t *tx) finishDeletion(a Account) {
	t.logAccountActivity(ActivityAccountDeleted, a)
	t.removeDigest(a.ID)
	if a.Email != "" {
		t.Del(emailKey(a.Email))
	}
	if a.Number != 0 {
		t.Del(accountNumberKey(a.Number))
	}
	a.Email, a.UnverifiedEmail, a.Name, a.Number, a.Admin = "", "", "", 0, false
	a.Deletion.Finished, a.Deletion.Locked = t.now.Date, Locks{}
	t.counts.Accounts--
	t.putAccount(a)
	purges.remove(t, a.ID)
}

// purgeStep is one bounded step of a purge.
type purgeStep struct {
	*tx

	job  *purge
	work int // what the step may still do
}

// run continues the pass, and reports whether it has reached the end. The job stores the position of a stage, so
// changing their order needs a new cluster level.
func (s *purgeStep) run() (passed bool) {
	stages := []func() (done bool){
		s.removeBuckets, s.removeUploads, s.removePastes, s.removeLinks, s.removeNotes,
		s.removeBins, s.removeCollections, s.removeSchemaDocs, s.removeIdentities, s.removeKeys,
	}
	if s.level() >= Level6 {
		stages = append(stages, s.removeKeptQuotas, s.leaveGroups, s.leaveBuckets)
	}
	if s.level() >= Level7 {
		stages = append(stages, s.removeLapsedUploads, s.removeDisplaced)
	}
	if s.level() >= Level8 {
		stages = append(stages, s.removeResumables)
	}
	for s.job.Stage < len(stages) && stages[s.job.Stage]() {
		s.job.Stage, s.job.From = s.job.Stage+1, nil
	}
	return s.job.Stage == len(stages)
}

// walk calls `visit` for the rows under a prefix, from the job's position on, while there is work left. It reports
// whether it has reached the end. `visit` reports whether it has removed something.
func (s *purgeStep) walk(prefix []byte, visit func(row []byte) (removed bool)) (done bool) {
	const rowsPerRead = 32
	if !bytes.HasPrefix(s.job.From, prefix) {
		s.job.From = prefix
	}
	for s.work > 0 {
		rows := table.Keys(s.tx, s.job.From, table.PrefixEnd(prefix), rowsPerRead)
		if len(rows) == 0 {
			return true
		}
		for _, row := range rows {
			if s.work <= 0 {
				return false
			}
			s.job.From = append(bytes.Clone(row), 0)
			if s.work--; visit(row) {
				s.work -= purgeRemovalCost - 1
			}
		}
	}
	return false
}

// removeIndexed removes the records that an index lists under the account. The last string of each row, which begins
// at least `skip` bytes after the account, is the record's id.
func (s *purgeStep) removeIndexed(index byte, skip int, remove func(id string)) (done bool) {
	prefix := key(index).str(s.job.Account)
	return s.walk(prefix, func(row []byte) bool {
		remove(lastKeyString(row[len(prefix)+skip:]))
		return true
	})
}

// indexTimeBytes is the length of a time in a key.
const indexTimeBytes = 8

func (s *purgeStep) removeBuckets() (done bool) {
	prefix := accountBucketsPrefix(s.job.Account)
	for s.work > 0 {
		next := table.Keys(s.tx, accountBucketsPrefix(s.job.Account).raw([]byte(s.job.Bucket)), table.PrefixEnd(prefix), 1)
		if len(next) == 0 {
			return true
		}
		b := buckets.MustGet(s.tx, string(next[0][len(prefix):len(next[0])-1]))
		abortDamagedIf(b.Account != s.job.Account, "bucket in the index of another account")
		if !s.emptyBucket(s.closeBucket(b)) {
			s.job.Bucket = b.Name
			return false
		}
		if b = buckets.MustGet(s.tx, b.Name); b.Objects+b.Versions == 0 {
			s.deleteBucket(Header{}, DeleteBucket{Name: b.Name})
		}
		s.job.Bucket, s.job.From = b.Name+"\x01", nil // sorts between this name and all later ones
		s.work -= purgeRemovalCost
	}
	return false
}

func (s *purgeStep) hasBuckets() bool {
	prefix := accountBucketsPrefix(s.job.Account)
	return len(table.Keys(s.tx, prefix, table.PrefixEnd(prefix), 1)) > 0
}

// closeBucket ends all access of others to a bucket, and its event notifications. Removing a version can make an older
// one current, which must not become public.
func (s *purgeStep) closeBucket(b Bucket) Bucket {
	if len(b.Members) > 0 {
		b.Members = nil
		buckets.put(s.tx, b)
	}
	if b.Block == BlockPublic && !b.Public && !b.HasPolicy() && len(b.Events) == 0 {
		return b
	}
	s.setBucketText(Header{}, SetBucketText{Bucket: b.Name, Kind: TextPolicy})
	s.setBucketText(Header{}, SetBucketText{Bucket: b.Name, Kind: TextEvents})
	s.updateBucket(Header{}, UpdateBucket{Name: b.Name, Public: new(false), Block: new(BlockPublic)})
	return buckets.MustGet(s.tx, b.Name)
}

// emptyBucket erases the versions that are not locked. Old versions come first, because erasing a current version
// makes the next one current behind the walk's position.
func (s *purgeStep) emptyBucket(b Bucket) (done bool) {
	erase := func(o *Object) bool {
		if o == nil || s.job.Locked.countIfInForce(o.Properties.Lock, s.now.Settled) {
			return false
		}
		s.eraseVersion(&b, *o)
		return true
	}
	objects := bucketObjectsPrefix(b.Number)
	done = bytes.HasPrefix(s.job.From, objects) || s.walk(noncurrentVersionsPrefix(b.Number), func(row []byte) bool {
		v, found := table.Value(s.tx, row)
		abortDamagedIf(!found, "version that vanished during a step")
		o := decodeNoncurrentVersion(row, v)
		if b.hidesVersions(s.tx, o) || !erase(o) {
			return false
		}
		if marker := newestNoncurrent(s.tx, b, o.Key); marker != nil && marker.Marker && b.locateVersion(s.tx, *marker).alone {
			erase(marker)
		}
		return true
	})
	done = done && s.walk(objects, func(row []byte) bool {
		return erase(currentVersion(s.tx, b, string(row[len(objects):len(row)-1])))
	})
	s.putBucket(b)
	return done
}

// hidesVersions reports whether o is the delete marker that keeps older versions from being current. It is erased after
// them, so that a deleted object with a locked version stays deleted.
func (b Bucket) hidesVersions(r table.Reader, o *Object) bool {
	if !o.Marker {
		return false
	}
	position := b.locateVersion(r, *o)
	return position.next == nil && !position.alone
}

func (s *purgeStep) removeUploads() (done bool) {
	prefix := key(tableRefsOf).str(s.job.Account).byte(refUpload)
	return s.walk(prefix, func(row []byte) bool {
		id := uploadRef(cidFromKey(row[len(prefix)+indexTimeBytes:]), s.job.Account)
		r, ok := s.findReference(id)
		abortDamagedIf(!ok, "list of an upload that is not there")
		s.dropRef(id, r)
		return true
	})
}

func (s *purgeStep) removePastes() (done bool) {
	return s.removeIndexed(tablePastesOf, indexTimeBytes, func(id string) {
		p, ok := table.Get[Paste](s.tx, pasteKey(id))
		abortDamagedIf(!ok, "list of a paste that is not there")
		s.dropRef(p.refID(), p.toRefRecord())
	})
}

func (s *purgeStep) removeLinks() (done bool) {
	return s.removeIndexed(tableLinksOf, indexTimeBytes, func(id string) { links.remove(s.tx, id) })
}

// removeNotes reads the notes of all accounts, because no replicated index lists them by account.
func (s *purgeStep) removeNotes() (done bool) {
	return s.walk([]byte{tableNotes}, func(row []byte) bool {
		n, _ := table.Get[Note](s.tx, row)
		if n.Account != s.job.Account {
			return false
		}
		if n.HasContent() {
			s.dropRef(n.refID(), n.toRefRecord())
		}
		s.removeNote(n)
		return true
	})
}

func (s *purgeStep) removeBins() (done bool) {
	// A sweep can move a bin out of a deleted collection, to a row before the position.
	s.job.From = nil
	return s.removeIndexed(tableBinsOf, 0, func(id string) { s.removeBin(bins.MustGet(s.tx, id)) })
}

func (s *purgeStep) removeCollections() (done bool) {
	return s.removeIndexed(tableCollectionsOf, 0, func(id string) {
		s.deleteCollection(Header{}, DeleteCollection{Account: s.job.Account, ID: id})
	})
}

// removeSchemaDocs reads the schema docs of all accounts, because no index lists them by account.
func (s *purgeStep) removeSchemaDocs() (done bool) {
	return s.binAccount(s.job.Account).SchemaDocs == 0 || s.walk([]byte{tableSchemaDocs}, func(row []byte) bool {
		d, _ := table.Get[SchemaDoc](s.tx, row)
		if d.Account != s.job.Account {
			return false
		}
		has := s.binAccount(d.Account)
		has.SchemaDocs--
		s.putBinAccount(d.Account, has)
		s.dropContentRef(d.content())
		schemaDocs.remove(s.tx, d.ID)
		return true
	})
}

// Identities and keys stay as long as locked versions do, so that the owner can read those if the account is restored.

func (s *purgeStep) removeIdentities() (done bool) {
	prefix := accountIdentitiesPrefix(s.job.Account)
	return s.hasBuckets() || s.walk(prefix, func(row []byte) bool {
		identities.remove(s.tx, string(row[len(prefix):len(row)-1]))
		return true
	})
}

func (s *purgeStep) removeKeys() (done bool) {
	return s.hasBuckets() || s.removeIndexed(tableKeysOf, 0, s.removeKeyRecord)
}
