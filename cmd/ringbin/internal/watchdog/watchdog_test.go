package watchdog

import (
	"errors"
	"os"
	"testing"
	"testing/synctest"
	"time"
)

func TestWatchdog(t *testing.T) {
	t.Parallel()
	const limit = 30 * time.Second
	errFault := errors.New("fault")
	for name, tt := range map[string]struct {
		signals []time.Duration // the pause before each
		fault   bool
		disarm  bool
		want    error
		after   time.Duration
	}{
		"a slow start":          {},
		"one signal":            {signals: []time.Duration{time.Hour}, want: ErrTimeout, after: time.Hour + limit},
		"a second signal":       {signals: []time.Duration{0, time.Second}, want: ErrSecondSignal, after: time.Second},
		"one signal sent twice": {signals: []time.Duration{0, time.Millisecond}, want: ErrTimeout, after: limit},
		"a fault":               {fault: true, want: errFault, after: time.Minute},
		"a fault that is over":  {fault: true, disarm: true},
		"a signal outlasts it":  {signals: []time.Duration{0}, fault: true, disarm: true, want: ErrTimeout, after: limit},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				signals, exits, start := make(chan os.Signal), make(chan error, 2), time.Now()
				ctx := Start(t.Context(), signals, limit, func(cause error) { exits <- cause })
				for _, pause := range tt.signals {
					time.Sleep(pause)
					signals <- os.Interrupt
					synctest.Wait()
				}
				if canceled := ctx.Err() != nil; canceled != (len(tt.signals) > 0) {
					t.Errorf("canceled: %t", canceled)
				}
				if tt.fault {
					if disarm := Arm(ctx, time.Minute, errFault); tt.disarm {
						disarm()
					}
				}
				var got error
				select {
				case got = <-exits:
				case <-time.After(24 * time.Hour):
				}
				if !errors.Is(got, tt.want) || got != nil && time.Since(start) != tt.after {
					t.Errorf("exit after %s with %v, want %s and %v", time.Since(start), got, tt.after, tt.want)
				}
			})
		})
	}
}
