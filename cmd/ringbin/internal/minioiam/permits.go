package minioiam

import (
	"slices"
	"strings"
)

// permits reports whether MinIO may allow any use of an action. A doubt counts as yes, so that no loss goes unreported.
func (t *translation) permits(action string) bool {
	if !t.allowed[action] {
		return false
	}

	// A Deny of a listing proves nothing, because MinIO also allows listings through other actions.
	deniable := slices.DeleteFunc([]level{onObjects, onBucket, onACLs}, func(at level) bool { return !slices.Contains(common[at], action) })
	return len(deniable) == 0 || slices.ContainsFunc(deniable, func(at level) bool { return t.escapesDeny(action, at) })
}

// escapesDeny reports whether an Allow of an action has a resource that no unconditional Deny covers.
func (t *translation) escapesDeny(action string, at level) bool {
	var denied texts
	for _, s := range t.denies {
		if !s.names(action) || len(s.Condition) > 0 {
			continue
		}
		if resources, exact := t.resourcesOf(s, at); exact {
			denied = append(denied, resources...)
		}
	}

	for _, s := range t.allows {
		if !s.mayApplyTo(action) {
			continue
		}
		resources, exact := t.resourcesOf(s, at)
		if !exact || slices.ContainsFunc(resources, func(resource string) bool { return !covers(denied, resource) }) {
			return true
		}
	}
	return false
}

// resourcesOf returns a statement's patterns at one level, and whether they mean exactly what they do at MinIO.
func (t *translation) resourcesOf(s statement, at level) (resources texts, exact bool) {
	scratch := newTranslation(t.user)
	resources = (&part{t: scratch, source: &s, level: at}).resources()
	return resources, len(scratch.losses) == 0
}

// covers reports whether one of the patterns plainly matches everything that another one does.
func covers(patterns texts, other string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		prefix, isOpen := strings.CutSuffix(pattern, "*")
		return pattern == other || isOpen && strings.HasPrefix(other, prefix)
	})
}
