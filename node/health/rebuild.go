package health

import (
	"fmt"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"

	"ringbin/cluster/peer"
	"ringbin/storage"
)

// RebuildReasons returns a health reason if corrupt databases take the space that their nodes need for new replicas.
func RebuildReasons(statuses map[storage.NodeID]peer.Status) []Reason {
	var named []string
	for _, st := range statuses {
		if len(st.BlockedBy) > 0 {
			named = append(named, fmt.Sprintf("%s on %s (%s)", strings.Join(st.BlockedBy, " and "), st.Name, humanize.IBytes(uint64(st.BlockedByBytes))))
		}
	}
	if len(named) == 0 {
		return nil
	}
	slices.Sort(named)
	return []Reason{{Code: CodeRebuildFull, Count: int64(len(named)), Text: AppendMemberNames("corrupt databases occupy the space that the missing replicas need", named)}}
}
