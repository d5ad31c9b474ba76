package layout

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"ringbin/storage"
)

// parseSeats reads one word for each member: its zone, in upper case if it votes. X is no zone, and a
// trailing ! marks a member that is not healthy. Each id is the word's position.
func parseSeats(text string) []Seat {
	var seats []Seat
	for i, word := range strings.Fields(text) {
		zone := strings.ToLower(word[:1])
		seats = append(seats, Seat{
			ID: storage.NodeID(strconv.Itoa(i)), Zone: strings.TrimPrefix(zone, "x"), Voter: zone != word[:1], Healthy: len(word) == 1,
		})
	}
	return seats
}

func TestNextVoteChange(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		seats  string // the first one leads
		target int
		want   storage.NodeID
	}{
		"no zones":                          {"X X X x", 3, ""},
		"no zones, surplus":                 {"X X X X", 3, ""},
		"one zone, surplus":                 {"A A A A", 3, ""},
		"even enough":                       {"A A B B C b c", 5, ""},
		"two zones":                         {"A A A B B b", 5, ""},
		"the zone with the fewest":          {"A A A A B b c", 5, "6"},
		"a member without a zone":           {"A A B x", 3, "3"},
		"too few voters":                    {"A A A b c", 5, ""},
		"the candidate is down":             {"A A A B B c!", 5, ""},
		"a voter is down":                   {"A A A B B! c", 5, ""},
		"second step":                       {"A A A B B C", 5, "2"},
		"second step, never the leader":     {"A B A C", 3, "2"},
		"second step, the failed one first": {"A A! A B B C", 5, "1"},
		"second step, another one is down":  {"A A A B B! C", 5, "2"},
		"a lower target":                    {"A A A B C", 3, "2"},
		"a lower target, a voter is down":   {"A A A B! C", 3, ""},
	} {
		s, ok := NextVoteChange(parseSeats(c.seats), c.target, "0")
		if ok != (c.want != "") || ok && s.ID != c.want {
			t.Errorf("%s: %+v, %t, want member %q", name, s, ok, c.want)
		}
	}
}

// spareVoters returns how many more voters may fail.
func spareVoters(seats []Seat) int {
	healthy := slices.DeleteFunc(slices.Clone(seats), func(s Seat) bool { return !s.Healthy })
	return CountVoters(healthy) - (CountVoters(seats)/2 + 1)
}

// TestVoteChangesEnd applies changes to random clusters, under a new leader at each step. No member's vote
// may change twice, no step may cost tolerance, and healthy clusters end with an even spread.
func TestVoteChangesEnd(t *testing.T) {
	t.Parallel()
	rng := rand.New(rand.NewPCG(1, 2))
	for round := range 2000 {
		seats := make([]Seat, 3+rng.IntN(10))
		target := VoterTarget(len(seats))
		for i := range seats {
			zone := []string{"a", "a", "a", "b", "b", "c", "d", ""}[rng.IntN(8)]
			seats[i] = Seat{ID: storage.NodeID(strconv.Itoa(i)), Zone: zone, Voter: i < target, Healthy: round%2 == 0 || rng.IntN(6) > 0}
		}
		applyVoteChanges(t, seats, target, rng)
		votes := VotesByZone(seats)
		next, found := NextVoterCandidate(seats)
		uneven := slices.ContainsFunc(seats, func(s Seat) bool { return found && votes[s.Zone] >= votes[next.Zone]+2 })
		if CountVoters(seats) != target || round%2 == 0 && uneven {
			t.Fatalf("the end is %+v", seats)
		}
	}
}

func applyVoteChanges(t *testing.T, seats []Seat, target int, rng *rand.Rand) {
	t.Helper()
	changed := map[storage.NodeID]bool{}
	for {
		voters := slices.DeleteFunc(slices.Clone(seats), func(s Seat) bool { return !s.Voter })
		leader, spare := voters[rng.IntN(len(voters))].ID, spareVoters(seats)
		s, ok := NextVoteChange(seats, target, leader)
		if !ok {
			return
		}
		seats[slices.Index(seats, s)].Voter = !s.Voter
		if changed[s.ID] || s.ID == leader || spareVoters(seats) < spare {
			t.Fatalf("changing %s under leader %s gives %+v", s.ID, leader, seats)
		}
		changed[s.ID] = true
	}
}
