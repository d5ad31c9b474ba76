package health

import (
	"strings"
	"time"

	"ringbin/storage/meta"
)

const (
	followerLagMax = 5 * time.Minute
	gapShownFor    = 24 * time.Hour
)

// FollowerReasons returns the health reasons of the log's followers at a date, in Unix milliseconds.
func FollowerReasons(followers []meta.Follower, now int64) (reasons []Reason) {
	date := func(ms int64) string { return time.UnixMilli(ms).UTC().Format(time.RFC3339) }
	var behind, gaps []string
	for _, f := range followers {
		switch name := f.Last.Name; {
		case f.Lag(now) < followerLagMax.Milliseconds():
		case now-f.Reported >= followerLagMax.Milliseconds():
			behind = append(behind, name+" has not reported since "+date(f.Reported))
		case f.Last.Reaches == 0:
			behind = append(behind, name+" has not finished its first snapshot")
		default:
			behind = append(behind, name+" reaches only to "+date(f.Last.Reaches))
		}
		if f.ProblemAt != 0 && now-f.ProblemAt < gapShownFor.Milliseconds() {
			gaps = append(gaps, f.Last.Name+": "+f.Last.Problem)
		}
	}
	if behind != nil {
		reasons = append(reasons, Reason{Code: CodeFollowerBehind, Count: int64(len(behind)), Text: strings.Join(behind, "; ")})
	}
	if gaps != nil {
		reasons = append(reasons, Reason{Code: CodeBackupGap, Count: int64(len(gaps)), Text: strings.Join(gaps, "; ")})
	}
	return reasons
}
