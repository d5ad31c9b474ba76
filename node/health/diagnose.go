package health

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// Finding is a problem with its advice. "ringbin doctor", "ringbin cluster status" and the operator's page show
// findings, and have no advice of their own.
type Finding struct {
	Code     string     `json:"code"`
	Severity Severity   `json:"severity"`
	Text     string     `json:"text"`
	Count    int64      `json:"count,omitempty"`
	Since    *time.Time `json:"since,omitempty"`
	// Members are the members that are down, for the code node_down.
	Members []DownMember `json:"members,omitempty"`
	// ByItself is set if the problem clears without the operator, or together with another finding.
	ByItself bool `json:"-"`

	Advice
}

// Diagnose returns the findings for all reasons of one health report, the most severe first. The report may be from
// another version, or have only codes.
func Diagnose(reasons []Reason) []Finding {
	reasons = slices.Clone(reasons)
	SortReasons(reasons)
	findings := make([]Finding, len(reasons))
	for i, r := range reasons {
		info, _ := lookUp(r.Code)
		findings[i] = Finding{
			Code: r.Code, Severity: info.severity, Text: r.Text, Count: r.Count, Members: r.Members,
			ByItself: info.byItself, Advice: Advice{info.meaning, info.do},
		}
		if !r.Since.IsZero() {
			findings[i].Since = &r.Since
		}
		adaptAdvice(&findings[i], reasons)
		adviseDataDirs(&findings[i], r.Volumes, reasons)
		adviseSuccessors(&findings[i], reasons)
		adviseTakeOver(&findings[i], reasons)
		adviseStandby(&findings[i], r.Standbys)
		postponeRestart(&findings[i], reasons)
	}
	return findings
}

// Waiting returns the findings that require the operator to act.
func (h Health) Waiting() []Finding {
	return slices.DeleteFunc(Diagnose(h.Reasons), func(f Finding) bool { return f.ByItself })
}

// situation is all reasons of one health report.
type situation []Reason

func (s situation) has(code string) bool {
	return slices.ContainsFunc(s, func(r Reason) bool { return r.Code == code })
}

// adaptAdvice changes a finding's general advice where it would fail, or do harm, in this situation.
func adaptAdvice(f *Finding, s situation) {
	switch f.Code {
	case CodeNodeDown:
		adaptNodeDown(f, s)
	case CodeNoLeader:
		switch {
		case s.has(CodeOtherSecret):
			f.Do = "Correct the cluster secret first, see " + CodeOtherSecret + "."
		case s.has(CodeLogFull):
			f.Do = "Free disk space first, see " + CodeLogFull + "."
		case !s.has(CodeNodeDown): // a recovery would remove running members
			f.Do = "No member is known to be down, so wait a minute for an election. If it persists, check the nodes' logs and disks, " +
				"that they reach each other in both directions, and that at least one runs without --no-content. " +
				"If you have copied one data directory over another, stop the node and copy it into an empty directory instead."
		}
		if s.has(CodeNoMargin) {
			f.Meaning += " Coded content is served only while enough of its shards are reachable."
		}
	case CodeNoTolerance:
		if s.has(CodeNodeDown) { // a new node would get no vote, because votes do not move during an outage
			f.Do, f.ByItself = "Bring back the voters that are down, see "+CodeNodeDown+". Until then, do not restart the others.", true
		}
		if s.has(CodeNodeDown) && s.has(CodeNoLeader) {
			f.Meaning = "The cluster has no voter to spare."
		}
	case CodeRingChange:
		switch {
		case s.has(CodeNoWriteQuorum):
			f.Do = "Do not wait for it while uploads fail, see " + CodeNoWriteQuorum + "."
		case s.has(CodeRebalanceStalled):
			f.Do = "It cannot finish by itself, see " + CodeRebalanceStalled + "."
		}
	case CodeDiverged:
		if s.has(CodeNodeDown) {
			f.Do = "Copy the data directories of the members that are down, and start them, because they may give one state a quorum. " +
				"A node with another state then exits: run \"ringbin cluster rejoin --data-dir DIR --yes\" on it, and start it with --join and --replace."
		}
	case CodeUpgrade:
		if s.has(CodeNodeDown) {
			f.Do = "First bring back the members that are down, see " + CodeNodeDown + ". " + f.Do
		}
	}
}

func adaptNodeDown(f *Finding, s situation) {
	switch {
	case s.has(CodeOtherSecret):
		f.Do = "Correct the cluster secret where it differs, see " + CodeOtherSecret + ". Start the other members."
		return
	case s.has(CodeNoLeader):
		f.Do = "Start each member that is down. Without a quorum, members cannot be removed or replaced; see " + CodeNoLeader + "."
		return
	case s.has(CodeLost):
		f.Do = "Start each member that is down, because it may have replicas of the lost content. If one is permanently lost, start a new node with --replace and its name."
	case s.has(CodeNoRoom): // the remaining members could not take over its content
	case len(f.Members) > 0 && !slices.ContainsFunc(f.Members, func(m DownMember) bool { return !m.Removable }):
		f.Do += " Enough members remain, so you can instead remove it with \"ringbin cluster remove NAME\"."
		if slices.ContainsFunc(f.Members, func(m DownMember) bool { return m.HasShards }) {
			f.Do += " Replacing it is better, because a removal puts its shards on the remaining nodes, where coded content may survive less."
		}
	}
	if s.has(CodeNoTolerance) {
		f.Meaning += " If one more voter fails, writes stop."
	}
	if s.has(CodeNoMargin) {
		f.Meaning += " Coded content has no shard to spare until then."
	}
}

// faultTolerantVoters is the lowest number of voters whose quorum survives the failure of one.
const faultTolerantVoters = 3

// Remainder is what a cluster would consist of without the members that are down or leaving.
type Remainder struct {
	Voters      int // members that would vote
	WithContent int // members that store content
}

// Suffices reports whether the remainder can store `copies` replicas, and survive the failure of a voter.
func (r Remainder) Suffices(copies int) bool {
	return r.WithContent >= copies && r.Voters >= faultTolerantVoters
}

// ReplacementAdvice returns a paragraph with the command that replaces the member, or "" if that is impossible now.
func (m DownMember) ReplacementAdvice() string {
	if m.Replace == "" {
		return ""
	}
	return fmt.Sprintf("%s (%s) has been unreachable since %s. If it is permanently lost, start a new node in its place:\n  %s",
		m.Name, m.ID, m.Since.UTC().Format(time.RFC3339), m.Replace)
}

// RemovalAdvice says what the removal of the member would do, for an operator who is about to remove it.
func (m DownMember) RemovalAdvice() string {
	const final = "A removed member cannot return, so remove it only if it is permanently lost. "
	if advice := cmp.Or(m.TakeOverAdvice(), m.successorAdvice()); advice != "" {
		return advice
	}
	if m.Removable {
		return final + "The other nodes then restore the replication factor from the remaining replicas."
	}
	return final + "Without it, too few members are up to keep the configured replicas and survive another failure: start it or replace it instead."
}
