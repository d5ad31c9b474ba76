package localview

import (
	"ringbin/cluster/peer"
	"ringbin/storage"
)

// VoterCount is the number of voters, and how many of them have responded.
type VoterCount struct{ All, Responding int }

// CountVoters counts the voters, and those of them that have a status.
func CountVoters(voters []storage.NodeID, statuses map[storage.NodeID]peer.Status) VoterCount {
	count := VoterCount{All: len(voters)}
	for _, id := range voters {
		if _, responded := statuses[id]; responded {
			count.Responding++
		}
	}
	return count
}

// HasQuorum reports whether a majority of the voters has responded.
func (c VoterCount) HasQuorum() bool { return c.Responding > c.All/2 }
