package health

import (
	"cmp"
	"fmt"
	"slices"
	"sync"
	"time"

	"ringbin/cluster/peer"
	"ringbin/storage"
)

const (
	// lagsAfter is how long a member may lack an entry that another one has applied. Load alone causes less.
	lagsAfter = 15 * time.Second
	// lagStalledAfter is how long a member may lag without gaining. It covers the checksum of a snapshot of 100 GB.
	lagStalledAfter = 5 * time.Minute
)

// Lags follows the members that respond, but are behind the Raft log. The zero value is ready for use.
type Lags struct {
	mu sync.Mutex // protects of
	of map[storage.NodeID]lag
}

// lag is one member's distance from the end of the log.
type lag struct {
	awaited uint64 // the end of the log at the time `since`, which the member has not reached
	since   time.Time
	late    bool // it has needed longer than lagsAfter for an entry, and has not been quicker for one since

	gained    time.Time // when one of the next two fields last improved
	least     uint64    // the smallest distance, in entries
	installed int64     // the most bytes of one snapshot, so that a transfer that keeps starting over gains nothing
}

func (l lag) update(st peer.Status, end uint64, now time.Time) lag {
	slow := !l.since.IsZero() && now.Sub(l.since) >= lagsAfter
	if st.Applied >= l.awaited {
		l.awaited, l.since, l.late = end, now, l.late && slow && st.Applied < end
	} else {
		l.late = l.late || slow
	}
	distance, installed := end-st.Applied, st.Snapshot.Received+st.Snapshot.Loaded
	switch {
	case !l.late, installed > l.installed:
		l.gained, l.least, l.installed = now, distance, installed
	case distance < l.least:
		l.gained, l.least = now, distance
	}
	return l
}

// Reasons records the statuses of a health check, and returns the reasons about members that lag.
func (ls *Lags) Reasons(statuses map[storage.NodeID]peer.Status, now time.Time) (reasons []Reason) {
	end := uint64(0)
	for _, st := range statuses {
		end = max(end, st.Applied)
	}
	ls.mu.Lock()
	defer ls.mu.Unlock()
	lags, named := make(map[storage.NodeID]lag, len(statuses)), map[string][]string{}
	for id, st := range statuses {
		l := ls.of[id].update(st, end, now)
		if lags[id] = l; !l.late && st.Snapshot.Size == 0 {
			continue
		}
		code := CodeMemberBehind
		if now.Sub(l.gained) >= lagStalledAfter {
			code = CodeMemberStalled
		}
		named[code] = append(named[code], cmp.Or(st.Name, string(id))+" "+describeLag(st, end))
	}
	ls.of = lags
	for _, r := range []Reason{
		{Code: CodeMemberStalled, Text: "members that are not catching up with the Raft log"},
		{Code: CodeMemberBehind, Text: "members that are catching up with the Raft log"},
	} {
		if names := named[r.Code]; len(names) > 0 {
			slices.Sort(names)
			reasons = append(reasons, Reason{Code: r.Code, Count: int64(len(names)), Text: AppendMemberNames(r.Text, names)})
		}
	}
	return reasons
}

func describeLag(st peer.Status, end uint64) string {
	switch s := st.Snapshot; {
	case s.Size == 0:
		return fmt.Sprintf("is at entry %d of %d", st.Applied, end)
	case s.Received < s.Size:
		return fmt.Sprintf("has received %d%% of a snapshot of %s", 100*s.Received/s.Size, formatBytes(s.Size))
	default:
		return fmt.Sprintf("has loaded %d%% of a snapshot of %s", 100*s.Loaded/s.Size, formatBytes(s.Size))
	}
}
