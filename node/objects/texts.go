package objects

import (
	"context"

	"ringbin/node/accounts"
	"ringbin/storage/meta"
)

// Kinds of configurations that a bucket keeps as text.
const (
	TextCORS   = meta.TextCORS
	TextTags   = meta.TextTags
	TextPolicy = meta.TextPolicy // only SetPolicy writes it
)

// Text returns a configuration of a bucket, or nil if it has none of this kind.
func (s *Service) Text(ctx context.Context, c accounts.Caller, bucket, kind string) ([]byte, error) {
	b, err := s.Bucket(ctx, c, bucket)
	if err != nil {
		return nil, err
	}
	return s.state.Applied.BucketText(b, kind)
}

// SetText replaces a configuration of a bucket, or removes it if text is empty.
func (s *Service) SetText(ctx context.Context, c accounts.Caller, bucket, kind string, text []byte) error {
	if err := s.may("node.SetBucketText", c, meta.ActManage, bucket, ""); err != nil {
		return err
	}
	return s.state.RunFor(ctx, c, meta.SetBucketText{Bucket: bucket, Kind: kind, Text: text})
}

// CORS returns a bucket's CORS configuration, or nil. It needs no authentication, because the rules
// are public: browsers apply them.
func (s *Service) CORS(bucket string) ([]byte, error) {
	b, found, err := s.state.Applied.Bucket(bucket)
	if err != nil || !found {
		return nil, err
	}
	return s.state.Applied.BucketText(b, TextCORS)
}

// LatestCORS is like CORS, and first waits until this node has applied all that was committed when it was called.
func (s *Service) LatestCORS(ctx context.Context, bucket string) ([]byte, error) {
	if err := s.state.CatchUp(ctx); err != nil {
		return nil, err
	}
	return s.CORS(bucket)
}
