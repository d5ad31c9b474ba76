package policy

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"ringbin/storage/access"
	"ringbin/storage/meta"
	"ringbin/testcluster/testenv"
)

// rightsUnder returns all that a policy allows an account, for some names with and without a version.
func rightsUnder(d document, account string) (all []access.Actions) {
	c := meta.Client{Principal: access.Principal{Account: account, Facts: access.Facts{Known: true, Secure: true}}}.WithoutCredentials()
	b := meta.Bucket{Name: "b", Account: "ann", Grants: d.grants, Policy: d.compiled}
	for _, name := range []string{"", "in/", "in/a", "out/a"} {
		for _, version := range []string{"", "v"} {
			var allowed access.Actions
			for action := access.Actions(1); action != 0; action <<= 1 {
				if isRequest(action, name, version) && c.Decide(&b, access.To(action, "b", name).OfVersion(version)).Allowed {
					allowed |= action
				}
			}
			all = append(all, allowed)
		}
	}
	return all
}

// isRequest reports whether an operation asks for the action with such a name and version.
func isRequest(action access.Actions, name, version string) bool {
	switch {
	case action == access.Bypass:
		return name != "" && version != ""
	case action&(access.PutObject|access.OverwriteNull|access.AbortUpload|access.ListParts) != 0:
		return name != "" && version == ""
	case action&access.OnObjects != 0:
		return name != ""
	}
	return version == "" && (name == "" || action&access.List != 0)
}

// statementsWith returns statements with these actions, and with the principals, resources and conditions that grants can express.
func statementsWith(actions string) (all []string) {
	for _, who := range []string{bob, anyone} {
		for _, resources := range []string{"b/*", "b/in/*", "b/in/a b", "b/*/a", "b"} {
			all = append(all, rule("Allow", actions, resources, who), rule("Allow", actions, resources, who, when("StringLike", "s3:prefix", `"in/*"`)))
		}
	}
	return all
}

func TestGrantsDecideLikeTheirStatement(t *testing.T) {
	t.Parallel()
	compared := 0
	for name := range grantActions {
		for _, text := range statementsWith(name) {
			d, err := parse(doc(text), "b")
			if err != nil || d.grants == nil {
				continue
			}
			compiled, err := d.statements[0].compile()
			if err != nil {
				t.Fatalf("%s: %v", text, err)
			}

			compared++
			for _, account := range []string{"bob", "eve", ""} {
				if got, want := rightsUnder(d, account), rightsUnder(document{compiled: access.Policy{compiled}}, account); !slices.Equal(got, want) {
					t.Errorf("%s allows %q\n%x as grants, and\n%x as a statement", text, account, got, want)
				}
			}
		}
	}
	if compared < 50 {
		t.Errorf("only %d statements became grants", compared)
	}
}

func TestAddingAnActionRemovesNoRight(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	names := slices.Sorted(maps.Keys(grantActions))
	for bit := range 64 {
		names = append(names, (access.Actions(1) << bit).Name(false), (access.Actions(1) << bit).Name(true))
	}
	names = deduplicate(slices.DeleteFunc(names, func(name string) bool { return name == "" }))

	for _, first := range names {
		for i, text := range statementsWith(first) {
			before, err := parse(doc(text), "b")
			if err != nil {
				continue
			}
			had := rightsUnder(before, "bob")
			for _, second := range names {
				after, err := parse(doc(statementsWith(first + " " + second)[i]), "b")
				if err == nil && !slices.EqualFunc(had, rightsUnder(after, "bob"), func(had, has access.Actions) bool { return had&^has == 0 }) {
					t.Errorf("adding %s to %s removes a right", second, text)
				}
			}
		}
	}
}

func TestFromSaved(t *testing.T) {
	t.Parallel()
	const plain = `{"Version":"2012-10-17","Statement":[]}`
	quoted := `"` + strings.ReplaceAll(plain, `"`, `\"`) + `"`
	for _, saved := range []string{
		plain, quoted, "\ufeff{\r\n  \"Policy\": " + quoted + "\r\n}", `{"policy":` + quoted + `,"scopes":["read"]}`,
		`{"PolicyVersion":{"Document":` + plain + `,"VersionId":"v1"}}`, `{"UserName":"a","PolicyDocument":` + plain + `}`,
		`{"PolicyName":"a","Policy":` + plain + `}`, `{"policy":"a","policyInfo":{"Policy":` + plain + `}}`, `{"bucket":"b","anonymous":` + plain + `}`,
	} {
		if got := FromSaved([]byte(saved)); string(got) != plain {
			t.Errorf("%s became %s", saved, got)
		}
	}
	for _, other := range []string{"", "{", `""`, `{"policy":null}`, `{"Other":` + plain + `}`, `{"Statement":[],"Policy":` + plain + `}`} {
		if got := FromSaved([]byte(other)); string(got) != other {
			t.Errorf("%s became %s", other, got)
		}
	}
}

func TestWarnings(t *testing.T) {
	t.Parallel()
	const sse = "s3:x-amz-server-side-encryption"
	of := func(rules ...string) string { return string(doc(rules...)) }
	for text, want := range map[string]string{
		of(rule("Allow", "s3:*", "b/*")): "",
		of(rule("Allow", "GetObject ListBucket", "b"), rule("Allow", "GetObject ListBucket", "b/*")):         "",
		of(rule("Deny", "PutObject", "b/*", anyone, when("StringNotEquals", sse, `"AES256"`))):               "",
		of(rule("Allow", "GetObject ListBucket", "b/*")):                                                     "Statement 1: s3:ListBucket never matches: it applies to the bucket",
		of(rule("Allow", "ListBucket", "b"), rule("Allow", "GetObject", "b")):                                "Statement 2: s3:GetObject never matches: it applies to objects",
		of(rule("Allow", "ListAllMyBuckets ListBucket", "b")):                                                "it needs the Resource arn:aws:s3:::*",
		of(rule("Allow", "GetObject ListBucket", "b b/*", bob, when("StringLike", "s3:prefix", `"a*"`))):     "s3:GetObject never matches: its requests lack the key",
		of(rule("Allow", "PutObject", "b/*", when("StringEquals", sse, `"aws:kms"`))):                        "only value in ringbin is AES256",
		of(rule("Deny", "GetObject", "b/private/", anyone)):                                                  "add * at its end",
		of(rule("Deny", "GetObject", `b/private/*\u0020`, anyone)):                                           "remove the space",
		of(rule("Allow", "ListBucket GetBucketLocation", "b", bob, when("StringLike", "s3:prefix", `"a*"`))): "",
		of(rule("Allow", "PutObject", "b/*", when("StringEquals", sse, `"aes256"`))):                         "only value in ringbin is AES256",
		of(rule("Deny", "ForceDeleteBucket", "b")):                                                           "it has no effect",
	} {
		got := Warnings([]byte(text), bucketOf(text))
		if len(got) != min(len(want), 1) || want != "" && !strings.Contains(got[0], want) {
			t.Errorf("%s: %q, want %q", text, got, want)
		}
	}
}
