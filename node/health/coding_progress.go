package health

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"ringbin/cluster/peer"
	"ringbin/storage"
)

// minStalledAfter outlasts restarts and short rebalances, which pause the coder and have health reasons of their own.
const minStalledAfter = 10 * time.Minute

// stalledAfter returns how long an obstacle may hold up conversions before health reports it: six hours by default.
// Content waits a whole grace period anyway, so a shorter delay does not matter.
func stalledAfter(grace time.Duration) time.Duration {
	return min(max(grace/4, minStalledAfter), 6*time.Hour)
}

// Progress adds up the coders of the members that respond. It lists each of their obstacles once.
func (c Coding) Progress() peer.CoderStatus {
	return c.sumCoders(func(peer.CoderStatus) bool { return true })
}

func (c Coding) sumCoders(matches func(peer.CoderStatus) bool) (sum peer.CoderStatus) {
	obstacles := map[string]bool{}
	for _, st := range c.Statuses {
		if s := st.Coder; matches(s) {
			sum.DueContents, sum.DueBytes = sum.DueContents+s.DueContents, sum.DueBytes+s.DueBytes
			sum.RecentContents, sum.RecentBytes = sum.RecentContents+s.RecentContents, sum.RecentBytes+s.RecentBytes
			obstacles[s.Obstacle] = true
		}
	}
	delete(obstacles, "")
	sum.Obstacle = strings.Join(slices.Sorted(maps.Keys(obstacles)), "; ")
	return sum
}

// StalledReasons returns a health reason if content is due for conversion, and an obstacle has held it up for long.
func (c Coding) StalledReasons(grace time.Duration) []Reason {
	stalled := c.sumCoders(func(s peer.CoderStatus) bool {
		return s.DueContents > 0 && s.StalledMillis >= stalledAfter(grace).Milliseconds()
	})
	if stalled.DueContents == 0 {
		return nil
	}
	text := fmt.Sprintf("%s of content is not being converted: %s", formatBytes(stalled.DueBytes), stalled.Obstacle)
	return []Reason{{Code: CodeCodingStalled, Count: stalled.DueContents, Text: text}}
}

// DescribeUnusableScheme explains why the current ring does not let all content have the scheme of the setting, or returns
// "". The coders count no such content as due.
func (c Coding) DescribeUnusableScheme(s storage.Scheme) string {
	if !s.IsCoded() {
		return ""
	}
	if !c.Ring.HasShardPlaces() {
		return "the ring gets places for shards with the next rebalance"
	}
	if !protectsAll(c.Ring, s) {
		return fmt.Sprintf("too few nodes or zones store content for %v", s)
	}
	return ""
}
