package objects

import (
	"context"

	"ringbin/node/service/accounts"
	"ringbin/storage/meta"
)

// SetEvents replaces a bucket's event notifications. `text` is the configuration document, and `rules` is its parsed
// form. If both are empty, the bucket sends no events. SetEvents returns KindInvalid (unknown_target) if a rule names a
// webhook that the operator has not configured.
func (s *Service) SetEvents(ctx context.Context, c accounts.Caller, bucket string, text []byte, rules []meta.EventRule) error {
	return s.writeText(ctx, c, meta.SetBucketText{Bucket: bucket, Kind: meta.TextEvents, Text: text, Events: rules})
}
