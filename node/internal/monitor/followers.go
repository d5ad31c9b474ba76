package monitor

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"ringbin/cluster/peer"
	"ringbin/node/feed"
	"ringbin/node/health"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

const (
	// followerReportsMax leaves room for backup jobs, and for refused and replaced followers, beside the recorded ones.
	followerReportsMax = 8 * meta.FollowersMax
	// followerTextMax limits the bytes of each text of a report in the statuses.
	followerTextMax = 500
	// nameHeldFor is how long after its last report a standby keeps its name. It reports every ten seconds.
	nameHeldFor = 30 * time.Second
	// reconnectWait is how long followers get to find a node that has started. Until then, their silence may be its
	// fault.
	reconnectWait = 5 * time.Minute
)

// followerReports has the last report of each follower that has reached this node since its start. Members exchange
// them in their statuses, because a follower's level is needed before the state is at a level that could store it.
type followerReports struct {
	mu   sync.Mutex
	last []peer.FollowerReport // the oldest first
}

func (r *followerReports) add(report peer.FollowerReport) {
	r.mu.Lock()
	defer r.mu.Unlock()

	r.last = slices.DeleteFunc(r.last, func(old peer.FollowerReport) bool { return old.Log == report.Log })
	if len(r.last) == followerReportsMax {
		r.last = slices.Delete(r.last, 0, 1)
	}
	r.last = append(r.last, report)
}

func (r *followerReports) list() []peer.FollowerReport {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.last)
}

func shortenForStatus(text string) string {
	return strings.ToValidUTF8(text[:min(len(text), followerTextMax)], "")
}

// AcceptFollowerReport adds a follower's report to this node's status. It returns KindConflict if another standby
// reports under the same name. The texts must be printable.
func (mon *Monitor) AcceptFollowerReport(p feed.Progress) error {
	census := mon.followerCensus(nil)
	report := peer.FollowerReport{
		Log:     shortenForStatus(p.Log),
		Date:    census.now,
		Level:   p.Level,
		Warning: shortenForStatus(p.Warning),
	}

	if !census.isNameTaken(p.Name, p.Log) {
		mon.reporter.followerReports.add(report)
		return nil
	}

	report.RefusedName = p.Name
	mon.reporter.followerReports.add(report)
	text := fmt.Sprintf("Another standby reports under the name %s: give each its own name. "+
		"If this one replaces it, stop the other, which frees the name within %v",
		p.Name, nameHeldFor)
	return &storage.Error{Op: "monitor.AcceptFollowerReport", Kind: storage.KindConflict, Code: errcode.Conflict, Text: text}
}

// FollowersBelowLevel describes the followers and backup jobs that a feature level would cut off.
func (mon *Monitor) FollowersBelowLevel(level meta.Level) []string {
	return mon.followerCensus(mon.LastStatuses()).belowLevel(level)
}

// FollowersWithClashes returns the recorded followers. A name that two of them ask for counts as a problem.
func (mon *Monitor) FollowersWithClashes() []meta.Follower {
	return mon.followerCensus(mon.LastStatuses()).withClashes()
}

// followerCensus is what the state and the members know about the followers at one date.
type followerCensus struct {
	recorded    []meta.Follower
	reports     map[string]peer.FollowerReport // the newest one of each Log
	jobs        []health.BackupJob
	hosts       []string // of the members
	now         int64
	justStarted bool
}

func (mon *Monitor) followerCensus(statuses map[storage.NodeID]peer.Status) followerCensus {
	c := followerCensus{
		recorded:    mon.view.Followers(),
		reports:     map[string]peer.FollowerReport{},
		jobs:        mon.backups.Jobs(),
		now:         mon.clock.NowForExpiry(),
		justStarted: time.Since(mon.view.Opened) < reconnectWait,
	}

	reports := mon.reporter.followerReports.list() // newer than this node's own status
	for _, status := range statuses {
		reports = append(reports, status.Followers...)
		c.hosts = append(c.hosts, status.Host)
	}

	for _, report := range reports {
		if report.Date > c.reports[report.Log].Date {
			c.reports[report.Log] = report
		}
	}
	return c
}

// belowLevel describes the followers and backup jobs that a level would cut off, each with the way out.
func (c followerCensus) belowLevel(level meta.Level) []string {
	var behind []string
	for _, f := range c.recorded {
		report, known := c.reports[f.Last.Log]
		abandoned := c.now-f.Reported > followerPatience.Milliseconds() && !c.justStarted
		if meta.Level(report.Level) >= level || abandoned {
			continue
		}

		kind := "continuous backup"
		if f.Last.Standby {
			kind = "standby"
		}

		state := "older version: upgrade it"
		if !known {
			state = "no report since the restart: let it run with this version"
		}

		behind = append(behind, fmt.Sprintf(`%s %s (%s, or stop it and run "ringbin backup unfollow %[2]s")`,
			kind, f.Last.Name, state))
	}
	return append(behind, c.jobsBelowLevel(level)...)
}

// isNameTaken reports whether another standby is reporting under a name. Apply would replace that standby's record.
func (c followerCensus) isNameTaken(name, log string) bool {
	return slices.ContainsFunc(c.recorded, func(f meta.Follower) bool {
		isReporting := c.now-f.Reported < nameHeldFor.Milliseconds()
		return f.Last.Standby && f.Last.Name == name && f.Last.Log != log && isReporting
	})
}

// withClashes returns the recorded followers. Those whose name another follower asks for have that as their problem.
func (c followerCensus) withClashes() []meta.Follower {
	all := slices.Clone(c.recorded)
	for i, f := range all {
		if c.isNameWanted(f.Last.Name) {
			all[i].Last.Problem = "two standbys report under this name: give each its own name, and restart them"
			all[i].ProblemAt = c.now
		}
	}
	return all
}

func (c followerCensus) isNameWanted(name string) bool {
	for _, report := range c.reports {
		if report.RefusedName == name && c.now-report.Date < nameHeldFor.Milliseconds() {
			return true
		}
	}
	return false
}

func (c followerCensus) healthReasons() []health.Reason {
	all := c.withClashes()
	for i, f := range all {
		if report := c.reports[f.Last.Log]; f.Last.Problem == "" && report.Warning != "" {
			all[i].Last.Problem = report.Warning
			all[i].ProblemAt = report.Date
		}
	}
	return append(health.FollowerReasons(all, c.now), c.jobReasons()...)
}
