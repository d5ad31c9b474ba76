package serve

import (
	"io/fs"
	"log/slog"
	"strings"
	"testing"

	"github.com/KimMachineGun/automemlimit/memlimit"

	"ringbin/node"
)

// TestMemoryOptionsRefused checks that options are refused that would turn
// garbage collection off or make it run all the time.
func TestMemoryOptionsRefused(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		o    memoryOptions
		want string
	}{
		"percentage below -1": {memoryOptions{gcPercent: -2}, "gc-percent"},
		"limit too small":     {memoryOptions{limitMemory: memoryMin - 1}, "memory-limit-bytes: 67108863 bytes is below"},
		"negative limit":      {memoryOptions{limitMemory: -1}, "memory-limit-bytes"},
		"never without limit": {memoryOptions{gcPercent: -1}, "memory-limit-bytes"},
		"nothing is no fault": {memoryOptions{}, ""},
	} {
		err := c.o.apply(&node.Config{})
		if c.want == "" && err != nil || c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s: %v, want %q", name, err, c.want)
		}
	}
}

func TestMemoryLimitAboveAvailable(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		option, available, want int64
		warns                   bool
	}{
		"detected":          {0, 1 << 30, 1 << 30, false},
		"below":             {256 << 20, 1 << 30, 256 << 20, false},
		"equal":             {1 << 30, 1 << 30, 1 << 30, false},
		"above":             {2 << 30, 1 << 30, 2 << 30, true},
		"available unknown": {2 << 30, 0, 2 << 30, false},
	} {
		var log strings.Builder
		o := memoryOptions{limitMemory: c.option}
		got := o.chooseLimit(c.available, slog.New(slog.NewTextHandler(&log, nil)))
		if got != c.want || strings.Contains(log.String(), "--memory-limit-bytes exceeds") != c.warns {
			t.Errorf("%s: limit %d and log %q, want %d and a warning: %v", name, got, log.String(), c.want, c.warns)
		}
	}
}

func TestLowMemoryLimitWarns(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		option, available int64
		warns             bool
	}{{128 << 20, 1 << 30, true}, {0, 128 << 20, true}, {256 << 20, 1 << 30, false}, {0, 0, false}} {
		var log strings.Builder
		o := memoryOptions{limitMemory: c.option}
		o.chooseLimit(c.available, slog.New(slog.NewTextHandler(&log, nil)))
		if strings.Contains(log.String(), "covers the whole node") != c.warns {
			t.Errorf("%+v: log %q", c, log.String())
		}
	}
}

func TestLowestMemoryLimit(t *testing.T) {
	t.Parallel()
	none := func() (uint64, error) { return 0, memlimit.ErrNoLimit }
	unreadable := func() (uint64, error) { return 0, fs.ErrPermission }
	for name, c := range map[string]struct {
		cgroup, machine memlimit.Provider
		want            int64
		source          string
		warns           bool
	}{
		"a container":                      {memlimit.Limit(256 << 20), memlimit.Limit(8 << 30), 256 << 20, "cgroup", false},
		"a small machine":                  {none, memlimit.Limit(512 << 20), 512 << 20, "machine", false},
		"a cgroup larger than its machine": {memlimit.Limit(1 << 63), memlimit.Limit(512 << 20), 512 << 20, "machine", false},
		"a cgroup that can't be read":      {unreadable, memlimit.Limit(512 << 20), 512 << 20, "machine", true},
		"nothing is known":                 {none, none, 0, "", false},
	} {
		var log strings.Builder
		got, source := detectMemory(c.cgroup, c.machine, true, slog.New(slog.NewTextHandler(&log, nil)))
		if got != c.want || source != c.source || strings.Contains(log.String(), "permission denied") != c.warns {
			t.Errorf("%s: %d from %q with log %q, want %+v", name, got, source, log.String(), c)
		}
	}
}

func TestCollectorFollowsLoad(t *testing.T) {
	t.Parallel()
	const mib = 1 << 20
	var p collectorPace
	var allocated uint64
	for _, c := range []struct {
		name         string
		rounds       int
		more, live   uint64
		wantsPercent int
	}{
		{"the start is no load", 1, 50 * mib, 10 * mib, idlePercent},
		{"idle", 3, mib, 10 * mib, idlePercent},
		{"load with a small heap", 1, 50 * mib, 10 * mib, busyPercentMax},
		{"load with a large heap", 1, 50 * mib, 500 * mib, busyPercentMin},
		{"a pause in the load", idleAfterRounds - 1, 0, 20 * mib, 200},
		{"idle again", 1, 0, 20 * mib, idlePercent},
	} {
		for range c.rounds {
			allocated += c.more
			if got := p.nextGCPercent(allocated, c.live); got != c.wantsPercent {
				t.Errorf("%s: %d %%, want %d", c.name, got, c.wantsPercent)
			}
		}
	}
}
