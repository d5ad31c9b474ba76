package transfer

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	s3api "ringbin/api/s3"
	"ringbin/storage/access"
	"ringbin/storage/meta"
)

// jsonObject is a JSON object whose members stay as they are.
type jsonObject map[string]json.RawMessage

// oneOrMany decodes a policy element that is a value or an array of values.
func oneOrMany[T any](text json.RawMessage) (all []T, err error) {
	if json.Unmarshal(text, &all) == nil {
		return all, nil
	}
	all = make([]T, 1)
	return all, json.Unmarshal(text, &all[0])
}

func encodeJSON[T []jsonObject | jsonObject | []string | conditions](v T) []byte {
	text, _ := json.Marshal(v) // its members were decoded from JSON
	return text
}

// with returns a copy of o in which a member has this value, or is missing for nil.
func (o jsonObject) with(name string, value []byte) jsonObject {
	o = maps.Collect(maps.All(o))
	if o[name] = value; value == nil {
		delete(o, name)
	}
	return o
}

// texts returns the strings of a member, or none if it is anything else.
func (o jsonObject) texts(name string) []string {
	all, err := oneOrMany[string](o[name])
	if err != nil {
		return nil
	}
	return all
}

// conditions is the Condition of a statement: the keys that each operator tests.
type conditions map[string]jsonObject

// withCondition returns a statement in which an operator also tests a key.
func withCondition(statement jsonObject, operator, key string, values []byte) jsonObject {
	all := conditionsOf(statement)
	all[operator] = all[operator].with(key, values)
	return statement.with("Condition", encodeJSON(all))
}

func conditionsOf(statement jsonObject) (all conditions) {
	if json.Unmarshal(statement["Condition"], &all) != nil || all == nil {
		return conditions{}
	}
	return all
}

const (
	arnPrefix  = "arn:aws:s3:::"
	accountKey = "aws:PrincipalAccount"
)

// publicActions are those that a policy can allow anonymous clients.
var publicActions = []string{"s3:GetObject", "s3:GetObjectVersion", "s3:ListBucket", "s3:GetBucketLocation"}

// bucketActions are what every run of an import may have to do with the bucket itself.
const bucketActions = access.ReadSettings | access.Configure | access.List | access.GetPolicy | access.GetEncryption

// parseExportedPolicy returns a bucket with a policy from ringbin, or without one if it is not valid.
func parseExportedPolicy(text, bucket string) meta.Bucket {
	b, _ := s3api.ParsePolicy([]byte(text), bucket)
	return b
}

// principalsOf returns the accounts that a policy from ringbin names.
func principalsOf(text, bucket string) (all []string) {
	b := parseExportedPolicy(text, bucket)
	for _, g := range b.Grants {
		all = append(all, g.Account)
	}
	for _, s := range b.Policy {
		all = append(all, s.Accounts...)
	}
	slices.Sort(all)
	return slices.DeleteFunc(slices.Compact(all), func(id string) bool { return id == "" || id == access.Everybody })
}

// policyReducer reduces a source's bucket policy to what the cluster enforces. It narrows an Allow and widens a Deny, so
// no client outside the bucket's account gains access.
type policyReducer struct {
	*bucketImport

	losses         []string
	rewritten      bool
	allows, denies []jsonObject
}

// reducePolicy replaces the wanted policy with the part of it that is carried over.
func (b *bucketImport) reducePolicy() {
	s, r := &b.settings, policyReducer{bucketImport: b}
	s.want["policy"], s.restricted = "", s.unreadable["policy"]
	if s.original["policy"] == "" {
		return
	}
	text, err := r.reduce(s.original["policy"])
	if err == nil && text != "" {
		s.policy, err = s3api.ParsePolicy([]byte(text), b.name)
	}
	if err != nil {
		s.restricted, s.policy = true, meta.Bucket{}
		s.drop("policy", "the bucket stays private, because ringbin cannot enforce it: %v", err)
		return
	}
	for _, loss := range r.losses {
		s.drop("policy", "%s", loss)
	}
	s.want["policy"], s.restricted = text, len(r.denies) > 0
	for i, deny := range r.denies {
		if r.binds(deny, access.OnObjects) {
			r.denies[i], s.hindersImport = r.exemptOwner(deny), true
		}
	}
	if len(r.denies) > 0 {
		s.interimPolicy = string(encodeJSON(jsonObject{"Statement": encodeJSON(r.denies)}))
	}
}

func (r *policyReducer) lose(format string, args ...any) {
	if loss := fmt.Sprintf(format, args...); !slices.Contains(r.losses, loss) {
		r.losses, r.rewritten = append(r.losses, loss), true
	}
}

func (r *policyReducer) parse(statement jsonObject) (meta.Bucket, error) {
	return s3api.ParsePolicy(encodeJSON(jsonObject{"Statement": encodeJSON(statement)}), r.name)
}

func (r *policyReducer) check(statement jsonObject) error {
	_, err := r.parse(statement)
	return err
}

func (r *policyReducer) reduce(text string) (string, error) {
	var policy jsonObject
	_ = json.Unmarshal([]byte(text), &policy) // else it has no statements
	statements, err := oneOrMany[jsonObject](policy["Statement"])
	if err != nil {
		return "", errors.New("it has no valid statements")
	}
	for _, statement := range statements {
		switch statement = r.reducePrincipals(statement); {
		case statement == nil:
		case slices.Equal(statement.texts("Effect"), []string{"Allow"}):
			r.addAllow(statement)
		default:
			if err := r.addDeny(statement); err != nil {
				return "", err
			}
		}
	}
	isPublic := func(allow jsonObject) bool {
		b, _ := r.parse(allow) // addAllow has checked it
		return b.HasPublicPolicy()
	}
	if blocks(r.settings.original, meta.RestrictPublicBuckets) && slices.ContainsFunc(r.allows, isPublic) {
		r.allows = nil
		r.lose("its Allow statements are not applied, because the source's public access block suspends them")
	}
	kept := slices.Concat(r.allows, r.denies)
	if r.isMinIO && len(r.denies) > 0 { // else other accounts would get the Allow without the Deny
		for i, allow := range r.allows {
			kept[i] = r.onlyAnonymous(allow)
		}
	}
	switch {
	case len(kept) == 0:
		return "", nil
	case r.rewritten:
		return string(encodeJSON(policy.with("Statement", encodeJSON(kept)))), nil
	}
	return text, nil
}

// reducePrincipals returns a statement without the principals that the cluster lacks, or nil if it has no others.
func (r *policyReducer) reducePrincipals(statement jsonObject) jsonObject {
	var kinds jsonObject
	if json.Unmarshal(statement["Principal"], &kinds) != nil || len(kinds) == 0 {
		return statement
	}
	var kept, dropped []string
	for _, kind := range slices.Sorted(maps.Keys(kinds)) {
		for _, name := range kinds.texts(kind) {
			if id := strings.TrimSuffix(strings.TrimPrefix(name, "arn:aws:iam::"), ":root"); kind == "AWS" && (name == "*" || slices.Contains(r.accounts, id)) {
				kept = append(kept, name)
			} else {
				dropped = append(dropped, name)
			}
		}
	}
	if dropped == nil || slices.Contains(dropped, "*") { // the parser judges what is not plainly a name
		return statement
	}
	for _, name := range dropped {
		r.lose("the principal %s is not an account of this cluster, so its %s of %s is dropped",
			name, strings.Join(statement.texts("Effect"), ""), strings.Join(statement.texts("Action"), ", "))
	}
	if kept == nil {
		return nil
	}
	return statement.with("Principal", encodeJSON(jsonObject{"AWS": encodeJSON(kept)}))
}

// addAllow keeps the resources and actions of an Allow that the cluster supports.
func (r *policyReducer) addAllow(allow jsonObject) {
	actions := allow.texts("Action")
	reads := slices.ContainsFunc(actions, func(a string) bool { return access.MatchesName(a, "s3:GetObject") })
	if actions == nil {
		r.lose("an Allow is dropped: %v", r.check(allow))
	}
	allow = r.dropResources(allow)
	check := func(action string) error {
		if r.isMinIO && !reads && access.MatchesName(action, "s3:GetObjectVersion") {
			return errors.New("MinIO ignores it without s3:GetObject")
		}
		return r.check(allow.with("Action", encodeJSON([]string{action})))
	}
	var kept []string
	for _, action := range slices.Sorted(slices.Values(actions)) { // MinIO returns them in any order
		err := check(action)
		if err == nil {
			kept = append(kept, action)
			continue
		}
		r.lose("it does not allow %s here: %v", action, err)
		for _, public := range publicActions {
			if access.MatchesName(action, public) && check(public) == nil {
				kept = append(kept, public)
			}
		}
	}
	if kept != nil {
		r.allows = append(r.allows, allow.with("Action", encodeJSON(kept)))
	}
}

// dropResources returns an Allow without the resources that the cluster refuses for any action.
func (r *policyReducer) dropResources(allow jsonObject) jsonObject {
	all := allow.texts("Resource")
	kept := slices.DeleteFunc(slices.Clone(all), func(resource string) bool {
		err := r.check(jsonObject{"Effect": allow["Effect"], "Principal": []byte(`"*"`), "Action": []byte(`"s3:Get*"`), "Resource": encodeJSON([]string{resource})})
		if err != nil {
			r.lose("it allows nothing on %s here: %v", resource, err)
		}
		return err != nil
	})
	if len(kept) == len(all) || len(kept) == 0 {
		return allow
	}
	return allow.with("Resource", encodeJSON(kept))
}

// addDeny keeps a Deny. It returns an error if the cluster cannot even enforce a wider one.
func (r *policyReducer) addDeny(deny jsonObject) error {
	refusal := r.check(deny)
	if refusal != nil {
		deny = r.widen(deny)
	}
	needed := bucketActions
	if !r.appends {
		needed |= access.Read // for --verify, which changes no policy
	}
	const advice = `After the last run, review the policy with "ringbin bucket policy"`
	switch {
	case r.isMinIO:
		deny = r.onlyAnonymous(deny)
		if refusal != nil {
			r.lose("a Deny applies to more anonymous requests than at the source: %v", refusal)
		}
	case refusal != nil: // the wider one could lock out the owner's applications
		deny = r.exemptOwner(deny)
		r.lose("a Deny applies to more requests than at the source, and not to the bucket's own account: %v. %s", refusal, advice)
	case r.binds(deny, needed):
		deny = r.exemptOwner(deny)
		r.lose("a Deny does not apply to the bucket's own account, because it would lock out the import. %s", advice)
	}
	r.denies = append(r.denies, deny)
	return r.check(deny)
}

// widen starts from a Deny of everything, and narrows it by each element of `deny` that the cluster supports.
func (r *policyReducer) widen(deny jsonObject) jsonObject {
	wide := jsonObject{
		"Effect": []byte(`"Deny"`), "Principal": []byte(`"*"`), "Action": []byte(`"s3:*"`),
		"Resource": encodeJSON([]string{arnPrefix + r.name, arnPrefix + r.name + "/*"}),
	}
	narrow := func(narrower jsonObject) {
		if r.check(narrower) == nil {
			wide = narrower
		}
	}
	for _, name := range []string{"Sid", "Principal", "Action", "Resource"} {
		narrow(wide.with(name, deny[name]))
	}
	all := conditionsOf(deny)
	for _, operator := range slices.Sorted(maps.Keys(all)) {
		for _, key := range slices.Sorted(maps.Keys(all[operator])) {
			narrow(withCondition(wide, operator, key, all[operator][key]))
		}
	}
	return wide
}

// onlyAnonymous confines a statement to the requests that MinIO's bucket policies bind.
func (r *policyReducer) onlyAnonymous(statement jsonObject) jsonObject {
	r.rewritten = true
	return withAccountTest(statement, "anonymous", "StringEquals", "StringLike", "StringEqualsIfExists")
}

func (r *policyReducer) exemptOwner(deny jsonObject) jsonObject {
	return withAccountTest(deny, r.account, "StringNotEquals", "StringNotLike", "StringNotEqualsIfExists")
}

// withAccountTest adds a condition on the client's account, with the first of some equivalent operators that is still free.
// If none is, it returns no valid statement.
func withAccountTest(statement jsonObject, account string, operators ...string) jsonObject {
	for _, operator := range operators {
		keys := slices.Collect(maps.Keys(conditionsOf(statement)[operator]))
		if !slices.ContainsFunc(keys, func(key string) bool { return strings.EqualFold(key, accountKey) }) {
			return withCondition(statement, operator, accountKey, encodeJSON([]string{account}))
		}
	}
	return nil
}

// binds reports whether a Deny may refuse the import one of the actions. The import does not know its own address.
func (r *policyReducer) binds(deny jsonObject, actions access.Actions) bool {
	b, _ := r.parse(deny) // addDeny checks it
	importer := access.Principal{Account: r.account, Facts: access.Facts{Known: true, Secure: r.cluster.Secure}}
	denied := func(q access.Request) bool {
		return access.Decide(importer, q, []access.Layer{{Kind: access.BucketLayer, Policy: b.Policy}}).Denied
	}
	for action := access.Actions(1); action != 0; action <<= 1 {
		q := access.Request{Actions: action, Bucket: r.name, Extent: access.SomeObject}
		if actions&action != 0 && (denied(q) || denied(q.With(access.ClusterKey)) || denied(q.OfVersion(meta.VersionNull))) {
			return true
		}
	}
	return false
}
