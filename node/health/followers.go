package health

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"ringbin/storage/meta"
)

const (
	// StandbyLagMax is lower than a backup's, so that an alert fires within five minutes of a standby's last report.
	StandbyLagMax  = 3 * time.Minute
	followerLagMax = 5 * time.Minute
	gapShownFor    = 24 * time.Hour
)

func formatDate(ms int64) string { return time.UnixMilli(ms).UTC().Format(time.RFC3339) }

// FollowerReasons returns the health reasons of the log's followers at a date, in Unix milliseconds.
func FollowerReasons(followers []meta.Follower, now int64) (reasons []Reason) {
	texts := map[string][]string{}
	for _, f := range followers {
		behind, problem, lagMax := CodeFollowerBehind, CodeBackupGap, followerLagMax.Milliseconds()
		if f.Last.Standby {
			behind, problem, lagMax = CodeStandbyBehind, CodeStandbyProblem, StandbyLagMax.Milliseconds()
		}
		add := func(code, text string) { texts[code] = append(texts[code], f.Last.Name+text) }
		switch {
		case f.Lag(now) < lagMax:
		case now-f.Reported >= lagMax:
			add(behind, " has not reported since "+formatDate(f.Reported))
		case f.Last.Reaches == 0:
			add(behind, " has not finished its first snapshot")
		default:
			add(behind, " reaches only to "+formatDate(f.Last.Reaches))
		}
		if f.Last.Problem != "" && now-f.ProblemAt < gapShownFor.Milliseconds() {
			add(problem, ": "+f.Last.Problem)
		}
	}
	for _, code := range slices.Sorted(maps.Keys(texts)) {
		reasons = append(reasons, Reason{Code: code, Count: int64(len(texts[code])), Text: strings.Join(texts[code], "; ")})
	}
	return reasons
}

// HandoverReason describes a handover.
func HandoverReason(h meta.SiteHandover) Reason {
	state := "is not promoted yet"
	if h.Successor != "" {
		state = "is now cluster " + h.Successor
	}
	return Reason{Code: CodeHandedOver, Count: 1, Text: fmt.Sprintf("clients are refused since %s; the standby %s %s", formatDate(h.Date), h.Name, state)}
}
