package consensus

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"ringbin/cluster/peer"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/meta"
	"ringbin/storage/timing"
	"ringbin/storage/workers"
)

const (
	// withdrawalPatience is how long a write waits for a member that does not respond, times node.Config.RaftMultiplier.
	withdrawalPatience = time.Second
	// withdrawalRetryPause separates the attempts to reach such a member afterwards.
	withdrawalRetryPause = 200 * time.Millisecond
)

// Withdrawals keeps all members from serving an item once its deletion is acknowledged. The node that proposed the
// command first announces its log index to the others, whose reads then wait until they have applied it. A member
// confirms from memory, so its disk does not delay the write, and a read that has nothing to wait for sends no message.
type Withdrawals struct {
	state.Log

	reads    *ReadBarrier
	patience time.Duration
	lifetime context.Context // the node's: a client that disconnects must not cancel an announcement
	wg       *workers.Group

	required atomic.Uint64 // the highest index that another member has announced

	mu sync.Mutex // protects the fields below, and orders the writes to required
	// silent has the members that have let an announcement time out, with the highest index that each has missed.
	// Writes do not wait for them, and one goroutine for each keeps trying.
	silent map[storage.NodeID]uint64
}

// NewWithdrawals wraps a log. Its retries run in goroutines of wg until `lifetime` ends.
func NewWithdrawals(
	lifetime context.Context, log state.Log, reads *ReadBarrier, multiplier int, wg *workers.Group,
) *Withdrawals {
	return &Withdrawals{
		Log:      log,
		reads:    reads,
		patience: withdrawalPatience * time.Duration(multiplier),
		lifetime: lifetime,
		wg:       wg,
		silent:   map[storage.NodeID]uint64{},
	}
}

// Propose implements state.Log.
func (w *Withdrawals) Propose(ctx context.Context, h meta.Header, c meta.Command) (meta.Result, error) {
	defer timing.From(ctx).Record(timing.Commit, time.Now()) // every command of a request passes here

	result, err := w.Log.Propose(ctx, h, c)
	if err == nil && result.Err == nil && meta.Withdraws(c, result) {
		w.announce(w.reads.view.FSM.AppliedIndex())
	}
	return result, err
}

// announce returns when every other member has confirmed the index, has failed or is silent.
func (w *Withdrawals) announce(index uint64) {
	var awaited []storage.NodeID
	for _, id := range w.reads.view.OtherMembers() {
		queued := w.queueIfSilent(id, index)
		if !queued {
			awaited = append(awaited, id)
		}
	}

	send := func(ctx context.Context, id storage.NodeID) (bool, error) { return w.send(ctx, id, index), nil }
	for _, r := range peer.FanOut(w.lifetime, awaited, len(awaited), send) {
		if timedOut := r.Value; timedOut {
			w.markSilent(r.ID, index)
		}
	}
}

// send announces an index to one member. A prompt failure needs no retry: the member is down and
// will catch up when it starts. Only a broken connection says nothing about the member.
func (w *Withdrawals) send(ctx context.Context, id storage.NodeID, index uint64) (timedOut bool) {
	ctx, cancel := context.WithTimeout(ctx, w.patience)
	defer cancel()
	began := time.Now()
	_, err := w.reads.peers.AnnounceWithdrawal(ctx, id, index)
	if storage.KindOf(err) == storage.KindUnknown && ctx.Err() == nil {
		_, err = w.reads.peers.AnnounceWithdrawal(ctx, id, index)
	}
	return err != nil && time.Since(began) > w.patience/4 // a dial can give up before ctx does
}

func (w *Withdrawals) queueIfSilent(id storage.NodeID, index uint64) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	missed, silent := w.silent[id]
	if silent {
		w.silent[id] = max(missed, index)
	}
	return silent
}

func (w *Withdrawals) markSilent(id storage.NodeID, index uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	missed, silent := w.silent[id]
	w.silent[id] = max(missed, index)
	if !silent && w.lifetime.Err() == nil {
		w.wg.Go(func() { w.retry(id) })
	}
}

// retry calls a silent member until it responds or is removed. It then announces what the member has missed meanwhile.
func (w *Withdrawals) retry(id storage.NodeID) {
	for w.reads.view.IsMember(id) {
		timedOut := w.send(w.lifetime, id, w.missedBy(id))
		if !timedOut {
			break
		}
		select {
		case <-w.lifetime.Done():
			return
		case <-time.After(withdrawalRetryPause):
		}
	}

	w.mu.Lock()
	missed := w.silent[id]
	delete(w.silent, id)
	w.mu.Unlock()
	w.send(w.lifetime, id, missed)
}

func (w *Withdrawals) missedBy(id storage.NodeID) uint64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.silent[id]
}

// Await returns once this node has applied all withdrawals that it was told of, and those from before its start.
// A node without a leader cannot catch up, and serves what it has.
func (w *Withdrawals) Await(ctx context.Context) error {
	behind := w.reads.view.FSM.AppliedIndex() < w.required.Load()
	raft, ok := w.reads.view.Raft()
	isStarting := ok && !w.reads.HasCaughtUp()
	if !behind && isStarting && !raft.IsLogFailing() {
		_, _, behind = raft.Leader()
	}
	if !behind || w.reads.IsLeaderless() {
		return nil
	}
	return w.reads.CatchUp(ctx)
}

// Record makes this node's local reads wait for a log index that another member has announced.
func (w *Withdrawals) Record(index uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.required.Store(max(w.required.Load(), index))
}
