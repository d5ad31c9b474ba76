package node

import (
	"context"

	"ringbin/cluster/peer"
	"ringbin/node/health"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// checkDigestSetting refuses to turn the expiry digest on if no member could send it.
func (s *Service) checkDigestSetting(ctx context.Context, p meta.SettingsPatch) error {
	turnsOn := p.ExpiryDigest != nil && *p.ExpiryDigest && !s.Settings().ExpiryDigest
	if !turnsOn || s.n.digest.CanSend() {
		return nil
	}

	s.n.monitor.checkHealth(ctx) // a member may just have been restarted with one
	for _, status := range s.n.monitor.lastStatuses() {
		if status.Digest.CanSend {
			return nil
		}
	}
	return &storage.Error{
		Op: "node.checkDigestSetting", Kind: storage.KindConflict,
		Text: "expiry_digest needs a mail server: first restart at least one node with smtp-host, smtp-from and paste-base-url",
	}
}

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
