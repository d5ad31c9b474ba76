package policy

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"ringbin/storage/access"
	"ringbin/storage/meta"
)

const anyone, bob = `"Principal":"*"`, `"Principal":{"AWS":"bob"}`

// rule returns a statement. Actions and resources are separated by spaces, and get the prefixes of S3 unless they have one.
func rule(effect, actions, resources string, more ...string) string {
	list := func(prefix, names string) string {
		all := strings.Fields(names)
		for i, name := range all {
			if name != "*" && (!strings.Contains(name, ":") || strings.Contains(name, "${")) {
				all[i] = prefix + name
			}
		}
		return `["` + strings.Join(all, `","`) + `"]`
	}
	return "{" + strings.Join(append(more, `"Effect":"`+effect+`"`, `"Action":`+list("s3:", actions), `"Resource":`+list(arnPrefix, resources)), ",") + "}"
}

func when(operator, key, values string) string {
	return `"Condition":{"` + operator + `":{"` + key + `":` + values + `}}`
}

func doc(rules ...string) []byte {
	return []byte("{\"Statement\":[\n" + strings.Join(rules, ",\n") + "]}")
}

// meaning is a policy for the bucket b if it has a principal, and otherwise for the key "KEY". Requests are separated by
// commas; see ask.
type meaning struct {
	rules            []string
	allowed, refused string
}

func meanings() map[string]meaning {
	all, of := rule("Allow", "s3:*", "*"), func(rules ...string) []string { return rules }
	const sse = "s3:x-amz-server-side-encryption"
	return map[string]meaning{
		"a backup program": {
			of(rule("Allow", "GetObject PutObject DeleteObject", "b/*"), rule("Allow", "ListBucket GetBucketLocation", "b")),
			"GetObject b/x, PutObject b/x, DeleteObject b/x, ListBucket b/x, GetBucketLocation b",
			"GetObject bb/x, DeleteObjectVersion b/x, GetObjectVersion b/x, ListBucketVersions b, PutObjectAcl b/x, DeleteBucket b, ListAllMyBuckets /",
		},
		"objects exclude their bucket": {of(rule("Allow", "s3:*", "b/*")), "PutObjectAcl b/x", "ListBucket b/x, DeleteBucket b, PutBucketPolicy b"},
		"wildcards":                    {of(rule("Allow", "get* *bucket", "lo?s-*")), "GetObject logs-1/x, ListBucket logs-1", "PutObject logs-1/x, GetObject b/logs-1"},
		"only a Deny":                  {of(rule("Deny", "DeleteObjectVersion DeleteBucketWebsite", "*")), "DeleteObject b/x", "DeleteObjectVersion b/x"},
		"a Deny covers variants": {
			of(all, rule("Deny", "GetObject DeleteObject ListBucket", "b b/*")),
			"PutObject b/x, ListAllMyBuckets /", "GetObjectVersion b/x, GetObjectAttributes b/x, DeleteObjectVersion b/x, ListBucketVersions b",
		},
		"other services": {of(rule("Allow", "ec2:CreateTags kms:*", "* arn:aws:kms:x:1:key/1", when("StringLike", "kms:ViaService", `"x"`))), "", "GetObject b/x"},
		"home folders": {
			of(rule("Allow", "GetObject", "b/${aws:username}/*"), rule("Allow", "ListBucket", "b", when("StringLike", "s3:prefix", `["","${aws:username}/*"]`))),
			"GetObject b/KEY/x, ListBucket b, ListBucket b/KEY/a", "GetObject b/KEY2/x, ListBucket b/K",
		},
		"escapes":        {of(rule("Allow", "GetObject", "b/a${*}/* b/*${?}*${$} b/*.${*}")), "GetObject b/a*/x, GetObject b/x?y$, GetObject b/x.*", "GetObject b/ab/x, GetObject b/xzy$, GetObject b/x.y"},
		"a literal star": {of(rule("Allow", "ListBucket", "b", when("StringEquals", "s3:prefix", `"a*"`))), "ListBucket b/a*", "ListBucket b/ab"},
		"TLS only":       {of(rule("Deny", "s3:*", "b*", anyone, when("Bool", "aws:SecureTransport", "false"))), "GetObject b/x tls", "GetObject b/x, ListBucket b, GetObject b/x unknown"},
		"one network": {
			of(rule("Deny", "*", "b b/*", anyone, when("NotIpAddress", "aws:SourceIp", `["10.0.0.9/8","2001:db8::1"]`))),
			"GetObject b/x 10.1.2.3, GetObject b/x ::ffff:10.1.2.3, GetObject b/x 2001:db8::1", "GetObject b/x 192.0.2.1, GetObject b/x",
		},
		"all but one network": {
			of(rule("Allow", "GetObject", "b/*", anyone, when("NotIpAddressIfExists", "aws:SourceIp", `"10.0.0.0/8"`))),
			"GetObject b/x anonymous 192.0.2.1", "GetObject b/x anonymous 10.0.0.1, GetObject b/x anonymous, GetObject b/x anonymous 192.0.2.1 blocked",
		},
		"a banned network": {of(rule("Deny", "GetObject", "b/*", anyone, when("IpAddress", "aws:SourceIp", `"10.0.0.0/8"`))), "GetObject b/x 192.0.2.1", "GetObject b/x, GetObject b/x blocked"},
		"a secret folder":  {of(rule("Allow", "GetObject", "b/*", anyone), rule("Deny", "GetObject", "b/s/*", anyone)), "GetObject b/x anonymous", "GetObject b/s/x anonymous, GetObject b/s/x"},
		"a referrer":       {of(rule("Allow", "GetObject", "b/*", anyone, when("StringLike", "aws:Referer", `"*"`))), "GetObject b/x anonymous referred", "GetObject b/x anonymous"},
		"only the owner": {
			of(rule("Allow", "GetObject", "b/*", anyone), rule("Deny", "s3:*", "b/*", anyone, when("StringNotEquals", "aws:PrincipalAccount", `"ann"`))),
			"GetObject b/x", "GetObject b/x bob, GetObject b/x anonymous",
		},
		"encryption":   {of(rule("Deny", "PutObject", "b/*", anyone, when("Null", sse, `"true"`))), "PutObject b/x encrypted, GetObject b/x", "PutObject b/x"},
		"if it exists": {of(rule("Deny", "PutObject", "b/*", anyone, when("StringEqualsIfExists", sse, `"other"`))), "PutObject b/x encrypted", "PutObject b/x"},
		"the ACL comes with its object": {
			of(rule("Allow", "GetObject", "b/*"), rule("Deny", "GetObject", "b/s/*"), rule("Deny", "GetObjectAcl", "b/t/*")),
			"GetObjectAcl b/x, GetObject b/t/x", "GetObjectAcl b/s/x, GetObjectAcl b/t/x, GetObjectAcl c/x, GetObjectVersionAcl b/x, GetObjectTagging b/x",
		},
		"MinIO's actions": {
			of(all, rule("Deny", "ForceDeleteBucket DeleteBucket", "b"), `{"Effect":"Allow","Action":["admin:*"]}`), "ListBucket b", "DeleteBucket b",
		},
		"a guest with TLS": {
			of(rule("Allow", "GetObject", "b/in/*", bob, when("Bool", "aws:SecureTransport", "true"))),
			"GetBucketLocation b bob tls, GetBucketVersioning b bob tls, GetObjectAcl b/in/x bob tls", "GetBucketLocation b bob, GetObjectAcl b/x bob tls, ListBucket b bob tls",
		},
		"a guest": {of(rule("Allow", "*", "*", bob)), "PutObjectTagging b/x bob, DeleteObjectVersion b/x bob", "PutObjectRetention b/x bob, PutBucketPolicy b bob, GetObject b/x anonymous"},
	}
}

// ask decides a request such as "GetObject b/x tls 192.0.2.1". By default, it comes from the owner at an unknown address.
func ask(c meta.Client, b meta.Bucket, request string) bool {
	words := strings.Fields(request)
	has := func(word string) bool { return slices.Contains(words, word) }
	actions, versions := access.Named("s3:" + words[0])
	q := access.Request{Actions: (actions | versions) &^ access.HeadBucket, Version: actions == 0}
	q.Bucket, q.Name, _ = strings.Cut(words[1], "/")
	b.Name, b.Account, c.Account, c.Rights = q.Bucket, "ann", "ann", meta.OwnerRights
	c.Facts = access.Facts{Known: !has("unknown"), Secure: has("tls")}
	for _, word := range words[2:] {
		switch addr, err := netip.ParseAddr(word); {
		case err == nil:
			c.Facts.Address = addr.As16()
		case word == "bob" || word == "anonymous":
			c.Account = strings.TrimPrefix(word, "anonymous")
		case word == "referred":
			c.Facts.Referrer = "https://example.com/"
		case word == "encrypted":
			q.Encryption = access.ClusterKey
		case word == "blocked":
			b.Block = meta.BlockPublic
		}
	}
	return c.Decide(&b, q).Allowed
}

func bucketOf(rule string) string {
	if strings.Contains(rule, "Principal\"") {
		return "b"
	}
	return ""
}

func (m meaning) parsed(tb testing.TB) (meta.Client, meta.Bucket) {
	tb.Helper()
	d, err := parse(doc(m.rules...), bucketOf(m.rules[0]))
	if err != nil {
		tb.Fatalf("%s: %v", m.rules, Describe(err))
	}
	if bucketOf(m.rules[0]) == "" {
		return meta.Client{KeyPolicy: d.compiled.ForKey("KEY")}, meta.Bucket{}
	}
	return meta.Client{}, meta.Bucket{Grants: d.grants, Policy: d.compiled}
}

func requestsIn(list string) []string {
	return strings.FieldsFunc(list, func(r rune) bool { return r == ',' })
}

func TestMeanings(t *testing.T) {
	t.Parallel()
	for name, m := range meanings() {
		c, b := m.parsed(t)
		for want, list := range map[bool]string{true: m.allowed, false: m.refused} {
			for _, request := range requestsIn(list) {
				if ask(c, b, request) != want {
					t.Errorf("%s: %s: want allowed=%t", name, request, want)
				}
			}
		}
	}
}

// TestLayersOnlyNarrow checks that a key policy, a session policy or another Deny never allows more.
func TestLayersOnlyNarrow(t *testing.T) {
	t.Parallel()
	var policies []access.Policy
	var buckets []meta.Bucket
	var requests []string
	for _, name := range slices.Sorted(maps.Keys(meanings())) {
		m := meanings()[name]
		c, b := m.parsed(t)
		policies, buckets, requests = append(policies, c.KeyPolicy, b.Policy), append(buckets, b), append(requests, requestsIn(m.allowed+","+m.refused)...)
	}
	random := rand.New(rand.NewPCG(1, 2))
	draw := func() access.Policy { return policies[random.IntN(len(policies))] }
	for range 5000 {
		c, b, request := meta.Client{}, buckets[random.IntN(len(buckets))], requests[random.IntN(len(requests))]
		denies := slices.DeleteFunc(slices.Clone(draw()), func(s access.Statement) bool { return !s.Deny })
		for step, narrow := range []func(){func() { c.KeyPolicy = draw() }, func() { c.SessionPolicy = draw() }, func() { b.Policy = slices.Concat(b.Policy, denies) }} {
			before := ask(c, b, request)
			if narrow(); ask(c, b, request) && !before {
				t.Fatalf("step %d allows %s: %+v, %+v", step, request, c, b.Policy)
			}
		}
	}
	for _, c := range []meta.Client{{KeyPolicy: access.Policy{}}, {SessionPolicy: access.Policy{}}, {SessionPolicy: access.Policy{{Deny: true}}}, {KeyPolicy: access.Policy{{Actions: access.All}}}} {
		if ask(c, meta.Bucket{}, "GetObject b/x") {
			t.Errorf("%+v allows something", c)
		}
	}
}

// refused maps statements to a part of their error.
func refused() map[string]string {
	deny := func(more ...string) string { return rule("Deny", "GetObject", "b/*", more...) }
	return map[string]string{
		deny(`"NotResource":"*"`):                                    "NotResource",
		deny(`"NotPrincipal":"*"`):                                   "NotPrincipal",
		deny(`"\u0045ffect":"Allow"`):                                "Effect: must not occur twice",
		deny(when("StringEquals", "aws:SourceVpc", `"x"`)):           "aws:SourceVpc",
		deny(when("StringLike", "aws:SourceIp", `"10.*"`)):           "StringLike",
		deny(when("IpAddress", "aws:SourceIp", `"10.0.0"`)):          "10.0.0 must be an address",
		deny(when("Bool", "aws:SecureTransport", `"no"`)):            "true or false",
		deny(when("StringLike", "s3:prefix", `[]`)):                  "s3:prefix: is missing",
		deny(when("StringLike", "s3:prefix", `"a","S3:Prefix":"b"`)): "must not occur twice",
		deny(`"Condition":{"Bool":{}}`):                              "Bool",
		deny(`"Principal":{"AWS":"arn:aws:iam::*:root"}`):            "Principal",
		deny(`"Principal":{"AWS":"arn:aws:iam::1:role/x"}`):          "Principal",
		rule("deny", "GetObject", "b/*"):                             "Effect",
		rule("Deny", "GetObjects", "b/*"):                            "s3:GetObjects is not an action",
		rule("Deny", "HeadObject", "b/*"):                            "s3:HeadObject is not an action",
		rule("Deny", "PutBucketVersioning", "b/*"):                   "does not apply",
		deny(when("StringLike", "s3:prefix", `"a*"`)):                "only to listings",
		rule("Deny", "sts:*", "*"):                                   "sts:*",
		rule("Deny", "GetObject", "b"):                               "does not apply",
		rule("Deny", "GetObject", "Photos/*"):                        "lower case",
		rule("Deny", "GetObject", "arn:aws-cn:s3:::b/*"):             "Resource",
		rule("Deny", "GetObject", "c*", anyone):                      "Resource",
		rule("Deny", "GetObject", `b/\u0000`):                        "NUL",
		rule("Allow", "GetObject", "b/${aws:userid}"):                "aws:userid",
		rule("Allow", "*Object", "b/*", anyone):                      "Anonymous clients can only read",
		rule("Allow", "PutObjectRetention", "b/*", bob):              "s3:PutObjectRetention",
	}
}

func TestRefusalsNameTheirPlace(t *testing.T) {
	t.Parallel()
	for text, says := range refused() {
		first := rule("Allow", "GetObject", "b/*")
		if bucketOf(text) != "" {
			first = rule("Allow", "GetObject", "b/*", bob)
		}
		_, err := parse(doc(first, text), bucketOf(text))
		if got := fmt.Sprint(Describe(err)); !strings.Contains(got, says) || !strings.Contains(got, "Statement 2, from line 3") {
			t.Errorf("%s: %s; want %q", text, got, says)
		}
	}
}

// BenchmarkDecide measures a decision with a typical key policy and a typical bucket policy.
func BenchmarkDecide(b *testing.B) {
	c, _ := meanings()["a backup program"].parsed(b)
	_, bucket := meanings()["TLS only"].parsed(b)
	bucket.Account, c.Account, c.Rights, c.Facts = "ann", "ann", meta.OwnerRights, access.Facts{Known: true, Secure: true}
	for b.Loop() {
		if !c.Decide(&bucket, access.To(access.GetObject, "b", "data/0f/0f1e2d3c4b5a69788796a5b4c3d2e1f0")).Allowed {
			b.Fatal("refused")
		}
	}
}
