package monitor

import (
	"time"

	"ringbin/cluster"
)

// LogRetention returns what tells Raft which entries of its log are still needed.
func (mon *Monitor) LogRetention() cluster.Retention { return logRetention{mon} }

// logRetention implements [cluster.Retention] with the results of the health checks.
type logRetention struct{ mon *Monitor }

func (l logRetention) MayArchive() bool { return l.mon.view.MayArchiveLog() }

func (l logRetention) SyncFSM() (uint64, error) { return l.mon.view.FSM.Sync() }

// followerPatience is how much longer than a member a follower may be silent, because a snapshot cannot close its gap.
const followerPatience = 24 * time.Hour

// Readers returns the followers and the other members. A member that has not been asked yet counts as needing the whole
// log.
func (l logRetention) Readers() (readers []cluster.LogReader) {
	statuses := l.mon.LastStatuses()
	for _, id := range l.mon.view.OtherMembers() {
		reader := cluster.LogReader{Applied: statuses[id].Applied}
		if since, silent := l.mon.unreachable.Since(id); silent {
			reader.Silent = time.Since(since)
		}
		readers = append(readers, reader)
	}

	for _, f := range l.mon.view.Followers() {
		silent := time.Duration(l.mon.view.FSM.Now()-f.Reported) * time.Millisecond
		readers = append(readers, cluster.LogReader{Applied: f.Last.Index, Silent: silent - followerPatience})
	}
	return readers
}

func (l logRetention) Space() (cluster.LogSpace, error) {
	free, total, err := l.mon.store.FreeBytes()
	return cluster.LogSpace{Total: total, Spare: free - l.mon.store.FloorBytes()}, err
}
