package transfer

import (
	"context"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"ringbin/api/client"
	"ringbin/node/service/transfer"
)

// A node without an S3 domain ignores the public ACLs and policies that ringbin 1.0.0 stored. An import would activate
// them, so an export sends this header to get only those that are in effect. Nodes before 1.2.0 do not return it.
const effectiveHeader = "X-Ringbin-Effective-Access"

func onlyEffective(r client.Request) client.Request {
	r.Header = map[string]string{effectiveHeader: "true"}
	return r
}

// dropDormantAccess removes the public access that has no effect from the settings of the bucket b.
func (r *run) dropDormantAccess(ctx context.Context, s3 *client.Client, b *entry) error {
	stored, path := maps.Clone(b.Settings), "/"+url.PathEscape(b.ID)
	acl, h, err := call(ctx, s3, onlyEffective(client.Request{Path: path + "?acl"}))
	if err != nil {
		return err
	}
	if b.Effective = h.Get(effectiveHeader) != ""; !isPublicACL(acl) {
		delete(b.Settings, "acl")
	}
	switch policy, _, err := call(ctx, s3, onlyEffective(client.Request{Path: path + "?policy"})); {
	case isUnset(err):
		delete(b.Settings, "policy")
	case err != nil:
		return err
	default:
		b.Settings["policy"] = string(policy)
	}
	if !maps.Equal(stored, b.Settings) {
		r.remarkDormantAccess(b.ID)
	}
	return nil
}

func (r *run) remarkDormantAccess(bucket string) {
	r.addRemarkOnce("bucket " + bucket + " has public ACLs or policy statements that have no effect at the source, and are not exported")
}

func (r *run) addRemarkOnce(text string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !slices.Contains(r.report.Remarks, text) {
		r.report.Remarks = append(r.report.Remarks, text)
	}
}

// remarkUnverifiedAccess names the buckets with public access of which the export does not say whether it was in effect.
func (im *importer) remarkUnverifiedAccess(entries []entry) {
	hasPublicObject := map[string]bool{}
	for _, e := range entries {
		if e.Kind == kindObject && e.Privacy == transfer.Public {
			hasPublicObject[e.Bucket] = true
		}
	}
	for _, b := range entries {
		byACL := (hasPublicObject[b.ID] || b.Settings["acl"] == publicRead) && !ignoresACLs(b.Settings)
		byPolicy := strings.Contains(b.Settings["policy"], `"*"`) && !restrictsPolicy(b.Settings)
		if b.Kind == kindBucket && (byACL || byPolicy) && !b.Effective {
			im.addRemark("bucket %s has public ACLs or a public policy, which an import applies. If the source has no --s3-domain, they may have had "+
				"no effect there: upgrade the source and export again to omit those", b.ID)
		}
	}
}

// publishVersion gives an imported version a public ACL. An empty id stands for the current version.
func (im *importer) publishVersion(ctx context.Context, s3 *client.Client, e entry, id string) {
	query := url.Values{"acl": {""}}
	if id != "" {
		query.Set("versionId", id)
	}
	if _, _, err := call(ctx, s3, client.Request{Method: http.MethodPut, Path: objectPath(e, query), Header: map[string]string{"X-Amz-Acl": publicRead}}); err != nil {
		im.addRemark("object %s was public, and is private now: %v", e.label(), err)
	}
}

// publishOldVersions sets the public ACLs of the old versions that this run has imported. An ACL opens only the current
// version, so they were unreadable at the source, and must not get it until a later version hides them.
func (im *importer) publishOldVersions(ctx context.Context, s3 *client.Client, d destination, objects []task) error {
	wanted := map[identity]entry{}
	for _, t := range objects {
		for i, e := range t.entries {
			if i >= len(t.had) && e.OldVersion != "" && d.needsPublicACL(e) {
				wanted[identity{id: e.ID, version: int64(i)}] = e
			}
		}
	}
	if len(wanted) == 0 {
		return nil
	}
	versions, err := listVersions(ctx, s3, d.name)
	for _, v := range versions {
		if e, ok := wanted[identity{id: v.ID, version: v.Version}]; ok && v.OldVersion != "" && im.checkObjectMatches(e, v.entry) == nil {
			im.publishVersion(ctx, s3, e, v.versionID)
		}
	}
	return err
}

// needsPublicACL reports whether an object was public at the source by an ACL of its own.
func (d destination) needsPublicACL(e entry) bool {
	return e.Privacy == transfer.Public && d.want["acl"] != publicRead && !ignoresACLs(d.want) && !d.denies
}
