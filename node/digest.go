package node

import (
	"context"

	"ringbin/cluster/peer"
	"ringbin/node/health"
	"ringbin/node/service/accounts"
	"ringbin/storage"
)

func (n *Node) digestStatus() peer.DigestStatus {
	return peer.DigestStatus{CanSend: n.digest.CanSend(), Failing: n.digest.IsFailing()}
}

// deliveryReasons reports what a restore has paused, and why digests are not sent.
func (mon *monitor) deliveryReasons(statuses map[storage.NodeID]peer.Status) []health.Reason {
	digestPaused, _ := mon.fsm.IsDigestPaused() // after an error the node halts
	reasons := health.PausedReasons(mon.pausedWebhooks(), digestPaused)
	if mon.fsm.Settings().ExpiryDigest && !digestPaused {
		reasons = append(reasons, health.DigestReasons(statuses)...)
	}
	return reasons
}

// IsDigestPaused reports whether the expiry digest waits for [Service.ResumeEvents]. Only the operator may call it.
func IsDigestPaused(ctx context.Context, s *Service, c accounts.Caller) (bool, error) {
	if err := accounts.RequireOperator("node.IsDigestPaused", c); err != nil {
		return false, err
	}
	if err := s.state.CatchUp(ctx); err != nil {
		return false, err
	}
	return s.state.Applied.IsDigestPaused()
}
