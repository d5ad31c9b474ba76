package meta

import (
	"cmp"
	"maps"
	"slices"

	"ringbin/storage/table"
)

// bucketAccess has the settings of a bucket that say who may use it.
type bucketAccess struct {
	owner           string
	public, anyHost bool
	ignoresACLs     bool
	block           BlockFlags
	members         []Member
	policy          writtenPolicy
	isPolicyDormant bool // the block suspends even what the policy allows named accounts
}

func readBucketAccess(r table.Reader, b Bucket) bucketAccess {
	_, namedInEffect := b.policyInEffect()
	return bucketAccess{
		owner: b.Account, public: b.Public, anyHost: b.AnyHost, ignoresACLs: b.Ownership == OwnershipEnforced, block: b.Block.flags(),
		members: b.Members, policy: readBucketPolicy(r, b), isPolicyDormant: !namedInEffect,
	}
}

func readBucketPolicy(r table.Reader, b Bucket) writtenPolicy {
	if !b.HasPolicy() {
		return writtenPolicy{}
	}
	text, _ := bucketTexts.Get(r, BucketText{Number: b.Number, Kind: TextPolicy}.id())
	return writtenPolicy{text: text.Text, grants: b.Grants, statements: b.Policy}
}

func (p PublicBlock) flags() BlockFlags {
	switch {
	case p == BlockPublic:
		return allBlockFlags
	case p.IsPartial():
		return BlockFlags(p) & allBlockFlags
	}
	return 0
}

func (a *amendment) keepBuckets() {
	for _, b := range readRecords[Bucket](a, key(tableBuckets)) {
		later := a.laterAccess(b)
		if later.owner != b.Account {
			b = a.keepOwner(b, later)
		}

		a.keepBucketPolicy(&b, later) // first, because it needs the earlier block
		a.keepBucketACL(&b, later)
		a.keepMembers(&b, later.members)
		buckets.put(a.tx, b)
	}
}

// laterAccess returns the last known access to a bucket. Its deletion has ended all access but the owner's, as undo
// assumes too. The restrictions of a successor with its name and owner also count.
func (a *amendment) laterAccess(b Bucket) bucketAccess {
	last, observed := a.restrictions.buckets[b.Number]
	if !observed {
		last = readBucketAccess(a, b)
	}
	successor, _ := buckets.Get(a.later, b.Name)
	if successor.Number == b.Number {
		return last
	}

	closed := bucketAccess{owner: last.owner, ignoresACLs: last.ignoresACLs, block: last.block, policy: last.policy.denials()}
	closed = a.restrictions.heirs[b.Number].addTo(closed, b.Name)
	if successor.Account == last.owner {
		closed.block |= successor.Block.flags()
		closed.policy = closed.policy.withDenialsOf(readBucketPolicy(a.later, successor))
	}
	if hasPublicVersion(a, b) { // the owner can lift one block more easily than set each ACL again
		closed.block = allBlockFlags
	}
	return closed
}

func hasPublicVersion(r table.Reader, b Bucket) (found bool) {
	for _, prefix := range []keyBuilder{bucketObjectsPrefix(b.Number), noncurrentVersionsPrefix(b.Number)} {
		table.Scan(r, prefix, func(k, v []byte) bool {
			found = found || table.Decode[Object](k, v).Traits.Access == AccessPublic
			return !found
		})
	}
	return found
}

// transferStep is the work of one step of a transfer that an amendment finishes.
const transferStep = 1000

// keepOwner repeats a later transfer. An owner that the past state lacks gets an account without an address or keys.
func (a *amendment) keepOwner(b Bucket, later bucketAccess) Bucket {
	if _, exists := a.getAccount(later.owner); !exists {
		owner, _ := a.laterAccount(later.owner)
		a.createAccount(Header{}, CreateAccount{ID: later.owner, Name: owner.Name})
		a.changed("account", later.owner, "created without an email address or keys, because it got a bucket later")
	}
	for b.Transfer != nil {
		a.continueTransfer(b.Name, transferStep)
		b = buckets.MustGet(a, b.Name)
	}

	former := Member{Account: b.Account}
	b = a.beginTransfer(b, later.owner)
	if at := slices.IndexFunc(later.members, former.Is); at >= 0 {
		b.Members = append(b.Members, later.members[at])
	}
	a.changedInBucket("bucket", b.Name, b.Name, "transferred from "+former.Account+" to its later owner "+later.owner)
	return b
}

func (a *amendment) keepBucketPolicy(b *Bucket, later bucketAccess) {
	was := readBucketAccess(a, *b)
	policy, _ := was.policy.restrictedBy(later.policy)
	isUnchanged := policy.equal(was.policy) && later.block&^was.block == 0 && was.isPolicyDormant == later.isPolicyDormant
	if (was.isPolicyDormant || later.isPolicyDormant) && !isUnchanged { // the change could put its statements into effect
		policy = policy.denials()
	}
	if policy.equal(was.policy) {
		return
	}

	b.Grants, b.Policy = policy.grants, policy.statements
	b.GuestsIndexed = a.level() >= Level6 && len(b.Guests()) > 0
	text := BucketText{Number: b.Number, Kind: TextPolicy, Text: policy.text}
	if b.HasPolicy() {
		bucketTexts.put(a.tx, text) // two policies together may exceed the limit of one
	} else {
		bucketTexts.remove(a.tx, text.id())
	}
	a.chargeBucketConfigQuota(b, 0)
	a.changedInBucket("bucket", b.Name, b.Name, "its policy allows only what was still allowed later; at that moment it was: "+was.policy.String())
}

func (a *amendment) keepBucketACL(b *Bucket, later bucketAccess) {
	changed := func(text string) { a.changedInBucket("bucket", b.Name, b.Name, text) }
	switch {
	case b.Public && !later.public:
		b.Public, b.AnyHost = false, false
		changed("private")
	case b.Public && b.AnyHost && !later.anyHost:
		b.AnyHost = false
		changed("public only at the S3 domain")
	}
	if later.ignoresACLs && b.Ownership != OwnershipEnforced {
		b.Ownership, b.InitialOwnership = OwnershipEnforced, false
		changed("ACLs are disabled")
	}
	if both := b.Block.flags() | later.block; both != b.Block.flags() {
		b.Block = NewPublicBlock(both)
		changed("public access is blocked")
	}
}

func (a *amendment) keepMembers(b *Bucket, later []Member) {
	for _, m := range b.Members {
		role := NoRole
		if at := slices.IndexFunc(later, m.Is); at >= 0 {
			role = later[at].Role
		}
		if role >= m.Role {
			continue
		}

		text := "no longer shared with " + m.Account + m.Group + " (" + m.Role.String() + ")"
		*b = b.withoutMember(m)
		if role != NoRole {
			m.Role = role
			b.Members = append(b.Members, m)
			text = "only readable for " + m.Account + m.Group
		}
		a.changedInBucket("bucket", b.Name, b.Name, text)
	}
}

// isMorePrivateThan reports whether the ACL of s opens an object less widely than that of `other`.
func (s ObjectProperties) isMorePrivateThan(other ObjectProperties) bool {
	if s.Access == AccessPublic && other.Access == AccessPublic {
		return other.AnyHost && !s.AnyHost
	}
	order := []ObjectAccess{AccessPrivate, AccessAsBucket, AccessPublic}
	return slices.Index(order, s.Access) < slices.Index(order, other.Access)
}

func (n bucketEntry) compare(other bucketEntry) int {
	return cmp.Or(cmp.Compare(n.bucket, other.bucket), cmp.Compare(n.name, other.name))
}

func (v objectVersion) compareVersions(other objectVersion) int {
	return cmp.Or(v.compare(other.bucketEntry), cmp.Compare(v.sequence, other.sequence))
}

func (a *amendment) keepObjects() {
	acls := maps.Clone(a.restrictions.versions)
	for id, acl := range a.restrictions.names {
		current := currentVersion(a, Bucket{Number: id.bucket}, id.name)
		if current == nil {
			continue
		}
		version := objectVersion{id, current.Sequence}
		if own, found := acls[version]; !found || acl.isMorePrivateThan(own) {
			acls[version] = acl
		}
	}

	byNumber := a.bucketsByNumber()
	for _, version := range slices.SortedFunc(maps.Keys(acls), objectVersion.compareVersions) {
		a.restrictVersion(byNumber[version.bucket], version, acls[version])
	}
}

func (a *amendment) bucketsByNumber() map[int64]Bucket {
	all := map[int64]Bucket{}
	countRecords(a, tableBuckets, func(b Bucket) { all[b.Number] = b })
	return all
}

// restrictVersion gives a version an ACL, unless its own is as private.
func (a *amendment) restrictVersion(b Bucket, version objectVersion, acl ObjectProperties) {
	row := versionRowKey(a, version.bucket, version.name, version.sequence)
	o, found := table.Get[Object](a, row)
	if !found || !acl.isMorePrivateThan(o.Traits) {
		return
	}
	o.Traits.Access, o.Traits.AnyHost = acl.Access, acl.AnyHost
	table.Put(a, row, o)

	text := [...]string{AccessAsBucket: "without its public ACL", AccessPublic: "public only at the S3 domain", AccessPrivate: "private"}[acl.Access]
	if id := b.VersionID(o); id != "" {
		text += " (version " + id + ")"
	}
	a.changedInBucket("object", b.Name+"/"+version.name, b.Name, text)
}
