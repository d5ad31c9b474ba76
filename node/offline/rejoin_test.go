package offline

import (
	"fmt"
	"strings"
	"testing"

	"ringbin/cluster"
	"ringbin/cluster/peer"
)

func TestRejoinNeedsEvidence(t *testing.T) {
	t.Parallel()
	const permitted = "<nil>"
	used, unused := &Holdings{HadAccounts: true}, &Holdings{}
	one, two := []string{"b"}, []string{"b", "c"}
	onlyVoter := cluster.LogEnd{Members: []cluster.Server{{ID: "a", Voter: true}, {ID: "b"}}}
	twoVoters := cluster.LogEnd{Members: []cluster.Server{{ID: "a", Voter: true}, {ID: "b", Voter: true}}}
	nonVoter := cluster.LogEnd{Members: []cluster.Server{{ID: "a"}, {ID: "b", Voter: true}}}
	for name, c := range map[string]struct {
		report RejoinReport
		want   string
	}{
		"only member":           {RejoinReport{Discards: used}, "the only copy"},
		"unreadable":            {RejoinReport{}, "the only copy"},
		"no account":            {RejoinReport{Discards: unused}, permitted},
		"no account so far":     {RejoinReport{Discards: unused, Damaged: true}, "the only copy"},
		"clone":                 {RejoinReport{Discards: used, Original: "a"}, permitted},
		"all stopped":           {RejoinReport{Discards: used, Others: two}, "the last copy"},
		"one lags":              {RejoinReport{Discards: used, Others: two, Responding: 1}, "would stop the cluster"},
		"one confirms":          {RejoinReport{Discards: used, Others: two, Responding: 1, Confirmed: "b"}, permitted},
		"no secret":             {RejoinReport{Discards: used, Others: two, Responding: 1, Unasked: "x"}, "--cluster-secret-file"},
		"all respond":           {RejoinReport{Discards: used, Others: two, Responding: 2, Unasked: "x"}, permitted},
		"only voter":            {RejoinReport{Discards: used, Others: two, Responding: 2, end: onlyVoter}, "would stop the cluster"},
		"one of two voters":     {RejoinReport{Discards: used, Others: one, Responding: 1, end: twoVoters}, "would stop the cluster"},
		"not a voter":           {RejoinReport{Discards: used, Others: one, Responding: 1, end: nonVoter}, permitted},
		"removed":               {RejoinReport{Discards: used, Others: two, Removed: true}, permitted},
		"missed a recovery":     {RejoinReport{Discards: used, Others: two, Removed: true, MissedRecoveries: 1}, permitted},
		"missed two recoveries": {RejoinReport{Discards: used, Others: two, Removed: true, MissedRecoveries: 2}, "may lack later writes"},
		"cause of no count":     {RejoinReport{Others: two, Removed: true, Uncounted: true, Unreadable: "no space"}, "if you can: no space."},
		"uncounted writes":      {RejoinReport{Others: two, Removed: true, Uncounted: true}, "cannot be checked for later writes"},
		"after a handover":      {RejoinReport{Discards: used, Others: two, Successor: "s"}, permitted},
		"damaged, alone of two": {RejoinReport{Damaged: true, Others: one}, "the last writes"},
		"damaged, one of two":   {RejoinReport{Damaged: true, Others: one, Responding: 1}, "the last writes"},
		"damaged, one is down":  {RejoinReport{Damaged: true, Others: two, Responding: 1}, "the last writes"},
		"damaged, all respond":  {RejoinReport{Damaged: true, Others: two, Responding: 2}, permitted},
	} {
		c.report.Node, c.report.Cluster = "a", "c"
		if got := fmt.Sprint(c.report.Refusal()); !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestMemberThatConfirmsRejoin(t *testing.T) {
	t.Parallel()
	intact := cluster.LogEnd{Index: 9, Term: 3}
	for name, c := range map[string]struct {
		end    cluster.LogEnd
		member peer.Status
		want   bool
	}{
		"lags":                {intact, peer.Status{Applied: 8, Term: 3}, false},
		"has no quorum":       {intact, peer.Status{Applied: 9, Term: 3}, false},
		"has a leader":        {intact, peer.Status{Applied: 8, Term: 3, Leader: "c"}, true},
		"has a former leader": {intact, peer.Status{Applied: 8, Term: 2, Leader: "c"}, false},
		"follows this node":   {intact, peer.Status{Applied: 8, Term: 3, Leader: "a"}, false},
		"has removed it":      {intact, peer.Status{Applied: 8, Term: 2, Removed: true}, true},
	} {
		report := RejoinReport{Node: "a", end: c.end}
		if got := report.isDispensableFor(c.member); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
