package meta

import (
	"slices"
	"testing"

	"ringbin/storage"
	"ringbin/storage/access"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

// keyOfAnn returns an S3 key for a trial.
func keyOfAnn(scopes ...string) Key {
	return Key{ID: "k", Account: "ann", API: APIS3, Scopes: scopes, Index: trialIndex}
}

// denial returns a policy that denies actions to all clients.
func denial(actions access.Actions) access.Policy {
	everybody := []string{access.Everybody}
	return access.Policy{{Deny: true, Accounts: everybody, Actions: actions, Versions: actions, Resources: []string{"*"}}}
}

func TestTermsOfDeletingAVersion(t *testing.T) {
	t.Parallel()
	x := newTrial(t)
	var b Bucket
	var lock ObjectLock
	var k Key
	var h Header
	var c DeleteObjects
	readOnly := &KeyPolicy{Statements: ScopePolicy(S3Read)}
	publicButDenying := append(denial(access.DeleteObject), readOnly.Statements...)
	restrict := assign(&b.Block, NewPublicBlock(RestrictPublicBuckets))

	x.check(func(vary func()) any {
		b = x.requireBucket("one")
		lock = ObjectLock{Mode: LockGovernance, Until: atSettled + 1}
		k = keyOfAnn(S3Delete, S3Bypass)
		h = Header{}
		c = DeleteObjects{Bucket: "one", Objects: []ObjectDeletion{{Key: "a", Version: VersionNull}}, Bypass: true}
		vary()

		x.addObject(b, Object{Key: "a", Properties: ObjectProperties{Lock: lock}})
		h.Actor = x.withKey(k).Actor
		if code := x.deleteObjects(h, c).Refused[0]; code != "" {
			return code
		}
		return x.isUnreferenced()
	}, []term{
		{"no bypass is requested", func() { c.Bypass = false }, errcode.ObjectLocked},
		{"no scope to bypass", func() { k = keyOfAnn(S3Delete) }, errcode.ObjectLocked},
		{"a web session", func() { k.API = APILoginLink }, errcode.ObjectLocked},
		{"bypassing is denied", func() { b.Policy = denial(access.Bypass) }, errcode.ObjectLocked},
		{"a legal hold", func() { lock.Hold = true }, errcode.ObjectLocked},
		{"only a legal hold", func() { lock = ObjectLock{Hold: true} }, errcode.ObjectLocked},
		{"compliance", func() { lock.Mode = LockCompliance }, errcode.ObjectLocked},
		{"compliance has expired", func() { lock = ObjectLock{Mode: LockCompliance, Until: atSettled} }, true},
		{"no mode", func() { lock.Mode = LockNone }, true},
		{"no version is named", func() { c.Objects[0].Version = "" }, false},
		{"another ETag", func() { c.Objects[0].ETag = "other" }, "precondition_failed"},
		{"no scope to delete", func() { k = keyOfAnn(S3Put, S3Bypass) }, errcode.AccessDenied},
		{"append only", func() { k = keyOfAnn(S3Append, S3Bypass) }, errcode.AppendOnly},
		{"another prefix", func() { k.Buckets = []string{"one/b"} }, errcode.AccessDenied},
		{"another account", func() { k.Account = "bob" }, errcode.AccessDenied},
		{"the bucket's policy", func() { b.Policy = denial(access.DeleteObject) }, errcode.AccessDenied},
		{"the key's policy", func() { k.Policy = readOnly }, errcode.AccessDenied},
		{"the key's policy denies other actions", func() { k.Policy = &KeyPolicy{Statements: denial(access.Read)} }, true},
		{"the parent's policy", func() { k.Imported = &ImportedKey{Inherited: readOnly} }, errcode.AccessDenied},
		{"the session's policy", func() { h.Temporary = &Temporary{Policy: readOnly.Statements} }, errcode.AccessDenied},
		{"the owner is being deleted", x.deleteAnn, errcode.AccountDeleted},
		{"hiding it needs no bypass", both(assign(&c.Bypass, false), func() { c.Objects[0].Version = "" }), false},
		{"an import without the scope", func() { c.Objects[0].Import = &Import{} }, errcode.AccessDenied},
		{"a Deny in a suspended policy", both(assign(&b.Policy, publicButDenying), restrict), errcode.AccessDenied},
	})
}

func TestTermsOfChangingALock(t *testing.T) {
	t.Parallel()
	x := newTrial(t)
	var was, next ObjectLock
	var k Key
	var c UpdateObject
	comply := func() { was.Mode, next.Mode = LockCompliance, LockCompliance }
	release := func() { c.Retention, c.Hold = nil, new(false) }
	const latest = atDate + lockDaysDefault*dayMillis

	x.check(func(vary func()) any {
		was = ObjectLock{Mode: LockGovernance, Until: atDate + 2, Hold: true}
		next = ObjectLock{Mode: LockGovernance, Until: atDate + 1}
		k = keyOfAnn(S3Write, S3Bypass)
		c = UpdateObject{Bucket: "one", Key: "a", Retention: &next, Bypass: true}
		vary()

		x.addObject(x.requireBucket("one"), Object{Key: "a", Properties: ObjectProperties{Lock: was}})
		x.updateObject(x.withKey(k), c)
		return true
	}, []term{
		{"no bypass is requested", func() { c.Bypass = false }, errcode.ObjectLocked},
		{"no scope to bypass", func() { k = keyOfAnn(S3Write) }, errcode.ObjectLocked},
		{"no scope to lock", func() { k = keyOfAnn(S3Put, S3Bypass) }, errcode.AccessDenied},
		{"compliance", comply, errcode.ObjectLocked},
		{"compliance, the same date", both(comply, assign(&next.Until, atDate+2)), true},
		{"from compliance to governance", func() { was = ObjectLock{Mode: LockCompliance, Until: atSettled + 1} }, errcode.ObjectLocked},
		{"compliance has expired", func() { was = ObjectLock{Mode: LockCompliance, Until: atSettled} }, true},
		{"no mode before", both(assign(&was.Mode, LockNone), assign(&c.Bypass, false)), true},
		{"a date without a mode", func() { next.Mode = LockNone }, "invalid_parameter"},
		{"in the past", func() { next.Until = atDate }, "retain_until"},
		{"the latest date", func() { next.Until = latest }, true},
		{"too far ahead", func() { next.Until = latest + 1 }, "retain_until"},
		{"releasing the hold", release, true},
		{"releasing it without the scope", both(release, assign(&k, keyOfAnn(S3Write))), errcode.ObjectLocked},
	})
}

func TestTermsOfTheDefaultLock(t *testing.T) {
	t.Parallel()
	x := newTrial(t)
	var b Bucket
	var o Object

	x.check(func(vary func()) any {
		b = Bucket{Lock: BucketLock{On: true, Mode: LockCompliance, Days: 2}}
		o = Object{}
		vary()

		x.checkNewVersionLock(b, &o)
		return o.Properties.Lock.Until == atDate+2*dayMillis
	}, []term{
		{"no default", func() { b.Lock.Mode = LockNone }, false},
		{"its own retention", func() { o.Properties.Lock = ObjectLock{Mode: LockGovernance, Until: atDate + 1} }, false},
		{"a legal hold", func() { o.Properties.Lock.Hold = true }, true},
		{"a legal hold without locks", both(assign(&o.Properties.Lock.Hold, true), assign(&b.Lock.On, false)), "no_object_lock"},
		{"imported", func() { o.Origin.ID = "v1" }, false},
	})
}

func TestTermsOfErasingAfterATakedown(t *testing.T) {
	t.Parallel()
	x := newTrial(t)
	var lock ObjectLock
	var u Upload

	x.check(func(vary func()) any {
		lock = ObjectLock{Mode: LockCompliance, Until: atSettled}
		u = Upload{ID: "u", Account: "ann", LockedUntil: atSettled}
		x.putUpload(u)
		vary()

		x.addObject(x.requireBucket("one"), Object{Key: "a", Properties: ObjectProperties{Lock: lock}})
		part := Part{Number: 1, CID: oneGiB}
		table.Put(x, partKey("u", 1), part)
		content, _ := readBlobRecord(x, oneGiB)
		x.addContentRef(u.partContentRef(part), content, true, nil)

		x.takeDown()
		x.now.Running += trialGrace
		x.condemn(Header{}, Condemn{CIDs: []storage.CID{oneGiB}})
		content, _ = readBlobRecord(x, oneGiB)
		if content.Unreferenced == x.now.Running {
			return "postponed"
		}
		return content.Condemned == trialIndex
	}, []term{
		{"the object is retained", func() { lock.Until++ }, "postponed"},
		{"the object is held", func() { lock.Hold = true }, "postponed"},
		{"the part is retained", func() { x.updateUploadLock("u", lock, ObjectLock{Until: atSettled + 1}) }, "postponed"},
		{"the part is held", func() { x.updateUploadLock("u", lock, ObjectLock{Hold: true}) }, "postponed"},
	})
}

func TestTermsOfExpiringAnObject(t *testing.T) {
	t.Parallel()
	x := newTrial(t)
	var b Bucket
	var r ExpiryRule
	var o Object
	byDate := func(date int64) func() { return func() { r.Days, r.Date = 0, date } }

	x.check(func(vary func()) any {
		b = Bucket{Name: "two", Account: "ann", Number: 2, DatesSet: atSettled + 1}
		r = ExpiryRule{Prefix: "a", Days: 1, MinBytes: 5, BelowBytes: 6, Tags: []Tag{{"k", "1"}, {"l", "2"}}}
		o = Object{Key: "ab", Size: 5, Modified: atSettled - dayMillis - 1}
		o.Properties.Tags = slices.Clone(r.Tags)
		vary()

		b.Rules = append(b.Rules, r)
		x.addObject(b, o)
		x.expireObjects(Header{}, ExpireObjects{Bucket: "two", Keys: []string{o.Key}})
		if x.requireBucket("two").Versions > 0 {
			return "hidden"
		}
		return x.isUnreferenced()
	}, []term{
		{"too young", func() { o.Modified++ }, false},
		{"disabled", func() { r.Disabled = true }, false},
		{"no days", func() { r.Days = 0 }, false},
		{"another prefix", func() { o.Key = "ba" }, false},
		{"too small", func() { o.Size-- }, false},
		{"too large", func() { o.Size++ }, false},
		{"no largest size", func() { r.BelowBytes = 0 }, true},
		{"a tag is missing", func() { o.Properties.Tags = o.Properties.Tags[:1] }, false},
		{"a tag differs", func() { o.Properties.Tags[0].Value = "2" }, false},
		{"a later rule too", func() { b.Rules = []ExpiryRule{{Days: 9}} }, true},
		{"an earlier rule too", both(assign(&b.Rules, []ExpiryRule{{Days: 1}}), assign(&r.Days, 9)), true},
		{"a future date", byDate(atSettled + dayMillis), false},
		{"written before the date was set", both(byDate(atSettled), assign(&o.Modified, atSettled)), true},
		{"written since", both(byDate(atSettled), assign(&o.Modified, atSettled+1)), false},
		{"versioning", func() { b.Versioning = VersionsEnabled }, "hidden"},
		{"suspended versioning", func() { b.Versioning = VersionsSuspended }, "hidden"},
		{"a rule without an expiry too", both(assign(&b.Rules, []ExpiryRule{{Days: 1}}), assign(&r.Days, 0)), true},
		{"too young, and no date was ever set", both(assign(&b.DatesSet, 0), func() { o.Modified++ }), false},
	})
}

// expiresVersion stores the versions of one name, oldest first, and reports whether a rule erases the one with the
// position `at`.
func (x *trial) expiresVersion(r ExpiryRule, versions []Object, at int) bool {
	b := x.requireBucket("one")
	b.Rules = []ExpiryRule{r}
	for i, o := range versions {
		o.Key = "a"
		o.Sequence = int64(i)
		o.TakenDown = true // so it needs no content
		if i == len(versions)-1 && !o.Marker {
			x.putCurrentVersion(&b, o)
		} else {
			x.putNoncurrentVersion(&b, o)
		}
	}
	x.putBucket(b)

	x.expireObjects(Header{}, ExpireObjects{Bucket: "one", Versions: []OldVersion{{"a", int64(at)}}})
	return !table.Has(x, versionKey(b.Number, "a", int64(at)))
}

func TestTermsOfExpiringAnOldVersion(t *testing.T) {
	t.Parallel()
	x := newTrial(t)
	var r ExpiryRule
	var old, next, newest Object

	x.check(func(vary func()) any {
		r = ExpiryRule{OldDays: 1, OldKept: 1}
		old = Object{Properties: ObjectProperties{Lock: ObjectLock{Mode: LockGovernance, Until: atSettled}}}
		next = Object{Modified: atSettled - dayMillis - 1}
		newest = Object{Modified: atSettled}
		vary()

		return x.expiresVersion(r, []Object{old, next, newest}, 0)
	}, []term{
		{"replaced too recently", func() { next.Modified++ }, false},
		{"among those to keep", func() { r.OldKept++ }, false},
		{"behind a marker", func() { newest.Marker = true }, true},
		{"that marker is no old version", both(assign(&newest.Marker, true), assign(&r.OldKept, 2)), false},
		{"only days", func() { r.OldKept = 0 }, true},
		{"only a number", func() { r.OldDays = 0 }, true},
		{"a rule for other things", func() { r = ExpiryRule{Days: 1, Markers: true} }, false},
		{"not selected", func() { r.Prefix = "b" }, false},
		{"retained", func() { old.Properties.Lock.Until++ }, false},
		{"held", func() { old.Properties.Lock.Hold = true }, false},
	})
}

func TestTermsOfExpiringAMarker(t *testing.T) {
	t.Parallel()
	x := newTrial(t)
	var r ExpiryRule
	var marker Object
	var older, newer []Object

	x.check(func(vary func()) any {
		r = ExpiryRule{Days: 1, OldDays: 1}
		marker = Object{Marker: true, Modified: atSettled - dayMillis - 1}
		older, newer = nil, nil
		vary()

		return x.expiresVersion(r, slices.Concat(older, []Object{marker}, newer), len(older))
	}, []term{
		{"too young", func() { marker.Modified++ }, false},
		{"no days", func() { r.Days = 0 }, false},
		{"a rule for markers", func() { r = ExpiryRule{Markers: true} }, true},
		{"a rule with tags", func() { r.Tags = []Tag{{}} }, false},
		{"a rule with a smallest size", func() { r.MinBytes = 1 }, false},
		{"a rule with a largest size", func() { r.BelowBytes = 1 }, false},
		{"it hides a version", func() { older = []Object{{}} }, false},
		{"it was just replaced", func() { newer = []Object{{Modified: atSettled}} }, false},
	})
}

func TestTermsOfExpiringAMultipartUpload(t *testing.T) {
	t.Parallel()
	x := newTrial(t)
	var r ExpiryRule
	var u Upload

	x.check(func(vary func()) any {
		b := x.requireBucket("one")
		r = ExpiryRule{Prefix: "a", UploadDays: 1}
		u = Upload{ID: "u", Number: b.Number, Key: "ab", Begun: atSettled - dayMillis - 1, Expires: atSettled + 1}
		vary()

		b.Rules = []ExpiryRule{r}
		b.Uploads = 1
		x.putBucket(b)
		x.putUpload(u)
		x.expireObjects(Header{}, ExpireObjects{Bucket: "one", Uploads: []string{"u"}})
		return x.requireBucket("one").Uploads == 0
	}, []term{
		{"too young", func() { u.Begun++ }, false},
		{"completed", func() { u.Expires = 0 }, false},
		{"already aborted", func() { u.Expires-- }, false},
		{"another bucket", func() { u.Number++ }, false},
		{"another prefix", func() { u.Key = "ba" }, false},
		{"disabled", func() { r.Disabled = true }, false},
		{"no days", func() { r.UploadDays = 0 }, false},
	})
}

func TestTermsOfAbortingAMultipartUpload(t *testing.T) {
	t.Parallel()
	x := newTrial(t)
	var u Upload
	var k Key
	foreign := assign(&u.By, "other")

	x.check(func(vary func()) any {
		u = Upload{ID: "u", Bucket: "one", Number: x.requireBucket("one").Number, Key: "a", By: "k", Expires: atDate + 1}
		k = keyOfAnn(S3Append)
		vary()

		x.putUpload(u)
		x.abortUpload(x.withKey(k), AbortUpload{Upload: "u"})
		return true
	}, []term{
		{"completed", func() { u.Expires = 0 }, "no_such_upload"},
		{"expired", func() { u.Expires-- }, "no_such_upload"},
		{"of an earlier bucket", func() { u.Number++ }, "no_such_upload"},
		{"another account", func() { k.Account = "bob" }, errcode.AccessDenied},
		{"begun without a key", func() { u.By = "" }, true},
		{"begun by another key", foreign, errcode.AppendOnly},
		{"another key's lock file", both(foreign, assign(&u.Key, "locks/a")), true},
		{"a key that may replace", both(foreign, assign(&k, keyOfAnn(S3Put))), true},
		{"the owner is being deleted", x.deleteAnn, errcode.AccountDeleted},
	})
}

func TestTermsOfDeletingABucket(t *testing.T) {
	t.Parallel()
	x := newTrial(t)
	var b Bucket
	var k Key

	x.check(func(vary func()) any {
		b = x.requireBucket("one")
		k = keyOfAnn(S3Write)
		vary()

		x.putBucket(b)
		x.deleteBucket(x.withKey(k), DeleteBucket{Name: "one"})
		return true
	}, []term{
		{"an object", func() { b.Objects = 1 }, "bucket_not_empty"},
		{"an old version", func() { b.Versions = 1 }, "bucket_not_empty"},
		{"another account", func() { k.Account = "bob" }, errcode.AccessDenied},
		{"a key for a prefix", func() { k.Buckets = []string{"one/a"} }, errcode.AccessDenied},
		{"denied", func() { b.Policy = denial(access.DeleteBucket) }, errcode.AccessDenied},
	})
}

func TestTermsOfSuspendingVersioning(t *testing.T) {
	t.Parallel()
	x := newTrial(t)
	var b Bucket
	var k Key
	var c UpdateBucket
	deny := assign(&b.Policy, denial(access.DeleteObject))

	x.check(func(vary func()) any {
		b = Bucket{Name: "one", Account: "ann", Versioning: VersionsEnabled, Rules: []ExpiryRule{{Days: 1}}}
		k = keyOfAnn(S3Write)
		c = UpdateBucket{Name: "one", Versioning: new(VersionsSuspended)}
		vary()

		x.putBucket(b)
		x.updateBucket(x.withKey(k), c)
		return true
	}, []term{
		{"object locks", func() { b.Lock.On = true }, errcode.BucketState},
		{"turning it off", func() { c.Versioning = new(VersionsNever) }, "invalid_parameter"},
		{"no scope", func() { k = keyOfAnn(S3Put, S3Delete) }, errcode.AppendOnly},
		{"erasure is denied", deny, errcode.AccessDenied},
		{"denied, a web session", both(deny, assign(&k.API, APILoginLink)), true},
		{"denied, the rule is disabled", both(deny, func() { b.Rules[0].Disabled = true }), true},
		{"denied, enabling it", both(deny, assign(&c.Versioning, new(VersionsEnabled))), true},
		{"denied, setting rules", both(deny, assign(&c, UpdateBucket{Name: "one", Rules: &[]ExpiryRule{{Days: 2}}})), errcode.AccessDenied},
		{"denied, keeping the rules", both(deny, assign(&c, UpdateBucket{Name: "one", Rules: &b.Rules})), true},
	})
}

// With suspended versioning, a write erases the version "null", even if it is an old one.
func TestTermsOfOverwritingTheNullVersion(t *testing.T) {
	t.Parallel()
	x := newTrial(t)
	var b Bucket
	var k Key
	var null Object
	var marker bool
	appendOnly := assign(&k, keyOfAnn(S3Append))

	x.check(func(vary func()) any {
		b = Bucket{Name: "one", Account: "ann", Versioning: VersionsSuspended}
		k = keyOfAnn(S3Put)
		null = Object{Key: "a"}
		marker = false
		vary()

		x.putNoncurrentVersion(&b, null)
		x.checkMayOverwrite(x.withKey(k), b, "a", marker)
		return true
	}, []term{
		{"at level 4", x.atLevel(Level4), errcode.AccessDenied},
		{"deleting is denied", func() { b.Policy = denial(access.DeleteObject) }, errcode.AccessDenied},
		{"append only", appendOnly, errcode.AccessDenied},
		{"append only, with versioning", both(appendOnly, assign(&b.Versioning, VersionsEnabled)), true},
		{"append only, over a marker", both(appendOnly, assign(&null.Marker, true)), true},
		{"append only, no such version", both(appendOnly, assign(&null.Sequence, 1)), true},
		{"a marker", func() { marker = true }, errcode.AppendOnly},
		{"a marker, with the scope", both(assign(&marker, true), assign(&k, keyOfAnn(S3Delete))), true},
	})
}

func TestTermsOfImportingOverTheNullVersion(t *testing.T) {
	t.Parallel()
	x := newTrial(t)
	var b Bucket
	var k Key
	var null, current Object
	var in Import

	x.check(func(vary func()) any {
		b = x.requireBucket("one")
		k = keyOfAnn(S3Write, S3Bypass)
		null = Object{Key: "a", Origin: ObjectOrigin{ID: "v1"}}
		current = Object{Key: "a", Sequence: 1, Origin: ObjectOrigin{ID: "v2"}}
		in = Import{Origin: "v3", IfOrigin: "v2", Null: true}
		vary()

		x.putNoncurrentVersion(&b, null)
		x.checkImportedVersion(x.withKey(k), b, "a", &current, &in)
		return true
	}, []term{
		{"another account", func() { k.Account = "bob" }, errcode.AccessDenied},
		{"no scope", func() { k = keyOfAnn(S3Put) }, errcode.AccessDenied},
		{"backdated", func() { in.Modified = 1 }, errcode.AccessDenied},
		{"with an ETag", func() { in.ETag = "a-1" }, errcode.AccessDenied},
		{"backdated, with the scope", both(assign(&in.Modified, 1), assign(&k, keyOfAnn(S3Write, S3Backdate))), true},
		{"another version is expected", func() { in.IfOrigin = "v1" }, "precondition_failed"},
		{"no version is expected", func() { in.IfOrigin = "" }, "precondition_failed"},
		{"a client wrote it", func() { null.Origin.ID = "" }, "precondition_failed"},
		{"a client edited it", func() { null.Origin.Edited = true }, "precondition_failed"},
		{"deleting is denied", func() { b.Policy = denial(access.DeleteObject) }, errcode.AccessDenied},
		{"locked", func() { null.Properties.Lock = ObjectLock{Mode: LockGovernance, Until: atDate} }, errcode.ObjectLocked},
		{"a client wrote it, and it stays", both(assign(&null.Origin.ID, ""), assign(&in.Null, false)), true},
	})
}

func TestTermsOfPublicACLs(t *testing.T) {
	t.Parallel()
	x := newTrial(t)
	var b Bucket
	var o Object
	var version string
	ownACL := assign(&o.Properties, ObjectProperties{Access: AccessPublic, AnyHost: true})

	x.check(func(vary func()) any {
		b = Bucket{Name: "one", Account: "ann", Public: true, AnyHost: true}
		o = Object{Key: "a"}
		version = ""
		vary()

		o.Properties = o.Properties.WithoutDomain()
		return b.WithoutDomain().Shows(anonymous, o, version)
	}, []term{
		{"a private bucket", func() { b.Public = false }, false},
		{"a private object", func() { o.Properties.Access = AccessPrivate }, false},
		{"a public object", both(assign(&b.Public, false), ownACL), true},
		{"the bucket needs a domain", func() { b.AnyHost = false }, false},
		{"the object needs a domain", both(assign(&b.Public, false), assign(&o.Properties.Access, AccessPublic)), false},
		{"ACLs are disabled", func() { b.Ownership = OwnershipEnforced }, false},
		{"ACLs are ignored", func() { b.Block = NewPublicBlock(IgnorePublicACLs) }, false},
		{"all is blocked", func() { b.Block = BlockPublic }, false},
		{"nothing is blocked", func() { b.Block = BlockNothing }, true},
		{"only new ACLs are blocked", func() { b.Block = NewPublicBlock(BlockPublicACLs) }, true},
		{"a version", func() { version = VersionNull }, false},
	})
}

// A bucket stores a policy as grants or as statements, which must give the same access.
func TestTermsOfBucketPolicies(t *testing.T) {
	t.Parallel()
	x := newTrial(t)
	var readers []string
	var block PublicBlock
	public := assign(&readers, []string{anonymous})
	mixed := assign(&readers, []string{anonymous, "bob"})
	restrict := assign(&block, NewPublicBlock(RestrictPublicBuckets))

	x.check(func(vary func()) any {
		readers = []string{"bob"}
		block = BlockUnset
		vary()

		granting := Bucket{Name: "one", Account: "ann", Block: block}
		stating := granting
		for _, account := range readers {
			granting.Grants = append(granting.Grants, Grant{Account: account, Actions: ActionGet})
			s := ScopePolicy(S3Get)[0]
			if account != anonymous {
				s.Accounts = []string{account}
			}
			stating.Policy = append(stating.Policy, s)
		}

		shown := granting.Shows("bob", Object{Key: "a"}, "")
		if shown != stating.Shows("bob", Object{Key: "a"}, "") {
			return "they differ"
		}
		return shown
	}, []term{
		{"another account", func() { readers[0] = "eve" }, false},
		{"restricted", restrict, true},
		{"public", public, true},
		{"public and restricted", both(public, restrict), false},
		{"public and blocked", both(public, assign(&block, BlockPublic)), false},
		{"also public, and restricted", both(mixed, restrict), false},
		{"also public, and blocked", both(mixed, assign(&block, BlockPublic)), true},
	})
}

func TestTermsOfRepairingAPolicy(t *testing.T) {
	t.Parallel()
	x := newTrial(t)
	var k Key
	var h Header
	var action access.Actions

	x.check(func(vary func()) any {
		k = Key{ID: "k", Account: "ann", API: APILoginLink}
		h = Header{}
		action = access.PutPolicy
		vary()

		h.Actor = x.withKey(k).Actor
		b := Bucket{Name: "one", Account: "ann", Policy: denial(action)}
		return !x.client(h).Decide(&b, access.To(action, "one", "")).Denied
	}, []term{
		{"an S3 key", func() { k = keyOfAnn(S3Write) }, false},
		{"temporary credentials", func() { h.Temporary = &Temporary{} }, false},
		{"another account", func() { k.Account = "bob" }, false},
		{"another action", func() { action = access.PutLifecycle }, false},
	})
}

func TestTermsOfMembership(t *testing.T) {
	t.Parallel()
	x := newTrial(t)
	var members []Member
	var m Membership
	var q access.Request

	x.check(func(vary func()) any {
		members = []Member{{Group: "team", Role: Writer}}
		m = Membership{Account: "bob", Group: "team", Until: atDate + 1}
		q = access.To(access.DeleteObject, "one", "a")
		vary()

		memberships.put(x.tx, m)
		x.putBucket(Bucket{Name: "one", Account: "ann", Members: members})
		x.requireBucketAccess(Header{Actor: Actor{Account: "bob"}}, q)
		return true
	}, []term{
		{"lapsed", func() { m.Until-- }, errcode.AccessDenied},
		{"permanent", func() { m.Until = 0 }, true},
		{"another group", func() { m.Group = "other" }, errcode.AccessDenied},
		{"a reader", func() { members[0].Role = Reader }, errcode.AccessDenied},
		{"also a reader", func() { members = append(members, Member{Account: "bob", Role: Reader}) }, true},
		{"by name", func() { members[0] = Member{Account: "bob", Role: Writer} }, true},
		{"another name", func() { members[0] = Member{Account: "eve", Role: Writer} }, errcode.AccessDenied},
		{"a version", func() { q = q.OfVersion(VersionNull) }, errcode.AccessDenied},
		{"the owner is being deleted", x.deleteAnn, errcode.AccountDeleted},
	})
}

func TestTermsOfLeavingABucket(t *testing.T) {
	t.Parallel()
	x := newTrial(t)
	var k Key
	var change []Member

	x.check(func(vary func()) any {
		k = Key{ID: "k", Account: "bob", API: APILoginLink}
		change = []Member{{Account: "bob"}}
		vary()

		members := []Member{{Account: "bob", Role: Reader}, {Account: "eve", Role: Reader}}
		buckets.put(x.tx, Bucket{Name: "one", Account: "ann", Members: members})
		x.setMembers(x.withKey(k), SetMembers{Bucket: "one", Members: change})
		return len(x.requireBucket("one").Members) == 1
	}, []term{
		{"an S3 key", func() { k.API = APIS3 }, errcode.AccessDenied},
		{"taking a role", func() { change[0].Role = Writer }, errcode.AccessDenied},
		{"removing another member too", func() { change = append(change, Member{Account: "eve"}) }, errcode.AccessDenied},
		{"the owner", func() { k.Account = "ann" }, true},
	})
}

func TestTermsOfTransferringABucket(t *testing.T) {
	t.Parallel()
	x := newTrial(t)
	var h Header
	var b Bucket

	x.check(func(vary func()) any {
		h = Header{}
		b = Bucket{Name: "two", Account: "bob", Bytes: gib}
		x.cache.settings.FreeQuotaBytes = gib
		webhooks.put(x.tx, Webhook{Name: "hook", Accounts: []string{"bob"}})
		vary()

		buckets.put(x.tx, b)
		return x.transferBucket(h, TransferBucket{Name: "two", To: "ann"}).Account == "ann"
	}, []term{
		{"sent by a client", func() { h.Actor.Account = "bob" }, errcode.AccessDenied},
		{"during a transfer", func() { b.Transfer = &Transfer{} }, errcode.TransferRunning},
		{"disabled", x.disableAnn, errcode.OwnerDisabled},
		{"a grant names the owner", func() { b.Grants = []Grant{{Account: "bob"}} }, errcode.PolicyNamesOwner},
		{"a statement does", func() { b.Policy = access.Policy{{Accounts: []string{"bob"}}} }, errcode.PolicyNamesOwner},
		{"above the quota", func() { b.OldBytes = 1 }, "insufficient_storage"},
		{"its event target is only for the owner", func() { b.Events = []EventRule{{Webhook: "hook"}} }, errcode.TargetDenied},
	})
}

func TestTermsOfChargingTheFormerOwner(t *testing.T) {
	t.Parallel()
	x := newTrial(t)
	var b Bucket

	x.check(func(vary func()) any {
		b = Bucket{Account: "ann", Transfer: &Transfer{From: "bob", Name: "b", Sequence: 2}}
		vary()

		return b.objectContentRef("b", Object{Sequence: 1}).account == "bob"
	}, []term{
		{"no transfer", func() { b.Transfer = nil }, false},
		{"the transfer is at this version", func() { b.Transfer.Sequence-- }, false},
		{"at a later name", func() { b.Transfer.Name = "c" }, false},
		{"at an earlier name", func() { b.Transfer.Name, b.Transfer.Sequence = "a", 0 }, true},
	})
}

func TestTermsOfImportingARetention(t *testing.T) {
	t.Parallel()
	x := newTrial(t)
	var b Bucket
	var k Key
	var lock ObjectLock
	expired := assign(&lock.Until, atDate)

	x.check(func(vary func()) any {
		b = Bucket{Name: "one", Level: Level6, Lock: BucketLock{Mode: LockGovernance}}
		k = keyOfAnn(S3Write)
		lock = ObjectLock{Mode: LockGovernance, Until: atDate + 1}
		vary()

		x.requireImportedLock(x.withKey(k), b, lock)
		return true
	}, []term{
		{"no mode", func() { lock.Mode = LockNone }, errcode.AccessDenied},
		{"expired", expired, errcode.AccessDenied},
		{"expired, with the scope", both(expired, assign(&k, keyOfAnn(S3Backdate))), true},
		{"expired, without a default", both(expired, assign(&b.Lock.Mode, LockNone)), true},
		{"expired, in an older bucket", both(expired, assign(&b.Level, Level5)), errcode.AccessDenied},
		{"expired, at level 7", both(expired, x.atLevel(Level7)), errcode.AccessDenied},
		{"expired, in an older bucket at level 7", both(expired, both(assign(&b.Level, Level5), x.atLevel(Level7))), true},
	})
}

func TestTermsOfPublishingAndLocking(t *testing.T) {
	t.Parallel()
	x := newTrial(t)
	var b Bucket
	var a Actor
	var p ObjectProperties
	guest := assign(&a.Account, "bob")
	private := assign(&p.Access, AccessPrivate)

	x.check(func(vary func()) any {
		b = Bucket{Name: "one", Account: "ann", Members: []Member{{Account: "bob", Role: Writer}}}
		a = Actor{Account: "ann"}
		p = ObjectProperties{Access: AccessPublic}
		vary()

		table.AbortOnError(b.CheckProperties(a, p))
		return true
	}, []term{
		{"a guest", guest, errcode.AccessDenied},
		{"a guest, private", both(guest, private), true},
		{"a guest, locked", both(guest, assign(&p, ObjectProperties{Lock: ObjectLock{Hold: true}})), errcode.AccessDenied},
		{"ACLs are disabled", func() { b.Ownership = OwnershipEnforced }, errcode.ACLsDisabled},
		{"ACLs are disabled, private", both(assign(&b.Ownership, OwnershipEnforced), private), true},
		{"blocked", func() { b.Block = NewPublicBlock(BlockPublicACLs) }, errcode.PublicBlocked},
		{"blocked, private", both(assign(&b.Block, BlockPublic), private), true},
	})
}

// A purge keeps the marker that hides a locked version, so that the object stays deleted.
func TestTermsOfKeepingAMarker(t *testing.T) {
	t.Parallel()
	x := newTrial(t)
	var marker Object
	var others []Object

	x.check(func(vary func()) any {
		marker = Object{Key: "a", Sequence: 2, Marker: true}
		others = []Object{{Key: "a", Sequence: 1}}
		vary()

		b := x.requireBucket("one")
		for _, o := range append(others, marker) {
			x.putNoncurrentVersion(&b, o)
		}
		return b.hidesVersions(x, &marker)
	}, []term{
		{"no marker", func() { marker.Marker = false }, false},
		{"not the newest", func() { others[0].Sequence = 3 }, false},
		{"alone", func() { others = nil }, false},
	})
}

// An append-only key may repeat a write, which then changes nothing.
func TestTermsOfRepeatingAWrite(t *testing.T) {
	t.Parallel()
	x := newTrial(t)
	var o Object
	var c PutObject
	unencrypted := func() { o.Encryption.Mode, c.Encryption.Mode = Unencrypted, Unencrypted }

	x.check(func(vary func()) any {
		o = Object{CID: oneGiB, Encryption: Encryption{Mode: WithClusterKey}}
		c = PutObject{CID: sized(gib, 2), Encryption: o.Encryption}
		vary()

		return c.hasContentOf(o)
	}, []term{
		{"multipart", func() { o.Upload = "u" }, false},
		{"taken down", func() { o.TakenDown = true }, false},
		{"another mode", func() { o.Encryption.Mode = Unencrypted }, false},
		{"the client's key", func() { o.Encryption.Mode, c.Encryption.Mode = WithClientKey, WithClientKey }, false},
		{"another size", func() { c.CID = sized(gib+1, 2) }, false},
		{"another ETag", func() { c.ETag = "other" }, false},
		{"another checksum", func() { c.Checksum.Value = "other" }, false},
		{"unencrypted", unencrypted, false},
		{"unencrypted, the same CID", both(unencrypted, assign(&c.CID, oneGiB)), true},
	})
}
