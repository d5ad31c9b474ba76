package health

import (
	"cmp"
	"fmt"
	"slices"

	"ringbin/cluster/peer"
	"ringbin/storage"
)

// dropsSeen is from how many dropped uploads a member counts as slow. Fewer can be one stall.
const dropsSeen = 3

// SlowMemberReasons returns a health reason for the running members that uploads keep leaving behind.
func SlowMemberReasons(statuses map[storage.NodeID]peer.Status) []Reason {
	var named []string
	for id, member := range statuses {
		var drops int64
		for _, st := range statuses {
			drops += st.Dropped[id]
		}
		if drops >= dropsSeen {
			named = append(named, fmt.Sprintf("%s (%d)", cmp.Or(member.Name, string(id)), drops))
		}
	}
	if named == nil {
		return nil
	}

	slices.Sort(named)
	text := AppendMemberNames("members that were too slow for several uploads in the last ten minutes", named)
	return []Reason{{Code: CodeMemberSlow, Count: int64(len(named)), Text: text}}
}
