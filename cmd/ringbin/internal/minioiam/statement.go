package minioiam

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

const arnPrefix = "arn:aws:s3:::"

// part is what one of MinIO's statements says about the actions of one level.
type part struct {
	t      *translation
	from   string
	source *statement
	level  level

	affected []string // MinIO's actions
}

func (p *part) denies() bool { return p.source.Effect == deny }

// cannotExpress records that the part is narrower than at the source if it allows, and wider if it denies.
func (p *part) cannotExpress(what string) {
	outcome := "that Allow is dropped"
	if p.denies() {
		outcome = "that Deny is widened"
	}
	p.t.lose(fmt.Sprintf("%s: ringbin cannot express %s with the same meaning, so %s", p.from, what, outcome), withDependents(p.affected)...)
}

// translate returns the part in ringbin's terms, and whether it can apply to any request.
func (p *part) translate() (out statement, applies bool) {
	out = statement{Effect: p.source.Effect, Action: p.actions()}
	if len(out.Action) == 0 {
		return out, false
	}
	if out.Resource = p.resources(); len(out.Resource) == 0 {
		return out, false
	}
	applies = p.addConditions(&out)
	return out, applies
}

func (p *part) addConditions(out *statement) (applies bool) {
	for _, operator := range slices.Sorted(maps.Keys(p.source.Condition)) {
		for _, key := range slices.Sorted(maps.Keys(p.source.Condition[operator])) {
			if !p.addCondition(out, operator, key) {
				return false
			}
		}
	}
	return true
}

// actions returns ringbin's actions for the part, and sets p.affected.
func (p *part) actions() (all texts) {
	s := p.source
	for _, action := range p.candidates() {
		old := versioned[action]
		switch {
		case s.appliesTo(action):
			all, p.affected = append(all, p.equivalents(action)...), append(p.affected, action)
		case p.denies() && old != "" && s.names(old):
			all, p.affected = append(all, old), append(p.affected, action)
		case !p.denies() && s.mayApplyTo(action):
			p.t.lose(p.from+": in ringbin, "+strings.Join(implying[action], ", ")+" does not include "+action, withDependents([]string{action})...)
		}
		if p.isStricterDeny(action, old) {
			p.t.lose(fmt.Sprintf("%s: ringbin enforces a Deny of %s or %s that MinIO may ignore", p.from, action, old), lostByStricterDeny(action))
		}
	}
	if p.level == onBucket {
		all = append(all, p.ownActions()...)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// candidates returns MinIO's actions at the part's level. To decide whether a key sees a bucket, both servers ask about its
// location with the prefix and delimiter of a listing. So that action must keep the conditions on listings.
func (p *part) candidates() []string {
	all := slices.Clone(common[p.level])
	if !p.source.restrictsListings() {
		return all
	}

	if p.level == onListings {
		return append(all, getLocation)
	}
	return slices.DeleteFunc(all, func(action string) bool { return action == getLocation })
}

// restrictsListings reports whether the statement applies to listings, and has a condition on their parameters.
func (s *statement) restrictsListings() bool {
	for _, keys := range s.Condition {
		for key := range keys {
			if isListingKey(key) {
				return slices.ContainsFunc(common[onListings], s.names)
			}
		}
	}
	return false
}

func isListingKey(key string) bool { return key == "s3:prefix" || key == "s3:delimiter" }

// equivalents returns the actions that ringbin needs at the part's level for all that one of MinIO's actions covers.
func (p *part) equivalents(action string) []string {
	if p.level == onACLs {
		return borrowed[onACLs][action]
	}
	return append([]string{action, cmp.Or(versioned[action], action)}, borrowed[p.level][action]...)
}

// ownActions returns the actions on buckets to which the part applies, although MinIO has none like them.
func (p *part) ownActions() (all []string) {
	s := p.source
	if !p.denies() {
		if s.names(getPolicy) && s.names(getReplicas) {
			return []string{getUnsupported}
		}
		return nil
	}

	if s.names(getPolicy) || s.names(getReplicas) {
		all = append(all, getUnsupported)
	}
	if s.names("s3:DeleteBucketCors") { // which needs the action for setting them in ringbin
		all = append(all, "s3:PutBucketCors")
	}
	for action, relatives := range ringbinOnly {
		if s.names(action) || slices.ContainsFunc(relatives, s.names) {
			all = append(all, action)
		}
	}
	return all
}

// isStricterDeny reports whether MinIO may ignore a Deny that names only one of an action and its form for old versions.
func (p *part) isStricterDeny(action, old string) bool {
	if !p.denies() || old == "" || action == deleteObject {
		return false
	}
	namesCurrent, namesOld := p.source.names(action), p.source.names(old)
	if action == listBucket {
		return namesCurrent != namesOld
	}
	return namesOld && !namesCurrent
}

func lostByStricterDeny(action string) string {
	if action == listBucket {
		return listVersions
	}
	return action
}

// withUser replaces the variables for the user, which is the parent in the policy of a service account too.
func (p *part) withUser(text string) string {
	return strings.NewReplacer("${aws:username}", p.t.user, "${aws:userid}", p.t.user).Replace(text)
}

// inexact matches the other variables, and the wildcard ?, which stands for a byte at MinIO and for a character in ringbin.
var inexact = regexp.MustCompile(`\$\{[^}]*\}?|\?`)

func (p *part) resources() (all texts) {
	names := p.source.Resource
	if len(p.source.NotResource) > 0 || len(names) == 0 {
		p.cannotExpress("NotResource, or a statement without Resource")
		if !p.denies() {
			return nil
		}
		names = texts{"*"}
	}
	for _, name := range names {
		pattern, inS3 := strings.CutPrefix(p.withUser(name), arnPrefix)
		if !inS3 && name != "*" {
			continue
		}
		if inexact.MatchString(pattern) {
			p.cannotExpress("the resource " + name)
			if !p.denies() {
				continue
			}
			pattern = inexact.ReplaceAllString(pattern, "*")
		}
		for _, pattern := range p.patterns(pattern) {
			if isValidResource(pattern) {
				all = append(all, arnPrefix+pattern)
			}
		}
	}
	return all
}

// isValidResource reports whether the parser accepts a pattern. It refuses only what no name of a bucket can match.
func isValidResource(pattern string) bool {
	_, err := encode("", statement{Effect: allow, Action: texts{getObject}, Resource: texts{arnPrefix + pattern}})
	return err == nil
}

// patterns returns what one of MinIO's patterns matches at the part's level.
func (p *part) patterns(pattern string) []string {
	bucket, key, hasKey := strings.Cut(pattern, "/")
	isLiteral := !strings.Contains(pattern, "*")
	matchesBuckets := isLiteral || strings.HasSuffix(pattern, "*")
	if hasKey {
		matchesBuckets = strings.Trim(key, "*") == ""
	}
	switch {
	case p.level == onObjects && hasKey && key == "" && !isLiteral: // the names of folders, which ringbin's parser takes for a mistake
		p.cannotExpress("the resource " + pattern)
		if p.denies() {
			return []string{pattern + "*"}
		}
	case p.level == onObjects && isLiteral && key != "" && p.denies(): // MinIO ignores a slash at the end of a name
		return []string{pattern, pattern + "/"}
	case p.level == onObjects && (key != "" || !isLiteral):
		return []string{pattern}
	case p.level == onObjects, !matchesBuckets, p.level == onService && strings.Trim(bucket, "*") != "":
	case p.level == onACLs && (isPlain(bucket) || p.denies()):
		return []string{allObjectsOf(bucket)}
	case p.level == onACLs:
		p.cannotExpress("the resource " + pattern + " for the ACLs of objects")
	default:
		return []string{bucket}
	}
	return nil
}

// isPlain reports whether a pattern for buckets has no wildcard before its end. Any other could also match into the name of
// an object.
func isPlain(bucket string) bool { return !strings.Contains(strings.TrimRight(bucket, "*"), "*") }

// allObjectsOf returns a pattern for all objects in the buckets that another one matches.
func allObjectsOf(bucket string) string {
	if strings.HasSuffix(bucket, "*") {
		return bucket
	}
	return bucket + "/*"
}

// addCondition adds one of the source's conditions to `out`, and reports whether that can still apply to any request.
func (p *part) addCondition(out *statement, operator, key string) (applies bool) {
	var values texts
	for _, value := range p.source.Condition[operator][key] {
		values = append(values, p.withUser(value))
	}
	if !p.meansTheSame(operator, key, values) {
		p.cannotExpress("the condition " + operator + " of " + key)
		return p.denies()
	}
	if isListingKey(key) && p.level != onListings {
		return strings.Contains(operator, "Not") // the request lacks the key
	}
	if out.Condition == nil {
		out.Condition = conditions{}
	}
	if out.Condition[operator] == nil {
		out.Condition[operator] = map[string]texts{}
	}
	out.Condition[operator][key] = values
	return true
}

// meansTheSame reports whether both servers support a condition, and agree on it. They differ on whether an empty value
// is an absent one.
func (p *part) meansTheSame(operator, key string, values texts) bool {
	_, err := encode("", statement{Effect: allow, Action: texts{listBucket}, Resource: texts{"*"}, Condition: conditions{operator: {key: values}}})
	if err != nil || slices.ContainsFunc(values, inexact.MatchString) || strings.HasSuffix(operator, "IfExists") {
		return false
	}
	switch key {
	case "s3:prefix", "s3:delimiter", "aws:SourceIp", "aws:SecureTransport":
		return operator != "Null"
	case "aws:Referer":
		return operator != "Null" && !slices.ContainsFunc(values, func(v string) bool { return strings.Trim(v, "*") == "" })
	case "s3:x-amz-server-side-encryption", "s3:x-amz-server-side-encryption-customer-algorithm":
		return slices.Equal(p.affected, []string{putObject}) && !slices.Contains(values, "aws:kms")
	}
	return false
}
