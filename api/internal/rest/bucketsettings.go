package rest

import (
	"context"

	"ringbin/api/web"
	"ringbin/node"
	"ringbin/node/service/accounts"
	"ringbin/storage/meta"
)

// BucketSettingsJSON has the S3 configurations that delete a bucket's objects or limit access to them.
type BucketSettingsJSON struct {
	Rules     []lifecycleRuleJSON `json:"lifecycle_rules,omitempty"`
	Block     []string            `json:"public_access_block,omitempty"` // the flags that are on
	Ownership string              `json:"object_ownership,omitempty"`
	People    []PersonJSON        `json:"people,omitempty"` // only if it is shared
}

type lifecycleRuleJSON struct {
	ID      string `json:"id"`
	Enabled bool   `json:"enabled"`

	Prefix  string            `json:"prefix,omitempty"`
	Tags    map[string]string `json:"tags,omitempty"`
	Greater *int64            `json:"size_greater_than,omitempty"`
	Less    *int64            `json:"size_less_than,omitempty"`

	Days       int64   `json:"expire_days,omitempty"`
	Date       *string `json:"expire_date,omitempty"`
	OldDays    int64   `json:"noncurrent_days,omitempty"`
	OldKept    int64   `json:"noncurrent_kept,omitempty"`
	Markers    bool    `json:"remove_delete_markers,omitempty"`
	UploadDays int64   `json:"abort_upload_days,omitempty"`
}

// RenderBucketSettings returns the settings of a bucket, which must not be a summary.
func RenderBucketSettings(ctx context.Context, s *node.Service, c accounts.Caller, b meta.Bucket) (out BucketSettingsJSON, err error) {
	out = BucketSettingsJSON{Ownership: b.Ownership.String()}
	for i, name := range []string{"BlockPublicAcls", "IgnorePublicAcls", "BlockPublicPolicy", "RestrictPublicBuckets"} {
		if b.Block.Has(meta.BlockPublicACLs << i) {
			out.Block = append(out.Block, name)
		}
	}
	for _, r := range b.Rules {
		rule := lifecycleRuleJSON{
			ID: r.ID, Enabled: !r.Disabled, Prefix: r.Prefix, Tags: map[string]string{}, Less: web.OrNull(r.BelowBytes),
			Days: r.Days, Date: FormatTimeOrNull(r.Date), OldDays: r.OldDays, OldKept: r.OldKept, Markers: r.Markers, UploadDays: r.UploadDays,
		}
		for _, tag := range r.Tags {
			rule.Tags[tag.Key] = tag.Value
		}
		if r.MinBytes > 0 {
			rule.Greater = new(r.MinBytes - 1)
		}
		out.Rules = append(out.Rules, rule)
	}
	if b.IsShared() {
		out.People, err = readPeople(ctx, s, c, b.Name)
	}
	return out, err
}
