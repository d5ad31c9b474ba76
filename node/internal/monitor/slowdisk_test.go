package monitor

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"ringbin/node/internal/localview"
	"ringbin/storage"
)

func TestLeaveSlowDisk(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var s slowDisk
		for i, step := range []struct {
			after          time.Duration
			quicker, leave bool
		}{
			{0, true, false},
			{slowDiskLasts / 2, true, false},
			{slowDiskLasts / 4, false, false}, // all disks were slow
			{slowDiskLasts, true, false},
			{slowDiskLasts, true, true},
			{slowDiskPause / 2, true, false}, // it leads again
			{slowDiskPause / 2, true, true},
		} {
			time.Sleep(step.after)
			leave := s.shouldTransferLeadership(step.quicker)
			if leave != step.leave {
				t.Errorf("step %d: leave %v", i, leave)
			}
			if leave {
				s.recordLeadershipTransfer()
			}
		}
	})
}

func TestTransferWithUnknownOutcomeIsNoFailure(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name           string
		err            error
		failed, logged bool
	}{
		{name: "confirmed"},
		{name: "timed out", err: &storage.Error{Op: "transfer", Kind: storage.KindUnknown}, logged: true},
		{name: "refused", err: &storage.Error{Op: "transfer", Kind: storage.KindUnavailable}, failed: true},
	} {
		var log strings.Builder
		logger := slog.New(slog.NewTextHandler(&log, nil))
		mon := &Monitor{view: &localview.View{Logger: logger}}
		err := mon.acceptUnconfirmed(c.err)
		if (err != nil) != c.failed || strings.Contains(log.String(), "may have succeeded") != c.logged {
			t.Errorf("%s: returned %v and logged %q", c.name, err, log.String())
		}
	}
}
