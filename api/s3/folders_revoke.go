package s3

import (
	"encoding/json"
	"net/http"
	"slices"
	"strings"

	"ringbin/api/web"
	"ringbin/api/web/rawjson"
	"ringbin/node/service/accounts"
	"ringbin/storage/meta"
)

// RevokeFolders removes from a bucket's policy all that it grants in and below the given folders, to any principal.
// The rest of each statement stays. Each folder is a key prefix that ends with a slash.
func (d *Dialect) RevokeFolders(r *http.Request, c accounts.Caller, bucket string, folders []string) error {
	b, err := d.s.Objects.Bucket(r.Context(), c, bucket)
	if err != nil || !slices.ContainsFunc(b.Grants, func(g meta.Grant) bool { return isInFolders(g, folders) }) {
		return err
	}
	text, err := d.s.Objects.Text(r.Context(), c, bucket, meta.TextPolicy)
	if err != nil {
		return err
	}
	text, grants, err := withoutFolders(text, bucket, folders)
	if err != nil {
		return err
	}
	return d.s.Objects.SetPolicy(r.Context(), c, bucket, text, allowPublicGrantsOnAnyHost(grants, b.Grants))
}

// isInFolders reports whether a grant is for one of the folders or for something in it. That includes the folder's
// name without its slash, which MinIO's client writes, unless the grant is for an object with exactly that key.
func isInFolders(g meta.Grant, folders []string) bool {
	isObject := g.Exact && g.Acts&meta.ActionsOnObjects != 0
	return slices.ContainsFunc(folders, func(folder string) bool {
		return strings.HasPrefix(g.Prefix, folder) || g.Prefix != "" && g.Prefix+"/" == folder && !isObject
	})
}

// withoutFolders returns a policy without the grants for some folders, and its remaining grants. It returns nil if
// no statement is left.
func withoutFolders(text []byte, bucket string, folders []string) ([]byte, []meta.Grant, error) {
	id, all, err := parseStatements(text, bucket)
	if err != nil {
		return nil, nil, err
	}
	var kept []oneStatement
	for _, s := range all {
		if slices.ContainsFunc(s.grants, func(g meta.Grant) bool { return isInFolders(g, folders) }) {
			if s, err = s.withoutFolders(bucket, folders); err != nil {
				return nil, nil, err
			}
		}
		if len(s.grants) > 0 {
			kept = append(kept, s)
		}
	}
	return encodePolicy(id, dropLocationStatements(kept), bucket)
}

// withoutFolders removes the resources and listing prefixes in the folders from a statement, and the actions that then
// apply to nothing. The result has no grants if nothing is left.
func (s oneStatement) withoutFolders(bucket string, folders []string) (oneStatement, error) {
	var members map[string]json.RawMessage
	var condition map[string]map[string]json.RawMessage // one operator with one key
	if err := json.Unmarshal(s.text, &members); err != nil {
		return s, err
	}
	isKept := func(g meta.Grant) bool { return !isInFolders(g, folders) }
	var left meta.Actions
	for _, g := range s.grants {
		if isKept(g) {
			left |= g.Acts
		}
	}
	if left == 0 {
		return oneStatement{}, nil
	}
	members["Action"] = filterPolicyStrings(members["Action"], func(name string) bool { return policyActions[strings.ToLower(name)]&left != 0 })
	members["Resource"] = filterPolicyStrings(members["Resource"], func(arn string) bool {
		_, key, _ := strings.Cut(arn, "/")
		prefix, open := strings.CutSuffix(key, "*")
		return isKept(meta.Grant{Acts: meta.ActionGet, Prefix: prefix, Exact: !open})
	})
	if json.Unmarshal(members["Condition"], &condition) == nil {
		for _, keys := range condition {
			for key, values := range keys {
				keys[key] = filterPolicyStrings(values, func(value string) bool { return isKept(meta.Grant{Prefix: strings.TrimSuffix(value, "*")}) })
			}
		}
		members["Condition"] = web.EncodeJSON(condition)
	}
	p := policyText{text: web.EncodeJSON(members), bucket: bucket}
	err := p.parseStatement(rawjson.Span{End: len(p.text)})
	return oneStatement{text: p.text, grants: p.grants}, err
}

// filterPolicyStrings filters a valid policy element that is a string or an array of strings.
func filterPolicyStrings(element json.RawMessage, keep func(string) bool) json.RawMessage {
	p := policyText{text: element}
	all, _ := p.stringValues("", rawjson.Span{End: len(element)}) // it was checked when it was stored
	return web.EncodeJSON(slices.DeleteFunc(all, func(text string) bool { return !keep(text) }))
}
