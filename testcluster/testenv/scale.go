package testenv

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"
)

// raceFactor is the default factor under the race detector.
const raceFactor = 3

var factor = sync.OnceValue(func() float64 {
	f, err := parseFactor(os.Getenv("RINGBIN_TEST_SCALE"), HasRaceDetector())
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

// RaftMultiplier returns the multiplier of Raft's timeouts that matches [Scale], for a test that expects no election.
func RaftMultiplier() int { return int(Scale(time.Second) / time.Second) }

// inVirtualTime reports whether the caller is in a synctest bubble, whose clock has no monotonic reading.
func inVirtualTime() bool { return !strings.Contains(time.Now().String(), " m=") }
