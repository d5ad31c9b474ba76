package objects

import (
	"context"
	"sync/atomic"

	"ringbin/storage/meta"
)

// CopyForecast is what is known about the result of a permitted copy before its bytes are read. A response that must
// begin early can carry only this, and not the id of the new version, which Apply assigns.
type CopyForecast struct {
	Encryption    meta.EncryptionMode
	SourceVersion string
}

type forecastKey struct{}

// WithCopyForecast returns a context for a copy, and a function that any goroutine can call to get its forecast. While
// that is nil, the response must not begin.
func WithCopyForecast(ctx context.Context) (context.Context, func() *CopyForecast) {
	forecast := new(atomic.Pointer[CopyForecast])
	return context.WithValue(ctx, forecastKey{}, forecast), forecast.Load
}

func publishForecast(ctx context.Context, source readable, key objectKey) {
	if forecast, ok := ctx.Value(forecastKey{}).(*atomic.Pointer[CopyForecast]); ok {
		forecast.Store(&CopyForecast{Encryption: key.mode(), SourceVersion: source.Bucket.VersionID(source.Object)})
	}
}
