package release_test

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"ringbin/node"
	"ringbin/node/service/accounts"
	"ringbin/storage/meta"
	"ringbin/testcluster/wait"
)

// requireFloor checks the level of a ready node. Absent members and the release's followers must not have held it.
func requireFloor(t *testing.T, n *node.Node) {
	t.Helper()
	s, err := n.Service().Operations.ClusterStatus(t.Context(), accounts.Caller{Operator: true})
	if err != nil || meta.Level(s.Level) < meta.LevelFloor {
		t.Fatalf("the node is ready at level %d, below the floor: %v", s.Level, err)
	}
}

var backupJobAdvice = regexp.MustCompile(`^backup .*"ringbin backup unfollow ([^"]+)"`)

// unfollowReleasedBackups follows the status's advice about the backups that the release made of a fixture. Unless
// something else holds the cluster level, it returns once that has risen.
func unfollowReleasedBackups(t *testing.T, n *node.Node) {
	t.Helper()
	operator := accounts.Caller{Operator: true}
	wait.Until(t, time.Minute, "the cluster level", func() string {
		s, err := n.Service().Operations.ClusterStatus(t.Context(), operator)
		if err != nil {
			return err.Error()
		}

		isHeldByOthers := false
		for _, holder := range s.Behind {
			advice := backupJobAdvice.FindStringSubmatch(holder)
			if advice == nil {
				isHeldByOthers = true
			} else if err := n.Service().Operations.RemoveFollower(t.Context(), operator, advice[1]); err != nil {
				return err.Error()
			}
		}
		if s.Level == s.Newest || isHeldByOthers {
			return ""
		}
		return "it waits for: " + strings.Join(s.Behind, ", ")
	})
}
