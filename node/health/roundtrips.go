package health

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// RoundTripMax is the longest round trip between voters that a Raft multiplier of 1 allows. A new leader must finish
// its handshakes and one heartbeat within its first lease.
const RoundTripMax = 100 * time.Millisecond

// RoundTripReasons returns a reason for the round trips that are too long for this node's multiplier, by member name.
func RoundTripReasons(tooLong map[string]time.Duration, multiplier int) []Reason {
	if len(tooLong) == 0 {
		return nil
	}
	var links []string
	longest := time.Duration(0)
	for _, name := range slices.Sorted(maps.Keys(tooLong)) {
		links, longest = append(links, fmt.Sprintf("%s %d ms", name, tooLong[name].Milliseconds())), max(longest, tooLong[name])
	}
	return []Reason{{Code: CodeRoundTrip, Count: int64(len(links)), Text: fmt.Sprintf(
		"round trips from this node (%s) are too long for its multiplier of %d: use --raft-multiplier %d",
		strings.Join(links, ", "), multiplier, int(longest/RoundTripMax)+1)}}
}
