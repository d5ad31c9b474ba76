package offline

import (
	"fmt"
	"strings"
	"testing"
)

func TestRejoinNeedsEvidence(t *testing.T) {
	t.Parallel()
	const permitted = "<nil>"
	used, unused := &Holdings{HadAccounts: true}, &Holdings{}
	one, two := []string{"b"}, []string{"b", "c"}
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
		"after a recovery":      {RejoinReport{Discards: used, Others: two, Responding: 1}, permitted},
		"removed":               {RejoinReport{Discards: used, Others: two, Removed: true}, permitted},
		"after a handover":      {RejoinReport{Discards: used, Others: two, Successor: "s"}, permitted},
		"damaged, alone of two": {RejoinReport{Damaged: true, Others: one}, "the last copy"},
		"damaged, one of two":   {RejoinReport{Damaged: true, Others: one, Responding: 1}, permitted},
		"damaged, one is down":  {RejoinReport{Damaged: true, Others: two, Responding: 1, canRejoinOthers: true}, "the last writes"},
		"damaged, all respond":  {RejoinReport{Damaged: true, Others: two, Responding: 2, canRejoinOthers: true}, permitted},
	} {
		c.report.Cluster = "c"
		if got := fmt.Sprint(c.report.Refusal()); !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
