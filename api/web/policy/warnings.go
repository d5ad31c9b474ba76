package policy

import (
	"fmt"
	"slices"
	"strings"

	"ringbin/storage/access"
)

// Warnings returns what in a valid policy can never match a request, or hardly what its author meant. Such a policy is still
// accepted, because other servers and earlier releases accept it. `bucket` is empty for the policy of a key.
func Warnings(text []byte, bucket string) (all []string) {
	d, _ := parse(text, bucket) // an invalid policy has no statements

	var effective access.Actions
	for _, s := range d.statements {
		if !s.deny {
			effective |= s.effectiveActions()
		}
	}

	for i, s := range d.statements {
		for _, warning := range slices.Concat(s.actionWarnings(effective), s.resourceWarnings(), s.conditionWarnings()) {
			all = append(all, fmt.Sprintf("Statement %d: %s", i+1, warning))
		}
	}
	return all
}

// namedActions returns the actions of S3 that s names.
func (s statement) namedActions() (all access.Actions) {
	for _, name := range s.actions {
		actions, versions := access.Named(name)
		all |= actions | versions
	}
	return all
}

// coveredActions returns the actions to which a resource of s can apply.
func (s statement) coveredActions() access.Actions {
	patterns, covered, _ := s.compileResources() // the policy is valid
	namesAll := func(pattern string) bool { return strings.Trim(pattern, "*") == "" }
	if !slices.ContainsFunc(patterns, namesAll) {
		covered &^= access.ListBuckets
	}
	return covered
}

// effectiveActions returns the actions for which s can match a request.
func (s statement) effectiveActions() access.Actions {
	actions := s.namedActions() & s.coveredActions()
	for _, c := range s.conditions {
		actions &= c.possibleActions()
	}
	return actions
}

// possibleActions returns the actions whose requests can satisfy c.
func (c condition) possibleActions() access.Actions {
	needsKey := c.operator == "StringEquals" || c.operator == "StringLike"
	key := conditionKeys[strings.ToLower(c.key)].key
	switch {
	case needsKey && (key == access.Prefix || key == access.Delimiter):
		return access.List
	case needsKey && (key == access.ClusterKeyAlgorithm || key == access.ClientKeyAlgorithm):
		return access.PutObject
	}
	return access.All
}

// actionWarnings names the actions without effect. Policies often allow the same actions on a bucket and on its objects, so
// it omits those that are `effective` in another statement.
func (s statement) actionWarnings(effective access.Actions) (all []string) {
	if s.namedActions() == 0 {
		return []string{"it has no effect, because ringbin has no request for " + strings.Join(s.actions, ", ")}
	}

	own := s.effectiveActions()
	if s.bucket != "" && !s.deny {
		implied, _ := access.WithImplied(0, 0, true)
		own |= implied &^ access.HeadBucket // which shares its name with the listing
	}
	if s.deny {
		effective = own
	}
	for _, name := range s.actions {
		actions, versions := access.Named(name)
		actions |= versions
		if actions != 0 && actions&own == 0 && (own == 0 || actions&effective == 0) {
			all = append(all, name+" never matches: "+s.remedyFor(actions))
		}
	}
	return all
}

func (s statement) remedyFor(actions access.Actions) string {
	switch {
	case actions&s.coveredActions() != 0:
		return "its requests lack the key that the Condition tests, so give it a statement of its own"
	case actions == access.ListBuckets:
		return "it needs the Resource " + arnPrefix + "*"
	case actions&access.OnObjects != 0:
		return "it applies to objects, so add a Resource that ends with /*"
	}
	return "it applies to the bucket, so add a Resource without /*"
}

func (s statement) resourceWarnings() (all []string) {
	for _, name := range s.resources {
		switch {
		case strings.HasSuffix(name, "/"):
			all = append(all, fmt.Sprintf("the Resource %q does not match the objects in that folder: add * at its end", name))
		case strings.TrimSpace(name) != name:
			all = append(all, fmt.Sprintf("the Resource %q matches only names that end with a space: remove the space", name))
		}
	}
	return all
}

func (s statement) conditionWarnings() (all []string) {
	for _, c := range s.conditions {
		if c.possibleActions() != access.PutObject {
			continue
		}
		values, _ := c.values.texts(c.key) // the policy is valid
		if !slices.ContainsFunc(values, c.acceptsAES256) {
			all = append(all, "the Condition on "+c.key+" never holds, because its only value in ringbin is AES256")
		}
	}
	return all
}

func (c condition) acceptsAES256(value string) bool {
	const algorithm = "AES256"
	isPattern := c.operator == "StringLike" && value == strings.ToUpper(value)
	return value == algorithm || isPattern && access.MatchesName(value, algorithm)
}
