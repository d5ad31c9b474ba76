package s3

import (
	"encoding/json"
	"maps"
	"reflect"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7/pkg/policy"

	parser "ringbin/api/web/policy"
	"ringbin/storage/meta"
)

// statementOf returns a policy of one statement that everybody may read bucket b, with some members replaced. A member
// that is "" is left out.
func statementOf(replaced map[string]string) string {
	members := map[string]string{
		"Effect": `"Allow"`, "Principal": `"*"`, "Action": `"s3:GetObject"`, "Resource": `"arn:aws:s3:::b/*"`, "Condition": "",
	}
	maps.Copy(members, replaced)
	var all []string
	for name, value := range members {
		if value != "" {
			all = append(all, `"`+name+`":`+value)
		}
	}
	return `{"Version":"2012-10-17","Statement":[{` + strings.Join(all, ",") + `}]}`
}

// TestPolicies checks what policies mean, and the responses to those that can't be kept to the letter.
func TestPolicies(t *testing.T) {
	t.Parallel()
	const ann, malformed = `{"AWS":"arn:aws:iam::user_ann:root"}`, "MalformedPolicy"
	const bucketB, both = `"arn:aws:s3:::b"`, `["arn:aws:s3:::b","arn:aws:s3:::b/*"]`
	prefix := func(operator, value string) string { return `{"` + operator + `":{"s3:prefix":` + value + `}}` }
	lists := meta.ActionList | meta.ActionListVersions | meta.ActionListUploads
	for name, tt := range map[string]struct {
		text string
		want []meta.Grant
		code string // of the response if the policy is refused
		says string // part of its message
	}{
		"everybody reads":  {text: statementOf(nil), want: []meta.Grant{{Actions: meta.ActionGet}}},
		"a trailing comma": {text: `{"Statement":[],}`, code: malformed, says: "line 1, column 16 has a trailing comma"},
		"a folder": {
			text: statementOf(map[string]string{"Resource": `["arn:aws:s3:::b/pub/*","arn:aws:s3:::b/x*"]`}),
			want: []meta.Grant{{Actions: meta.ActionGet, Prefix: "pub/"}, {Actions: meta.ActionGet, Prefix: "x"}},
		},
		"one statement without an array": {text: `{"Statement":{"Sid":"1","Effect":"Allow","Principal":{"AWS":"*"},"Action":["S3:getobject"],"Resource":"arn:aws:s3:::b/*"}}`, want: []meta.Grant{{Actions: meta.ActionGet}}},
		"everybody reads and lists": {
			text: statementOf(map[string]string{"Action": `["s3:GetObject","s3:ListBucket","s3:GetBucketLocation"]`, "Resource": both}),
			want: []meta.Grant{{Actions: meta.ActionGet | meta.ActionList | meta.ActionLocate}},
		},
		"an account writes": {
			text: statementOf(map[string]string{"Principal": ann, "Action": `["s3:PutObject","s3:DeleteObject"]`}),
			want: []meta.Grant{{Account: "user_ann", Actions: meta.ActionAdd | meta.ActionReplace | meta.ActionDelete}},
		},
		"two accounts do everything": {
			text: statementOf(map[string]string{"Principal": `{"AWS":["user_ann","user_bob"]}`, "Action": `"s3:*"`}),
			want: []meta.Grant{{Account: "user_ann", Actions: meta.ActionsOnObjects | meta.ActionUpdate}, {Account: "user_bob", Actions: meta.ActionsOnObjects | meta.ActionUpdate}},
		},
		"an account lists by two conditions": {
			text: statementOf(map[string]string{"Principal": ann, "Action": `"s3:List*"`, "Resource": bucketB, "Condition": prefix("StringLike", `["a/*","b"]`)}),
			want: []meta.Grant{{Account: "user_ann", Actions: lists, Prefix: "a/"}, {Account: "user_ann", Actions: lists, Prefix: "b", Exact: true}},
		},
		"lists of the highest folders": {
			text: statementOf(map[string]string{"Action": `"s3:ListBucket"`, "Resource": bucketB, "Condition": prefix("StringEquals", `""`)}),
			want: []meta.Grant{{Actions: meta.ActionList, Exact: true}},
		},

		"no JSON":                  {text: "{", code: malformed},
		"nothing":                  {text: "", code: malformed},
		"an array":                 {text: "[]", code: malformed},
		"no statement":             {text: `{"Version":"2012-10-17"}`, code: malformed, says: "Statement"},
		"an unknown version":       {text: `{"Version":"2030-01-01","Statement":[]}`, code: malformed, says: "Version"},
		"an unknown element":       {text: `{"Statement":[],"Owner":"me"}`, code: malformed, says: "Owner"},
		"an element in small":      {text: strings.Replace(statementOf(nil), "Effect", "effect", 1), code: malformed, says: "effect"},
		"an element twice":         {text: strings.Replace(statementOf(nil), `"Effect"`, `"Effect":"Deny","Effect"`, 1), code: malformed, says: "Effect"},
		"no effect":                {text: statementOf(map[string]string{"Effect": ""}), code: malformed, says: "Effect"},
		"no principal":             {text: statementOf(map[string]string{"Principal": ""}), code: malformed, says: "Principal"},
		"no action":                {text: statementOf(map[string]string{"Action": "[]"}), code: malformed, says: "Action"},
		"no resource":              {text: statementOf(map[string]string{"Resource": ""}), code: malformed, says: "Resource"},
		"a service":                {text: statementOf(map[string]string{"Principal": `{"Service":"x.amazonaws.com"}`}), code: malformed, says: "Principal"},
		"two sorts of principals":  {text: statementOf(map[string]string{"Principal": `{"AWS":"*","Service":"x"}`}), code: malformed, says: "Principal"},
		"a user of an account":     {text: statementOf(map[string]string{"Principal": `{"AWS":"arn:aws:iam::user_ann:user/x"}`}), code: malformed, says: "Principal"},
		"an account without AWS":   {text: statementOf(map[string]string{"Principal": `"user_ann"`}), code: malformed, says: "Principal"},
		"another bucket":           {text: statementOf(map[string]string{"Resource": `"arn:aws:s3:::other/*"`}), code: malformed, says: "Resource"},
		"a number":                 {text: statementOf(map[string]string{"Action": "1"}), code: malformed, says: "Action"},
		"objects of the bucket":    {text: statementOf(map[string]string{"Resource": bucketB}), code: malformed, says: "s3:GetObject does not apply to any Resource"},
		"a list of objects":        {text: statementOf(map[string]string{"Action": `"s3:ListBucket"`}), code: malformed, says: "s3:ListBucket does not apply to any Resource"},
		"everything but":           {text: strings.Replace(statementOf(nil), `"Action"`, `"NotAction"`, 1), code: "NotImplemented", says: "NotAction"},
		"strangers write":          {text: statementOf(map[string]string{"Action": `"s3:PutObject"`}), code: "NotImplemented", says: "mc anonymous set download"},
		"strangers do everything":  {text: statementOf(map[string]string{"Action": `"s3:*"`}), code: "NotImplemented", says: "s3:*"},
		"strangers among accounts": {text: statementOf(map[string]string{"Action": `"s3:DeleteObject"`, "Principal": `{"AWS":["user_ann","*"]}`}), code: "NotImplemented", says: "s3:DeleteObject"},
		"settings of the bucket":   {text: statementOf(map[string]string{"Principal": ann, "Action": `"s3:PutBucketPolicy"`}), code: "NotImplemented", says: "s3:PutBucketPolicy"},
		"one object":               {text: statementOf(map[string]string{"Resource": `"arn:aws:s3:::b/a.jpg"`}), want: []meta.Grant{{Actions: meta.ActionGet, Prefix: "a.jpg", Exact: true}}},
		"a pattern":                {text: statementOf(map[string]string{"Resource": `"arn:aws:s3:::b/*/a*"`}), want: []meta.Grant{{Actions: meta.ActionGet, Prefix: "*/a*", Pattern: true}}},
		"no object":                {text: statementOf(map[string]string{"Resource": `"arn:aws:s3:::b/"`}), code: malformed, says: "names no object"},
		"a variable":               {text: statementOf(map[string]string{"Resource": `"arn:aws:s3:::b/${aws:username}/*"`}), code: "NotImplemented", says: "username"},
	} {
		parsed, err := parser.ForBucket([]byte(tt.text), "b")
		got := parsed.Grants
		switch r := errorResponseFor(err); {
		case tt.code == "" && (err != nil || !reflect.DeepEqual(got, tt.want)):
			t.Errorf("%s: %+v, %v; want %+v", name, got, err, tt.want)
		case tt.code != "" && (err == nil || r.code != tt.code || !strings.Contains(r.text, tt.says)):
			t.Errorf("%s: %+v, %+v; want %s about %q", name, got, r, tt.code, tt.says)
		}
	}
}

// TestAnonymousFolders checks the policies that "mc anonymous set" makes, one after the other: each adds to the policy that
// the server has.
func TestAnonymousFolders(t *testing.T) {
	t.Parallel()
	r, _ := newBucket(t)
	c := newClient(t, r, false, false)
	set := func(access policy.BucketPolicy, prefix string) error {
		t.Helper()
		has, err := c.GetBucketPolicy(t.Context(), "photos")
		if err != nil {
			t.Fatal(err)
		}
		p := policy.BucketAccessPolicy{Version: "2012-10-17"}
		if has != "" {
			if err := json.Unmarshal([]byte(has), &p); err != nil {
				t.Fatal(err)
			}
		}
		text := ""
		if p.Statements = policy.SetPolicy(p.Statements, access, "photos", prefix); len(p.Statements) > 0 {
			made, err := json.Marshal(p)
			if err != nil {
				t.Fatal(err)
			}
			text = string(made)
		}
		return c.SetBucketPolicy(t.Context(), "photos", text)
	}
	read := func(what, url string, want int) {
		t.Helper()
		if w := r.ask(get, url, ""); w.Code != want {
			t.Errorf("%s: %d, want %d: %s", what, w.Code, want, w.Body)
		}
	}
	for _, key := range []string{"a", "pub/a", "more/a"} {
		r.ask(put, "http://s3.test/photos/"+key, "KEY")
	}
	for _, folder := range []string{"pub/", "more/"} {
		if err := set(policy.BucketPolicyReadOnly, folder); err != nil {
			t.Fatal(err)
		}
	}
	for _, folder := range []string{"pub/", "more/"} {
		read("object in "+folder, "http://photos.s3.test/"+folder+"a", 200)
		read("list of "+folder, "http://s3.test/photos?prefix="+folder, 200)
	}
	read("object elsewhere", "http://photos.s3.test/a", 403)
	read("list of the bucket", "http://s3.test/photos", 403)
	for _, access := range []policy.BucketPolicy{policy.BucketPolicyWriteOnly, policy.BucketPolicyReadWrite} {
		if err := set(access, ""); err == nil || !strings.Contains(err.Error(), "for the public") {
			t.Errorf("%s: %v", access, err)
		}
	}
	if err := set(policy.BucketPolicyReadOnly, ""); err != nil {
		t.Fatal(err)
	}
	read("object", "http://photos.s3.test/a", 200)
	read("list", "http://s3.test/photos", 200)
	for _, prefix := range []string{"", "pub/", "more/"} {
		if err := set(policy.BucketPolicyNone, prefix); err != nil {
			t.Fatal(err)
		}
	}
	read("object without a policy", "http://photos.s3.test/a", 403)
}
