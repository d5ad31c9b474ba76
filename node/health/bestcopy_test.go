package health

import (
	"strings"
	"testing"

	"ringbin/storage/meta"
)

func TestAdviceNamesTheStandbyWithACopy(t *testing.T) {
	t.Parallel()
	followers := []meta.Follower{
		{Last: meta.ReportFollower{Name: "/backup", Reaches: 1000}},
		{Last: meta.ReportFollower{Name: "attic", Reaches: 1000, Standby: true}},
		{Last: meta.ReportFollower{Name: "unfinished", Standby: true}},
	}
	const named = "A standby has a copy (attic, with the writes before 1970-01-01T00:00:01Z)."
	advise := func(code string, followers []meta.Follower) string {
		reasons := []Reason{{Code: code}}
		NameStandbys(reasons, followers)
		return Diagnose(reasons)[0].Do
	}

	for code, want := range map[string]bool{CodeLost: true, CodeNoLeader: true, CodeDiverged: true, CodeDisk: false} {
		if do := advise(code, followers); strings.Contains(do, named) != want {
			t.Errorf("%s: %s", code, do)
		}
	}
	if do := advise(CodeLost, followers); !strings.HasPrefix(do, named) {
		t.Errorf("the standby is not the first step: %s", do)
	}
	if do := advise(CodeLost, followers[:1]); do != AdviceFor(CodeLost).Do {
		t.Errorf("without a standby: %s", do)
	}
}
