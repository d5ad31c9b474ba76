package meta

import (
	"slices"
	"strings"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

// Group is a set of accounts that can be a [Member] of buckets, from Level6 on. Deleting it removes every mention of
// its name, so a later group of that name inherits nothing.
type Group struct {
	Name string `cbor:"1,keyasint"`
	// Role is the role at the OpenID Connect provider whose holders are in the group. Without one, the operator adds them.
	Role string `cbor:"2,keyasint,omitempty"`
}

// Membership records that an account is in a group.
type Membership struct {
	Account string `cbor:"1,keyasint"`
	Group   string `cbor:"2,keyasint"`
	Until   int64  `cbor:"3,keyasint,omitempty"` // set exactly if it comes from a role
}

// Limits of groups.
const (
	GroupsMax        = 500
	GroupAccountsMax = 10_000
	// RoleDays is how long a login vouches for a role. The provider reports nothing in between, and keys need no login.
	RoleDays     = 30
	groupNameMax = 64
)

// CreateGroup makes a group without accounts. Applying it returns nothing.
type CreateGroup struct {
	Group Group `cbor:"1,keyasint"`
}

// ChangeGroup adds and removes accounts. Applying it returns nothing.
type ChangeGroup struct {
	Name   string   `cbor:"1,keyasint"`
	Add    []string `cbor:"2,keyasint,omitempty"`
	Remove []string `cbor:"3,keyasint,omitempty"`
}

// DeleteGroup removes a group, also from its buckets. Applying it returns nothing.
type DeleteGroup struct {
	Name string `cbor:"1,keyasint"`
}

// IsGroupName reports whether a group can have the name.
func IsGroupName(name string) bool {
	const edge = "abcdefghijklmnopqrstuvwxyz0123456789"
	return name != "" && len(name) <= groupNameMax && strings.Trim(name, edge+"._-") == "" && strings.Contains(edge, name[:1])
}

var groups = declareTable(records[Group]{
	Table: table.Table[Group]{
		Name: "group", Letter: tableGroups, ID: func(g Group) string { return g.Name },
		Key:  func(name string) []byte { return key(tableGroups).str(name) },
		Rows: func(Group) []table.Row { return nil },
	},
})

func (m Membership) id() string { return m.Account + "\x00" + m.Group }

func (m Membership) isValid(now int64) bool { return m.Until == 0 || m.Until > now }

func groupAccountsPrefix(group string) keyBuilder { return key(tableGroupAccounts).str(group) }

var memberships = declareTable(records[Membership]{
	Table: table.Table[Membership]{
		Name: "membership", Letter: tableMemberships, ID: Membership.id,
		Key:     func(id string) []byte { return key(tableMemberships).str(id) },
		Rows:    func(m Membership) []table.Row { return []table.Row{{Key: groupAccountsPrefix(m.Group).str(m.id())}} },
		Indexes: map[byte]string{tableGroupAccounts: "accounts by group"},
	},
	removal: dueMembership,
	expiry:  func(m Membership) int64 { return m.Until },
	extraCheck: func(c *check, m Membership) {
		c.checkOwnerExists(m.Account, "group "+m.Group)
		c.expectRow(groups.Key(m.Group), nil, "group %s of account %s", m.Group, m.Account)
	},
})

// readRecords returns the records whose keys have a prefix.
func readRecords[T any](r table.Reader, prefix []byte) (all []T) {
	table.Scan(r, prefix, func(k, v []byte) bool {
		all = append(all, table.Decode[T](k, v))
		return true
	})
	return all
}

// hasRows reports whether at least n keys have a prefix.
func hasRows(r table.Reader, prefix []byte, n int) bool {
	return len(table.Keys(r, prefix, table.PrefixEnd(prefix), n)) == n
}

func requireOperator(h Header) {
	refuseIf(h.Actor != (Actor{}), storage.KindForbidden, errcode.AccessDenied)
}

func (t *tx) requireGroup(name string) Group {
	g, found := groups.Get(t, name)
	refuseIf(!found, storage.KindNotFound, errcode.NoSuchGroup)
	return g
}

func (t *tx) createGroup(h Header, c CreateGroup) none {
	requireOperator(h)
	refuseInvalidIf(!IsGroupName(c.Group.Name), "name", "1 to 64 lowercase letters, digits and ._-, beginning with a letter or digit")
	refuseInvalidIf(len(c.Group.Role) > identityTextMax, "role", "at most 255 bytes")
	refuseIf(table.Has(t, groups.Key(c.Group.Name)), storage.KindConflict, errcode.GroupExists)
	refuseIf(hasRows(t, key(tableGroups), GroupsMax), storage.KindConflict, errcode.TooManyGroups)
	groups.put(t, c.Group)
	return none{}
}

func (t *tx) changeGroup(h Header, c ChangeGroup) none {
	requireOperator(h)
	g := t.requireGroup(c.Name)
	refuseIf(g.Role != "" && len(c.Add) > 0, storage.KindConflict, errcode.GroupFollowsRole)
	for _, account := range c.Remove {
		refuseIf(!t.leaveGroup(account, g.Name), storage.KindConflict, errcode.NotAMember)
	}
	for _, account := range c.Add {
		t.requireLiveAccount(account)
		t.joinGroup(Membership{Account: account, Group: g.Name})
	}
	return none{}
}

func (t *tx) joinGroup(m Membership) {
	isNew := !table.Has(t, memberships.Key(m.id()))
	refuseIf(isNew && hasRows(t, groupAccountsPrefix(m.Group), GroupAccountsMax), storage.KindConflict, errcode.GroupFull)
	memberships.put(t, m)
}

func (t *tx) leaveGroup(account, group string) (wasIn bool) {
	id := Membership{Account: account, Group: group}.id()
	if wasIn = table.Has(t, memberships.Key(id)); wasIn {
		memberships.remove(t, id)
	}
	return wasIn
}

func (t *tx) deleteGroup(h Header, c DeleteGroup) none {
	requireOperator(h)
	who := Member{Group: t.requireGroup(c.Name).Name}
	for _, b := range buckets.ListByIndex(t, who.bucketsPrefix()) {
		buckets.put(t, b.withoutMember(who))
	}
	for _, m := range memberships.ListByIndex(t, groupAccountsPrefix(c.Name)) {
		memberships.remove(t, m.id())
	}
	groups.remove(t, c.Name)
	return none{}
}

// followRoles puts an account into the groups of these roles, and takes it out of those of all other roles.
func (t *tx) followRoles(account string, roles []string) {
	for _, g := range readRecords[Group](t, key(tableGroups)) {
		switch {
		case g.Role == "":
		case slices.Contains(roles, g.Role):
			t.joinGroup(Membership{Account: account, Group: g.Name, Until: t.now.Date + RoleDays*dayMillis})
		default:
			t.leaveGroup(account, g.Name)
		}
	}
}

func (s *purgeStep) leaveGroups() (done bool) {
	return s.removeIndexed(tableMemberships, 0, func(group string) { s.leaveGroup(s.job.Account, group) })
}

// GroupLookup finds an account's groups for a decision, which asks only if the bucket has a group among its members.
type GroupLookup interface {
	isInGroup(account, group string) bool
}

func isInGroup(r table.Reader, account, group string, now int64) bool {
	m, found := memberships.Get(r, Membership{Account: account, Group: group}.id())
	return found && m.isValid(now)
}

func (t *tx) isInGroup(account, group string) bool { return isInGroup(t, account, group, t.now.Date) }

func (f *FSM) isInGroup(account, group string) (is bool) {
	err := f.view("isInGroup", func(r table.Reader) { is = isInGroup(r, account, group, f.Now()) })
	return err == nil && is
}

func validMemberships(r table.Reader, all []Membership) []Membership {
	now := readTimes(r).Date
	return slices.DeleteFunc(all, func(m Membership) bool { return !m.isValid(now) })
}

func membershipsOf(r table.Reader, account string) []Membership {
	return validMemberships(r, readRecords[Membership](r, key(tableMemberships).str(account)))
}

// Groups returns all groups, sorted by name.
func (f *FSM) Groups() (all []Group, err error) {
	err = f.view("Groups", func(r table.Reader) { all = readRecords[Group](r, key(tableGroups)) })
	return all, err
}

// GroupsOf returns the groups of an account, sorted by name.
func (f *FSM) GroupsOf(account string) (all []Membership, err error) {
	err = f.viewSnapshot("GroupsOf", func(r table.Reader) { all = membershipsOf(r, account) })
	return all, err
}

// GroupState is a group with its accounts, and the names of the buckets that it is a member of.
type GroupState struct {
	Group

	Accounts []Membership
	Buckets  []string
}

// Group returns a group by its name.
func (f *FSM) Group(name string) (g GroupState, found bool, err error) {
	err = f.viewSnapshot("Group", func(r table.Reader) {
		g.Group, found = groups.Get(r, name)
		g.Accounts = validMemberships(r, memberships.ListByIndex(r, groupAccountsPrefix(name)))
		g.Buckets = sharedNames(r, Member{Group: name}.bucketsPrefix())
	})
	return g, found, err
}
