package progress

import (
	"context"
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"
)

func TestOnlyABlockedReadIsAStall(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancelCause(t.Context())
		r, w := io.Pipe()
		go func() {
			_, _ = w.Write([]byte{1})
			<-ctx.Done()
			_ = w.CloseWithError(context.Cause(ctx))
		}()
		silent := errors.New("silent")
		body, p := WatchReads(r, time.Minute, cancel, silent), make([]byte, 1)
		if _, err := body.Read(p); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Hour) // a slow consumer
		began := time.Now()
		if _, err := body.Read(p); !errors.Is(err, silent) || time.Since(began) != time.Minute {
			t.Errorf("the read returned %v after %v", err, time.Since(began))
		}
	})
}
