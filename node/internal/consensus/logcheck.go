package consensus

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"ringbin/cluster"
	"ringbin/node/internal/localview"
	"ringbin/node/internal/periodic"
	"ringbin/node/service/state"
	"ringbin/storage/meta"
)

// Timing of the readiness check that tests whether this node keeps up with the Raft log.
const (
	logCheckEvery   = time.Second     // between two checks that this node receives new log entries
	logCheckTimeout = 2 * time.Second // timeout of one check
	// BehindMax is how long a node may lag behind the Raft log before it reports that it is not ready.
	// High load alone does not cause such a long lag.
	BehindMax = 5 * time.Second
)

// LogCheck checks that this node has all committed Raft log entries and receives new
// ones. Contact with a leader is no proof: heartbeats reach a node long before entries
// do.
type LogCheck struct {
	view *localview.View

	reads *ReadBarrier
	state *state.State

	// proven is set once a log entry that this node proposed has been committed and applied here.
	// It is reset when the node lacks committed entries for longer than BehindMax.
	proven atomic.Bool
	// provenAfter is the last term in which this node had resigned as the leader when it began that proof.
	provenAfter atomic.Uint64
	// awaitsInit delays the first proof until the cluster has accepted or refused node.Config.Init.
	awaitsInit atomic.Bool
}

// NewLogCheck returns a check that has not passed yet.
func NewLogCheck(view *localview.View, reads *ReadBarrier, st *state.State) *LogCheck {
	return &LogCheck{view: view, reads: reads, state: st}
}

// Run repeats the check until ctx ends.
func (c *LogCheck) Run(ctx context.Context, raft *cluster.Raft) {
	periodic.Repeat(ctx, logCheckEvery, raft.WatchLeadership, func(ctx context.Context) { c.updateCaughtUp(ctx, raft) })
}

// AwaitsInit reports whether the check waits until the cluster has accepted or refused the node's init options.
func (c *LogCheck) AwaitsInit() bool { return c.awaitsInit.Load() }

// SetAwaitsInit begins or ends that wait.
func (c *LogCheck) SetAwaitsInit(awaits bool) { c.awaitsInit.Store(awaits) }

// HasPassed reports whether the last check has passed.
func (c *LogCheck) HasPassed() bool { return c.proven.Load() }

// IsProven reports whether the proof still holds. A leader that resigns knows that it cannot write.
func (c *LogCheck) IsProven(raft *cluster.Raft) bool {
	return c.proven.Load() && c.provenAfter.Load() == raft.ResignedTerm()
}

// updateCaughtUp tests whether this node keeps up with the Raft log, and updates c.proven.
func (c *LogCheck) updateCaughtUp(ctx context.Context, raft *cluster.Raft) {
	if c.IsProven(raft) {
		if raft.WriteStall() > BehindMax {
			// A node that is not ready gets no requests, so only its own writes can show whether the stall continues.
			ctx, cancel := context.WithTimeout(ctx, logCheckEvery)
			_ = c.state.RunCommand(ctx, meta.Tick{}) // WriteStall gives the result
			cancel()
		}

		if c.reads.Staleness() > logCheckEvery/2 { // otherwise a recent read has already caught up with the log
			ctx, cancel := context.WithTimeout(ctx, logCheckTimeout)
			_ = c.reads.CatchUp(ctx) // staleness below gives the result
			cancel()
		}

		if c.reads.Staleness() <= BehindMax {
			return
		}
		c.view.Logger.Warn("not ready: this node does not keep up with the log", "applied", c.view.FSM.AppliedIndex())
	}

	c.proven.Store(false)
	c.provenAfter.Store(raft.ResignedTerm())
	if c.view.IsSoleVoterWithFailingLog() {
		err := c.reads.CatchUp(ctx)
		c.proven.Store(err == nil)
		return
	}

	// Propose an empty command as a probe. It succeeds only if a leader accepts it, a majority stores
	// it, and this node receives it with all entries before it.
	asked := time.Now()
	if err := c.state.RunCommand(ctx, meta.Tick{}); err != nil {
		c.view.Logger.Debug("not ready: this node has not committed and applied an entry of its own yet", "err", err)
		return
	}

	c.reads.recordCaughtUp(asked)
	if c.awaitsPromotion(raft) || c.awaitsInit.Load() {
		return
	}

	c.proven.Store(true)
	c.view.Logger.Info("this node follows the log", "applied", c.view.FSM.AppliedIndex())
}

// awaitsPromotion reports whether this node is waiting to be promoted to a Raft voter. Such a node reports that it is
// not ready. Otherwise a rolling restart could stop another voter while the cluster is still one voter short.
func (c *LogCheck) awaitsPromotion(raft *cluster.Raft) bool {
	servers := slices.DeleteFunc(raft.Servers(), func(s cluster.Server) bool { return c.view.IsLeaving(s.ID) })
	voters := 0
	waits := false
	for _, s := range servers {
		if s.Voter {
			voters++
		}
		if s.ID == c.view.SelfID() && !s.Voter {
			waits = true
		}
	}
	return waits && voters < c.view.DesiredVoterCount(len(servers))
}
