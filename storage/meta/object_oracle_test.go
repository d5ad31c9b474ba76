package meta

import (
	"math/rand/v2"
	"os"
	"path"
	"slices"
	"strings"
	"testing"

	"ringbin/storage/access"
)

// oracle is one random case, with the two evaluators of release 1.2.0: one for scopes and one for grants.
type oracle struct {
	r       ObjectRights
	b       Bucket
	o       Object
	account string
}

func (x oracle) reach(prefix string) bool {
	return len(x.r.Buckets) == 0 || slices.ContainsFunc(x.r.Buckets, func(scope string) bool {
		name, within, _ := strings.Cut(scope, "/")
		return name == x.b.Name && strings.HasPrefix(prefix, within)
	})
}

func (x oracle) enter() bool {
	return len(x.r.Buckets) == 0 || slices.ContainsFunc(x.r.Buckets, func(scope string) bool { return strings.Split(scope, "/")[0] == x.b.Name })
}

func (x oracle) scope(actions Actions) bool { return x.r.Allow(actions) && x.reach(x.o.Key) }

func (x oracle) mayChange(action Actions) bool {
	return x.scope(action) || x.scope(ActionLocks) && path.Base(path.Dir(x.o.Key)) == "locks"
}

func (x oracle) hasGrant(fits func(Grant) bool) bool {
	if x.account != "" && x.account == x.b.Account {
		return true
	}
	restricted := x.b.Block.Has(RestrictPublicBuckets)
	if restricted && x.b.Block.IsPartial() && slices.ContainsFunc(x.b.Grants, Grant.isPublic) {
		return false
	}
	return slices.ContainsFunc(x.b.Grants, func(g Grant) bool {
		return (g.isPublic() && !restricted || !g.isPublic() && g.Account == x.account) && fits(g)
	})
}

func (x oracle) covers(g Grant) bool {
	switch {
	case g.Pattern:
		ok, _ := path.Match(strings.ReplaceAll(g.Prefix, "/", "_"), strings.ReplaceAll(x.o.Key, "/", "_"))
		return ok
	case g.Exact:
		return x.o.Key == g.Prefix
	}
	return strings.HasPrefix(x.o.Key, g.Prefix)
}

func (x oracle) allows(actions Actions) bool {
	return x.hasGrant(func(g Grant) bool { return g.Actions&actions != 0 && x.covers(g) })
}

func (x oracle) missingScopes(p ObjectProperties, existing bool) (missing []string) {
	r := x.r
	manages := r.Allow(ActionManage) && (r.Allow(ActionGet) || x.reach(""))
	if p.Access == AccessPublic && !manages {
		if !r.Allow(ActionPublish) && (!existing || !r.Allow(ActionManage)) {
			missing = append(missing, S3Publish)
		}
		if existing && !r.Allow(ActionGet) {
			missing = append(missing, S3Get)
		}
	}
	if p.Lock != (ObjectLock{}) && !r.Allow(ActionManage|ActionRetain) {
		missing = append(missing, S3Lock)
	}
	return missing
}

func drawOracle(random *rand.Rand) oracle {
	one := func(all ...string) string { return all[random.IntN(len(all))] }
	name := func() string {
		return one("", "a", "a/", "a/b", "a*", "a*/b", "?/*", "*", "locks/x", "a/locks/x", "locks/a/x", "\x00\x01")
	}
	x := oracle{
		r: ObjectRights{Actions: Actions(random.Uint32() & random.Uint32())}, account: one("", "ann", "bob", "bob"),
		o: Object{Key: strings.Trim(name(), "\x00"), Properties: ObjectProperties{Access: ObjectAccess(random.IntN(3))}},
		b: Bucket{Name: "b", Account: "ann", Public: random.IntN(2) == 0, Block: NewPublicBlock(BlockFlags(random.IntN(16))), Ownership: Ownership(random.IntN(4))},
	}
	for range random.IntN(3) {
		x.r.Buckets = append(x.r.Buckets, one("b", "bb", "*", "b/"+name(), "b/"+name(), "c/"+name()))
	}
	for range random.IntN(4) {
		kind := random.IntN(3)
		x.b.Grants = append(x.b.Grants, Grant{Account: one("", "bob", "eve"), Actions: Actions(random.Uint32()) &^ ActionUpdate, Prefix: name(), Exact: kind == 1, Pattern: kind == 2})
	}
	return x
}

// verdict is the result of release 1.2.0 for a request.
type verdict struct {
	q       access.Request
	allowed bool
}

func (x oracle) verdicts() []verdict {
	const content = access.GetObject | access.GetAttributes | access.GetTagging // only the owner got an ACL or a lock
	object, bucket := access.To(0, "b", x.o.Key), access.To(0, "b", "")
	version, upload := object.OfVersion(VersionNull), object
	upload.OwnUpload = true
	owner, shared := x.account == "ann", x.hasGrant(func(Grant) bool { return true })
	tags := x.hasGrant(func(g Grant) bool {
		return g.Account != "" && g.Actions&(ActionGet|ActionGetVersions) != 0 && x.covers(g)
	})
	return []verdict{
		{object.For(content), x.scope(ActionGet) && (x.b.IsPublic(x.o) && !x.b.Block.Has(IgnorePublicACLs) || x.allows(ActionGet))},
		{version.For(content), x.scope(ActionGet) && x.allows(ActionGetVersions)},
		{object.For(access.SeeTags), x.scope(ActionGet) && tags},
		{version.For(access.SeeTags), x.scope(ActionGet) && tags},
		{object.For(access.ListObjects), x.scope(ActionList) && x.allows(ActionList)},
		{object.For(access.ListVersions), x.scope(ActionList) && x.allows(ActionListVersions)},
		{object.For(access.ListUploads), x.scope(ActionList) && x.allows(ActionListUploads)},
		{object.For(access.ListParts), x.scope(ActionList) && x.allows(ActionListParts)},
		{upload.For(access.ListParts), x.scope(ActionList) && x.allows(ActionListParts|ActionAdd)},
		{object.For(access.AbortUpload), x.scope(ActionAdd) && x.allows(ActionAbort)},
		{upload.For(access.AbortUpload), x.scope(ActionAdd) && x.allows(ActionAbort|ActionAdd)},
		{object.For(access.PutObject), x.scope(ActionAdd) && x.allows(ActionAdd)},
		{object.For(access.DeleteObject), x.scope(ActionDelete|ActionLocks) && x.allows(ActionDelete)},
		{version.For(access.DeleteObject), x.scope(ActionDelete|ActionLocks) && x.allows(ActionDeleteVersions)},
		{version.For(access.Bypass), x.scope(ActionBypass) && x.allows(ActionDeleteVersions)},
		{object.For(access.Replace), x.mayChange(ActionReplace)},
		{object.For(access.Remove), x.mayChange(ActionDelete)},
		{object.For(access.OverwriteNull), x.mayChange(ActionReplace) && x.allows(ActionReplace)},
		{object.For(access.Update), x.scope(ActionReplace|ActionLocks) && owner},
		{version.For(access.Update), x.scope(ActionReplace|ActionLocks) && owner},
		{bucket.For(access.Enter), x.enter() && shared},
		{bucket.For(access.Locate), x.r.Allow(ActionGet|ActionList) && x.enter() && shared},
		{bucket.For(access.Own), x.reach("") && owner},
		{bucket.For(access.Inspect | access.ReadSettings&^access.GetVersioning | access.GetPolicy), x.r.Allow(ActionGet|ActionList) && x.reach("") && owner},
		{bucket.For(access.Configure | access.DeleteBucket), x.r.Allow(ActionManage) && x.reach("") && owner},
		{bucket.For(access.CreateBucket), x.r.Allow(ActionAdd) && x.enter() && owner},
		{bucket.For(access.ListBuckets), x.r.Allow(ActionList) && owner},
		{bucket.For(access.Backdate), x.r.Allow(ActionBackdate)},
	}
}

// TestDecideAgreesWithRelease checks that scopes, ACLs and grants keep exactly the rights that they had in 1.2.0.
func TestDecideAgreesWithRelease(t *testing.T) {
	t.Parallel()
	cases, allowed := 20_000, 0
	if os.Getenv("RINGBIN_CHAOS") != "" {
		cases = 1_000_000
	}
	random := rand.New(rand.NewPCG(8, 4))
	for range cases {
		x := drawOracle(random)
		c := Client{Principal: access.Principal{Account: x.account}, Rights: x.r}
		for i, want := range x.verdicts() {
			d := c.DecideRead(&x.b, x.o, want.q)
			if d.Allowed != want.allowed || d.Allowed && d.Actions != want.q.Actions {
				t.Fatalf("verdict %d for %+v: got %+v", i, x, d)
			}
			if d.Allowed {
				allowed++
			}
		}
		p, existing := ObjectProperties{Access: x.o.Properties.Access, Lock: ObjectLock{Hold: x.b.Public}}, random.IntN(2) == 0
		if got, want := x.r.MissingScopes("b", p, existing), x.missingScopes(p, existing); !slices.Equal(got, want) {
			t.Fatalf("%+v lacks %q, want %q", x, got, want)
		}
		if actions := Actions(random.Uint32()) & (ActionsOnObjects | ActionList); x.b.Allows(x.account, actions, x.o.Key) != x.allows(actions) {
			t.Fatalf("Allows(%b) for %+v", actions, x)
		}
	}
	t.Logf("%d cases agree; %d requests were allowed", cases, allowed)
}

//nolint:paralleltest // it counts the allocations of the process
func TestDecisionWithoutPolicyAllocatesNothing(t *testing.T) {
	c := Client{Principal: access.Principal{Account: "ann"}, Rights: OwnerRights}
	if n := testing.AllocsPerRun(100, func() { c.Decide(&Bucket{Name: "b", Account: "ann"}, access.To(access.GetObject, "b", "x")) }); n != 0 {
		t.Errorf("%v allocations", n)
	}
}
