package monitor

import (
	"testing"
	"time"

	"ringbin/cluster/peer"
	"ringbin/storage/meta"
)

func TestWhichFollowersHoldALevel(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		reports     map[string]peer.FollowerReport
		silent      time.Duration
		justStarted bool
		holds       bool
	}{
		"upgraded":                    {reports: map[string]peer.FollowerReport{"1": {Level: 7}}},
		"old":                         {reports: map[string]peer.FollowerReport{"1": {}}, holds: true},
		"another one is upgraded":     {reports: map[string]peer.FollowerReport{"2": {Level: 7}}, holds: true},
		"off for a night":             {silent: 12 * time.Hour, holds: true},
		"abandoned":                   {silent: 25 * time.Hour},
		"the cluster itself was down": {silent: 25 * time.Hour, justStarted: true, holds: true},
	} {
		census := followerCensus{
			recorded: []meta.Follower{{Last: meta.ReportFollower{Name: "b", Log: "1"}}},
			reports:  c.reports, now: c.silent.Milliseconds(), justStarted: c.justStarted,
		}
		if behind := census.belowLevel(meta.Level7); (len(behind) > 0) != c.holds {
			t.Errorf("%s: held back by %q", name, behind)
		}
	}
}

func TestWarningOfAStandbyIsShownButIsNoProblem(t *testing.T) {
	t.Parallel()
	census := followerCensus{
		recorded: []meta.Follower{{Last: meta.ReportFollower{Name: "b", Log: "1", Standby: true}}},
		reports:  map[string]peer.FollowerReport{"1": {Warning: "low on space"}},
	}
	if reasons := census.healthReasons(); len(reasons) != 1 || reasons[0].Text != "b: low on space" {
		t.Errorf("reasons: %+v", reasons)
	}
	if problem := census.withClashes()[0].Last.Problem; problem != "" {
		t.Errorf("a handover would be refused for %q", problem)
	}
}

func TestWhenAStandbyKeepsItsName(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		last   meta.ReportFollower
		silent time.Duration
		want   bool
	}{
		"it is reporting":        {meta.ReportFollower{Name: "b", Log: "1", Standby: true}, nameHeldFor - time.Millisecond, true},
		"it has gone silent":     {meta.ReportFollower{Name: "b", Log: "1", Standby: true}, nameHeldFor, false},
		"it is a backup":         {meta.ReportFollower{Name: "b", Log: "1"}, 0, false},
		"it has another name":    {meta.ReportFollower{Name: "c", Log: "1", Standby: true}, 0, false},
		"it is the same standby": {meta.ReportFollower{Name: "b", Log: "2", Standby: true}, 0, false},
	} {
		census := followerCensus{recorded: []meta.Follower{{Last: c.last}}, now: c.silent.Milliseconds()}
		if got := census.isNameTaken("b", "2"); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
