package objects

import (
	"context"
	"slices"

	"ringbin/node/service/accounts"
	"ringbin/storage/meta"
)

// checkImport checks the fields of an import's write before its body is read. `in` may be nil.
func (s *Service) checkImport(c accounts.Caller, bucket string, in *meta.Import) error {
	if in == nil {
		return nil
	}
	return in.Check(c.Objects(), bucket, s.state.Now())
}

// checkImportedLock is [meta.Bucket.CheckImportedLock] for a write, which Apply skips for some buckets below Level8.
func (s *Service) checkImportedLock(ctx context.Context, c accounts.Caller, w Write) error {
	return s.authorizer.checkOnLatestBucket(ctx, w.Bucket, func(b meta.Bucket) error {
		if b.Account != c.Account { // Apply refuses it, and reveals nothing about the bucket
			return nil
		}
		return b.CheckImportedLock(c.Objects(), w.Properties.Lock, s.state.Now())
	})
}

// CheckLimits returns KindInvalid if the key, headers or tags of a write exceed the limits of every cluster.
func (w Write) CheckLimits(op string) error {
	if err := checkObjectKey(op, w.Key); err != nil {
		return err
	}
	if err := CheckTags(op, w.Properties.Tags, ObjectTagsMax); err != nil {
		return err
	}
	return checkHeaderSize(op, w.Header)
}

type importRecordKey struct{}

// WithImportRecord returns a context in which a change of a bucket's setting also replaces its [meta.TextImport], in the
// same command.
func WithImportRecord(ctx context.Context, text []byte) context.Context {
	return context.WithValue(ctx, importRecordKey{}, text)
}

func importRecordOf(ctx context.Context) []byte {
	text, _ := ctx.Value(importRecordKey{}).([]byte)
	return text
}

// ImportSupport returns the cluster's level, and the names of the webhooks that the caller's account may use. It
// first waits until this node has applied all writes committed before the call.
func (s *Service) ImportSupport(ctx context.Context, c accounts.Caller) (level meta.Level, targets []string, err error) {
	if err := s.state.CatchUp(ctx); err != nil {
		return 0, nil, err
	}
	all, err := s.state.Applied.Webhooks()
	for _, w := range all {
		if len(w.Accounts) == 0 || slices.Contains(w.Accounts, c.Account) {
			targets = append(targets, w.Name)
		}
	}
	return s.state.Applied.Level(), targets, err
}
