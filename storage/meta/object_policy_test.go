package meta

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/storage"
	"ringbin/storage/access"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

func denyOf(actions, versions access.Actions, conditions ...access.Condition) access.Policy {
	return access.Policy{{Number: 1, Deny: true, Accounts: []string{access.Everybody}, Actions: actions, Versions: versions, Resources: []string{"*"}, Conditions: conditions}}
}

// TestApplyDecidesAgain checks commands that the service has admitted just before a policy changed.
func TestApplyDecidesAgain(t *testing.T) {
	t.Parallel()
	const named = access.OnObjects | access.OnBuckets
	plain := denyOf(named, named, access.Condition{Key: access.SecureTransport, Values: []string{"false"}})
	for _, layer := range []string{"bucket", "key", "session"} {
		w := newKeyStore(t)
		h := w.s3Key("k", []string{S3Read, S3Write}, nil)
		source, _ := w.must(w.object("old", 100)).(ObjectWritten)
		w.must(BeginUpload{ID: "u", Bucket: "one", Key: "big"})
		switch layer {
		case "bucket":
			w.must(SetBucketText{Bucket: "one", Kind: TextPolicy, Text: []byte("{}"), Policy: plain})
		case "key":
			w.must(SetKeyPolicy{Account: "ann", ID: "k", Policy: &KeyPolicy{Statements: plain}})
		default:
			w.poke(func(x *tx) {
				h.Temporary = &Temporary{KeyIndex: keys.MustGet(x, "k").Index, Policy: append(ScopePolicy(S3Read, S3Write), plain...)}
			})
		}
		for _, c := range []Command{
			w.object("new", 100),
			CopyObject{FromBucket: "one", FromKey: "old", FromETag: source.ETag, FromModified: source.Modified, Bucket: "two", Key: "copy"},
			UpdateObject{Bucket: "one", Key: "old", Tags: &[]Tag{}},
			DeleteObjects{Bucket: "one", Objects: []ObjectDeletion{{Key: "old"}}},
			BeginUpload{ID: "v", Bucket: "one", Key: "big"},
			AbortUpload{Upload: "u"},
			UpdateBucket{Name: "one", Public: new(true)},
			SetBucketQuota{Name: "one"},
			SetBucketText{Bucket: "one", Kind: TextPolicy},
		} {
			for i, facts := range []*access.Facts{nil, {Known: true}, {Known: true, Secure: true}} {
				h.Facts = facts
				equal(t, fmt.Sprintf("%s: %T with %+v", layer, c, facts), w.refusal(h, c), []string{errcode.FactsNeeded, errcode.AccessDenied, ""}[i])
			}
		}
		h.Temporary = &Temporary{KeyIndex: 1}
		w.refused(h, w.object("of an earlier key", 100), storage.KindUnauthenticated, "auth_revoked")
		w.sound(t)
	}
}

// TestDenyKeepsEveryVersion tries the indirect ways to erase a version.
func TestDenyKeepsEveryVersion(t *testing.T) {
	t.Parallel()
	w := newKeyStore(t)
	h := w.s3Key("k", []string{S3Read, S3Write}, nil)
	w.must(SetKeyPolicy{Account: "ann", ID: "k", Policy: &KeyPolicy{Statements: denyOf(0, access.DeleteObject)}})
	w.must(CreateAccount{ID: "bob", Email: "bob@example.com", Name: "Bob"})
	w.must(w.object("current", 100))
	w.must(w.object("hidden", 100))
	w.must(UpdateBucket{Name: "one", Versioning: new(VersionsEnabled)})
	remove := func(key, version string) Command {
		return DeleteObjects{Bucket: "one", Objects: []ObjectDeletion{{Key: key, Version: version}}}
	}
	for _, c := range []Command{remove("hidden", ""), UpdateBucket{Name: "one", Versioning: new(VersionsSuspended)}, w.object("new", 100)} {
		equal(t, fmt.Sprintf("%T", c), w.refusal(h, c), "")
	}
	for i, c := range []Command{
		remove("current", VersionNull), remove("current", ""), remove("hidden", ""), w.object("current", 200), w.object("hidden", 200),
		UpdateBucket{Name: "one", Rules: &[]ExpiryRule{{ID: "old", OldDays: 1}}},
		SetBucketText{Bucket: "one", Kind: TextPolicy, Text: []byte("{}"), Grants: []Grant{{Account: "bob", Actions: ActionDeleteVersions}}},
	} {
		equal(t, fmt.Sprint("command ", i), w.refusal(h, c), errcode.AccessDenied)
	}
	w.must(SetBucketText{Bucket: "one", Kind: TextPolicy, Text: []byte("{}"), Policy: denyOf(0, access.DeleteObject)})
	expire := UpdateBucket{Name: "one", Rules: &[]ExpiryRule{{ID: "all", Days: 1}}}
	equal(t, "under the bucket's Deny", w.refusal(w.s3Key("p", []string{S3Write}, nil), expire), errcode.AccessDenied)
}

func TestDenyBlocksOnlyRulesForItsObjects(t *testing.T) {
	t.Parallel()
	tmp, kept := ExpiryRule{ID: "tmp", Prefix: "tmp/", Days: 1}, ExpiryRule{ID: "kept", Prefix: "kept/old/", Days: 9}
	rules := func(all ...ExpiryRule) Command { return UpdateBucket{Name: "one", Rules: &all} }
	protection := denyOf(0, access.DeleteObject)
	protection[0].Resources = []string{"one/kept/*"}

	for _, layer := range []string{"bucket", "key"} {
		w := newStore(t)
		w.must(w.raise(Level6))
		h := w.s3Key("k", []string{S3Read, S3Write}, nil)
		if layer == "key" {
			w.must(SetKeyPolicy{Account: "ann", ID: "k", Policy: &KeyPolicy{Statements: protection}})
		} else {
			w.must(SetBucketText{Bucket: "one", Kind: TextPolicy, Text: []byte("{}"), Policy: protection})
		}
		expect := func(what string, c Command, code string) { equal(t, layer+": "+what, w.refusal(h, c), code) }

		expect("below level 7", rules(tmp), errcode.AccessDenied)
		w.must(w.raise(Level7))
		expect("another folder", rules(tmp), "")
		expect("inside the folder", rules(tmp, kept), errcode.AccessDenied)
		expect("around the folder", rules(ExpiryRule{ID: "k", Prefix: "k", OldDays: 1}), errcode.AccessDenied)

		w.must(rules(kept))
		expect("beside the owner's rule", rules(kept, tmp), "")
		expect("suspending under the owner's rule", UpdateBucket{Name: "one", Versioning: new(VersionsSuspended)}, errcode.AccessDenied)
		kept.Days--
		expect("shortening the owner's rule", rules(kept), errcode.AccessDenied)
	}
}

// costlyPolicy returns a statement about deletions with the most resources that a policy can have.
func costlyPolicy(deny bool, resource func(i int) string) access.Policy {
	p := denyOf(access.DeleteObject, access.DeleteObject)
	p[0].Deny, p[0].Resources = deny, nil
	for i := range 200 {
		p[0].Resources = append(p[0].Resources, resource(i))
	}
	return p
}

// TestDeleterDecidesLikeItsClient draws policies with conditions, and members.
func TestDeleterDecidesLikeItsClient(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	one := func(all ...string) string { return all[random.IntN(len(all))] }
	draw := func() (p access.Policy) {
		for i := range random.IntN(4) {
			s := denyOf(access.Actions(random.Uint64()), access.Actions(random.Uint64()))[0]
			s.Number, s.Deny, s.Resources = int64(i+1), random.IntN(3) == 0, []string{one("*", "b/a*", "b/*b")}
			s.Accounts, s.Implies = []string{one("bob", access.Everybody)}, !s.Deny
			for range random.IntN(3) {
				s.Conditions = append(s.Conditions, access.Condition{Key: access.Key(1 + random.IntN(8)), Values: []string{one("*", "bob", "true")}, Negated: random.IntN(2) == 0})
			}
			p = append(p, s)
		}
		return p
	}

	for range 2000 {
		b := Bucket{Name: "b", Account: "ann", Policy: draw(), Members: []Member{{Account: one("bob", "eve"), Role: MemberRole(1 + random.IntN(2))}}}
		c := Client{Rights: OwnerRights, KeyPolicy: draw(), SessionPolicy: draw(), Imported: &ImportedKey{Inherited: &KeyPolicy{Statements: draw()}}}
		c.Account, c.Facts = one("ann", "bob"), access.Facts{Known: random.IntN(4) > 0, Secure: random.IntN(2) == 0}
		d := c.Deleting(b)
		for _, name := range []string{"a", "ab", "b", "c"} {
			version := one("", "v")
			equal(t, "decision", d.Decide(name, version), c.Decide(&b, access.To(access.DeleteObject, "b", name).OfVersion(version)))
		}
	}
}

// BenchmarkCostlyPolicies applies the largest deletion that a node proposes, with the longest names, and with policies at
// their limits for the bucket, the key and its parent. In a suspended bucket, each deletion needs the most decisions.
func BenchmarkCostlyPolicies(b *testing.B) {
	a := func(n int) string { return strings.Repeat("a", n) }
	for name, resource := range map[string]func(i int) string{
		"short searches": func(i int) string { return fmt.Sprint("*", a(40), "b", i, "*") },
		"long searches":  func(i int) string { return fmt.Sprint("*", a(90), i, "*") },
		"many pieces":    func(i int) string { return fmt.Sprint(strings.Repeat("*a", 46), "*", i, "*") },
		"many escapes":   func(i int) string { return fmt.Sprint("*", strings.Repeat(access.Quote("*")+"*", 30), i, "*") },
		"question marks": func(i int) string {
			if i < 64 {
				return "*a?b*"
			}
			return fmt.Sprint("*", a(90), i, "*")
		},
	} {
		b.Run(name, func(b *testing.B) {
			w := &world{t: b, f: openTest(b, testOptions(vfs.NewMem())), now: testStart}
			w.found()
			w.must(w.raise(LevelNewest))
			w.must(CreateBucket{Name: "one", Account: "ann"})
			h := w.s3Key("k", []string{S3Read, S3Write}, nil)
			h.Facts = &access.Facts{Known: true, Referrer: a(1024)}
			denies := costlyPolicy(true, resource)
			w.must(UpdateBucket{Name: "one", Versioning: new(VersionsSuspended)})
			w.must(SetBucketText{Bucket: "one", Kind: TextPolicy, Text: []byte("{}"), Policy: denies})
			w.must(SetKeyPolicy{Account: "ann", ID: "k", Policy: &KeyPolicy{Statements: denies}})

			var names int
			w.poke(func(x *tx) {
				k := keys.MustGet(x, "k")
				k.Imported = &ImportedKey{Inherited: &KeyPolicy{Statements: slices.Concat(denies, ScopePolicy(S3Write))}}
				keys.put(x, k)
				names = x.client(h).NamesPerCommand(x.requireBucket("one"))
			})
			c := DeleteObjects{Bucket: "one"}
			for i := range names {
				c.Objects = append(c.Objects, ObjectDeletion{Key: strings.Repeat("*", 30) + a(990) + string(rune('c'+i%20))})
			}

			for b.Loop() {
				if done, ok := w.mustAs(h, c).(ObjectsDeleted); !ok || len(done.Refused) > 0 {
					b.Fatal(done)
				}
			}
			b.ReportMetric(float64(names), "names")
		})
	}
}

func goldenKeyPolicy() *KeyPolicy {
	condition := access.Condition{Key: access.ClientKeyAlgorithm, Values: []string{access.Quote("a*?")}, Absent: true, Negated: true, IfExists: true}
	return &KeyPolicy{Text: "{}", Statements: denyOf(access.ListParts|access.PutExtension|access.Enter, access.DeleteObject, condition)}
}

// TestGoldenPolicies fixes the stored form of policies, including the numbers of actions.
func TestGoldenPolicies(t *testing.T) {
	t.Parallel()
	p := goldenKeyPolicy()
	facts := access.Facts{Known: true, Secure: true, Address: [16]byte{15: 1}, Referrer: "r", Any: true}
	b, err := table.Marshal([]any{Header{Temporary: &Temporary{7, p.Statements}, Facts: &facts}, Key{Policy: p}, Bucket{Policy: p.Statements}})
	if err != nil {
		t.Fatal(err)
	}
	for bit := range 64 {
		b = append(b, (access.Actions(1)<<bit).Name(false)+","...)
	}
	golden(t, "policies", b)
}

func TestGoldenImpliedRights(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]SetBucketText{"grant": {Grants: []Grant{{Actions: ActionUpdate}}}, "statement": {Policy: access.Policy{{Implies: true}}}} {
		b, err := table.Marshal(c)
		if err != nil {
			t.Fatal(err)
		}
		golden(t, "policies-implied-"+name, b)
		equal(t, "the level of the "+name, RequiredLevel(c), Level7)
	}
}
