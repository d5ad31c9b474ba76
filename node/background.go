package node

import (
	"context"

	"ringbin/cluster"
	"ringbin/node/internal/monitor"
	"ringbin/node/internal/periodic"
	"ringbin/node/internal/webhook"
)

// startBackgroundLoops starts the node's own goroutines. They end with n.ctx, and Close waits for them.
func (n *Node) startBackgroundLoops() {
	raft, _ := n.view.Raft()
	n.wg.Go(func() { n.proposer.Run(n.ctx) })
	n.wg.Go(func() { n.cancelRequestsOnLeaderChange(n.ctx, raft) })
	n.wg.Go(func() { periodic.Repeat(n.ctx, monitor.CheckEvery, n.fsm.Watch, n.checkHealth) })
	n.wg.Go(func() { n.ballast.Run(n.ctx, n.store) })

	// These work only for requests.
	n.wg.Go(func() { n.service.Requests.Run(n.ctx) })
	n.wg.Go(func() { n.service.Operations.Run(n.ctx) })

	n.wg.Go(func() {
		if !n.becomeMember(raft) {
			return
		}
		n.startMemberLoops(raft)

		if !n.floor.OpenWhenReached(n.ctx) {
			return
		}
		n.wg.Go(func() { n.logCheck.Run(n.ctx, raft) }) // the node is not ready before this check has passed
		if n.cfg.past == nil {
			n.startWorkLoops(raft)
		}
	})
}

func (n *Node) checkHealth(ctx context.Context) {
	n.store.CheckWAL()
	n.fsm.CheckWAL()
	n.monitor.CheckHealth(ctx)
}

// becomeMember founds or joins a cluster, and reports whether it did.
func (n *Node) becomeMember(raft *cluster.Raft) bool {
	err := n.membership.BootstrapOrJoin(n.ctx, raft)
	if n.ctx.Err() != nil {
		return false
	}
	if err == nil {
		err = n.addresses.OpenGossip(n.ctx)
	}
	if err != nil {
		n.faults.RecordFatal("can't become a member", err)
		return false
	}

	n.view.MarkJoined()
	n.logger.Info("member of the cluster", "cluster", n.view.ClusterID(), "node", string(n.view.SelfID()))
	return true
}

// startMemberLoops starts what the cluster needs to reach [meta.LevelFloor]. These loops must work at every level.
func (n *Node) startMemberLoops(raft *cluster.Raft) {
	n.wg.Go(func() { n.floor.Raise(n.ctx, raft) })
	n.wg.Go(func() { n.leader.RunClusterTasks(n.ctx, raft) })
	n.wg.Go(func() { n.membership.RunPeriodicTasks(n.ctx) })
	if n.cfg.past == nil {
		n.wg.Go(func() { n.relay.MonitorLeaderReachability(n.ctx, raft) })
		n.wg.Go(func() { n.addresses.RunDiscovery(n.ctx) })
	}
}

// startWorkLoops starts the work on the users' data, which assumes [meta.LevelFloor].
func (n *Node) startWorkLoops(raft *cluster.Raft) {
	n.wg.Go(func() { n.leader.RunRenewals(n.ctx, raft) })
	n.wg.Go(func() { n.leader.RetryRenewals(n.ctx, raft) })
	n.wg.Go(func() { n.leader.RunJanitor(n.ctx, raft) })
	if n.cfg.Init.isSet() {
		n.wg.Go(func() { n.initFromOptions(n.ctx) })
	}
	n.wg.Go(func() { n.drives.Run(n.ctx) })
	n.wg.Go(func() { n.drives.RecordEvents(n.ctx) })
	n.wg.Go(func() { n.replicas.Run(n.ctx) })
	n.wg.Go(func() { n.runGarbageCollection(n.ctx) })
	n.wg.Go(func() { n.runCoder(n.ctx) })
	n.wg.Go(func() { n.service.Counts.Run(n.ctx) })
	n.wg.Go(func() { n.service.Limits.RunWindows(n.ctx) })
	n.wg.Go(func() { n.service.Requests.RunRetention(n.ctx) })
	n.wg.Go(func() { n.keys.RunReencryption(n.ctx, raft) })
	n.wg.Go(func() { n.keys.WatchStoredSecrets(n.ctx) })
	n.wg.Go(func() {
		webhook.Run(n.ctx, webhook.Options{
			State: n.state, Raft: raft, WaitTick: n.reads.WaitTermStart, Token: n.keys.WebhookToken, Dial: n.cfg.Network.DialContext, Logger: n.logger,
		})
	})
	n.wg.Go(func() { n.runAudits(n.ctx, raft) })
	n.wg.Go(func() { n.digest.Run(n.ctx) })
	n.wg.Go(func() { n.service.Accounts.WatchMailServer(n.ctx) })
	n.wg.Go(func() { n.backups.Run(n.ctx, raft) })
}

// cancelRequestsOnLeaderChange cancels requests to a former leader as soon as the leader changes.
func (n *Node) cancelRequestsOnLeaderChange(ctx context.Context, raft *cluster.Raft) {
	changes, stop := raft.WatchLeadership()
	defer stop()
	var logged uint64 // the newest term whose leader was logged
	for {
		select {
		case <-ctx.Done():
			return
		case <-changes:
			n.proposer.OnLeaderChange()
			n.reads.CancelReadIndexRequests()
			if id, term, ok := raft.Leader(); ok && term != logged {
				logged = term
				n.logger.Info("leader", "node", string(id), "term", term)
			}
		}
	}
}
