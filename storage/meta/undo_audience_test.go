package meta

import (
	"testing"

	"ringbin/storage/access"
)

func TestUndoPublishesNothing(t *testing.T) {
	t.Parallel()
	type commands []Command
	policy := func(statements access.Policy, grants ...Grant) Command {
		return SetBucketText{Bucket: "one", Kind: TextPolicy, Text: []byte("{}"), Grants: grants, Policy: statements}
	}
	folder := func(prefix string) Grant { return Grant{Actions: ActionGet, Prefix: prefix, AnyHost: true} }
	acl := UpdateBucket{Name: "one", Public: new(true), AnyHost: true}
	noACL := UpdateBucket{Name: "one", Public: new(false)}
	block, unblock := UpdateBucket{Name: "one", Block: new(BlockPublic)}, UpdateBucket{Name: "one", Block: new(BlockNothing)}
	here, elsewhere, both := policy(nil, folder("d/")), policy(nil, folder("e/")), policy(nil, folder("d/"), folder("e/"))
	office := policy(access.Policy{{
		Number: 1, Accounts: []string{access.Everybody}, Actions: access.GetObject, Resources: []string{"one/*"},
		Conditions: []access.Condition{{Key: access.SourceAddress, Values: []string{"192.0.2.0/24"}}},
	}})
	const asBefore, private, skipped = "as before", "private", "skipped"
	ann := asAnn
	ann.Facts = &access.Facts{Known: true}

	for name, row := range map[string]struct {
		before, after commands
		own           ObjectAccess
		atLevel7      bool
		want          string
	}{
		"never public":                 {want: asBefore},
		"published by an ACL":          {after: commands{acl}, want: private},
		"published by a policy":        {after: commands{here}, want: skipped},
		"published by both":            {after: commands{acl, here}, want: skipped},
		"another folder published":     {after: commands{elsewhere}, want: asBefore},
		"its folder added":             {before: commands{elsewhere}, after: commands{both}, want: skipped},
		"the block lifted":             {before: commands{acl, block}, after: commands{unblock}, want: private},
		"a condition removed":          {before: commands{office}, after: commands{here}, want: skipped},
		"a condition kept":             {before: commands{office}, want: asBefore},
		"published without a domain":   {before: commands{UpdateBucket{Name: "one", Public: new(true)}}, after: commands{acl}, want: private},
		"its private ACL overridden":   {before: commands{acl}, after: commands{here}, own: AccessPrivate, want: skipped},
		"a website":                    {before: commands{acl}, want: asBefore},
		"a website, closed meanwhile":  {before: commands{acl}, after: commands{noACL, acl}, want: asBefore},
		"a website, with a new folder": {before: commands{here}, after: commands{both}, want: asBefore},
		"a website, now by a policy":   {before: commands{acl}, after: commands{noACL, here}, want: asBefore},
		"public by its own ACL":        {after: commands{acl}, own: AccessPublic, want: asBefore},
		"level 7, never public":        {atLevel7: true, want: asBefore},
		"level 7, an ACL":              {atLevel7: true, after: commands{acl}, want: private},
		"level 7, a policy":            {atLevel7: true, after: commands{here}, want: skipped},
		"level 7, its own ACL":         {atLevel7: true, after: commands{here}, own: AccessPublic, want: asBefore},
	} {
		for _, mistake := range []string{"deleted", "overwritten", "hidden by a marker"} {
			w := newUndoWorld(t)
			if !row.atLevel7 {
				w.must(w.raise(Level8))
			}
			if mistake == "hidden by a marker" {
				w.must(UpdateBucket{Name: "one", Versioning: new(VersionsEnabled)})
			}
			first := w.object("d/a", 1000)
			first.Properties = ObjectProperties{Access: row.own, AnyHost: row.own == AccessPublic}
			w.mustAs(ann, first)

			for _, c := range row.before {
				w.must(c)
			}
			if mistake == "overwritten" {
				w.mustAs(ann, w.object("d/a", 1001))
			} else {
				w.deleteAs(ann, "d/a")
			}
			for _, c := range row.after {
				w.must(c)
			}
			w.must(w.raise(Level8))

			what := name + ", " + mistake
			p := w.onlyRestoration(ann, inOne)
			equal(t, what+": skipped", p.Prospect == WouldPublish, row.want == skipped)
			if row.want != skipped {
				equal(t, what+": restored", w.undo(ann, inOne), 1)
				equal(t, what+": counted", p.StaysPrivate, row.want == private)
				equal(t, what+": private", w.current("d/a").Properties.Access == AccessPrivate, row.want == private)
				equal(t, what+": repeated", w.prospects(ann, inOne), "d/a unchanged")
			}
		}
	}
}

func TestGoldenAudience(t *testing.T) {
	t.Parallel()
	goldenRecord(t, "undo-displaced-audience", []displacedObject{{Audience: audienceNone}, {Audience: audienceSome}, {Audience: audienceAll}})
}

// BenchmarkAudience measures what a deletion pays to remember the audience.
func BenchmarkAudience(b *testing.B) {
	for name, bucket := range map[string]*Bucket{
		"private": {Name: "one"},
		"ACL":     {Name: "one", Public: true, AnyHost: true},
		"policy":  {Name: "one", Grants: []Grant{{Actions: ActionGet, Prefix: "e/", AnyHost: true}}},
	} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				bucket.audienceOf("d/a", ObjectProperties{})
			}
		})
	}
}
