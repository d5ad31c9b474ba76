package health

import (
	"fmt"
	"maps"
	"slices"

	"ringbin/cluster/layout"
)

// ZoneReasons returns a health reason if the loss of one zone would leave the other members without a quorum.
// A cluster within a single zone has no such reason, and neither has a zone with one vote.
func ZoneReasons(seats []layout.Seat) []Reason {
	votes, voters := layout.VotesByZone(seats), layout.CountVoters(seats)
	var named []string
	for _, zone := range slices.Sorted(maps.Keys(votes)) {
		elsewhere := slices.ContainsFunc(seats, func(s layout.Seat) bool { return s.Zone != zone })
		if elsewhere && votes[zone] > 1 && voters-votes[zone] <= voters/2 {
			named = append(named, fmt.Sprintf("%s has %d of %d votes", zone, votes[zone], voters))
		}
	}
	if len(named) == 0 {
		return nil
	}
	return []Reason{{Code: CodeZoneMajority, Count: int64(len(named)), Text: AppendMemberNames("the loss of one zone would stop writes", named)}}
}
