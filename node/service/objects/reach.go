package objects

import (
	"cmp"
	"context"
	"slices"

	"ringbin/node/fairshare"
	"ringbin/node/service/accounts"
	"ringbin/node/service/lists"
	"ringbin/storage"
	"ringbin/storage/access"
	"ringbin/storage/meta"
)

// Reached is a bucket as an account sees it that may not own it.
type Reached struct {
	meta.Bucket

	Role     string // RoleOwner, that of a member, or RolePolicy
	Owner    accounts.Person
	Through  []meta.Member
	ByPolicy bool
}

// IsOwn reports whether the account owns the bucket.
func (r Reached) IsOwn() bool { return r.Role == RoleOwner }

// IsDirect reports whether the account itself is a member, and can therefore leave.
func (r Reached) IsDirect() bool {
	return slices.ContainsFunc(r.Through, func(m meta.Member) bool { return m.Group == "" })
}

// Ways names what gives the account its access to another's bucket.
func (r Reached) Ways() []string {
	ways := []string{}
	for _, m := range r.Through {
		if m.Group != "" {
			ways = append(ways, GroupPrefix+m.Group)
		} else {
			ways = append(ways, "member")
		}
	}
	if r.ByPolicy {
		ways = append(ways, RolePolicy)
	}
	return ways
}

// reached returns what the caller may know about a shared bucket. A policy may open only a single object, so a guest
// learns neither the bucket's size nor its owner's address.
func (s *Service) reached(c accounts.Caller, b meta.SharedBucket) Reached {
	r := Reached{b.Bucket, cmp.Or(b.Role.String(), RolePolicy), s.accounts.PersonOf(b.Account), b.Through, b.ByPolicy}
	if b.Role == meta.NoRole && !c.Operator {
		r.Owner, r.Rules = accounts.Person{ID: b.Account}, nil
		r.Objects, r.Bytes, r.Versions, r.OldBytes, r.Uploads, r.PartBytes, r.QuotaBytes = 0, 0, 0, 0, 0, 0, 0
	}
	return r
}

// Enter is like [Service.Bucket], and also returns a bucket of which the caller is a member or a guest. Those must not be
// shown its policy or its other members.
func (s *Service) Enter(ctx context.Context, c accounts.Caller, name string) (Reached, error) {
	b, refusal := s.Bucket(ctx, c, name)
	if storage.KindOf(refusal) != storage.KindForbidden {
		return Reached{Bucket: b, Role: RoleOwner}, refusal
	}
	b, err := s.Locate(ctx, c, access.Enter, name)
	if storage.KindOf(err) == storage.KindUnavailable {
		return Reached{}, err
	}
	client := c.Client()
	shared := b.SharedWith(c.Account, client.IsAmong)
	isMemberOrGuest := shared.Role != meta.NoRole || shared.ByPolicy
	if err != nil || b.Account == c.Account || !isMemberOrGuest {
		return Reached{}, refusal
	}
	if d := client.Decide(&b, access.To(access.Locate, name, "")); d.Denied {
		return Reached{}, refusalError("objects.Enter", c, d)
	}
	return s.reached(c, shared), nil
}

// Reachable returns the caller's own buckets and those of which it is a member or, if asGuest is set, a guest. They are
// sorted by name, and in the form of [meta.FSM.BucketSummaries].
func (s *Service) Reachable(ctx context.Context, c accounts.Caller, asGuest bool) ([]Reached, error) {
	client, visible := c.Client(), access.Request{Actions: access.Enter}
	refusal := s.authorizer.requireCredentials("objects.Reachable", c, access.Request{Actions: access.ListBuckets})
	if refusal != nil {
		if client.Imported == nil {
			return nil, refusal
		}
		// MinIO then lists the buckets that the key can list or locate.
		visible = access.Request{Actions: access.ListObjects | access.GetLocation, Delimiter: "/"}
	}
	all, err := s.readReachable(ctx, c, c.Account, asGuest)
	all = slices.DeleteFunc(all, func(r Reached) bool {
		visible.Bucket = r.Name
		return !client.Decide(nil, visible).Allowed
	})
	if len(all) == 0 {
		err = cmp.Or(err, refusal)
	}
	return all, err
}

func (s *Service) readReachable(ctx context.Context, c accounts.Caller, account string, asGuest bool) ([]Reached, error) {
	if err := s.state.CatchUp(ctx); err != nil {
		return nil, err
	}
	return fairshare.Load(ctx, "objects.Reachable", func(m *fairshare.Meter) ([]Reached, error) {
		shared, sharedErr := s.state.Applied.SharedBuckets(account, asGuest, lists.Budget(m))
		own, err := s.state.Applied.BucketSummaries(account, lists.Budget(m))
		all, owner := make([]Reached, 0, len(own)+len(shared)), s.accounts.PersonOf(account)
		for _, b := range own {
			all = append(all, Reached{Bucket: b, Role: RoleOwner, Owner: owner})
		}
		for _, b := range shared {
			all = append(all, s.reached(c, b))
		}
		slices.SortStableFunc(all, func(a, b Reached) int { return cmp.Compare(a.Name, b.Name) })
		return slices.CompactFunc(all, func(a, b Reached) bool { return a.Name == b.Name }), cmp.Or(sharedErr, err) // a transfer may come between the reads
	})
}

// Reach is all that an account has access to, besides public buckets.
type Reach struct {
	Buckets []Reached
	Groups  []meta.Membership
}

// SharedByOwner returns the names of the account's own buckets that others use.
func (r Reach) SharedByOwner() (names []string) {
	for _, b := range r.Buckets {
		if b.IsOwn() && b.IsShared() {
			names = append(names, b.Name)
		}
	}
	return names
}

// ReachOf returns the access of any account, for the operator.
func (s *Service) ReachOf(ctx context.Context, c accounts.Caller, account string) (r Reach, err error) {
	if err := accounts.RequireOperator("objects.ReachOf", c); err != nil {
		return r, err
	}
	if r.Buckets, err = s.readReachable(ctx, c, account, true); err == nil {
		r.Groups, err = s.state.Applied.GroupsOf(account)
	}
	return r, err
}

// WasImported reports whether an import has filled a bucket.
func (s *Service) WasImported(b meta.Bucket) bool {
	record, err := s.state.Applied.BucketText(b, meta.TextImport)
	return err == nil && len(record) > 0
}
