//go:build !quick

package release_test

import (
	"sync/atomic"
	"testing"
	"time"

	"ringbin/node"
	"ringbin/testcluster/testenv"
)

// TestFixtureDeletions lets days pass on a node whose accounts a release began to delete. The deletions must finish.
// The dialogue "write" undoes them instead.
func TestFixtureDeletions(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for name, f := range fixtures(t) {
		if f.Rows["Purges"] == 0 {
			continue
		}
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := extractArchive(t, f.archive("data"))
			t.Run("open", func(t *testing.T) {
				var skipped atomic.Int64
				r, _ := f.open(t, dir, f.Time, func(c *node.Config) {
					clock := c.Clock
					c.Clock = func() time.Time { return clock().Add(time.Duration(skipped.Load())) }
					c.Monotonic = func() time.Time { return time.Now().Add(time.Duration(skipped.Load())) }
				})
				f.play(t, r, f.script("members"))
				skipped.Store(int64(3 * 24 * time.Hour))
				f.play(t, r, f.script("deleted"))
			})
			fsck(t, dir)
		})
	}
}
