package node

import (
	"testing"
	"testing/synctest"
	"time"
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
