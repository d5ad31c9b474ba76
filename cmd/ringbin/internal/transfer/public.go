package transfer

import (
	"context"
	"maps"
	"net/url"
	"slices"

	"ringbin/api/client"
	"ringbin/node/service/transfer"
	"ringbin/storage/meta"
)

// A node without an S3 domain ignores the public ACLs and policies that ringbin 1.0.0 stored. An import would activate
// them, so an export sends this header to get only those that are in effect.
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
// Exports from releases before 1.2.0 do not.
func (im *importer) remarkUnverifiedAccess(entries []entry) {
	hasPublicObject := map[string]bool{}
	for _, e := range entries {
		if e.Kind == kindObject && e.Privacy == transfer.Public {
			hasPublicObject[e.Bucket] = true
		}
	}
	for _, b := range entries {
		if b.Kind != kindBucket || b.Effective {
			continue
		}
		byACL := (hasPublicObject[b.ID] || b.Settings["acl"] == publicRead) && !blocks(b.Settings, meta.IgnorePublicACLs)
		byPolicy := parseExportedPolicy(b.Settings["policy"], b.ID).HasPublicPolicy() && !blocks(b.Settings, meta.RestrictPublicBuckets)
		if byACL || byPolicy {
			im.addRemark("bucket %s has public ACLs or a public policy, which an import applies. If the source has no --s3-domain, they may have had "+
				"no effect there: upgrade the source and export again to omit those", b.ID)
		}
	}
}
