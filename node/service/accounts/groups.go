package accounts

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// Person is an account as lists of members and groups show it.
type Person struct {
	ID, Email, Name string
	Disabled        bool
	BeingDeleted    bool
}

// Label returns the text by which commands and forms name the person.
func (p Person) Label() string { return cmp.Or(p.Email, p.ID) }

// PersonOf returns the account with an id. If that cannot be read, the result has only the id.
func (s *Service) PersonOf(id string) Person {
	a, _ := s.ByID(id)
	return Person{id, a.Email, a.Name, a.Disabled, a.IsBeingDeleted()}
}

// GroupMember is an account in a group.
type GroupMember struct {
	Person

	Until int64 // see [meta.Membership]
}

// Group is a group with its accounts, and the names of the buckets that it is a member of.
type Group struct {
	meta.Group

	Accounts []GroupMember
	Buckets  []string
}

// NoSuchGroupError returns the error for an unknown group.
func NoSuchGroupError(name string) error {
	return &storage.Error{
		Op: "accounts.NoSuchGroupError", Kind: storage.KindNotFound, Code: errcode.NoSuchGroup,
		Text: fmt.Sprintf(`There is no group named %.64q. The operator lists the groups with "ringbin group list"`, name),
	}
}

var groupTexts = map[string]string{
	errcode.GroupExists:      "A group with this name exists. Choose another name, or delete that group first",
	errcode.TooManyGroups:    fmt.Sprintf("The cluster has the maximum of %d groups. Delete one first", meta.GroupsMax),
	errcode.GroupFull:        fmt.Sprintf("The group has the maximum of %d accounts. Remove one first", meta.GroupAccountsMax),
	errcode.GroupFollowsRole: "This group follows a role. Give the person that role at the identity provider, and have them log in",
	errcode.NotAMember:       `One of the accounts is not in this group, so nothing was changed. "ringbin group show" lists its accounts`,
	errcode.AccountDeleted:   "One of the accounts is deleted or being deleted, so nothing was changed",
}

func (s *Service) runGroupCommand(ctx context.Context, c Caller, name string, cmd meta.Command) error {
	if err := RequireOperator("accounts.runGroupCommand", c); err != nil {
		return err
	}
	err := s.state.RunCommandFor(ctx, c, cmd)
	if storage.CodeOf(err) == errcode.NoSuchGroup {
		return NoSuchGroupError(name)
	}
	return state.Explain(err, groupTexts)
}

// CreateGroup makes a group, for the operator.
func (s *Service) CreateGroup(ctx context.Context, c Caller, g meta.Group) error {
	if g.Role != "" && s.provider == nil {
		return &storage.Error{
			Op: "accounts.CreateGroup", Kind: storage.KindInvalid, Text: "A group can follow a role only with single sign-on. Set oidc-issuer first, or omit the role",
		}
	}
	return s.runGroupCommand(ctx, c, g.Name, meta.CreateGroup{Group: g})
}

// DeleteGroup removes a group and its access to buckets, for the operator.
func (s *Service) DeleteGroup(ctx context.Context, c Caller, name string) error {
	if !meta.IsGroupName(name) {
		return NoSuchGroupError(name)
	}
	return s.runGroupCommand(ctx, c, name, meta.DeleteGroup{Name: name})
}

// ChangeGroup adds and removes accounts by their ids or email addresses, for the operator.
func (s *Service) ChangeGroup(ctx context.Context, c Caller, name string, add, remove []string) error {
	if !meta.IsGroupName(name) {
		return NoSuchGroupError(name)
	}
	var found []string
	for _, who := range slices.Concat(add, remove) {
		a, err := s.Find(ctx, c, who)
		if err != nil {
			return err
		}
		if slices.Contains(found, a.ID) {
			return &storage.Error{Op: "accounts.ChangeGroup", Kind: storage.KindInvalid, Text: who + " is named twice. Name each account once"}
		}
		found = append(found, a.ID)
	}
	return s.runGroupCommand(ctx, c, name, meta.ChangeGroup{Name: name, Add: found[:len(add)], Remove: found[len(add):]})
}

// Groups returns all groups, for the operator.
func (s *Service) Groups(ctx context.Context, c Caller) ([]meta.Group, error) {
	if err := RequireOperator("accounts.Groups", c); err != nil {
		return nil, err
	}
	if err := s.state.CatchUp(ctx); err != nil {
		return nil, err
	}
	return s.state.Applied.Groups()
}

// FindGroup returns a group, for the operator.
func (s *Service) FindGroup(ctx context.Context, c Caller, name string) (Group, error) {
	if err := RequireOperator("accounts.FindGroup", c); err != nil {
		return Group{}, err
	}
	found, err := state.LookUpLatest(ctx, s.state, NoSuchGroupError(name), func() (meta.GroupState, bool, error) { return s.state.Applied.Group(name) })
	g := Group{Group: found.Group, Buckets: found.Buckets}
	for _, m := range found.Accounts {
		g.Accounts = append(g.Accounts, GroupMember{s.PersonOf(m.Account), m.Until})
	}
	slices.SortFunc(g.Accounts, func(a, b GroupMember) int { return cmp.Compare(a.Label(), b.Label()) })
	return g, err
}

// followedRoles returns the roles that groups follow.
func (s *Service) followedRoles(ctx context.Context) (roles []string, err error) {
	if err := s.state.CatchUp(ctx); err != nil {
		return nil, err
	}
	all, err := s.state.Applied.Groups()
	for _, g := range all {
		if g.Role != "" {
			roles = append(roles, g.Role)
		}
	}
	return roles, err
}
