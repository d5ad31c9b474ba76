package testenv

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"
)

const scaleVariable = "RINGBIN_TEST_SCALE"

// raceFactor is the default factor under the race detector.
const raceFactor = 3

var factor = sync.OnceValue(func() float64 {
	f, err := parseFactor(os.Getenv(scaleVariable), HasRaceDetector())
	if err != nil {
		panic(err)
	}
	return f
})

func parseFactor(text string, race bool) (float64, error) {
	switch f, err := strconv.ParseFloat(text, 64); {
	case text == "" && race:
		return raceFactor, nil
	case text == "":
		return 1, nil
	case err == nil && f >= 1 && f <= 1000:
		return f, nil
	}
	return 0, fmt.Errorf("RINGBIN_TEST_SCALE is %q: expected a number from 1 to 1000", text)
}

// Scale returns a time limit, after which a test fails, multiplied by RINGBIN_TEST_SCALE for a slow or busy
// machine. In a synctest bubble it returns the limit unchanged, because load has no effect on virtual time.
// So call it where the limit is used, and not for a package's variable. Package wait calls it itself.
func Scale(limit time.Duration) time.Duration {
	if inVirtualTime() {
		return limit
	}
	return time.Duration(float64(limit) * factor())
}

// RaftMultiplier returns the multiplier of Raft's timeouts that matches [Scale].
// To configure a node, use [RaftMultiplierFor].
func RaftMultiplier() int { return int(Scale(time.Second) / time.Second) }

// raftMultiplierMax keeps a failover within the 5 seconds that a read waits for a leader, which no option extends.
const raftMultiplierMax = 5

// RaftMultiplierFor returns the multiplier of Raft's timeouts for a test cluster that grows to the given number of
// nodes, so that a busy machine causes no election. It is RINGBIN_TEST_SCALE, rounded down, and at most 5.
//
// It is 1 without that variable, also under the race detector, and in virtual time. It is also 1 for a single node,
// which is its own quorum: no delay can end its leadership, and longer timeouts would only slow its start.
func RaftMultiplierFor(nodes int) int {
	if nodes == 1 || os.Getenv(scaleVariable) == "" {
		return 1
	}
	return min(RaftMultiplier(), raftMultiplierMax)
}

// inVirtualTime reports whether the caller is in a synctest bubble, whose clock has no monotonic reading.
func inVirtualTime() bool { return !strings.Contains(time.Now().String(), " m=") }
