// Package leader runs the loops that work only while a node is the leader: the tasks that manage the cluster (its level,
// its ring and its voters), the janitor, and the renewals of uploads.
package leader

import (
	"cmp"
	"context"
	"log/slog"
	"sync"
	"time"

	"ringbin/cluster"
	"ringbin/cluster/peer"
	"ringbin/node/internal/consensus"
	"ringbin/node/internal/localview"
	"ringbin/node/internal/membermanager"
	"ringbin/node/internal/monitor"
	"ringbin/node/service/content"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// loopEvery is how often the leader's tasks run even if nothing has changed in the metadata.
const loopEvery = time.Second

// Options are the dependencies of the [Loops].
type Options struct {
	View *localview.View

	Peers    *peer.Client
	State    *state.State
	Reads    *consensus.ReadBarrier
	Clock    *consensus.Clock
	Reporter *monitor.Reporter
	Monitor  *monitor.Monitor
	Manager  *membermanager.Manager
	Uploads  content.Retention

	RebalanceDelay time.Duration // see node.Config
}

// Loops are the leader's loops. Every node runs each of them once, in a goroutine of its own, and they rest while
// another node leads.
type Loops struct {
	view *localview.View

	peers    *peer.Client
	state    *state.State
	reads    *consensus.ReadBarrier
	clock    *consensus.Clock
	reporter *monitor.Reporter
	monitor  *monitor.Monitor
	manager  *membermanager.Manager
	uploads  content.Retention

	// These are used only by RunClusterTasks.
	levels   time.Time // when the members were last asked which feature level they support
	founding time.Time // when this leader first wanted to store a new cluster's settings
	observed time.Time // when this node last reported what it sees of the cluster
	guard    *ringGuard

	abandoned *storage.Ring // see RingRequest

	replacementsDue chan struct{} // starts a round of removeReplacedMembers, unless one is running
}

// New returns the loops of a node, and starts none of them.
func New(o Options) *Loops {
	return &Loops{
		view:     o.View,
		peers:    o.Peers,
		state:    o.State,
		reads:    o.Reads,
		clock:    o.Clock,
		reporter: o.Reporter,
		monitor:  o.Monitor,
		manager:  o.Manager,
		uploads:  o.Uploads,

		guard:           &ringGuard{view: o.View, monitor: o.Monitor, delay: cmp.Or(o.RebalanceDelay, defaultRebalanceDelay)},
		replacementsDue: make(chan struct{}),
	}
}

// RunClusterTasks manages the cluster until ctx ends, whenever this node is the leader. It begins a term by committing
// a Tick, an empty command, to catch up with all that earlier leaders committed. It proposes rings, and promotes
// and removes members. Every task is idempotent and runs again whenever something changes, so a new
// leader continues where the old one stopped. Work that grows with the users' data belongs to
// [Loops.RunJanitor], so that it cannot delay these tasks.
func (l *Loops) RunClusterTasks(ctx context.Context, raft *cluster.Raft) {
	var replacing sync.WaitGroup
	defer replacing.Wait()
	replacing.Go(func() { l.removeReplacedMembers(ctx, raft) })

	leadership, stopLeadership := raft.WatchLeadership()
	defer stopLeadership()
	changes, stopChanges := l.view.FSM.Watch()
	defer stopChanges()
	timer := time.NewTicker(loopEvery)
	defer timer.Stop()

	for {
		l.clock.EstimateTimes() // called for its side effect: the first call after a log entry starts counting the running time
		if raft.IsLeader() {
			l.runTasksOnce(ctx, raft)
		}

		select {
		case <-ctx.Done():
			return
		case <-leadership:
		case <-changes:
		case <-timer.C:
		}
	}
}

func (l *Loops) runTasksOnce(ctx context.Context, raft *cluster.Raft) {
	if !l.commitTermStart(ctx, raft) {
		return
	}

	warnOfFailure(l.view.Logger, "advancing the cluster's time failed", l.advanceClusterClock(ctx))
	warnOfFailure(l.view.Logger, "raising the cluster's level failed", l.raiseLevel(ctx, raft))
	if !l.view.HasReachedFloor() {
		return
	}

	warnOfFailure(l.view.Logger, "storing the settings failed", l.storeInitialSettings(ctx, raft))
	warnOfFailure(l.view.Logger, "changing the ring failed", l.proposeRing(ctx, raft))
	warnOfFailure(l.view.Logger, "changing the voters failed", l.manager.AdjustVoters(ctx, raft))
	warnOfFailure(l.view.Logger, "removing leaving members failed", l.manager.RemoveDrainedMembers(ctx, raft))
	warnOfFailure(l.view.Logger, "updating the activity log failed", l.recordClusterObservations(ctx))

	select {
	case l.replacementsDue <- struct{}{}:
	default:
	}
}

// removeReplacedMembers runs beside the other tasks until ctx ends, because it waits for dead members, and searches for
// the content that needs them. Both can take seconds, and repeat for as long as such a member is kept.
func (l *Loops) removeReplacedMembers(ctx context.Context, raft *cluster.Raft) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-l.replacementsDue:
		}
		warnOfFailure(l.view.Logger, "removing replaced members failed", l.manager.RemoveReplacedMembers(ctx, raft))
	}
}

// warnOfFailure logs the error of a background task, if there is one.
func warnOfFailure(logger *slog.Logger, msg string, err error) {
	if err != nil {
		logger.Warn(msg, "err", err) //nolint:sloglint // callers pass constants
	}
}

// commitTermStart commits the empty command (a Tick) with which a leader begins its term, unless that is already done.
// It reports whether the command is committed.
func (l *Loops) commitTermStart(ctx context.Context, raft *cluster.Raft) bool {
	term := raft.Term()
	if l.reads.HasTermStarted(term) {
		return true
	}

	if err := l.state.RunCommand(ctx, meta.Tick{}); err != nil {
		l.view.Logger.Debug("tick not committed", "term", term, "err", err)
		return false
	}
	if raft.Term() != term || !raft.IsLeader() {
		return false
	}

	l.reads.MarkTermStarted(term)
	return true
}

// idleTick is the longest time without a log entry. The cluster's replicated clock advances only with log
// entries, so an idle leader commits an empty command at least this often.
const idleTick = time.Minute

// advanceClusterClock updates the cluster's replicated clock, which advances only with log entries. It commits an empty
// command (a Tick) if nothing was committed for a while, or if the voters' wall clocks have jumped.
func (l *Loops) advanceClusterClock(ctx context.Context) error {
	s := l.view.FSM.Settings()
	pause := min(idleTick.Milliseconds(), s.DeletionGraceSeconds*1000/4, s.ClockProofMillis()/4)

	now := l.clock.EstimateTimes()
	idle := now.Running-l.view.FSM.Times().Running >= pause
	if !idle && !l.clock.ClocksJumped(ctx, now) {
		return nil
	}
	return l.state.RunCommand(ctx, meta.Tick{})
}
