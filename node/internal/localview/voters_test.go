package localview

import (
	"testing"

	"ringbin/cluster/peer"
	"ringbin/storage"
)

func TestOnlyVotersFormTheQuorum(t *testing.T) {
	t.Parallel()
	voters := []storage.NodeID{"a", "b", "c"}
	if CountVoters(voters, map[storage.NodeID]peer.Status{"a": {}, "non-voter": {}}).HasQuorum() {
		t.Error("a non-voter counts toward the quorum")
	}
	if !CountVoters(voters, map[storage.NodeID]peer.Status{"a": {}, "c": {}}).HasQuorum() {
		t.Error("two of three voters are no quorum")
	}
}
