package node

import (
	"context"
	"fmt"
	"strings"
	"time"

	"ringbin/node/health"
)

// Pauses between two searches for stored secrets that this node can't decrypt.
const (
	sealedRetryEvery   = time.Second      // while the node can't catch up with the log
	sealedRecheckEvery = 30 * time.Second // while there are some, so that health soon shows a repair
	sealedPauseFold    = 20               // the latter pause is at least this many times as long as the search
)

// watchUndecryptable reports stored secrets that no cluster secret of this node decrypts. If all nodes get a new
// secret together, they accept each other, and only the stored secrets reveal the change. The node keeps
// running, because that is also how an operator replaces a secret that is lost.
//
// watchUndecryptable returns when ctx ends or no such secret is left. New ones can't appear, because members
// encrypt with the same cluster secret that this node must accept in their certificates.
func (kr *keyring) watchUndecryptable(ctx context.Context) {
	for {
		began, pause := time.Now(), sealedRetryEvery
		reason, err := kr.countUndecryptable(ctx)
		switch {
		case err != nil:
			kr.logger.Debug("stored secrets not checked yet", "err", err)
		case reason.Count == 0:
			kr.unreadable.Store(nil)
			return
		default:
			if was := kr.unreadable.Swap(&reason); was == nil {
				kr.logger.Error("the cluster secret does not decrypt stored secrets", "reason", reason.Text, "do", health.AdviceFor(reason.Code).Do)
			}
			pause = max(sealedRecheckEvery, sealedPauseFold*time.Since(began))
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(pause):
		}
	}
}

// countUndecryptable counts the stored secrets that this node can't decrypt. It catches up first, because
// outdated metadata may lack secrets, or have them under a key that a rotation has since replaced.
func (kr *keyring) countUndecryptable(ctx context.Context) (health.Reason, error) {
	reason := health.Reason{Code: health.CodeUnreadable}
	if err := kr.state.CatchUp(ctx); err != nil {
		return reason, err
	}
	var kinds []string
	for _, of := range kr.encryptedSecretKinds() {
		sealer, err := kr.sealer(of.kind)
		if err != nil {
			return reason, err
		}
		old, err := of.old(sealer)
		if err != nil {
			return reason, err
		}
		if old.unopened > 0 {
			reason.Count += int64(old.unopened)
			kinds = append(kinds, fmt.Sprintf("%s (%d)", of.what, old.unopened))
		}
	}
	reason.Text = "this node's cluster secret is not the one that encrypted these stored secrets: " + strings.Join(kinds, ", ")
	return reason, nil
}
