package jsonbin

import (
	"regexp"

	"ringbin/api/web/rawjson"
	"ringbin/storage/meta"
)

// These patterns repair request bodies that were copied from JSONBin's API reference. Its example of
// an access key's rights is not valid JSON: names have no quotes, and a comma follows the last member.
var (
	bareName  = regexp.MustCompile(`([{,]\s*)([a-z]+)(\s*:)`)
	lastComma = regexp.MustCompile(`,(\s*\})`)
)

// parseRights parses the permissions of a new access key from a body of the form {"bins": {...}}, whose inner object
// has exactly four booleans. It accepts unquoted names and trailing commas, because JSONBin's documentation uses them.
func parseRights(body []byte) (rights []string, ok bool) {
	body = bareName.ReplaceAll(body, []byte(`$1"$2"$3`))
	text, ok := rawjson.Compact(lastComma.ReplaceAll(body, []byte("$1")))
	if !ok {
		return nil, false
	}
	seen := map[string]bool{}
	for outer := range rawjson.Children(text, rawjson.Span{End: len(text)}) {
		if !outer.IsNamed("bins") || seen["bins"] || text[outer.Start] != '{' {
			return nil, false
		}
		seen["bins"] = true
		for one := range rawjson.Children(text, outer.Span) {
			name, value := rawjson.Unquote(one.Name), string(text[one.Start:one.End])
			if seen[name] || !isAccessRightName(name) || value != "true" && value != "false" {
				return nil, false
			}
			seen[name] = true
			if value == "true" {
				rights = append(rights, name)
			}
		}
	}
	return rights, len(seen) == payloadMembers
}

// payloadMembers is the number of members in a valid body for an access key: "bins" and the four rights.
const payloadMembers = 5

func isAccessRightName(name string) bool {
	switch name {
	case meta.ScopeRead, meta.ScopeUpdate, meta.ScopeDelete, meta.ScopeCreate:
		return true
	}
	return false
}
