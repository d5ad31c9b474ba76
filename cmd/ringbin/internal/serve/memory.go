package serve

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"math"
	"os"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"time"

	"github.com/KimMachineGun/automemlimit/memlimit"
	"github.com/spf13/pflag"

	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/option"
	"ringbin/node"
)

// memoryOptions limit a node's memory, and set the garbage collector's trade-off between memory and CPU time.
type memoryOptions struct {
	gcPercent   int
	limitMemory int64
}

// memoryMin is the smallest memory limit, in bytes. With less, the collector
// would run all the time.
const memoryMin = 64 << 20

// memoryAdvised is the smallest memory limit, in bytes, at which a node accepts requests of the default maximum sizes.
const memoryAdvised = 256 << 20

func (o *memoryOptions) addFlags(f *pflag.FlagSet) {
	option.SizeVar(f, &o.limitMemory, "memory-limit-bytes", 0,
		"memory for the node, which sizes its caches, buffers and heap; at least 64MiB; 0: the limit of its cgroup, or the machine's memory")
	f.IntVar(&o.gcPercent, "gc-percent", 0, "heap growth, in percent, that triggers garbage collection; 0: GOGC, or adapt to the load; -1: collect only at the memory limit")
}

// apply sets cfg.MemoryBytes, and applies the options to the runtime. GOGC and GOMEMLIMIT stay in effect unless
// the corresponding option is given.
func (o *memoryOptions) apply(cfg *node.Config) error {
	fromEnvironment := os.Getenv("GOMEMLIMIT") != ""
	switch {
	case o.gcPercent < -1:
		return exitcode.Usagef("gc-percent: expected a percentage, 0 or -1")
	case o.limitMemory != 0 && o.limitMemory < memoryMin:
		return exitcode.Usagef("memory-limit-bytes: %d bytes is below the minimum of 64MiB (%d bytes); use a size such as 256MiB, or 0 to detect the limit",
			o.limitMemory, memoryMin)
	case o.gcPercent == -1 && o.limitMemory == 0 && !fromEnvironment:
		return exitcode.Usagef("gc-percent: -1 needs memory-limit-bytes, or nothing would be collected")
	}

	if o.gcPercent != 0 {
		debug.SetGCPercent(o.gcPercent)
	}

	available, source := detectMemory(memlimit.FromCgroup, memlimit.FromSystem, o.limitMemory == 0, cfg.Logger)
	if o.limitMemory != 0 {
		source = "--memory-limit-bytes"
	}
	cfg.MemoryBytes = o.chooseLimit(available, cfg.Logger)
	cfg.MemorySource = source

	usesDetectedLimit := cfg.MemoryBytes != 0 && !fromEnvironment
	if o.limitMemory != 0 || usesDetectedLimit {
		debug.SetMemoryLimit(max(node.HeapLimit(cfg.MemoryBytes), memoryMin))
	}
	return nil
}

// chooseLimit returns the node's memory limit, given the bytes that are available to the process, or 0 if that is
// unknown. A higher option is only a warning, because swap can cover the difference.
func (o *memoryOptions) chooseLimit(available int64, logger *slog.Logger) int64 {
	if available > 0 && o.limitMemory > available {
		logger.Warn("--memory-limit-bytes exceeds the memory of the cgroup or machine, so the kernel may kill this node: lower the option, or omit it to detect the limit",
			"limit_bytes", o.limitMemory, "available_bytes", available)
	}

	limit := cmp.Or(o.limitMemory, available)
	if limit > 0 && limit < memoryAdvised {
		logger.Warn("the memory limit is below 256MiB, so large pastes and records may be rejected. Since 1.1.0, --memory-limit-bytes covers the whole node "+
			"instead of only the heap, and defaults to the cgroup's limit: raise it to at least 256MiB, and to twice a value that you chose for the heap",
			"limit_bytes", limit)
	}
	return limit
}

// detectMemory returns the lower of the cgroup's limit and the machine's memory, in bytes, and which one that is. It
// returns 0 if neither is known. If the node depends on the result, it warns of a cgroup that can't be read.
func detectMemory(cgroup, machine memlimit.Provider, needed bool, logger *slog.Logger) (available int64, source string) {
	if n, err := machine(); err == nil && n > 0 && n <= math.MaxInt64 {
		available = int64(n)
		source = "machine"
	}

	n, err := cgroup()
	hasLimit := err == nil && n > 0 && n <= math.MaxInt64
	switch {
	case errors.Is(err, memlimit.ErrNoLimit), errors.Is(err, memlimit.ErrNoCgroup), errors.Is(err, memlimit.ErrCgroupsNotSupported):
	case err != nil && needed:
		logger.Warn("could not read the memory limit of the cgroup, so the node assumes the machine's memory: set --memory-limit-bytes if less is available", "err", err)
	case hasLimit && (available == 0 || int64(n) < available):
		return int64(n), "cgroup"
	}
	return available, source
}

// Values by which runGCPacer paces the garbage collector.
const (
	loadEvery       = 2 * time.Second
	busyBytes       = 4 << 20  // a node that allocates more within loadEvery is busy
	busyHeadroom    = 40 << 20 // bytes of garbage that a busy node allows between two collections
	busyPercentMin  = 50       // a large heap consists of buffers, which are cheap to scan
	busyPercentMax  = 250      // the heap may grow suddenly, before the next round lowers the percentage
	idlePercent     = 30
	idleAfterRounds = 15 // rounds of loadEvery without load, after which a node returns its spare memory
)

// startGCPacer runs runGCPacer in the background. The result `stop` ends it and waits for it.
func (o *memoryOptions) startGCPacer(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var pacing sync.WaitGroup
	pacing.Go(func() { o.runGCPacer(ctx) })
	return func() {
		cancel()
		pacing.Wait()
	}
}

// runGCPacer paces the garbage collector until ctx ends, unless the operator has chosen a percentage. A node's
// heap is small, so Go's default would collect many times a second under load, and keep unused memory after it.
func (o *memoryOptions) runGCPacer(ctx context.Context) {
	if o.gcPercent != 0 || os.Getenv("GOGC") != "" {
		return
	}
	defer debug.SetGCPercent(100) // Go's default

	samples := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}, {Name: "/gc/heap/live:bytes"}}
	var pace collectorPace
	was := 0
	ticks := time.Tick(loadEvery)
	for {
		metrics.Read(samples)
		percent := pace.nextGCPercent(samples[0].Value.Uint64(), samples[1].Value.Uint64())
		if percent != was {
			debug.SetGCPercent(percent)
			was = percent
			if percent == idlePercent {
				debug.FreeOSMemory()
			}
		}

		select {
		case <-ctx.Done():
			return
		case <-ticks:
		}
	}
}

// collectorPace chooses the garbage collector's percentage from what the process has allocated.
type collectorPace struct {
	allocated uint64 // bytes since the start, at the last call
	busyFor   int    // further rounds in which the node counts as busy
}

// nextGCPercent returns the percentage for the next round. Its arguments are in bytes.
func (p *collectorPace) nextGCPercent(allocated, live uint64) int {
	p.busyFor = max(p.busyFor-1, 0)
	if p.allocated > 0 && allocated-p.allocated > busyBytes {
		p.busyFor = idleAfterRounds
	}
	p.allocated = allocated

	if p.busyFor == 0 {
		return idlePercent
	}
	return min(max(int(100*busyHeadroom/max(live, 1)), busyPercentMin), busyPercentMax)
}
