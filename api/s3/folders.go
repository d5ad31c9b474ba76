package s3

import (
	"encoding/json"
	"net/http"
	"slices"
	"strings"

	"ringbin/api/web/rawjson"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// ShareFolder grants or revokes public read access to the objects of a folder. It edits the bucket's policy
// and keeps unrelated statements. `folder` is a key prefix that ends with a slash. It may be empty to revoke
// access to the whole bucket. ShareFolder returns KindInvalid for a folder that no policy can name, and
// KindConflict if a statement shares the folder together with something else.
func (d *Dialect) ShareFolder(r *http.Request, c accounts.Caller, bucket, folder string, shared bool) error {
	const op = "s3.ShareFolder"
	if shared && (!strings.HasSuffix(folder, "/") || hasWildcard(folder)) {
		return storage.Invalid(op, "invalid_parameter", "folder", "a name that ends with /, without *, ? and ${")
	}
	text, err := d.s.Objects.Text(r.Context(), c, bucket, meta.TextPolicy)
	if err != nil {
		return err
	}
	text, grants, err := setFolderInPolicy(text, bucket, folder, shared)
	if err != nil {
		return err
	}
	b, err := d.s.Objects.Bucket(r.Context(), c, bucket)
	if err != nil {
		return err
	}
	// Changing one folder must not put into effect the grants for other folders that the dashboard does not show.
	others := slices.DeleteFunc(slices.Clone(b.Grants), func(g meta.Grant) bool { return shared && sameAccountAndNames(g, meta.Grant{Prefix: folder}) })
	return d.s.Objects.SetPolicy(r.Context(), c, bucket, text, allowPublicGrantsOnAnyHost(grants, others))
}

// statement is the JSON of a bucket policy statement. It is used to make a folder publicly readable.
type statement struct {
	Effect    string
	Principal map[string]string
	Action    string
	Resource  string
}

// setFolderInPolicy edits the bucket policy in `text`: it grants public read access to a folder if `shared` is true,
// and revokes it otherwise. It returns the new policy and its parsed grants, or nil if no statement is left.
func setFolderInPolicy(text []byte, bucket, folder string, shared bool) ([]byte, []meta.Grant, error) {
	var id json.RawMessage
	var all []oneStatement
	if len(text) > 0 {
		var err error
		if id, all, err = parseStatements(text, bucket); err != nil {
			return nil, nil, err
		}
	}
	if shared {
		more, err := json.Marshal(statement{"Allow", map[string]string{"AWS": everyone}, "s3:GetObject", "arn:aws:s3:::" + bucket + "/" + folder + "*"})
		if err != nil {
			return nil, nil, err
		}
		if !slices.ContainsFunc(all, func(s oneStatement) bool { return string(s.text) == string(more) }) {
			all = append(all, oneStatement{text: more})
		}
	} else {
		all = dropLocationStatements(slices.DeleteFunc(all, func(s oneStatement) bool {
			return s.hasOnlyPublicGrants(func(g meta.Grant) bool { return g.Prefix == folder && g.Acts != meta.ActionLocate })
		}))
	}
	text, grants, err := encodePolicy(id, all, bucket)
	if err == nil && !shared && slices.ContainsFunc(grants, func(g meta.Grant) bool { return g.Account == "" && g.Prefix == folder && g.Acts&meta.ActionGet != 0 }) {
		err = &storage.Error{
			Op: "s3.setFolderInPolicy", Kind: storage.KindConflict, Text: "This folder is shared by a bucket policy statement that also covers other resources: edit the policy with an S3 client",
		}
	}
	return text, grants, err
}

// encodePolicy returns the policy that has the given statements, and its grants. It returns nil if there are none.
func encodePolicy(id json.RawMessage, all []oneStatement, bucket string) ([]byte, []meta.Grant, error) {
	if len(all) == 0 {
		return nil, nil, nil
	}
	out := struct {
		Version   string
		ID        json.RawMessage `json:"Id,omitempty"`
		Statement []json.RawMessage
	}{Version: "2012-10-17", ID: id}
	for _, s := range all {
		out.Statement = append(out.Statement, s.text)
	}
	text, err := json.Marshal(out)
	if err != nil {
		return nil, nil, err
	}
	if len(text) > policyMax {
		return nil, nil, malformedPolicyError("Policy", "must not exceed 20 KiB")
	}
	grants, err := parsePolicyGrants(text, bucket)
	return text, grants, err
}

// oneStatement is one statement of a bucket policy: its JSON text and the permissions parsed from it.
type oneStatement struct {
	text   json.RawMessage
	grants []meta.Grant
}

// hasOnlyPublicGrants reports whether every grant of the statement is public and satisfies the predicate `fits`.
func (s oneStatement) hasOnlyPublicGrants(fits func(meta.Grant) bool) bool {
	return !slices.ContainsFunc(s.grants, func(g meta.Grant) bool { return g.Account != "" || !fits(g) })
}

// parseStatements parses a bucket's stored policy, and returns its Id and its statements.
func parseStatements(text []byte, bucket string) (id json.RawMessage, all []oneStatement, err error) {
	p := policyText{bucket: bucket}
	p.text, _ = rawjson.Compact(text) // it was checked when it was stored
	top, err := p.objectMembers("Policy", rawjson.Span{End: len(p.text)}, "Version", "Id", "Statement")
	if err != nil {
		return nil, nil, err
	}
	if at, ok := top["Id"]; ok {
		id = p.text[at.Start:at.End]
	}
	for _, at := range p.arrayItems(top["Statement"]) {
		p.grants = nil
		if err := p.parseStatement(at); err != nil {
			return nil, nil, err
		}
		all = append(all, oneStatement{text: p.text[at.Start:at.End], grants: p.grants})
	}
	return id, all, nil
}

// dropLocationStatements removes the statements that let everybody call GetBucketLocation, unless the policy also
// grants other public access. MinIO's client adds such a statement whenever it makes a folder public.
func dropLocationStatements(all []oneStatement) []oneStatement {
	for _, s := range all {
		if slices.ContainsFunc(s.grants, func(g meta.Grant) bool { return g.Account == "" && g.Acts != meta.ActionLocate }) {
			return all
		}
	}
	return slices.DeleteFunc(all, func(s oneStatement) bool { return s.hasOnlyPublicGrants(func(meta.Grant) bool { return true }) })
}
