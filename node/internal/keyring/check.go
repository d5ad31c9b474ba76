package keyring

import (
	"context"
	"fmt"
	"strings"
	"time"

	"ringbin/node/health"
	"ringbin/node/internal/periodic"
	"ringbin/storage/meta"
)

// Pauses between two searches of the stored secrets.
const (
	sealedRetryEvery   = time.Second      // while the node can't catch up with the log, or the leader re-encrypts secrets
	sealedRecheckEvery = 30 * time.Second // while health reports a result, so that it soon shows a change
	sealedPauseFold    = 20               // a pause is at least this many times as long as the search and a failed purge
)

// WatchStoredSecrets reports stored secrets that no cluster secret of this node decrypts. If all nodes get a new
// secret together, they accept each other, and only the stored secrets reveal the change. The node keeps
// running, because that is also how an operator replaces a secret that is lost. During a rotation, it also
// compacts the log once the old cluster secret is no longer needed, and then reports that.
//
// WatchStoredSecrets returns when ctx ends or there is nothing left to report. New undecryptable secrets can't appear,
// because members encrypt with the same cluster secret that this node must accept in their certificates.
func (kr *Keyring) WatchStoredSecrets(ctx context.Context) {
	for {
		// Outdated metadata may lack secrets, or have them under a key that a rotation has since replaced.
		err := kr.state.CatchUp(ctx)
		began := time.Now()
		pause := sealedRetryEvery
		masters := kr.view.FSM.MasterKeys()
		var reason health.Reason
		var stale bool
		if err == nil {
			reason, stale, err = kr.CheckStoredSecrets()
		}

		kr.resealed.Store(err == nil && !stale)
		switch {
		case err != nil:
			kr.view.Logger.Debug("stored secrets not checked yet", "err", err)
		case reason.Count == 0:
			kr.unreadable.Store(nil)
			if len(kr.trust.RetiredNumbers()) == 0 {
				return
			}
		default:
			kr.reportUnreadable(reason)
		}

		least := sealedPauseFold * time.Since(began)
		if stale {
			kr.purgedWith.Store(nil)
		} else if err == nil {
			pause = sealedRecheckEvery
			failed := kr.purgeIfDue(ctx, masters)
			if failed {
				least = sealedPauseFold * time.Since(began) // each attempt writes snapshots of the whole state
			}
		}

		if err := kr.pauseSearch(ctx, least, pause, masters); err != nil {
			return
		}
	}
}

// reportUnreadable adds a reason to the node's health, and logs it if it is the first.
func (kr *Keyring) reportUnreadable(reason health.Reason) {
	was := kr.unreadable.Swap(&reason)
	if was == nil {
		kr.view.Logger.Error("the cluster secret does not decrypt stored secrets",
			"reason", reason.Text, "do", health.AdviceFor(reason.Code).Do)
	}
}

// pauseSearch waits for the longer of `least` and `pause`. A change of the master keys cuts the latter short, because
// it outdates the purge.
func (kr *Keyring) pauseSearch(ctx context.Context, least, pause time.Duration, masters []meta.MasterKey) error {
	var waited time.Duration
	for {
		if err := periodic.Sleep(ctx, sealedRetryEvery); err != nil {
			return err
		}
		waited += sealedRetryEvery

		if waited < least {
			continue
		}
		if waited >= pause || !kr.hasMasterKeys(masters) {
			return nil
		}
	}
}

func (kr *Keyring) purgeIfDue(ctx context.Context, masters []meta.MasterKey) (failed bool) {
	if len(kr.trust.RetiredNumbers()) == 0 || kr.isPurged() {
		return false
	}
	err := kr.purgeRetired(ctx, masters)
	if err != nil && ctx.Err() == nil {
		kr.view.Logger.Warn("failed to compact the log, so the old cluster secret is not retired yet", "err", err)
	}
	return err != nil
}

// HealthReasons returns what [Keyring.WatchStoredSecrets] has found.
func (kr *Keyring) HealthReasons() (reasons []health.Reason) {
	if r := kr.unreadable.Load(); r != nil {
		reasons = append(reasons, *r)
	}

	if kr.areOldSecretsUnneeded() {
		retired := kr.trust.RetiredNumbers()
		reasons = append(reasons, health.Reason{
			Code: health.CodeSecretRetired, Count: int64(len(retired)),
			Text: "no stored secret needs the cluster secrets with these numbers: " + strings.Trim(fmt.Sprint(retired),
				"[]"),
		})
	}
	return reasons
}

// areOldSecretsUnneeded reports whether the operator may delete the cluster secrets that a rotation has replaced.
func (kr *Keyring) areOldSecretsUnneeded() bool {
	return len(kr.trust.RetiredNumbers()) > 0 && kr.resealed.Load() && kr.isPurged()
}

// CheckStoredSecrets counts the stored secrets that this node can't decrypt, and reports whether others wait for
// re-encryption.
func (kr *Keyring) CheckStoredSecrets() (reason health.Reason, stale bool, _ error) {
	reason.Code = health.CodeUnreadable
	var kinds []string
	for _, of := range kr.encryptedSecretKinds() {
		sealer, err := kr.Sealer(of.kind)
		if err != nil {
			return reason, false, err
		}

		old, err := of.old(sealer)
		if err != nil {
			return reason, false, err
		}

		stale = stale || len(old.again) > 0
		if old.unopened > 0 {
			reason.Count += int64(old.unopened)
			kinds = append(kinds, fmt.Sprintf("%s (%d)", of.what, old.unopened))
		}
	}

	reason.Text = "this node's cluster secret is not the one that encrypted these stored secrets: " + strings.Join(kinds,
		", ")
	return reason, stale, nil
}
