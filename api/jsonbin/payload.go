package jsonbin

import (
	"regexp"
	"strings"

	"ringbin/api/web/rawjson"
	"ringbin/storage/meta"
)

// These patterns repair request bodies that were copied from JSONBin's API reference. Its example of
// an access key's rights is not valid JSON: names have no quotes, and a comma follows the last member.
var (
	bareName  = regexp.MustCompile(`([{,]\s*)([a-z]+)(\s*:)`)
	lastComma = regexp.MustCompile(`,(\s*\})`)
)

// parsePermissions parses the permissions of an access key from a body of the form {"bins": {...}}, which may also have
// a collectionId. It accepts unquoted names and trailing commas, because JSONBin's documentation uses them.
func parsePermissions(body []byte) (rights []string, collection string, ok bool) {
	body = bareName.ReplaceAll(body, []byte(`$1"$2"$3`))
	text, ok := rawjson.Compact(lastComma.ReplaceAll(body, []byte("$1")))
	if !ok {
		return nil, "", false
	}

	hasRights := false
	for member := range rawjson.Children(text, rawjson.Span{End: len(text)}) {
		switch {
		case member.IsNamed("bins") && !hasRights && text[member.Start] == '{':
			rights, ok = parseRights(text, member.Span)
			hasRights = true
		case member.IsNamed("collectionId") && collection == "" && text[member.Start] == '"':
			collection = strings.ToLower(rawjson.Unquote(text[member.Start:member.End]))
			ok = isID(collection)
		default:
			ok = false
		}
		if !ok {
			return nil, "", false
		}
	}
	return rights, collection, hasRights
}

// parseRights returns the true members of an object that must have exactly the four rights as booleans.
func parseRights(text []byte, object rawjson.Span) (rights []string, ok bool) {
	seen := map[string]bool{}
	for one := range rawjson.Children(text, object) {
		name, value := rawjson.Unquote(one.Name), string(text[one.Start:one.End])
		if seen[name] || !isAccessRightName(name) || value != "true" && value != "false" {
			return nil, false
		}
		seen[name] = true
		if value == "true" {
			rights = append(rights, name)
		}
	}
	return rights, len(seen) == rightsCount
}

// rightsCount is the number of rights that an access key can have.
const rightsCount = 4

func isAccessRightName(name string) bool {
	switch name {
	case meta.ScopeRead, meta.ScopeUpdate, meta.ScopeDelete, meta.ScopeCreate:
		return true
	}
	return false
}
