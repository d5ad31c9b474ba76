package layout

import "ringbin/storage"

// Seat is a member of Raft's configuration, as far as the choice of voters depends on it.
type Seat struct {
	ID      storage.NodeID
	Zone    string // "": the member is a zone of its own
	Voter   bool
	Healthy bool // it responds and has caught up with the log
}

// VotesByZone returns the number of voters in each named zone that has any.
func VotesByZone(seats []Seat) map[string]int {
	votes := map[string]int{}
	for _, s := range seats {
		if s.Voter && s.Zone != "" {
			votes[s.Zone]++
		}
	}
	return votes
}

// CountVoters returns the number of voters.
func CountVoters(seats []Seat) int {
	voters := 0
	for _, s := range seats {
		if s.Voter {
			voters++
		}
	}
	return voters
}

// NextVoterCandidate returns the healthy non-voter whose zone has the fewest votes, or false if there is none.
// Among equals it returns the first.
func NextVoterCandidate(seats []Seat) (best Seat, found bool) {
	votes := VotesByZone(seats)
	for _, s := range seats {
		if !s.Voter && s.Healthy && (!found || votes[s.Zone] < votes[best.Zone]) {
			best, found = s, true
		}
	}
	return best, found
}

// NextVoteChange returns the next member whose vote must change to spread `target` votes over the zones: a
// non-voter to promote, or a voter to demote. It returns false if there is nothing to do, or no safe step.
//
// A vote moves in two steps. First a member is promoted whose zone has at least two votes fewer than another. Then
// the surplus vote is taken from the zone with the most. The steps need no memory, so any leader can take the
// second. Each move makes the spread more even, so votes never move back and forth.
//
// The leader is never demoted, because Raft would shut it down.
func NextVoteChange(seats []Seat, target int, leader storage.NodeID) (Seat, bool) {
	votes, voters := VotesByZone(seats), CountVoters(seats)
	most, allHealthy := 0, true
	for _, s := range seats {
		most, allHealthy = max(most, votes[s.Zone]), allHealthy && (s.Healthy || !s.Voter)
	}
	if voters <= target {
		s, found := NextVoterCandidate(seats)
		return s, found && voters == target && allHealthy && votes[s.Zone]+2 <= most
	}
	if most < 2 || most == voters {
		return Seat{}, false // fewer voters would not help against the loss of a zone
	}
	var surplus Seat
	for _, s := range seats {
		if s.Voter && s.ID != leader && votes[s.Zone] == most && (surplus.ID == "" || surplus.Healthy) {
			surplus = s
		}
	}
	// Demoting a healthy voter lowers the quorum only if the number of voters is even. Otherwise it
	// costs tolerance, which a cluster with a failed voter can't spare.
	return surplus, allHealthy || !surplus.Healthy || voters%2 == 0
}
