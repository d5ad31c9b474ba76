package meta

import (
	"slices"

	"ringbin/storage"
	"ringbin/storage/access"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

// Other accounts reach a bucket as its members, or as guests that its policy names. Members are stored apart from the
// policy, so that a client which replaces the policy keeps them.

// Member is an account or a group with a role in a bucket, from Level6 on.
type Member struct {
	Account string     `cbor:"1,keyasint,omitempty"`
	Group   string     `cbor:"2,keyasint,omitempty"` // in place of Account
	Role    MemberRole `cbor:"3,keyasint,omitempty"`
}

// MemberRole determines what a [Member] may do. Each role includes the lower ones.
type MemberRole uint8

// The roles of members.
const (
	NoRole MemberRole = iota
	Reader
	Writer
)

// String returns the role's name in the APIs, or "" for NoRole.
func (r MemberRole) String() string { return [...]string{"", "read", "write"}[r] }

// right returns what the role allows. A writer cannot change old versions, not even the tags by which they may expire.
func (r MemberRole) right() access.Right {
	const reading = access.GetObject | access.ListObjects | access.ListVersions
	const writing = access.PutObject | access.DeleteObject | access.PutTagging | access.DeleteTagging |
		access.ListUploads | access.ListParts | access.AbortUpload

	actions, versions := access.WithImplied(reading, reading, true)
	if r == Writer {
		actions |= writing
	}
	return access.Right{Actions: actions, Versions: versions}
}

// MembersMax limits the members of a bucket, whose record is rewritten with every write of an object.
const MembersMax = 100

// SetMembers gives each of the members its role, and removes those with NoRole. Others stay. Besides the owner and the
// operator, a member can send it to remove itself. Applying it returns nothing.
type SetMembers struct {
	Bucket  string   `cbor:"1,keyasint"`
	Members []Member `cbor:"2,keyasint"`
}

// The kinds of rows in tableSharedWith.
const (
	sharedWithAccount = 'a'
	sharedWithGroup   = 'g'
	sharedWithGuest   = 'p'
)

// Is reports whether both are the same account or group.
func (m Member) Is(other Member) bool { return m.Account == other.Account && m.Group == other.Group }

func (m Member) bucketsPrefix() keyBuilder {
	if m.Group != "" {
		return key(tableSharedWith).byte(sharedWithGroup).str(m.Group)
	}
	return key(tableSharedWith).byte(sharedWithAccount).str(m.Account)
}

func guestBucketsPrefix(account string) keyBuilder {
	return key(tableSharedWith).byte(sharedWithGuest).str(account)
}

func (b Bucket) sharingRows() (rows []table.Row) {
	for _, m := range b.Members {
		rows = append(rows, table.Row{Key: m.bucketsPrefix().str(b.Name)})
	}
	if b.GuestsIndexed {
		for _, account := range b.Guests() {
			rows = append(rows, table.Row{Key: guestBucketsPrefix(account).str(b.Name)})
		}
	}
	return rows
}

// Guests returns the other accounts that the policy allows something by name, sorted.
func (b Bucket) Guests() (accounts []string) {
	for _, g := range b.Grants {
		accounts = append(accounts, g.Account)
	}
	for _, s := range b.Policy {
		if !s.Deny {
			accounts = append(accounts, s.Accounts...)
		}
	}
	slices.Sort(accounts)
	return slices.DeleteFunc(slices.Compact(accounts), func(a string) bool { return a == "" || a == access.Everybody || a == b.Account })
}

// IsShared reports whether the bucket has members or guests.
func (b Bucket) IsShared() bool { return len(b.Members)+len(b.Guests()) > 0 }

// RoleIn returns the highest role that the client has in a bucket, by its account or by a group.
func (c *Client) RoleIn(b *Bucket) (role MemberRole) {
	for _, m := range b.Members {
		if m.Role > role && c.IsAmong(m) {
			role = m.Role
		}
	}
	return role
}

// IsAmong reports whether the client has the member's account, or is in its group.
func (c *Client) IsAmong(m Member) bool {
	if m.Group == "" {
		return m.Account == c.Account
	}
	return c.Groups != nil && c.Groups.isInGroup(c.Account, m.Group)
}

func (b Bucket) withoutMember(m Member) Bucket {
	b.Members = slices.DeleteFunc(slices.Clone(b.Members), m.Is)
	return b
}

func (t *tx) setMembers(h Header, c SetMembers) none {
	b := t.requireBucket(c.Bucket)
	if leaves := t.client(h).InPerson && slices.Equal(c.Members, []Member{{Account: h.Actor.Account}}); !leaves {
		t.requireManagedBucket(h, c.Bucket, access.PutPolicy)
	}
	for _, m := range c.Members {
		refuseInvalidIf((m.Account == "") == (m.Group == "") || m.Role > Writer, "members", "an account or a group, with a role")
		refuseIf(m.Account == b.Account, storage.KindConflict, errcode.OwnerAsMember)
		if !slices.ContainsFunc(b.Members, m.Is) {
			t.checkNewMember(b, m)
		}
		b = b.withoutMember(m)
		if m.Role != NoRole {
			b.Members = append(b.Members, m)
		}
	}
	refuseIf(len(b.Members) > MembersMax, storage.KindConflict, errcode.TooManyMembers)
	b.admitForeignWriters()
	buckets.put(t, b)
	return none{}
}

func (t *tx) checkNewMember(b Bucket, m Member) {
	refuseIf(m.Role == NoRole, storage.KindConflict, errcode.NotAMember)
	refuseIf(hasRows(t, m.bucketsPrefix(), BucketsMax), storage.KindConflict, errcode.TooManyShares)
	t.requireLiveAccount(b.Account)
	if m.Group != "" {
		t.requireGroup(m.Group)
	} else {
		t.requireLiveAccount(m.Account)
	}
}

func (s *purgeStep) leaveBuckets() (done bool) {
	who := Member{Account: s.job.Account}
	return s.walk(who.bucketsPrefix(), func(row []byte) bool {
		buckets.put(s.tx, buckets.MustGet(s.tx, lastKeyString(row)).withoutMember(who))
		return true
	})
}

func (c *check) checkBucketMembers(b Bucket) {
	for _, m := range b.Members {
		if m.Group != "" {
			c.expectRow(groups.Key(m.Group), nil, "group %s of bucket %s", m.Group, b.Name)
		} else {
			c.checkOwnerExists(m.Account, "the members of bucket "+b.Name)
		}
	}
}

// sharedNames returns the first [BucketsMax] names under a prefix of tableSharedWith. Only a guest can have more.
func sharedNames(r table.Reader, prefix []byte) (names []string) {
	for _, row := range table.Keys(r, prefix, table.PrefixEnd(prefix), BucketsMax) {
		names = append(names, lastKeyString(row))
	}
	return names
}

// SharedBucket is another account's bucket, and the ways in which an account reaches it.
type SharedBucket struct {
	Bucket

	Role     MemberRole
	Through  []Member
	ByPolicy bool
}

// SharedBuckets returns the buckets of which an account is a member or, if asGuest is set, a guest. They are in the
// form of [FSM.BucketSummaries], and in no order.
func (f *FSM) SharedBuckets(account string, asGuest bool, budget Budget) (all []SharedBucket, err error) {
	err = f.viewSnapshot("SharedBuckets", func(r table.Reader) {
		as := []Member{{Account: account}}
		for _, m := range membershipsOf(r, account) {
			as = append(as, Member{Group: m.Group})
		}
		seen := map[string]bool{}
		add := func(prefix []byte) {
			for _, name := range sharedNames(r, prefix) {
				if seen[name] || !budget.accepts(len(name)) {
					continue
				}
				seen[name] = true
				if b := buckets.MustGet(r, name); b.Account != account {
					shared := b.SharedWith(account, func(m Member) bool { return slices.ContainsFunc(as, m.Is) })
					shared.Bucket = b.summary()
					all = append(all, shared)
				}
			}
		}
		for _, m := range as {
			add(m.bucketsPrefix())
		}
		if asGuest {
			add(guestBucketsPrefix(account))
		}
	})
	return all, err
}

// SharedWith returns how an account reaches b. `isAmong` is as [Client.IsAmong].
func (b Bucket) SharedWith(account string, isAmong func(Member) bool) SharedBucket {
	s := SharedBucket{Bucket: b, ByPolicy: slices.Contains(b.Guests(), account)}
	for _, m := range b.Members {
		if isAmong(m) {
			s.Role, s.Through = max(s.Role, m.Role), append(s.Through, m)
		}
	}
	return s
}
