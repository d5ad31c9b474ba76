package health

import (
	"slices"
	"strings"
	"testing"
)

func reasonsOf(codes ...string) []Reason {
	reasons := make([]Reason, len(codes))
	for i, code := range codes {
		reasons[i].Code = code
	}
	return reasons
}

func TestMostSevereFirst(t *testing.T) {
	t.Parallel()
	want := []string{CodeLost, CodeOtherSecret, CodeNoLeader, CodeDriveOut, CodeNodeDown, CodeNoTolerance, "of_a_newer_version", CodeCopies, CodeSingleCopy, CodeBackup}
	reasons := reasonsOf(want...)
	slices.Reverse(reasons)
	var got []string
	for _, f := range Diagnose(reasons) {
		got = append(got, f.Code)
	}
	if !slices.Equal(got, want) {
		t.Errorf("the order is %q, want %q", got, want)
	}
}

// TestRemovalIsSuggestedOnlyIfSafe checks all advice in a report, because any reason could mention removal.
func TestRemovalIsSuggestedOnlyIfSafe(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		members []DownMember
		others  []string
		want    bool
	}{
		"enough members remain": {[]DownMember{{Removable: true}}, []string{CodeNoTolerance}, true},
		"too few remain":        {[]DownMember{{}}, []string{CodeNoTolerance, CodeUpgrade, CodeVoters, CodeCopies}, false},
		"only codes are known":  {nil, nil, false},
		"content is lost":       {[]DownMember{{Removable: true}}, []string{CodeLost}, false},
		"the others are full":   {[]DownMember{{Removable: true}}, []string{CodeNoRoom}, false},
		"no quorum":             {[]DownMember{{Removable: true}}, []string{CodeNoLeader}, false},
		"a wrong secret":        {[]DownMember{{Removable: true}, {OtherSecret: true}}, []string{CodeOtherSecret}, false},
	} {
		findings := Diagnose(append(reasonsOf(c.others...), Reason{Code: CodeNodeDown, Members: c.members}))
		if got := slices.ContainsFunc(findings, func(f Finding) bool { return strings.Contains(f.Do, "cluster remove") }); got != c.want {
			t.Errorf("%s: removal is suggested: %t\n%+v", name, got, findings)
		}
	}
}

func TestNoWaitingForStalledRebalance(t *testing.T) {
	t.Parallel()
	for _, f := range Diagnose(reasonsOf(CodeRingChange, CodeRebalanceStalled)) {
		if strings.HasPrefix(f.Do, "Wait") {
			t.Errorf("%s: %s", f.Code, f.Do)
		}
	}
}

func TestRemainderSuffices(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		remainder Remainder
		copies    int
		want      bool
	}{
		{Remainder{Voters: 3, WithContent: 3}, 3, true},
		{Remainder{Voters: 3, WithContent: 2}, 2, true},
		{Remainder{Voters: 3, WithContent: 2}, 3, false},
		{Remainder{Voters: 2, WithContent: 2}, 2, false},
	} {
		if got := c.remainder.Suffices(c.copies); got != c.want {
			t.Errorf("%+v with %d copies: %t", c.remainder, c.copies, got)
		}
	}
}

// TestRecoveryNeedsMembersDown checks that the last resort is not offered while all members may be running.
func TestRecoveryNeedsMembersDown(t *testing.T) {
	t.Parallel()
	for codes, want := range map[string]bool{
		"no_leader node_down": true, "no_leader": false, "no_leader node_down secret_differs": false, "no_leader node_down log_full": false,
	} {
		findings := Diagnose(reasonsOf(strings.Fields(codes)...))
		if got := slices.ContainsFunc(findings, func(f Finding) bool { return strings.Contains(f.Do, AdviceQuorumLost) }); got != want {
			t.Errorf("%s: recovery is suggested: %t", codes, got)
		}
	}
}
