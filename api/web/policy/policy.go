// Package policy parses and edits the JSON policies of buckets, keys and temporary credentials. It refuses whatever
// ringbin cannot enforce, because the author would wrongly rely on it.
package policy

import (
	"bytes"
	"slices"
	"strings"

	"ringbin/api/web/rawjson"
	"ringbin/node/service/objects"
	"ringbin/storage/access"
	"ringbin/storage/meta"
)

// sessionBytesMax limits a session policy, without its white space.
const sessionBytesMax = 2 << 10

// ForBucket parses a bucket policy.
func ForBucket(text []byte, bucket string) (objects.Policy, error) {
	d, err := parse(text, bucket)
	return objects.Policy{Text: d.text, Grants: d.grants, Statements: d.compiled}, err
}

// ForKey parses the policy of a key.
func ForKey(text []byte) (*meta.KeyPolicy, error) {
	d, err := parse(text, "")
	return &meta.KeyPolicy{Text: string(d.text), Statements: d.compiled}, err
}

// ForSession parses the policy of temporary credentials.
func ForSession(text []byte) (access.Policy, error) {
	if compact, _ := rawjson.Compact(text); len(compact) > sessionBytesMax {
		return nil, malformedError("Policy", "must not exceed 2 KiB without white space")
	}
	d, err := parse(text, "")
	if d.compiled.OnlyDenies() {
		err = malformedError("Policy", "must have an Allow statement, such as one for s3:* on *")
	}
	return d.compiled, err
}

// Deciding returns the number and the text of the statement that has led to a decision for a client, or 0. `bucket` is
// empty for the policy of a key.
func Deciding(text []byte, bucket string, c meta.Client, q access.Request, decision access.Decision) (int, []byte) {
	d, _ := parse(text, bucket) // without a policy, no statement is found
	for i, s := range d.statements {
		isGrant := decision.Allowed && decision.Statement == 0 && c.WithoutCredentials().Decide(&meta.Bucket{Name: bucket, Grants: s.grants}, q).Allowed
		if isGrant || decision.Statement == int64(i+1) {
			return i + 1, s.text
		}
	}
	return 0, nil
}

// document is a parsed policy. Each statement has become either grants or an entry of `compiled`.
type document struct {
	text       []byte
	id         value
	statements []statement
	grants     []meta.Grant
	compiled   access.Policy
}

// statement is one statement as its author wrote it.
type statement struct {
	text       value
	bucket     string // of a bucket policy
	deny       bool
	accounts   []string
	actions    []string
	resources  []string
	conditions []condition
	grants     []meta.Grant // nil unless they express all of it
}

// parse parses the policy of a bucket, or that of a credential if `bucket` is empty.
func parse(text []byte, bucket string) (document, error) {
	d := document{text: bytes.TrimPrefix(text, []byte("\ufeff"))}
	top, err := parseTop(d.text)
	if err != nil {
		return document{}, err
	}
	d.id = top["Id"]
	if d.id == nil {
		d.id = top["ID"] // as MinIO writes it
	}
	for i, v := range top["Statement"].items() {
		if err := d.add(v, bucket); err != nil {
			return document{}, atStatement(err, d.text, i+1)
		}
	}
	if len(d.statements) == 0 {
		return document{}, malformedError("Statement", "is missing")
	}
	return d, d.compiled.CheckLimits(access.PolicyBytesMax)
}

func parseTop(text []byte) (map[string]value, error) {
	if len(text) > access.PolicyBytesMax {
		return nil, TooLargeError()
	}
	compact, ok := rawjson.Compact(text)
	if !ok {
		return nil, malformedError("Policy", "is not a valid JSON object: "+rawjson.Explain(text))
	}
	if unwrap(compact) != nil {
		return nil, malformedError("Policy", "is inside the output of a client: send only the object that has the element Statement")
	}
	top, err := value(compact).elements("Policy", "Version", "Id", "ID", "Statement")
	if err != nil || top["Version"] == nil {
		return top, err
	}
	version, err := top["Version"].texts("Version")
	if err == nil && version[0] != "2012-10-17" && version[0] != "2008-10-17" {
		err = malformedError("Version", "must be 2012-10-17")
	}
	return top, err
}

func (d *document) add(v value, bucket string) error {
	s, err := parseStatement(v, bucket)
	if err != nil {
		return err
	}
	d.statements = append(d.statements, s)
	if s.grants != nil {
		d.grants, err = mergeGrants(d.grants, s.grants...)
		return err
	}
	compiled, err := s.compile()
	compiled.Number = int64(len(d.statements))
	d.compiled = append(d.compiled, compiled)
	return err
}

func parseStatement(v value, bucket string) (s statement, err error) {
	m, err := v.elements("Statement", "Sid", "Effect", "Principal", "Action", "Resource", "Condition")
	if err != nil {
		return s, err
	}
	effect, err := m["Effect"].texts("Effect")
	if err != nil {
		return s, err
	}
	s = statement{text: v, bucket: bucket, deny: effect[0] == "Deny"}
	if len(effect) > 1 || !s.deny && effect[0] != "Allow" {
		return s, malformedError("Effect", "must be Allow or Deny")
	}
	if s.accounts, err = parsePrincipals(m["Principal"], bucket != ""); err != nil {
		return s, err
	}
	if s.actions, err = m["Action"].texts("Action"); err != nil {
		return s, err
	}
	if s.resources, err = m["Resource"].texts("Resource"); err != nil && !s.needsNoResource(m["Resource"]) {
		return s, err
	}
	if s.conditions, err = parseConditions(m["Condition"]); err != nil {
		return s, err
	}
	s.grants, err = s.asGrants()
	return s, err
}

// needsNoResource reports whether a statement omits that element because it is only about other services, as MinIO's
// statements for its administration do.
func (s statement) needsNoResource(element value) bool {
	isOfS3 := func(action string) bool { return !serviceAction.MatchString(action) }
	return element == nil && s.bucket == "" && !slices.ContainsFunc(s.actions, isOfS3)
}

// parsePrincipals returns the ids of the accounts that a Principal element names.
func parsePrincipals(v value, ofBucket bool) ([]string, error) {
	const want = `must be "*", or AWS with accounts, as in {"AWS": "arn:aws:iam::user_...:root"}`
	members, _ := v.members("Principal") // none unless it is a valid object
	switch {
	case !ofBucket && v == nil:
		return []string{access.Everybody}, nil
	case !ofBucket:
		return nil, malformedError("Principal", "belongs only in a bucket policy: remove it, or set this policy on the bucket")
	case len(members) == 1 && members[0].name == "AWS":
		v = members[0].value
	case v != nil && string(v) != `"*"`:
		return nil, malformedError("Principal", want)
	}
	all, err := v.texts("Principal")
	for i, name := range all {
		account, arn := strings.CutPrefix(name, "arn:aws:iam::")
		account, root := strings.CutSuffix(account, ":root")
		isAccount := arn == root && account != "" && !strings.ContainsAny(account, ":*/\x00")
		if name != access.Everybody && !isAccount {
			return nil, malformedError("Principal", want)
		}
		if strings.Contains(account, "@") {
			return nil, malformedError("Principal", `must be the ID of an account. To share by email address, use "ringbin bucket share" or the bucket's settings`)
		}
		all[i] = account
	}
	return deduplicate(all), err
}

func (s statement) isPublic() bool {
	return s.bucket != "" && !s.deny && slices.Contains(s.accounts, access.Everybody)
}

// deduplicate removes repeated values, and keeps the order. With distinct principals and names, each pair of them
// is another grant, so the limit on grants also limits the work of expanding a statement.
func deduplicate[T comparable](all []T) []T {
	seen := map[T]bool{}
	return slices.DeleteFunc(all, func(v T) bool {
		repeated := seen[v]
		seen[v] = true
		return repeated
	})
}
