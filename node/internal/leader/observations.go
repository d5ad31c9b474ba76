package leader

import (
	"context"
	"slices"
	"time"

	"ringbin/node/health"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// Timing of the leader's entries in the activity log, see [meta.Activity].
const (
	observeEvery = 10 * time.Second // minimum time between two entries with the leader's observations
	awayAfter    = 5 * time.Second  // a shorter outage of a member is not recorded
	problemAfter = time.Minute      // a problem that is solved sooner is not recorded
)

// recordedProblems are the codes of the health problems that the leader records in the cluster's activity log.
// The other codes are left out because they only follow from a member being down, or do not describe an event.
var recordedProblems = []string{health.CodeCopies, health.CodeCorrupt, health.CodeLost, health.CodeDisk, health.CodeNoRoom}

// recordClusterObservations records in the metadata who leads, which members are down, and which health problems
// persist. It writes only if one of these has changed.
func (l *Loops) recordClusterObservations(ctx context.Context) error {
	if time.Since(l.observed) < observeEvery {
		return nil
	}

	statuses, reasons := l.monitor.LastHealthCheck()
	if len(statuses) == 0 { // there was no check yet
		return nil
	}

	// After a restore, the leader's record has no name until the node has updated it, and the event log needs one.
	hasName := slices.ContainsFunc(l.view.FSM.Nodes(), func(m meta.Node) bool { return m.ID == l.view.SelfID() && m.Name != "" })
	if !hasName {
		return nil
	}

	was, _, err := l.view.FSM.LastObservation()
	if err != nil {
		return err
	}
	knows := func(code string, id storage.NodeID) bool {
		return slices.ContainsFunc(was.Conditions, func(c meta.Condition) bool { return c.Code == code && c.Node == id })
	}

	_, term := l.view.LeaderTerm()
	now := meta.ObserveCluster{Leader: l.view.SelfID()}
	for _, m := range l.view.FSM.Nodes() {
		// Report a member as down once it has been unreachable for awayAfter. A new leader has not measured that
		// yet, so it also keeps an outage that is already recorded, as long as the member does not answer.
		_, responded := statuses[m.ID]
		isAway := l.monitor.Unreachable().DowntimeInTerm(m.ID, term) >= awayAfter
		isStillAway := !responded && knows(health.CodeNodeDown, m.ID)
		if isAway || isStillAway {
			now.Conditions = append(now.Conditions, meta.Condition{Code: health.CodeNodeDown, Node: m.ID})
		}
	}

	for _, r := range reasons {
		persists := time.Since(r.Since) >= problemAfter || knows(r.Code, "")
		if persists && slices.Contains(recordedProblems, r.Code) {
			now.Conditions = append(now.Conditions, meta.Condition{Code: r.Code, Count: r.Count})
		}
	}

	hasNewCondition := slices.ContainsFunc(now.Conditions, func(c meta.Condition) bool { return !knows(c.Code, c.Node) })
	changed := now.Leader != was.Leader || len(now.Conditions) != len(was.Conditions) || hasNewCondition
	if !changed {
		return nil
	}

	l.observed = time.Now()
	return l.state.RunCommand(ctx, now)
}
