package gather

import "time"

// Limits of the forecast.
const (
	expectedMax = 256

	// Writers are expected only if they overlapped in overlapsMin of the last groupsRemembered groups. A background
	// write that meets a single writer shows in two.
	groupsRemembered = 8
	overlapsMin      = 3

	// With more than fewWriters, a wait fills the group even if some are late. With fewer, it must be long enough for a
	// timer to measure. And since their overlaps may be chance, each timeout is paid for with writesPerTimeout writes
	// that have none. After more than timeoutsOwedMax, no write waits until all are paid for.
	fewWriters       = 8
	shortestWait     = time.Millisecond
	writesPerTimeout = 16
	timeoutsOwedMax  = 4
)

// forecast predicts how many writes will join a group.
type forecast struct {
	expected int

	peaks     [groupsRemembered]int // of the last groups, newest first
	confirmed int                   // highest peak since the last timeout
	debt      int                   // in writes
	resting   bool                  // until the debt is paid
}

func (f *forecast) isWorthWaiting(limit time.Duration) bool {
	return f.expected > fewWriters || limit >= shortestWait && !f.resting
}

// recordTimeout stops expecting the missing writers until they show up again, so writers that have gone cost one wait.
func (f *forecast) recordTimeout() {
	f.confirmed = 0
	if f.expected <= fewWriters {
		f.debt += writesPerTimeout
		f.resting = f.debt > timeoutsOwedMax*writesPerTimeout
	}
}

// recordWrites records a group of n writes that did not time out.
func (f *forecast) recordWrites(n int) {
	f.debt = max(f.debt-n, 0)
	f.resting = f.resting && f.debt > 0
}

// recordPeak records the most writes that were in progress while a group formed.
func (f *forecast) recordPeak(peak int) {
	f.confirmed = max(f.confirmed, peak)
	copy(f.peaks[1:], f.peaks[:])
	f.peaks[0] = peak

	overlaps, highest := 0, 0
	for _, p := range f.peaks {
		highest = max(highest, p)
		if p > 1 {
			overlaps++
		}
	}
	f.expected = 0
	if overlaps >= overlapsMin {
		f.expected = min(highest, f.confirmed, expectedMax)
	}
}

func (f *forecast) forgetPeaks() { *f = forecast{debt: f.debt, resting: f.resting} }
