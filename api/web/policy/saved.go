package policy

import (
	"bytes"
	"encoding/json"
	"slices"
	"unicode/utf8"

	"ringbin/api/web/rawjson"
)

// wrappers are the members in which the AWS CLI, mc and ringbin print a policy.
var wrappers = []string{"Policy", "PolicyDocument", "PolicyVersion", "Document", "policy", "policyInfo", "anonymous"}

// wrappersMax limits how deeply a policy can be nested.
const wrappersMax = 3

// FromSaved returns the policy in the saved output of a client, such as that of "aws s3api get-bucket-policy". It returns any
// other text unchanged.
func FromSaved(text []byte) []byte {
	var compact bytes.Buffer
	if !utf8.Valid(text) || json.Compact(&compact, bytes.TrimPrefix(text, []byte("\ufeff"))) != nil {
		return text
	}
	if inner := unwrap(compact.Bytes()); inner != nil {
		return inner
	}
	return text
}

// unwrap returns the policy inside v, or nil if v has none or is a policy itself.
func unwrap(v value) value {
	if v.isPolicy() {
		return nil
	}
	return findPolicy(v, wrappersMax)
}

func (v value) isPolicy() bool {
	members, _ := v.members("") // none unless it is a valid object
	return slices.ContainsFunc(members, func(m member) bool { return m.name == "Statement" })
}

func findPolicy(v value, depth int) value {
	switch {
	case v.isPolicy():
		return v
	case depth == 0 || len(v) == 0:
		return nil
	case v[0] == '"':
		inner, ok := rawjson.Compact([]byte(rawjson.Unquote(v)))
		if !ok {
			return nil
		}
		return findPolicy(inner, depth-1)
	}

	members, _ := v.members("")
	for _, m := range members {
		if !slices.Contains(wrappers, m.name) {
			continue
		}
		if found := findPolicy(m.value, depth-1); found != nil {
			return found
		}
	}
	return nil
}
