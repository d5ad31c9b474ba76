package s3

import (
	"cmp"
	"encoding/xml"
	"net/http"
	"slices"
	"strings"

	"ringbin/api/web/rawjson"
	"ringbin/node/service/objects"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// A bucket policy is a JSON document whose statements allow actions to certain accounts or to everybody. The
// function parsePolicyGrants converts a policy to a list of permissions (meta.Grant). It rejects a policy with
// elements that this server can't enforce, because the bucket's owner would wrongly rely on them.

// policyMax is the size of the largest policy in bytes.
const policyMax = 20 << 10

// codeMalformedPolicy is the error code for an invalid policy, as opposed to one that uses an unsupported feature.
const codeMalformedPolicy = "malformed_policy"

// everyone is the Principal of a policy statement that applies to all users, including anonymous ones.
const everyone = "*"

// policyActions maps each action of a policy to the rights that it grants. Keys are in lower case, as actions
// ignore case. Wildcards such as s3:* never grant access to the bucket's settings, which only the owner has.
var policyActions = map[string]meta.Actions{
	"s3:getobject":         meta.ActionGet,
	"s3:getobjectversion":  meta.ActionGetVersions,
	"s3:getbucketlocation": meta.ActionLocate,
	"s3:get*":              meta.ActionGet | meta.ActionGetVersions | meta.ActionLocate,

	"s3:listbucket":                 meta.ActionList,
	"s3:listbucketversions":         meta.ActionListVersions,
	"s3:listbucketmultipartuploads": meta.ActionListUploads,
	"s3:listmultipartuploadparts":   meta.ActionListParts,
	"s3:list*":                      meta.ActionList | meta.ActionListVersions | meta.ActionListUploads | meta.ActionListParts,

	"s3:putobject":            meta.ActionAdd | meta.ActionReplace,
	"s3:deleteobject":         meta.ActionDelete,
	"s3:abortmultipartupload": meta.ActionAbort,
	"s3:*":                    meta.ActionsOnObjects | meta.ActionList | meta.ActionListVersions | meta.ActionListUploads | meta.ActionLocate,
}

// publicActions are the actions that a policy can allow everybody.
var publicActions = []string{"s3:getobject", "s3:getobjectversion", "s3:get*", "s3:listbucket", "s3:getbucketlocation"}

func malformedPolicyError(element, want string) error {
	return storage.Invalid("s3.parsePolicyGrants", codeMalformedPolicy, element, want)
}

func policyTooLargeError() error { return malformedPolicyError("Policy", "must not exceed 20 KiB") }

// policyText parses a bucket policy. It holds the policy's compacted JSON, and collects the permissions found in it.
type policyText struct {
	text   []byte
	bucket string
	grants []meta.Grant
}

// parsePolicyGrants parses a bucket policy and returns its grants.
func parsePolicyGrants(text []byte, bucket string) ([]meta.Grant, error) {
	compact, ok := rawjson.Compact(text)
	if !ok {
		return nil, malformedPolicyError("Policy", "is not a valid JSON object: "+rawjson.Explain(text))
	}
	p := policyText{text: compact, bucket: bucket}
	top, err := p.objectMembers("Policy", rawjson.Span{End: len(compact)}, "Version", "Id", "Statement")
	if err != nil {
		return nil, err
	}
	if at, ok := top["Version"]; ok {
		version, err := p.stringValues("Version", at)
		if err != nil {
			return nil, err
		}
		if version[0] != "2012-10-17" && version[0] != "2008-10-17" {
			return nil, malformedPolicyError("Version", "must be 2012-10-17")
		}
	}
	statements := p.arrayItems(top["Statement"])
	if len(statements) == 0 {
		return nil, malformedPolicyError("Statement", "is missing")
	}
	for _, at := range statements {
		if err := p.parseStatement(at); err != nil {
			return nil, err
		}
	}
	return p.grants, nil
}

// arrayItems returns the elements of a JSON array. It treats any other value as an array of one, and an absent value
// as an empty array.
func (p *policyText) arrayItems(at rawjson.Span) (all []rawjson.Span) {
	if at.End == 0 {
		return nil
	}
	if p.text[at.Start] != '[' {
		return []rawjson.Span{at}
	}
	for item := range rawjson.Children(p.text, at) {
		all = append(all, item.Span)
	}
	return all
}

// stringValues returns the values of a policy element, which must be a string or an array of strings.
func (p *policyText) stringValues(element string, at rawjson.Span) ([]string, error) {
	var all []string
	for _, item := range p.arrayItems(at) {
		if p.text[item.Start] != '"' {
			return nil, malformedPolicyError(element, "must be a string or an array of strings")
		}
		all = append(all, rawjson.Unquote(p.text[item.Start:item.End]))
	}
	if len(all) == 0 {
		return nil, malformedPolicyError(element, "is missing")
	}
	return all, nil
}

// objectMembers returns the members of a JSON object. It refuses duplicate names, and names that are not in `known`.
func (p *policyText) objectMembers(element string, at rawjson.Span, known ...string) (map[string]rawjson.Span, error) {
	if p.text[at.Start] != '{' {
		return nil, malformedPolicyError(element, "must be a JSON object")
	}
	all := map[string]rawjson.Span{}
	for m := range rawjson.Children(p.text, at) {
		name := rawjson.Unquote(m.Name)
		switch _, twice := all[name]; {
		case slices.Contains([]string{"NotPrincipal", "NotAction", "NotResource"}, name):
			return nil, unsupportedError(name + " in a policy")
		case !slices.Contains(known, name):
			return nil, malformedPolicyError(name, "is not an element of "+element)
		case twice:
			return nil, malformedPolicyError(name, "must not occur twice")
		}
		all[name] = m.Span
	}
	return all, nil
}

// singleMember returns the single member of a JSON object. ok is false unless the value is an object with exactly one
// member.
func (p *policyText) singleMember(at rawjson.Span) (m rawjson.Child, ok bool) {
	n := 0
	for m = range rawjson.Children(p.text, at) {
		n++
	}
	return m, n == 1 && m.Name != nil
}

// parseStatement parses one statement of the policy, and adds the permissions that it gives to p.grants.
func (p *policyText) parseStatement(at rawjson.Span) error {
	m, err := p.objectMembers("Statement", at, "Sid", "Effect", "Principal", "Action", "Resource", "Condition")
	if err != nil {
		return err
	}
	effect, err := p.stringValues("Effect", m["Effect"])
	switch {
	case err != nil:
		return err
	case effect[0] == "Deny":
		return unsupportedError("Effect Deny in a policy")
	case effect[0] != "Allow" || len(effect) > 1:
		return malformedPolicyError("Effect", "must be Allow")
	}
	who, err := p.parsePrincipals(m["Principal"])
	if err != nil {
		return err
	}
	keys, ofBucket, err := p.parseResources(m["Resource"])
	if err != nil {
		return err
	}
	actions, err := p.parseActions(m["Action"], slices.Contains(who, ""), len(keys) > 0, ofBucket)
	if err != nil {
		return err
	}
	lists, err := p.parseCondition(m["Condition"])
	if err != nil {
		return err
	}
	if lists == nil {
		lists = []meta.Grant{{}}
	} else if actions&(meta.ActionsOnObjects|meta.ActionLocate) != 0 {
		return unsupportedError("Condition in a Statement with actions other than listing")
	}
	for _, account := range deduplicate(who) {
		if err := cmp.Or(p.addGrants(account, actions&meta.ActionsOnObjects, keys), p.addGrants(account, actions&^meta.ActionsOnObjects, lists)); err != nil {
			return err
		}
	}
	return nil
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

// addGrants grants an account the actions on each of the names, or merges them into its existing grant for that name.
// It fails at the first grant that exceeds the limits.
func (p *policyText) addGrants(account string, actions meta.Actions, names []meta.Grant) error {
	if actions == 0 {
		return nil
	}
	for _, g := range names {
		g.Account, g.Acts = account, actions
		if i := slices.IndexFunc(p.grants, func(has meta.Grant) bool { return sameAccountAndNames(has, g) }); i >= 0 {
			p.grants[i].Acts |= actions
			continue
		}
		p.grants = append(p.grants, g)
		if err := meta.CheckGrantLimits(p.grants); err != nil {
			return err
		}
	}
	return nil
}

// sameAccountAndNames reports whether two grants are for the same account and the same names.
func sameAccountAndNames(a, b meta.Grant) bool {
	return a.Account == b.Account && a.Prefix == b.Prefix && a.Exact == b.Exact && a.Pattern == b.Pattern
}

// allowPublicGrantsOnAnyHost makes the public grants valid at any host, except those that are among `keep` and need a
// domain there.
func allowPublicGrantsOnAnyHost(grants, keep []meta.Grant) []meta.Grant {
	for i, g := range grants {
		grants[i].AnyHost = g.Account == "" && !slices.ContainsFunc(keep, func(old meta.Grant) bool { return old.NeedsDomain() && sameAccountAndNames(old, g) })
	}
	return grants
}

// parsePrincipals parses a statement's Principal element into account ids. The wildcard "*" (everybody) becomes "".
func (p *policyText) parsePrincipals(at rawjson.Span) ([]string, error) {
	const want = `must be "*", or AWS with accounts, as in {"AWS": "arn:aws:iam::user_...:root"}`
	if at.End > 0 && p.text[at.Start] == '{' {
		m, one := p.singleMember(at)
		if !one || !m.IsNamed("AWS") {
			return nil, malformedPolicyError("Principal", want)
		}
		at = m.Span
	} else if at.End > 0 && string(p.text[at.Start:at.End]) != `"*"` {
		return nil, malformedPolicyError("Principal", want)
	}
	all, err := p.stringValues("Principal", at)
	if err != nil {
		return nil, err
	}
	for i, name := range all {
		account, arn := strings.CutPrefix(name, "arn:aws:iam::")
		account, root := strings.CutSuffix(account, ":root")
		switch {
		case name == everyone:
			all[i] = ""
		case arn != root || account == "" || strings.ContainsAny(account, ":*/"):
			return nil, malformedPolicyError("Principal", want)
		default:
			all[i] = account
		}
	}
	return all, nil
}

// parseResources parses a statement's Resource element. It returns a grant without account and actions for each
// prefix, key or pattern that the element names, and whether it also names the bucket itself.
func (p *policyText) parseResources(at rawjson.Span) (keys []meta.Grant, ofBucket bool, err error) {
	all, err := p.stringValues("Resource", at)
	for _, name := range all {
		path, arn := strings.CutPrefix(name, "arn:aws:s3:::")
		bucket, key, ofObjects := strings.Cut(path, "/")
		prefix, open := strings.CutSuffix(key, "*")
		switch {
		case !arn || bucket != p.bucket:
			return nil, false, malformedPolicyError("Resource", "must be the bucket of the policy or objects in it: arn:aws:s3:::"+p.bucket+" or arn:aws:s3:::"+p.bucket+"/*")
		case !ofObjects:
			ofBucket = true
		case strings.Contains(key, "${"):
			return nil, false, unsupportedError("Resource " + name + ", which has a policy variable")
		case key == "":
			return nil, false, malformedPolicyError("Resource", name+" names no object: add * for all objects, or remove the slash for the bucket")
		case hasWildcard(prefix):
			keys = append(keys, meta.Grant{Prefix: key, Pattern: true})
		default:
			keys = append(keys, meta.Grant{Prefix: prefix, Exact: !open})
		}
	}
	return deduplicate(keys), ofBucket, err
}

// hasWildcard reports whether a text has a wildcard or a variable.
func hasWildcard(text string) bool {
	return strings.ContainsAny(text, "*?") || strings.Contains(text, "${")
}

// parseActions returns the rights that a statement's Action element grants. Each action must apply to a kind of
// resource that the statement names: objects (ofObjects) or the bucket (ofBucket).
func (p *policyText) parseActions(at rawjson.Span, public, ofObjects, ofBucket bool) (actions meta.Actions, err error) {
	all, err := p.stringValues("Action", at)
	for _, name := range all {
		found, known := policyActions[strings.ToLower(name)]
		switch {
		case !known:
			return 0, unsupportedError("Action " + name + " in a policy")
		case public && !slices.Contains(publicActions, strings.ToLower(name)):
			return 0, unsupportedError("Action " + name + ` for the public. Anonymous clients can only read and list, as with "mc anonymous set download"`)
		}
		if !ofObjects {
			found &^= meta.ActionsOnObjects
		}
		if !ofBucket {
			found &= meta.ActionsOnObjects
		}
		if found == 0 {
			return 0, malformedPolicyError("Action", name+" does not apply to any Resource in its Statement: add arn:aws:s3:::"+p.bucket+" for the bucket, or arn:aws:s3:::"+p.bucket+"/* for its objects")
		}
		actions |= found
	}
	return actions, err
}

// parseCondition parses a statement's Condition element, which may only restrict the key prefixes that can be listed.
// It returns one grant for each allowed prefix, or nil if there is no Condition.
func (p *policyText) parseCondition(at rawjson.Span) (lists []meta.Grant, err error) {
	if at.End == 0 {
		return nil, nil
	}
	operator, one := p.singleMember(at)
	if !one {
		return nil, unsupportedError("Condition without exactly one operator")
	}
	key, one := p.singleMember(operator.Span)
	if !one {
		return nil, unsupportedError("Condition without exactly one key")
	}
	kind, name := rawjson.Unquote(operator.Name), rawjson.Unquote(key.Name)
	if kind != "StringEquals" && kind != "StringLike" || !strings.EqualFold(name, "s3:prefix") {
		return nil, unsupportedError("Condition " + kind + " of " + name + " in a policy")
	}
	values, err := p.stringValues(name, key.Span)
	for _, value := range values {
		g := meta.Grant{Prefix: value, Exact: true}
		if kind == "StringLike" {
			prefix, pattern := strings.CutSuffix(value, "*")
			g = meta.Grant{Prefix: prefix, Exact: !pattern}
		}
		if kind == "StringLike" && hasWildcard(g.Prefix) || strings.Contains(value, "${") {
			return nil, unsupportedError("Condition with the pattern " + value)
		}
		lists = append(lists, g)
	}
	return deduplicate(lists), err
}

func (c *call) putPolicy() error {
	text, release, err := c.readVerifiedBody(true)
	defer release()
	if storage.KindOf(err) == storage.KindTooLarge {
		return policyTooLargeError()
	}
	if err != nil {
		return err
	}
	grants, err := parsePolicyGrants(text, c.bucket)
	if err != nil {
		return err
	}
	if err := c.s.Objects.SetPolicy(c.r.Context(), c.caller, c.bucket, text, allowPublicGrantsOnAnyHost(grants, nil)); err != nil {
		return err
	}
	return c.respondEmpty(http.StatusNoContent)
}

func (c *call) deletePolicy() error {
	if err := c.s.Objects.SetPolicy(c.r.Context(), c.caller, c.bucket, nil, nil); err != nil {
		return err
	}
	return c.respondEmpty(http.StatusNoContent)
}

func (c *call) getPolicy() error {
	text, err := c.s.Objects.Text(c.r.Context(), c.caller, c.bucket, meta.TextPolicy)
	if err == nil {
		text, err = c.policyAsRequested(text)
	}
	if err != nil {
		return err
	}
	if len(text) == 0 {
		return notConfiguredError("NoSuchBucketPolicy")
	}
	c.w.Header().Set("Content-Type", "application/json")
	_, _ = c.w.Write(text) // fails only if the connection is broken
	return nil
}

// getPolicyStatus handles GetBucketPolicyStatus. It reports whether the policy grants any public access.
func (c *call) getPolicyStatus() error {
	b, err := c.ownBucket()
	if err != nil {
		return err
	}
	if len(b.Grants) == 0 {
		return notConfiguredError("NoSuchBucketPolicy")
	}
	return c.respond(struct {
		XMLName   xml.Name `xml:"PolicyStatus"`
		Namespace string   `xml:"xmlns,attr"`
		IsPublic  bool
	}{Namespace: namespace, IsPublic: objects.HasPublicGrant(b.Grants)})
}

// publicBlock is the configuration that restricts public access to a bucket. A missing element is false.
type publicBlock struct {
	XMLName    xml.Name `xml:"PublicAccessBlockConfiguration"`
	Namespace  string   `xml:"xmlns,attr,omitempty"`
	NewACLs    bool     `xml:"BlockPublicAcls"`
	ACLs       bool     `xml:"IgnorePublicAcls"`
	NewPolicy  bool     `xml:"BlockPublicPolicy"`
	ByPolicies bool     `xml:"RestrictPublicBuckets"`
}

func (p *publicBlock) fields() map[meta.BlockFlags]*bool {
	return map[meta.BlockFlags]*bool{
		meta.BlockPublicACLs: &p.NewACLs, meta.IgnorePublicACLs: &p.ACLs, meta.BlockPublicPolicy: &p.NewPolicy, meta.RestrictPublicBuckets: &p.ByPolicies,
	}
}

func (c *call) putPublicBlock() error {
	var in publicBlock
	if err := c.readXML(&in, true); err != nil {
		return err
	}
	var flags meta.BlockFlags
	for flag, on := range in.fields() {
		if *on {
			flags |= flag
		}
	}
	return c.setPublicBlock(meta.NewPublicBlock(flags), http.StatusOK)
}

func (c *call) deletePublicBlock() error {
	return c.setPublicBlock(meta.BlockUnset, http.StatusNoContent)
}

func (c *call) setPublicBlock(block meta.PublicBlock, status int) error {
	if err := c.s.Objects.SetPublicBlock(c.r.Context(), c.caller, c.bucket, block); err != nil {
		return err
	}
	return c.respondEmpty(status)
}

func (c *call) getPublicBlock() error {
	b, err := c.ownBucket()
	if err != nil {
		return err
	}
	if b.Block == meta.BlockUnset {
		return notConfiguredError("NoSuchPublicAccessBlockConfiguration")
	}
	out := publicBlock{Namespace: namespace}
	for flag, on := range out.fields() {
		*on = b.Block.Has(flag)
	}
	return c.respond(out)
}
