package health

import (
	"fmt"
	"strings"
	"sync"
	"time"

	"ringbin/cluster/peer"
	"ringbin/storage"
)

// Unreachable records which members do not answer this node, and for how long.
type Unreachable struct {
	mu        sync.Mutex // protects the fields below
	lastCheck time.Time  // when the last check ended
	of        map[storage.NodeID]unreachableMember
}

// passedMax is the most that one health check adds to a member's downtime, however long ago the
// previous check was.
const passedMax = 14 * time.Second

// unreachableMember records how long one member has not answered. Once the field `watched` is large enough, a new node
// may replace the member. Each new leader restarts `watched` at zero, since it may reach members that the old leader
// could not. Time without health checks, as in a paused virtual machine, does not count.
type unreachableMember struct {
	since   time.Time     // when this node first had no answer
	term    uint64        // Raft term in which this node led during the checks; 0: it did not lead
	watched time.Duration // time without an answer in that term
	// otherSecret is set once the member was reached and had another cluster secret.
	otherSecret bool
}

// RecordCheck stores the result of a health check of all other members. A member that does not answer
// but still gossips does not count as dead. The argument `term` is the Raft term in which this node
// leads, or 0. The callback `otherSecret` reports whether a member has a different cluster secret.
func (s *Unreachable) RecordCheck(now time.Time, term uint64, members []storage.NodeID, answers, gossips, otherSecret func(storage.NodeID) bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	passed := min(now.Sub(s.lastCheck), passedMax)
	was := s.of
	s.lastCheck, s.of = now, make(map[storage.NodeID]unreachableMember, len(members))
	for _, id := range members {
		if answers(id) {
			continue
		}
		is, known := was[id]
		switch {
		case !known:
			is = unreachableMember{since: now, term: term}
		case term == 0 || term != is.term || gossips(id):
			is.term, is.watched = term, 0
		default:
			is.watched += passed
		}
		is.otherSecret = is.otherSecret || otherSecret(id)
		s.of[id] = is
	}
}

// HadOtherSecret reports whether a member that does not answer had another cluster secret when
// it was last reached.
func (s *Unreachable) HadOtherSecret(id storage.NodeID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.of[id].otherSecret
}

// Since returns when this node first had no answer from a member. It returns false
// if the member answers.
func (s *Unreachable) Since(id storage.NodeID) (time.Time, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	is, silent := s.of[id]
	return is.since, silent
}

// DowntimeInTerm returns how long a member has not answered while this node was the leader in the
// given Raft term.
func (s *Unreachable) DowntimeInTerm(id storage.NodeID, term uint64) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	if is := s.of[id]; term != 0 && is.term == term {
		return is.watched
	}
	return 0
}

// FindDivergedNodes detects diverged nodes, by comparing hashes of the replicated state at the same Raft log
// index. It groups the nodes by hash. The result `agree` is the size of this node's group, and `differ` is
// the size of the largest other group.
func FindDivergedNodes(own peer.Status, statuses map[storage.NodeID]peer.Status) (at uint64, agree, differ int) {
	for _, pick := range []func(peer.Status) (uint64, [32]byte){
		func(s peer.Status) (uint64, [32]byte) { return s.CheckIndex, s.CheckHash },
		func(s peer.Status) (uint64, [32]byte) { return s.StateIndex, s.StateHash },
	} {
		index, hash := pick(own)
		if index == 0 {
			continue
		}
		groups := map[[32]byte]int{}
		for _, s := range statuses {
			if i, h := pick(s); i == index {
				groups[h]++
			}
		}
		for h, size := range groups {
			if h != hash && size > differ {
				at, agree, differ = index, groups[hash], size
			}
		}
		if differ > 0 {
			return at, agree, differ
		}
		agree = max(agree, groups[hash])
	}
	return 0, agree, 0
}

// HasSpaceForContent reports whether a node has room for content. It needs at least `floor` bytes of free
// space, and must not have deleted its ballast (the file that reserves disk space). If it has working drives, one must have room.
func HasSpaceForContent(st peer.Status, floor int64) bool {
	return !st.BallastOut && !drivesFull(st) && (floor == 0 || st.TotalBytes == 0 || st.FreeBytes >= floor)
}

// IsDiskLow reports whether a node has less than its minimum free space for its data directory, or only full
// drives.
func IsDiskLow(st peer.Status) bool {
	return isDataDirLow(st, st.FloorBytes) || drivesFull(st)
}

// IsDiskFilling reports whether a node's free space is below twice its minimum, but not yet below the minimum.
// The same rule applies to the sum over its drives.
func IsDiskFilling(st peer.Status) bool {
	return (isDataDirLow(st, 2*st.FloorBytes) || areDrivesNearlyFull(st)) && !IsDiskLow(st)
}

// AppendMemberNames appends the names of the affected members to the text of a health reason. It names at
// most namedMax of them.
func AppendMemberNames(text string, names []string) string {
	if len(names) == 0 {
		return text
	}
	text += ": " + strings.Join(names[:min(len(names), namedMax)], ", ")
	if more := len(names) - namedMax; more > 0 {
		text += fmt.Sprintf(", and %d more", more)
	}
	return text
}
