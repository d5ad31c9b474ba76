package s3

import (
	"fmt"
	"strings"
	"testing"

	"ringbin/api/web/rawjson"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// crossPolicy returns a policy that lets each of n accounts list each of n prefixes.
func crossPolicy(n int) string {
	var names []string
	for i := range n {
		names = append(names, fmt.Sprintf(`"%x"`, i))
	}
	list := "[" + strings.Join(names, ",") + "]"
	return statementOf(map[string]string{
		"Principal": `{"AWS":` + list + `}`, "Action": `"s3:ListBucket"`, "Resource": `"arn:aws:s3:::b"`, "Condition": `{"StringEquals":{"s3:prefix":` + list + `}}`,
	})
}

// TestGrantsAreCountedWhileExpanded checks that the parser stops at the first grant above the limit.
func TestGrantsAreCountedWhileExpanded(t *testing.T) {
	t.Parallel()
	if grants, err := parsePolicyGrants([]byte(crossPolicy(10)), "b"); err != nil || len(grants) != meta.GrantsMax {
		t.Errorf("at the limit: %d grants, %v", len(grants), err)
	}
	p := policyText{text: []byte(crossPolicy(1400)), bucket: "b"}
	top, err := p.objectMembers("Policy", rawjson.Span{End: len(p.text)}, "Version", "Statement")
	if err != nil {
		t.Fatal(err)
	}
	if err := p.parseStatement(p.arrayItems(top["Statement"])[0]); storage.CodeOf(err) != "invalid_grants" || len(p.grants) != meta.GrantsMax+1 {
		t.Errorf("above the limit: stopped at %d grants with %v", len(p.grants), err)
	}
}

// FuzzPolicy checks that an accepted policy is within the limits, and never lets anonymous clients write.
func FuzzPolicy(f *testing.F) {
	for _, seed := range []string{
		"", "{", `{"Statement":[[]]}`, `{"Statement":{"Effect":"Allow","Principal":{}}}`, statementOf(nil), crossPolicy(3), crossPolicy(11),
		statementOf(map[string]string{"Resource": `["arn:aws:s3:::b/*/a?*","arn:aws:s3:::b/\u00e9.png","arn:aws:s3:::b"]`, "Action": `"s3:Get*"`}),
		statementOf(map[string]string{"Principal": `{"AWS":["user_ann","*"]}`, "Action": `"s3:*"`}),
		statementOf(map[string]string{"Action": `"s3:ListBucket"`, "Resource": `"arn:aws:s3:::b"`, "Condition": `{"StringLike":{"s3:prefix":["a/*",""]}}`}),
	} {
		f.Add([]byte(seed), "a/ab.png")
	}
	f.Fuzz(func(t *testing.T, text []byte, key string) {
		grants, err := parsePolicyGrants(text, "b")
		if err != nil {
			if status := errorResponseFor(err).status; status != 400 && status != 501 {
				t.Errorf("status %d for %v", status, err)
			}
			return
		}
		if err := meta.CheckGrantLimits(grants); err != nil || len(grants) == 0 {
			t.Errorf("%d grants: %v", len(grants), err)
		}
		reading := meta.ActionGet | meta.ActionGetVersions | meta.ActionList | meta.ActionLocate
		if (meta.Bucket{Account: "owner", Grants: grants}).Allows("", ^reading, key) {
			t.Errorf("anonymous clients may do more than read %q: %+v", key, grants)
		}
		if _, _, err := parseStatements(text, "b"); err != nil {
			t.Errorf("the dashboard can't edit the policy: %v", err)
		}
	})
}
