package objects

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"ringbin/node/mailbox"
	"ringbin/node/service/accounts"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/access"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// GroupPrefix distinguishes the name of a group from an email address or the id of an account.
const GroupPrefix = "group:"

// MemberChange gives a role to the account or group that Who names. [meta.NoRole] removes it.
type MemberChange struct {
	Who  string
	Role meta.MemberRole
}

var memberTexts = map[string]string{
	errcode.TooManyMembers: fmt.Sprintf("A bucket can have at most %d members. Ask the operator for a group", meta.MembersMax),
	errcode.TooManyShares:  fmt.Sprintf("One of them is a member of %d buckets, which is the maximum", meta.BucketsMax),
	errcode.OwnerAsMember:  `The owner always has full access. The operator changes the owner with "ringbin bucket transfer"`,
	errcode.AccountDeleted: "The account of the owner or of a new member is being deleted, so nothing was changed",
	errcode.ForeignWriters: "The bucket's object ownership lets no other account upload. Remove its ownership controls first",
}

// Share changes the members of a bucket in one step, for its owner or the operator.
func (s *Service) Share(ctx context.Context, c accounts.Caller, bucket string, changes []MemberChange) error {
	b, _, err := s.PolicyOf(ctx, c, bucket)
	if err != nil {
		return err
	}
	cmd := meta.SetMembers{Bucket: bucket}
	for _, change := range changes {
		m, err := s.findMember(c, b, strings.TrimSpace(change.Who))
		m.Role = change.Role
		switch {
		case err != nil:
			return err
		case slices.ContainsFunc(cmd.Members, m.Is):
			return memberError(storage.KindInvalid, "%s is named twice. Give each member one role", change.Who)
		case m.Role == meta.NoRole && m.Account != b.Account && !slices.ContainsFunc(b.Members, m.Is):
			return memberError(storage.KindConflict, "%s is not a member of this bucket, so nothing was changed. A group or the bucket policy may give the access", change.Who)
		}
		cmd.Members = append(cmd.Members, m)
	}
	return state.Explain(s.state.RunCommandFor(ctx, c, cmd), memberTexts)
}

func memberError(kind storage.Kind, format, who string) error {
	return &storage.Error{Op: "objects.memberError", Kind: kind, Text: fmt.Sprintf(format, who)}
}

// findMember resolves a name once, so that the next holder of an address inherits nothing. Public listings show the ids
// of accounts, so a user cannot add one by its id and then read its address.
func (s *Service) findMember(c accounts.Caller, b meta.Bucket, who string) (meta.Member, error) {
	if name, isGroup := strings.CutPrefix(who, GroupPrefix); isGroup {
		all, err := s.state.Applied.Groups()
		if err == nil && !slices.ContainsFunc(all, func(g meta.Group) bool { return g.Name == name }) {
			err = accounts.NoSuchGroupError(name)
		}
		return meta.Member{Group: name}, err
	}
	if strings.Contains(who, "@") {
		a, found, err := mailbox.Find(who, s.state.Applied.AccountByEmail)
		if err == nil && !found {
			err = memberError(storage.KindInvalid, "No account has the verified email address %.254q. Check its spelling, or ask the operator to create the account", who)
		}
		return meta.Member{Account: a.ID}, err
	}
	a, found, err := s.state.Applied.Account(who)
	m := meta.Member{Account: a.ID}
	mayUseID := c.Operator || a.Email == "" || slices.ContainsFunc(b.Members, m.Is)
	if err == nil && (!found || !mayUseID) {
		err = memberError(storage.KindInvalid, "%.254q must be an email address, group:NAME, or the ID of an account that has no address", who)
	}
	return m, err
}

// Leave removes the caller's account from the members of a bucket.
func (s *Service) Leave(ctx context.Context, c accounts.Caller, bucket string) error {
	const op = "objects.Leave"
	if err := s.authorizer.requireCredentials(op, c, access.To(access.Enter, bucket, "")); err != nil {
		return err
	}
	if err := checkBucketName(op, bucket); err != nil {
		return err
	}
	err := s.state.RunCommandFor(ctx, c, meta.SetMembers{Bucket: bucket, Members: []meta.Member{{Account: c.Account}}})
	return state.Explain(state.Explain(err, memberTexts), map[string]string{
		errcode.NotAMember: "You are not a direct member of this bucket. If a group or its policy gives you access, ask the operator or its owner",
	})
}

// Roles that are not those of members.
const (
	RoleOwner  = "owner"
	RolePolicy = "policy" // whatever the bucket policy allows
)

// Participant is an account or a group that has access to a bucket.
type Participant struct {
	accounts.Person // zero for a group

	Role  string
	Group string
	Size  int64             // of the group
	Some  []accounts.Person // the group's first accounts, if the caller is one of them or the operator
}

// Who returns the participant's name for [Service.Share].
func (p Participant) Who() string {
	if p.Group != "" {
		return GroupPrefix + p.Group
	}
	return p.Label()
}

// namedInGroupMax limits [Participant].Some.
const namedInGroupMax = 20

// People returns the owner, the members and the guests of a bucket, for its owner or the operator.
func (s *Service) People(ctx context.Context, c accounts.Caller, bucket string) ([]Participant, error) {
	b, _, err := s.PolicyOf(ctx, c, bucket)
	if err != nil {
		return nil, err
	}
	all := []Participant{{Person: s.accounts.PersonOf(b.Account), Role: RoleOwner}}
	for _, m := range b.Members {
		p, err := s.describeMember(c, m)
		if err != nil {
			return nil, err
		}
		all = append(all, p)
	}
	slices.SortFunc(all[1:], func(a, b Participant) int {
		return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(a.Who(), b.Who()))
	})
	for _, id := range b.Guests() {
		guest := Participant{Person: accounts.Person{ID: id}, Role: RolePolicy}
		if c.Operator {
			guest.Person = s.accounts.PersonOf(id)
		}
		all = append(all, guest)
	}
	return all, nil
}

func (s *Service) describeMember(c accounts.Caller, m meta.Member) (Participant, error) {
	if m.Group == "" {
		return Participant{Person: s.accounts.PersonOf(m.Account), Role: m.Role.String()}, nil
	}
	g, _, err := s.state.Applied.Group(m.Group)
	p := Participant{Role: m.Role.String(), Group: m.Group, Size: int64(len(g.Accounts))}
	if client := c.Client(); c.Operator || client.IsAmong(m) {
		for _, in := range g.Accounts[:min(len(g.Accounts), namedInGroupMax)] {
			p.Some = append(p.Some, s.accounts.PersonOf(in.Account))
		}
	}
	return p, err
}
