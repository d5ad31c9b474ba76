//go:build soak

package serve

import (
	"fmt"
	"os"
	"time"

	"ringbin/cluster"
	"ringbin/node"
)

// scaleDownForSoak makes rare events frequent, for the soak test. It lowers the thresholds and periods that have
// no option, and lets the test skip days.
//
// The file in RINGBIN_SOAK_CALENDAR has one byte for each skipped day. Every clock reading looks at
// its length, so all nodes on the machine skip a day at the same instant.
func scaleDownForSoak(cfg *node.Config) error {
	calendar, err := os.Open(os.Getenv("RINGBIN_SOAK_CALENDAR")) //nolint:gosec // the test names this file; it stays open until the process exits
	if err != nil {
		return fmt.Errorf("this program was built for the soak test and needs RINGBIN_SOAK_CALENDAR: %w", err)
	}

	skipped := func() time.Duration {
		info, err := calendar.Stat()
		if err != nil {
			panic(err) // a clock cannot return an error, and the file is open
		}
		return time.Duration(info.Size()) * 24 * time.Hour
	}
	cfg.Clock = func() time.Time { return time.Now().Add(skipped()) }
	cfg.Monotonic = func() time.Time {
		// The running time loses one part in 10,000 (see package clock). Over a whole day that would look like a clock jump.
		d := skipped()
		return time.Now().Add(d + d/9999)
	}

	cfg.Raft = cluster.Tuning{
		SnapshotThreshold: 64,
		SnapshotInterval:  time.Second,
		TrailingLogs:      64,
		RetainedBytes:     256 << 10,
		JournalBytes:      128 << 10,
	}
	cfg.CollectEvery = 5 * time.Second
	cfg.MaintenanceEvery = 10 * time.Second
	return nil
}
