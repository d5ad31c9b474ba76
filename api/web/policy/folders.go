package policy

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"ringbin/api/web"
	"ringbin/api/web/rawjson"
	"ringbin/node/service/objects"
	"ringbin/storage"
	"ringbin/storage/access"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// The dashboard shares folders by editing the policy. It changes only statements that consist of grants, and so never a Deny.

// parseStored parses the policy that a bucket has, which may be none.
func parseStored(text []byte, bucket string) (document, error) {
	if len(text) == 0 {
		return document{}, nil
	}
	return parse(text, bucket)
}

// ShareFolder returns the policy `text` of b with public read access to a folder. `folder` is a key prefix that ends with
// a slash. It returns KindInvalid for a folder that no grant can name.
func ShareFolder(b meta.Bucket, text []byte, folder string) (objects.Policy, error) {
	if !strings.HasSuffix(folder, "/") || hasWildcard(folder) {
		return objects.Policy{}, storage.Invalid("policy.ShareFolder", errcode.InvalidParameter, "folder", "a name that ends with /, without *, ? and ${")
	}
	d, err := parseStored(text, b.Name)
	resource, encodeErr := json.Marshal(arnPrefix + b.Name + "/" + folder + "*")
	if err := cmp.Or(err, encodeErr); err != nil {
		return objects.Policy{}, err
	}
	more := `{"Effect":"Allow","Principal":{"AWS":"*"},"Action":"s3:GetObject","Resource":` + string(resource) + "}"
	if !slices.ContainsFunc(d.statements, func(s statement) bool { return string(s.text) == more }) {
		d.statements = append(d.statements, statement{text: value(more)})
	}
	b.Grants = slices.DeleteFunc(slices.Clone(b.Grants), func(g meta.Grant) bool { return sameAccountAndNames(g, meta.Grant{Prefix: folder}) })
	return d.encode(b)
}

// UnshareFolder undoes [ShareFolder]. `folder` may be empty for the whole bucket. It returns KindConflict if a statement
// shares the folder together with something else.
func UnshareFolder(b meta.Bucket, text []byte, folder string) (objects.Policy, error) {
	d, err := parseStored(text, b.Name)
	if err != nil {
		return objects.Policy{}, err
	}
	d.statements = dropLocationStatements(slices.DeleteFunc(d.statements, func(s statement) bool {
		return s.hasOnlyPublicGrants(func(g meta.Grant) bool { return g.Prefix == folder && g.Actions != meta.ActionLocate })
	}))
	p, err := d.encode(b)
	if err == nil && slices.ContainsFunc(p.Grants, func(g meta.Grant) bool { return g.Account == "" && g.Prefix == folder && g.Actions&meta.ActionGet != 0 }) {
		err = notEditableError("also covers other resources")
	}
	return p, err
}

func notEditableError(because string) error {
	return &storage.Error{
		Op: "policy.notEditableError", Kind: storage.KindConflict, Text: "This folder is shared by a bucket policy statement that " + because + ": edit the policy in the bucket's settings",
	}
}

// WithoutDormant returns the policy `text` of b without the statements that are in effect only with an S3 domain.
func WithoutDormant(b meta.Bucket, text []byte) ([]byte, error) {
	d, err := parseStored(text, b.Name)
	d.statements = slices.DeleteFunc(d.statements, func(s statement) bool {
		return slices.ContainsFunc(s.grants, func(g meta.Grant) bool { return needsDomain(g, b.Grants) })
	})
	p, encodeErr := d.encode(b)
	return p.Text, cmp.Or(err, encodeErr)
}

// encode returns the policy that has the statements of d. Grants of b that need a domain keep needing one, because
// changing one folder must not put into effect those that the dashboard does not show.
func (d *document) encode(b meta.Bucket) (objects.Policy, error) {
	if len(d.statements) == 0 {
		return objects.Policy{}, nil
	}
	out := struct {
		Version   string
		ID        json.RawMessage `json:"Id,omitempty"`
		Statement []json.RawMessage
	}{Version: "2012-10-17", ID: json.RawMessage(d.id)}
	for _, s := range d.statements {
		out.Statement = append(out.Statement, json.RawMessage(s.text))
	}
	text, err := json.Marshal(out)
	if err != nil {
		return objects.Policy{}, err
	}
	p, err := ForBucket(text, b.Name)
	return OnAnyHost(p, b.Grants), err
}

// hasOnlyPublicGrants reports whether the statement consists of public grants that satisfy the predicate `fits`.
func (s statement) hasOnlyPublicGrants(fits func(meta.Grant) bool) bool {
	return s.grants != nil && !slices.ContainsFunc(s.grants, func(g meta.Grant) bool { return g.Account != "" || !fits(g) })
}

// dropLocationStatements removes the statements that let everybody call GetBucketLocation, unless the policy also
// grants other public access. MinIO's client adds such a statement whenever it makes a folder public.
func dropLocationStatements(all []statement) []statement {
	for _, s := range all {
		if slices.ContainsFunc(s.grants, func(g meta.Grant) bool { return g.Account == "" && g.Actions != meta.ActionLocate }) {
			return all
		}
	}
	return slices.DeleteFunc(all, func(s statement) bool { return s.hasOnlyPublicGrants(func(meta.Grant) bool { return true }) })
}

// isInFolders reports whether a grant is for one of the folders or for something in it. That includes the folder's
// name without its slash, which MinIO's client writes, unless the grant is for an object with exactly that key.
func isInFolders(g meta.Grant, folders []string) bool {
	isObject := g.Exact && g.Actions&meta.ActionsOnObjects != 0
	return slices.ContainsFunc(folders, func(folder string) bool {
		return strings.HasPrefix(g.Prefix, folder) || g.Prefix != "" && g.Prefix+"/" == folder && !isObject
	})
}

// RevokeFolders returns the policy `text` of b without all that it allows in and below the folders, to any principal.
// The rest of each statement stays.
func RevokeFolders(b meta.Bucket, text []byte, folders []string) (objects.Policy, error) {
	d, err := parseStored(text, b.Name)
	inFolders := func(g meta.Grant) bool { return isInFolders(g, folders) }
	namesFolder := func(pattern string) bool {
		_, key, _ := strings.Cut(pattern, "/")
		return inFolders(meta.Grant{Prefix: key})
	}
	if slices.ContainsFunc(d.compiled, func(s access.Statement) bool { return !s.Deny && slices.ContainsFunc(s.Resources, namesFolder) }) {
		err = notEditableError("the dashboard cannot change")
	}
	if err != nil || !slices.ContainsFunc(d.grants, inFolders) {
		return objects.Policy{Text: text, Grants: b.Grants, Statements: b.Policy}, err
	}
	for i, s := range d.statements {
		if slices.ContainsFunc(s.grants, inFolders) {
			if d.statements[i], err = s.withoutFolders(folders); err != nil {
				return objects.Policy{}, err
			}
		}
	}
	d.statements = dropLocationStatements(slices.DeleteFunc(d.statements, func(s statement) bool { return s.text == nil }))
	return d.encode(b)
}

// withoutFolders removes the resources and listing prefixes in the folders from a statement, and the actions that then
// apply to nothing. The result has no text if nothing is left.
func (s statement) withoutFolders(folders []string) (statement, error) {
	var members map[string]json.RawMessage
	var condition map[string]map[string]json.RawMessage // one operator with one key
	if err := json.Unmarshal(s.text, &members); err != nil {
		return s, err
	}
	isKept := func(g meta.Grant) bool { return !isInFolders(g, folders) }
	var left meta.Actions
	for _, g := range s.grants {
		if isKept(g) {
			left |= g.Actions
		}
	}
	if left == 0 {
		return statement{}, nil
	}
	members["Action"] = filterPolicyStrings(members["Action"], func(name string) bool { return grantActions[strings.ToLower(name)]&left != 0 })
	members["Resource"] = filterPolicyStrings(members["Resource"], func(arn string) bool {
		_, key, _ := strings.Cut(arn, "/")
		prefix, open := strings.CutSuffix(key, "*")
		return isKept(meta.Grant{Actions: meta.ActionGet, Prefix: prefix, Exact: !open})
	})
	if json.Unmarshal(members["Condition"], &condition) == nil {
		for _, keys := range condition {
			for key, values := range keys {
				keys[key] = filterPolicyStrings(values, func(value string) bool { return isKept(meta.Grant{Prefix: strings.TrimSuffix(value, "*")}) })
			}
		}
		members["Condition"] = web.EncodeJSON(condition)
	}
	compact, _ := rawjson.Compact(web.EncodeJSON(members))
	return parseStatement(compact, s.bucket)
}

// filterPolicyStrings filters a valid policy element that is a string or an array of strings.
func filterPolicyStrings(element json.RawMessage, keep func(string) bool) json.RawMessage {
	all, _ := value(element).texts("") // it was checked when it was stored
	return web.EncodeJSON(slices.DeleteFunc(all, func(text string) bool { return !keep(text) }))
}
