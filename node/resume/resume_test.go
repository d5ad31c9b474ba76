package resume

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"
)

var (
	errAway = errors.New("the source is away")
	errGone = errors.New("the content is gone")
)

func isAway(err error) bool { return errors.Is(err, errAway) }

const content = "0123456789"

// flakySource sends two bytes for each connection, and then refuses connections for the time of an outage.
func flakySource(outage time.Duration, refusal error) Source {
	var back time.Time
	return func(_ context.Context, offset int64) (io.ReadCloser, error) {
		if time.Now().Before(back) {
			return nil, refusal
		}
		back = time.Now().Add(outage)
		rest := content[offset:]
		if len(rest) <= 2 {
			return io.NopCloser(strings.NewReader(rest)), nil
		}
		broken := io.MultiReader(strings.NewReader(rest[:2]), iotest.ErrReader(errAway))
		return io.NopCloser(iotest.DataErrReader(broken)), nil
	}
}

func TestReader(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		patience, outage time.Duration
		refusal          error
		want             string
		wantErr          error
	}{
		"progress renews the tries":    {0, 0, errAway, content[1:], nil},
		"progress renews the patience": {time.Hour, 50 * time.Minute, errAway, content[1:], nil},
		"the tries are limited":        {0, time.Minute, errAway, "12", errAway},
		"the patience is limited":      {time.Hour, 61 * time.Minute, errAway, "12", errAway},
		"a lasting error is final":     {time.Hour, time.Minute, errGone, "12", errGone},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				policy := Policy{IsTemporary: isAway, Tries: 2, Patience: tt.patience}
				r, err := policy.Open(t.Context(), flakySource(tt.outage, tt.refusal), 1)
				if err != nil {
					t.Fatal(err)
				}
				got, err := io.ReadAll(r)
				if string(got) != tt.want || !errors.Is(err, tt.wantErr) {
					t.Errorf("got %q and %v, want %q and %v", got, err, tt.want, tt.wantErr)
				}
			})
		})
	}
}

func TestCloseInterruptsRead(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		policy := Policy{IsTemporary: isAway, Patience: time.Hour}
		r, err := policy.Open(t.Context(), flakySource(30*time.Minute, errAway), 0)
		if err != nil {
			t.Fatal(err)
		}
		time.AfterFunc(time.Minute, func() { _ = r.Close() })
		if _, err := io.ReadAll(r); !errors.Is(err, context.Canceled) {
			t.Errorf("got %v, want a cancellation", err)
		}
	})
}
