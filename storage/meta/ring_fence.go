package meta

import (
	"time"

	"ringbin/storage"
	"ringbin/storage/table"
)

// A restore or a recovery discards the end of the cluster's history, but clients and webhook receivers remember the
// numbers that they got from it. The state cannot know those numbers, and the epoch's own number does not help,
// because each restore of one backup begins the same epoch. So all counters that clients see continue at the
// wall-clock time of the restore, in microseconds. No counter advances a million times per second, so none has
// ever overtaken the clock.

// FenceEpoch separates a new epoch from the history that was lost before it. It follows [NewEpoch] in the same log
// entry. Applying it returns nothing.
type FenceEpoch struct {
	Floor int64 `cbor:"1,keyasint"` // Unix microseconds; see [Epoch].Floor
	// PauseEvents pauses all event targets and the expiry digest, because the original cluster may still be sending. Only a
	// restore or a promotion sets it. After a planned switch the targets stay as they were.
	PauseEvents bool `cbor:"2,keyasint,omitempty"`
}

// floorMax keeps numbers below 2^53, which every JSON reader represents exactly, even if a clock is centuries ahead.
const floorMax = 8_000_000_000_000_000

// EpochCommands returns the encoded commands of the log entry that begins an epoch at the time `now`. The command
// `begin` gets the random request id `id`, and the others get the ids after it.
//
// The entry also raises the cluster to [Level5], which is safe because the only remaining member runs this program.
// Waiting for the leader to do that would let the first writes reuse numbers, and stopping at Level4 would lose the
// age of the S3 keys (see [scopeUpgrade]).
func EpochCommands(id RequestID, begin NewEpoch, now time.Time) ([][]byte, error) {
	var encoded [][]byte
	for _, c := range []Command{
		begin,
		RaiseLevel{Level: Level5, Members: []storage.NodeID{begin.Node.ID}},
		FenceEpoch{Floor: now.UnixMicro(), PauseEvents: begin.Former != ""},
	} {
		b, err := EncodeCommand(Header{ID: id}, c)
		if err != nil {
			return nil, err
		}
		encoded = append(encoded, b)
		id[len(id)-1]++
	}
	return encoded, nil
}

func (t *tx) fenceEpoch(_ Header, c FenceEpoch) none {
	e, _ := table.Get[Epoch](t, singletonKey(singleEpoch))
	e.Floor = max(e.Floor, min(c.Floor, floorMax))
	if floor := uint64(e.Floor); floor > t.index {
		e.EventOffset = max(e.EventOffset, floor-t.index)
	}
	table.Put(t, singletonKey(singleEpoch), e)
	t.reloadCache()
	if planned := len(e.HandedOverBy) > 0; c.PauseEvents && !planned {
		t.setWebhooksPaused(true)
		t.pauseDigest()
	}
	if restored := c.PauseEvents; restored && t.level() >= Level5 {
		t.forgetBackups(min(c.Floor, floorMax) / 1000)
	}
	return none{}
}

// forgetBackups makes a restored cluster count as one that was created at `date` and has no backup, because the backups
// of the original cluster do not cover it.
func (t *tx) forgetBackups(date int64) {
	t.Del(singletonKey(singleBackup))
	t.Del(singletonKey(singleFollowers))
	if o, known := table.Get[Observed](t, singletonKey(singleObserved)); known {
		o.Since = date
		table.Put(t, singletonKey(singleObserved), o)
	}
}

// nextCounterValue returns the value that follows `last` in a counter that clients see, such as a revision or the
// sequence of a bucket's versions.
func nextCounterValue[N int64 | uint64](t *tx, last N) N {
	return max(last, N(t.cache.epoch.Floor)) + 1
}

// nextPublicNumber is like incrementCounter, for numbers that clients see.
func (t *tx) nextPublicNumber(name string) int64 {
	last, _ := table.Get[int64](t, singletonKey(name))
	next := nextCounterValue(t, last)
	table.Put(t, singletonKey(name), next)
	return next
}
