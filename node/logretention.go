package node

import (
	"time"

	"ringbin/cluster"
	"ringbin/storage/meta"
)

// LogRetention returns what tells Raft which entries of its log are still needed.
func (mon *monitor) LogRetention() cluster.Retention { return logRetention{mon} }

// logRetention implements [cluster.Retention] with the results of the health checks.
type logRetention struct{ mon *monitor }

func (l logRetention) MayArchive() bool { return l.mon.fsm.Level() >= meta.Level6 }

func (l logRetention) SyncFSM() (uint64, error) { return l.mon.fsm.Sync() }

// followerPatience is how much longer than a member a follower may be silent, because a snapshot cannot close its gap.
const followerPatience = 24 * time.Hour

// Readers returns the followers and the other members. A member that has not been asked yet counts as needing the whole log.
func (l logRetention) Readers() (readers []cluster.LogReader) {
	statuses := l.mon.lastStatuses()
	for _, id := range l.mon.otherMembers() {
		reader := cluster.LogReader{Applied: statuses[id].Applied}
		if since, silent := l.mon.unreachable.Since(id); silent {
			reader.Silent = time.Since(since)
		}
		readers = append(readers, reader)
	}
	for _, f := range l.mon.followers() {
		silent := time.Duration(l.mon.fsm.Now()-f.Reported) * time.Millisecond
		readers = append(readers, cluster.LogReader{Applied: f.Last.Index, Silent: silent - followerPatience})
	}
	return readers
}

func (l logRetention) Space() (cluster.LogSpace, error) {
	free, total, err := l.mon.store.FreeBytes()
	return cluster.LogSpace{Total: total, Spare: free - l.mon.store.FloorBytes()}, err
}
