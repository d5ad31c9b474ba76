package meta

import (
	"fmt"
	"testing"

	"ringbin/storage"
	"ringbin/storage/errcode"
)

// TestBlockFlags checks each combination of the four flags.
func TestBlockFlags(t *testing.T) {
	t.Parallel()
	w := newLevel5Store(t)
	named := Grant{Account: "ann", Actions: ActionGet}
	for flags := range allBlockFlags + 1 {
		block := NewPublicBlock(flags)
		w.must(UpdateBucket{Name: "one", Block: &block})
		accepts := func(c Command) bool { return w.do(Header{}, c).Err == nil }
		public := w.object("a", 10)
		public.Properties.Access = AccessPublic
		byACL, byPolicy := Bucket{Block: block, Public: true}, Bucket{Block: block, Grants: []Grant{named, {Actions: ActionGet}}}
		lacks := func(flag BlockFlags) bool { return flags&flag == 0 }
		for what, c := range map[string][2]bool{
			"new bucket ACL":            {accepts(UpdateBucket{Name: "one", Public: new(true)}), lacks(BlockPublicACLs)},
			"new object ACL":            {accepts(public), lacks(BlockPublicACLs)},
			"new public policy":         {accepts(SetBucketText{Bucket: "one", Kind: TextPolicy, Text: []byte("{}"), Grants: byPolicy.Grants}), lacks(BlockPublicPolicy)},
			"new private policy":        {accepts(SetBucketText{Bucket: "one", Kind: TextPolicy, Text: []byte("{}"), Grants: []Grant{named}}), true},
			"read by ACL":               {byACL.Shows("", Object{}, ""), lacks(IgnorePublicACLs)},
			"read by policy":            {byPolicy.Shows("", Object{}, ""), lacks(RestrictPublicBuckets)},
			"public by ACL":             {byACL.HasPublicAccess(), lacks(IgnorePublicACLs)},
			"public by policy":          {byPolicy.HasPublicAccess(), lacks(RestrictPublicBuckets)},
			"named in a public policy":  {byPolicy.Shows("ann", Object{}, ""), lacks(RestrictPublicBuckets) || flags == allBlockFlags},
			"named in a private policy": {Bucket{Block: block, Grants: []Grant{named}}.Shows("ann", Object{}, ""), true},
			"needs level 5":             {RequiredLevel(UpdateBucket{Block: &block}) == Level5, flags != 0 && flags != allBlockFlags},
		} {
			equal(t, fmt.Sprintf("%s with %04b", what, flags), c[0], c[1])
		}
	}
}

func TestOwnership(t *testing.T) {
	t.Parallel()
	w := newLevel5Store(t)
	w.must(CreateAccount{ID: "guest", Email: "guest@example.org"})
	set := func(o Ownership) Command { return UpdateBucket{Name: "one", Ownership: &o} }
	public := w.object("a", 10)
	public.Properties.Access = AccessPublic
	w.must(public)
	isPublic := func() bool {
		s, err := w.f.Object("one", "a", "", w.now)
		return err == nil && s.Bucket.Shows("", s.Object, "")
	}

	w.refused(Header{}, CreateBucket{Name: "two", Account: "ann", Public: true, Ownership: OwnershipEnforced}, storage.KindInvalid, errcode.PublicBucketACL)
	w.must(UpdateBucket{Name: "one", Public: new(true)})
	w.refused(Header{}, set(OwnershipEnforced), storage.KindInvalid, errcode.PublicBucketACL)
	w.must(UpdateBucket{Name: "one", Public: new(false)})
	w.must(set(OwnershipEnforced))
	equal(t, "public while ACLs are disabled", isPublic(), false)
	for _, c := range []Command{
		public,
		UpdateBucket{Name: "one", Public: new(true)},
		UpdateObject{Bucket: "one", Key: "a", Access: new(AccessPublic)},
		BeginUpload{ID: "u", Bucket: "one", Key: "b", Properties: public.Properties},
	} {
		w.refused(Header{}, c, storage.KindInvalid, errcode.ACLsDisabled)
	}

	policy := func(actions Actions) Command {
		return SetBucketText{Bucket: "one", Kind: TextPolicy, Text: []byte("{}"), Grants: []Grant{{Account: "guest", Actions: actions}}}
	}
	w.must(policy(ActionAdd))
	w.refused(Header{}, set(OwnershipWriter), storage.KindInvalid, errcode.ForeignWriters)
	w.must(policy(ActionGet))
	w.must(set(OwnershipPreferred))
	w.refused(Header{}, policy(ActionAdd), storage.KindInvalid, errcode.ForeignWriters)
	equal(t, "public again", isPublic(), true)
	w.sound(t)
}

// TestInitialOwnership checks that only the control of a new bucket gives way to a policy that contradicts it.
func TestInitialOwnership(t *testing.T) {
	t.Parallel()
	w := newLevel5Store(t)
	w.must(CreateAccount{ID: "guest", Email: "guest@example.org"})
	policy := func(bucket string) Command {
		return SetBucketText{Bucket: bucket, Kind: TextPolicy, Text: []byte("{}"), Grants: []Grant{{Account: "guest", Actions: ActionAdd}}}
	}
	for initial, want := range map[Ownership]Ownership{OwnershipEnforced: OwnershipEnforced, OwnershipPreferred: OwnershipUnset} {
		name := fmt.Sprintf("new-%d", initial)
		w.must(CreateBucket{Name: name, Account: "ann", Ownership: initial})
		w.must(policy(name))
		b, _, err := w.f.Bucket(name)
		equal(t, name, []any{b.Ownership, err}, []any{want, error(nil)})
	}
	w.must(CreateBucket{Name: "two", Account: "ann", Ownership: OwnershipWriter})
	w.must(UpdateBucket{Name: "two", Ownership: new(OwnershipWriter)})
	w.refused(Header{}, policy("two"), storage.KindInvalid, errcode.ForeignWriters)
}
