package meta

import (
	"reflect"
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

// restrictedBy returns the access that both allow, with the later owner.
func (s bucketAccess) restrictedBy(later bucketAccess) bucketAccess {
	var members []Member
	for _, m := range s.members {
		if m.Account != later.owner {
			m.Role = min(m.Role, roleAmong(later.members, m))
		}
		if m.Role != NoRole {
			members = append(members, m)
		}
	}

	s.owner, s.members = later.owner, members
	s.public = s.public && later.public
	s.anyHost = s.anyHost && later.anyHost
	s.ignoresACLs = s.ignoresACLs || later.ignoresACLs
	s.block |= later.block
	s.policy, _ = s.policy.restrictedBy(later.policy)
	s.isPolicyDormant = s.isPolicyDormant || later.isPolicyDormant
	return s
}

func roleAmong(members []Member, m Member) MemberRole {
	if at := slices.IndexFunc(members, m.Is); at >= 0 {
		return members[at].Role
	}
	return NoRole
}

// accessHistory is what is known of the access to a bucket since the past state.
type accessHistory struct {
	narrowest bucketAccess
	last      bucketAccess // saves comparing the policies after each write of an object
}

func newAccessHistory(past bucketAccess) accessHistory {
	narrowest := past
	narrowest.members = append(slices.Clone(past.members), Member{Account: past.owner, Role: Writer}) // a former owner may stay a member
	return accessHistory{narrowest: narrowest, last: past}
}

func (h accessHistory) followedBy(later bucketAccess) accessHistory {
	if reflect.DeepEqual(h.last, later) {
		return h
	}
	return accessHistory{narrowest: h.narrowest.restrictedBy(later), last: later}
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

// laterAccess returns the narrowest access that a bucket has had. Its deletion has ended all access but the owner's, as undo
// assumes too. The restrictions of a successor with its name and owner also count.
func (a *amendment) laterAccess(b Bucket) bucketAccess {
	last := a.restrictions.buckets[b.Number].narrowest
	successor, _ := buckets.Get(a.later, b.Name)
	if successor.identity() == b.identity() {
		return last
	}

	closed := bucketAccess{owner: last.owner, ignoresACLs: last.ignoresACLs, block: last.block, policy: last.policy.denials()}
	closed = a.restrictions.addHeirsTo(closed, b.Number, b.Name)
	if successor.Account == last.owner {
		closed.block |= successor.Block.flags()
		closed.policy = closed.policy.withDenialsOf(readBucketPolicy(a.later, successor))
	}
	return closed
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
		role := roleAmong(later, m)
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
