package objects

import (
	"context"

	"ringbin/node/service/accounts"
	"ringbin/storage/meta"
)

// Text returns one of a bucket's configuration documents, such as its CORS rules. It returns nil if the
// bucket has no document of this kind.
func (s *Service) Text(ctx context.Context, c accounts.Caller, bucket, kind string) ([]byte, error) {
	get, _ := meta.TextActions(kind)
	b, err := s.BucketFor(ctx, c, get, bucket)
	if err != nil {
		return nil, err
	}
	return s.state.Applied.BucketText(b, kind)
}

// SetText replaces one of a bucket's configuration documents, such as its CORS rules. An empty text removes it.
func (s *Service) SetText(ctx context.Context, c accounts.Caller, bucket, kind string, text []byte) error {
	return s.writeText(ctx, c, meta.SetBucketText{Bucket: bucket, Kind: kind, Text: text})
}

// ReplaceText is like [Service.SetText], but it returns KindConflict (configuration_changed) unless the
// bucket still has the document `old`.
func (s *Service) ReplaceText(ctx context.Context, c accounts.Caller, bucket, kind string, old, text []byte) error {
	return s.writeText(ctx, c, meta.SetBucketText{Bucket: bucket, Kind: kind, Text: text, IfText: condition(old)})
}

func (s *Service) writeText(ctx context.Context, c accounts.Caller, cmd meta.SetBucketText) error {
	cmd.ImportRecord = importRecordOf(ctx)
	if err := s.authorizer.requireEach("objects.writeText", c, Name{Bucket: cmd.Bucket}, cmd.Needs()); err != nil {
		return err
	}
	return s.state.RunCommandFor(ctx, c, cmd)
}

// CORS returns a bucket's CORS configuration, or nil. It needs no authentication, because the rules
// are public: browsers apply them.
func (s *Service) CORS(bucket string) ([]byte, error) {
	b, found, err := s.state.Applied.Bucket(bucket)
	if err != nil || !found {
		return nil, err
	}
	return s.state.Applied.BucketText(b, meta.TextCORS)
}

// LatestCORS is like CORS, but first waits until this node has applied all writes committed before the call.
func (s *Service) LatestCORS(ctx context.Context, bucket string) ([]byte, error) {
	if err := s.state.CatchUp(ctx); err != nil {
		return nil, err
	}
	return s.CORS(bucket)
}
