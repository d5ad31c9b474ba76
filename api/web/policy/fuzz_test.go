package policy

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"ringbin/storage"
	"ringbin/storage/access"
	"ringbin/storage/meta"
)

// crossStatement lets each of n accounts list each of n prefixes.
func crossStatement(n int) string {
	var names []string
	for i := range n {
		names = append(names, fmt.Sprintf(`"%x"`, i))
	}
	list := "[" + strings.Join(names, ",") + "]"
	return rule("Allow", "ListBucket", "b", `"Principal":{"AWS":`+list+`}`, when("StringEquals", "s3:prefix", list))
}

// TestGrantsAreCountedWhileExpanded checks that the parser stops at the first grant above the limit.
func TestGrantsAreCountedWhileExpanded(t *testing.T) {
	t.Parallel()
	if p, err := ForBucket(doc(crossStatement(10)), "b"); err != nil || len(p.Grants) != meta.GrantsMax {
		t.Errorf("at the limit: %d grants, %v", len(p.Grants), err)
	}
	if s, err := parseStatement(value(crossStatement(1400)), "b"); storage.CodeOf(err) != "invalid_grants" || len(s.grants) != meta.GrantsMax+1 {
		t.Errorf("above the limit: stopped at %d grants with %v", len(s.grants), err)
	}
}

// FuzzPolicy checks that an accepted policy can be stored, means the same to another JSON parser, and never lets anonymous
// clients write or other accounts configure.
func FuzzPolicy(f *testing.F) {
	for _, seed := range []string{"", "{", `{"Statement":[[]]}`, `{"Statement":{"Effect":"Allow","Principal":{}}}`, string(doc(crossStatement(11)))} {
		f.Add([]byte(seed), "a/ab.png")
	}
	for _, c := range meanings() {
		f.Add(doc(c.rules...), "a*/b")
	}
	for text := range refused() {
		f.Add(doc(text), "?")
	}
	f.Fuzz(func(t *testing.T, text []byte, key string) {
		for _, bucket := range []string{"", "b"} {
			d, err := parse(text, bucket)
			if err != nil {
				if storage.CodeOf(Describe(err)) != "invalid_parameter" {
					t.Errorf("no description for %v", err)
				}
				continue
			}
			checkAccepted(t, d, bucket, key)
		}
	})
}

func checkAccepted(t *testing.T, d document, bucket, key string) {
	t.Helper()
	_, err := meta.EncodeCommand(meta.Header{}, meta.SetBucketText{Text: d.text, Grants: d.grants, Policy: d.compiled})
	if err != nil {
		t.Errorf("%+v: %v", d, err)
	}
	if err := meta.CheckGrantLimits(d.grants); err != nil || len(d.grants)+len(d.compiled) == 0 {
		t.Errorf("%+v: %v", d, err)
	}
	for _, s := range d.statements {
		var other struct{ Effect json.RawMessage }
		err := json.Unmarshal(s.text, &other)
		if effect, _ := value(other.Effect).texts(""); err != nil || slices.Contains(effect, "Deny") != s.deny {
			t.Errorf("encoding/json reads another effect in %s: %v", s.text, err)
		}
	}
	b := meta.Bucket{Name: "b", Account: "owner", Grants: d.grants, Policy: d.compiled}
	const ownersOnly = access.Configure | access.ReadSettings&^access.GetVersioning | access.DeleteBucket | access.PutRetention | access.PutLegalHold | access.Own
	for account, never := range map[string]access.Actions{"bob": ownersOnly, "": ownersOnly | access.PutObject | access.DeleteObject | access.Update | access.SeeTags | access.GetACL | access.GetVersioning} {
		c, q := meta.Client{Principal: access.Principal{Account: account, Facts: access.Facts{Any: true}}}.WithoutCredentials(), access.To(never, "b", key)
		if (c.Decide(&b, q).Allowed || c.Decide(&b, q.OfVersion("1")).Allowed) && bucket != "" {
			t.Errorf("%q may do too much with %q: %s", account, key, d.text)
		}
	}
}
