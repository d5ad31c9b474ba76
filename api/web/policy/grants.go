package policy

import (
	"slices"
	"strings"

	"ringbin/node/service/objects"
	"ringbin/storage/access"
	"ringbin/storage/meta"
)

// Grants are the stored form of simple Allow statements, and the only form in policies that were stored before 1.3.0.
// They decide exactly like the compiled statement: [access.WithImplied] serves both.

// onObjects is what a grant allows on objects, and not on their bucket.
const onObjects = meta.ActionsOnObjects | meta.ActionUpdate

// grantActions maps each action of a policy to the rights that it grants. Keys are in lower case, as actions
// ignore case. Wildcards such as s3:* never grant access to the bucket's settings, which only the owner has.
var grantActions = map[string]meta.Actions{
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
	"s3:*":                    onObjects | meta.ActionList | meta.ActionListVersions | meta.ActionListUploads | meta.ActionLocate,
}

// publicGrantActions are the actions that a grant can allow everybody.
var publicGrantActions = []string{"s3:getobject", "s3:getobjectversion", "s3:get*", "s3:listbucket", "s3:getbucketlocation"}

// asGrants returns the grants that express s, or nil.
func (s statement) asGrants() (grants []meta.Grant, err error) {
	if s.bucket == "" || s.deny {
		return nil, nil
	}
	keys, covered := s.grantedKeys()
	actions := s.grantedActions(covered)
	lists := s.grantedPrefixes(actions)
	if actions == 0 || lists == nil {
		return nil, nil
	}
	add := func(account string, actions meta.Actions, names []meta.Grant) {
		for i := 0; i < len(names) && actions != 0 && err == nil; i++ {
			g := names[i]
			g.Account, g.Actions = strings.TrimPrefix(account, access.Everybody), actions
			grants, err = mergeGrants(grants, g)
		}
	}
	for _, account := range s.accounts {
		add(account, actions&onObjects, keys)
		add(account, actions&^onObjects, lists)
	}
	return grants, err
}

// grantedKeys returns a grant without account and actions for each prefix, key or pattern among the resources, and the
// actions to which the resources apply. These are none if a grant cannot express a resource.
func (s statement) grantedKeys() (keys []meta.Grant, covered meta.Actions) {
	for _, name := range s.resources {
		bucket, key, ofObjects := strings.Cut(name, "/")
		prefix, open := strings.CutSuffix(key, "*")
		switch {
		case bucket != arnPrefix+s.bucket || ofObjects && key == "" || strings.Contains(key, "${"):
			return nil, 0
		case !ofObjects:
			covered |= ^onObjects
		case hasWildcard(prefix):
			keys, covered = append(keys, meta.Grant{Prefix: key, Pattern: true}), covered|onObjects
		default:
			keys, covered = append(keys, meta.Grant{Prefix: prefix, Exact: !open}), covered|onObjects
		}
	}
	return deduplicate(keys), covered
}

// grantedActions returns the actions of s among `covered`, or none if one of its names gives none.
func (s statement) grantedActions(covered meta.Actions) (actions meta.Actions) {
	for _, name := range s.actions {
		name = strings.ToLower(name)
		if grantActions[name]&covered == 0 || s.isPublic() && !slices.Contains(publicGrantActions, name) {
			return 0
		}
		actions |= grantActions[name] & covered
	}
	return actions
}

// grantedPrefixes returns one grant for each prefix that may be listed, or nil if the conditions say anything else.
func (s statement) grantedPrefixes(actions meta.Actions) (lists []meta.Grant) {
	if len(s.conditions) == 0 {
		return []meta.Grant{{}}
	}
	c := s.conditions[0]
	like := c.operator == "StringLike"
	onPrefix := (like || c.operator == "StringEquals") && strings.EqualFold(c.key, "s3:prefix")
	if len(s.conditions) > 1 || !onPrefix || actions&(onObjects|meta.ActionLocate) != 0 {
		return nil
	}
	values, _ := c.values.texts(c.key) // none if they are not strings
	for _, text := range values {
		g := meta.Grant{Prefix: text, Exact: true}
		if prefix, open := strings.CutSuffix(text, "*"); like {
			g = meta.Grant{Prefix: prefix, Exact: !open}
		}
		if like && hasWildcard(g.Prefix) || strings.Contains(text, "${") {
			return nil
		}
		lists = append(lists, g)
	}
	return deduplicate(lists)
}

// mergeGrants adds grants, or merges them into those for the same account and names. It fails at the first grant that
// exceeds the limits.
func mergeGrants(grants []meta.Grant, more ...meta.Grant) ([]meta.Grant, error) {
	for _, g := range more {
		if i := slices.IndexFunc(grants, func(has meta.Grant) bool { return sameAccountAndNames(has, g) }); i >= 0 {
			grants[i].Actions |= g.Actions
			continue
		}
		grants = append(grants, g)
		if err := meta.CheckGrantLimits(grants); err != nil {
			return grants, err
		}
	}
	return grants, nil
}

// OnAnyHost makes the public grants of p valid at any host, except those that are among `keep` and need a domain there.
func OnAnyHost(p objects.Policy, keep []meta.Grant) objects.Policy {
	for i, g := range p.Grants {
		p.Grants[i].AnyHost = g.Account == "" && !needsDomain(g, keep)
	}
	return p
}

func needsDomain(g meta.Grant, stored []meta.Grant) bool {
	return slices.ContainsFunc(stored, func(old meta.Grant) bool { return old.NeedsDomain() && sameAccountAndNames(old, g) })
}

// sameAccountAndNames reports whether two grants are for the same account and the same names.
func sameAccountAndNames(a, b meta.Grant) bool {
	return a.Account == b.Account && a.Prefix == b.Prefix && a.Exact == b.Exact && a.Pattern == b.Pattern
}

// hasWildcard reports whether a text has a wildcard or a variable.
func hasWildcard(text string) bool {
	return strings.ContainsAny(text, "*?") || strings.Contains(text, "${")
}
