package access

import (
	"reflect"
	"slices"
	"strings"
)

// IsWithin reports whether `wide` has the same effect as s, and evidently applies to every request that s applies to.
// It can be false although that is so.
func (s Statement) IsWithin(wide Statement) bool {
	deniesAll := wide.Deny && slices.Contains(wide.Accounts, Everybody) // a public access block can suspend such an Allow
	hasOtherAccount := func(account string) bool { return !deniesAll && !slices.Contains(wide.Accounts, account) }
	hasOtherResource := func(pattern string) bool {
		return !slices.ContainsFunc(wide.Resources, func(outer string) bool { return isPatternWithin(pattern, outer) })
	}
	lacksCondition := func(c Condition) bool {
		return !slices.ContainsFunc(s.Conditions, func(own Condition) bool { return reflect.DeepEqual(own, c) })
	}

	hasMoreActions := s.Actions&^wide.Actions != 0 || s.Versions&^wide.Versions != 0 || s.Implies && !wide.Implies
	hasMoreSubjects := slices.ContainsFunc(s.Accounts, hasOtherAccount) || slices.ContainsFunc(s.Resources, hasOtherResource)
	return s.Deny == wide.Deny && !hasMoreActions && !hasMoreSubjects && !slices.ContainsFunc(wide.Conditions, lacksCondition)
}

// isPatternWithin recognizes an equal pattern, and one that continues `outer` in place of its final wildcard.
func isPatternWithin(pattern, outer string) bool {
	head, isOpen := strings.CutSuffix(outer, "*")
	return pattern == outer || isOpen && strings.HasPrefix(pattern, head)
}
