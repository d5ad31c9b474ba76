package disk

import (
	"slices"
	"sync"
	"time"
)

// Limits of measuring the writes to the Raft log.
const (
	writesKept   = 9               // newest writes that count
	writesMin    = 5               // with fewer writes nothing is known
	writesWindow = 5 * time.Minute // older writes do not count; the leader writes at least once a minute
	writeSlow    = 400 * time.Millisecond

	// A leader should hand over leadership if its median write takes at least leaderSlow, and at
	// least leaderSlower times as long as another voter's second slowest.
	leaderSlow   = 100 * time.Millisecond
	leaderSlower = 4
)

// Writes measures how long the writes to a node's Raft log take. Every write of the cluster waits
// for the leader's log, so the leader should have a quick disk.
type Writes struct {
	mu     sync.Mutex // protects newest
	newest []write    // the oldest first
}

type write struct {
	at   time.Time
	took time.Duration
}

// Add records a write that has just ended.
func (w *Writes) Add(took time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.newest) == writesKept {
		w.newest = slices.Delete(w.newest, 0, 1)
	}
	w.newest = append(w.newest, write{time.Now(), max(took, time.Microsecond)}) // 0 stands for unknown
}

// MedianDuration returns the median duration of the newest writes, so that single slow ones do not matter.
// It returns 0 if there were too few writes in the last minutes.
func (w *Writes) MedianDuration() time.Duration {
	if took := w.sortedDurations(); took != nil {
		return took[len(took)/2]
	}
	return 0
}

// HighDuration is like MedianDuration for the second slowest write. It is what a node reports to the leader, because
// among equally slow disks one median of so few writes is often much lower than another by chance.
func (w *Writes) HighDuration() time.Duration {
	if took := w.sortedDurations(); took != nil {
		return took[len(took)-2]
	}
	return 0
}

// sortedDurations returns the durations of the writes that count, or nil if there are too few.
func (w *Writes) sortedDurations() []time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	var took []time.Duration
	for _, one := range w.newest {
		if time.Since(one.at) < writesWindow {
			took = append(took, one.took)
		}
	}
	if len(took) < writesMin {
		return nil
	}
	slices.Sort(took)
	return took
}

// CountSlow returns the number of slow writes (writeSlow or longer) among the recorded writes of the last minute.
// It returns 0 if the median write is not slow, so that isolated slow writes do not count.
func (w *Writes) CountSlow() (n int64) {
	if w.MedianDuration() < writeSlow {
		return 0
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, one := range w.newest {
		if one.took >= writeSlow && time.Since(one.at) < slowWindow {
			n++
		}
	}
	return n
}

// IsMuchFaster reports whether another node's disk is so much faster that it should take over
// leadership. The arguments are the other node's [Writes.HighDuration] and this node's median; 0
// means unknown. If all disks are slow, leadership stays.
func IsMuchFaster(other, own time.Duration) bool {
	return other > 0 && own >= leaderSlow && own >= leaderSlower*other
}

// Limits of counting slow disk operations.
const (
	slowWindow = time.Minute
	slowMax    = 1024 // operations that are counted at most
)

// Slow counts slow operations of the file system.
type Slow struct {
	mu sync.Mutex // protects at
	at []time.Time
}

// Add records a slow write.
func (s *Slow) Add(time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.dropOld()
	if len(s.at) < slowMax {
		s.at = append(s.at, time.Now())
	}
}

// CountRecent returns how many slow operations there were in the last minute.
func (s *Slow) CountRecent() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.dropOld()
	return int64(len(s.at))
}

// dropOld drops operations that are older than slowWindow. The caller holds mu.
func (s *Slow) dropOld() {
	for len(s.at) > 0 && time.Since(s.at[0]) > slowWindow {
		s.at = s.at[1:]
	}
}
