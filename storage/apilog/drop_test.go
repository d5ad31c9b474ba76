package apilog

import (
	"context"
	"math"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// TestDropBoundaries has two entries of each kind: one just before a midnight, and one at it.
func TestDropBoundaries(t *testing.T) {
	t.Parallel()
	const day, midnight = 2, 2 * 86_400_000
	for name, tt := range map[string]struct {
		drop            func(*Log, context.Context, int64) error
		before          int64
		requests, usage int // entries that stay
	}{
		"requests, negative time": {(*Log).DropBefore, -1, 2, 2},
		"requests, at the first":  {(*Log).DropBefore, midnight - 1, 2, 2},
		"requests, at the second": {(*Log).DropBefore, midnight, 1, 2},
		"all requests":            {(*Log).DropBefore, math.MaxInt64, 0, 2},
		"usage, negative day":     {(*Log).DropUsageBefore, -1, 2, 2},
		"usage, at the first":     {(*Log).DropUsageBefore, day - 1, 2, 2},
		"usage, at the second":    {(*Log).DropUsageBefore, day, 2, 1},
		"all usage":               {(*Log).DropUsageBefore, day + 1, 2, 0},
	} {
		l := openLog(t, vfs.NewMem())
		ids := NewIDs("n1")
		for _, at := range []int64{midnight - 1, midnight} {
			appendAll(t, l, []Entry{{ID: ids.Next(at)}, {ID: ids.Next(at), Account: "a", Use: &Use{}}})
		}

		change(t, l, func() error { return tt.drop(l, t.Context(), tt.before) })
		requests := len(all(t, l, Query{Limit: 10}))
		usage := len(usageIDs(t, l, "a", day-1)) + len(usageIDs(t, l, "a", day))
		if requests != tt.requests || usage != tt.usage {
			t.Errorf("%s: %d requests and %d entries of usage stay", name, requests, usage)
		}
		closeLog(t, l)
	}
}
