package testenv

import (
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"
)

// seeds holds the seeds of the running tests, by name.
var seeds = struct {
	sync.Mutex
	of map[string]uint64
}{of: map[string]uint64{}}

// Seed returns the seed for all of a test's randomness: RINGBIN_CHAOS_SEED, or else a new one. The test's log
// shows it. Further calls by the test and its subtests return the same seed, so that one number repeats the run.
func Seed(tb testing.TB) uint64 {
	tb.Helper()
	seeds.Lock()
	defer seeds.Unlock()
	for name, seed := range seeds.of {
		if strings.HasPrefix(tb.Name()+"/", name+"/") {
			return seed
		}
	}
	seed := rand.Uint64() >> 32
	if text := os.Getenv("RINGBIN_CHAOS_SEED"); text != "" {
		var err error
		if seed, err = strconv.ParseUint(text, 10, 64); err != nil {
			tb.Fatalf("RINGBIN_CHAOS_SEED: %v", err)
		}
	}
	tb.Logf("seed: RINGBIN_CHAOS_SEED=%d", seed)
	seeds.of[tb.Name()] = seed
	tb.Cleanup(func() {
		seeds.Lock()
		defer seeds.Unlock()
		delete(seeds.of, tb.Name())
	})
	return seed
}

// Rand returns a generator that begins at the test's [Seed].
func Rand(tb testing.TB) *rand.Rand {
	tb.Helper()
	return rand.New(rand.NewPCG(Seed(tb), 0))
}
