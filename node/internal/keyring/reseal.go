package keyring

import (
	"context"
	"errors"
	"slices"
	"time"

	"ringbin/cluster"
	"ringbin/node/internal/encryption"
	"ringbin/node/internal/periodic"
	"ringbin/node/internal/secrets"
	"ringbin/node/service/accounts"
	"ringbin/node/service/notes"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// Secrets are stored encrypted ("sealed") under keys that are derived from a cluster
// secret and the cluster's id. When either changes, the leader encrypts the secrets
// again under the current key.
const (
	resealEvery = 10 * time.Minute // and after each change of leadership
	resealMax   = 1000             // secrets that are collected at a time
)

// RunReencryption re-encrypts the secrets that are encrypted with old keys, whenever this node is the
// leader. It returns when ctx ends.
func (kr *Keyring) RunReencryption(ctx context.Context, raft *cluster.Raft) {
	var pace periodic.Pace
	var finished uint64 // the last term in which all were re-encrypted
	periodic.Repeat(ctx, resealEvery, raft.WatchLeadership, func(ctx context.Context) {
		began := time.Now()
		term := raft.Term()
		rotating := len(kr.trust.RetiredNumbers()) > 0
		isDue := term != finished || rotating || pace.IsDue()
		if !raft.IsLeader() || !isDue {
			return
		}

		err := kr.reencryptAllSecrets(ctx)
		if err == nil {
			finished = term
			pace.Rest(began)
		} else if ctx.Err() == nil {
			kr.view.Logger.Warn("failed to re-encrypt stored secrets", "err", err)
		}
	})
}

// sealedKind describes one kind of encrypted secrets. It has a name for log messages, and a function that
// finds the secrets that are still encrypted with an old key.
type sealedKind struct {
	what string
	kind cluster.SealInfo
	old  func(*secrets.Sealer) (staleSecrets, error)
}

func (kr *Keyring) encryptedSecretKinds() []sealedKind {
	return []sealedKind{
		{"master keys of encrypted objects", cluster.SealMasterKeys, kr.masterKeysToReencrypt}, // first, because nothing can replace them
		{"JSONBin access keys", cluster.SealAccessKeys, kr.accessKeysToReencrypt},
		{"S3 keys", cluster.SealS3Keys, kr.s3KeysToReencrypt},
		{"burn-after-read pastes", cluster.SealNotes, kr.notesToReencrypt},
		{"tokens of event targets", cluster.SealWebhooks, kr.webhookTokensToReencrypt},
	}
}

// reencryptAllSecrets re-encrypts all secrets that are encrypted with an old key. It catches up first, because the
// previous leader may have used that key until it stopped.
func (kr *Keyring) reencryptAllSecrets(ctx context.Context) error {
	if err := kr.state.CatchUp(ctx); err != nil {
		return err
	}

	for _, of := range kr.encryptedSecretKinds() {
		sealer, err := kr.Sealer(of.kind)
		if err != nil {
			return err
		}

		for more := true; more; {
			old, err := of.old(sealer)
			if err != nil {
				return err
			}
			if err := kr.reencryptStaleSecrets(ctx, of.what, old); err != nil {
				return err
			}
			more = old.more
		}
	}
	return nil
}

// staleSecrets describes the secrets that were found to be sealed under old keys.
type staleSecrets struct {
	again    []meta.Command // commands that replace the secrets by versions under the current key
	more     bool           // there may be more
	unopened int            // secrets that no key of this node can decrypt
}

func (kr *Keyring) reencryptStaleSecrets(ctx context.Context, what string, old staleSecrets) error {
	for _, c := range old.again {
		err := kr.state.RunCommand(ctx, c)
		switch {
		case err == nil, storage.KindOf(err) == storage.KindNotFound, storage.KindOf(err) == storage.KindConflict:
			// Neither error needs a retry. NotFound means that the record was deleted. Conflict means that
			// it was rewritten, and so is already encrypted with the current key.
		default:
			return err
		}
	}

	if len(old.again) > 0 {
		kr.view.Logger.Info("stored secrets encrypted again", "what", what, "count", len(old.again))
	}
	return nil
}

func (kr *Keyring) accessKeysToReencrypt(sealer *secrets.Sealer) (staleSecrets, error) {
	return kr.apiKeysToReencrypt(sealer, accounts.APIJSONBin, func(k meta.Key, sealed []byte) meta.Command {
		return meta.UpdateAccessKey{Account: k.Account, ID: k.ID, Sealed: &sealed}
	})
}

func (kr *Keyring) s3KeysToReencrypt(sealer *secrets.Sealer) (staleSecrets, error) {
	return kr.apiKeysToReencrypt(sealer, meta.APIS3, func(k meta.Key, sealed []byte) meta.Command {
		return meta.ResealS3Key{ID: k.ID, Sealed: sealed}
	})
}

// apiKeysToReencrypt finds the API keys, for the given API, whose secrets are encrypted with an old encryption key.
// For each one it calls `again` to build the command that stores the re-encrypted secret.
func (kr *Keyring) apiKeysToReencrypt(
	sealer *secrets.Sealer, api string, again func(k meta.Key, sealed []byte) meta.Command,
) (old staleSecrets, err error) {
	err = kr.state.Applied.ForEachSealedKey(func(k meta.Key) bool {
		if k.API != api {
			return true
		}

		secret, current, err := accounts.DecryptKey(sealer, k.Account, k.Hash, k.Sealed)
		switch {
		case err != nil:
			if k.Revoked == 0 {
				old.unopened++
			}
		case !current:
			old.again = append(old.again, again(k, accounts.EncryptKey(sealer, k.Account, k.Hash, secret)))
		}

		old.more = len(old.again) == resealMax
		return !old.more
	})
	return old, err
}

var errEnough = errors.New("enough was gathered")

// notesToReencrypt finds the burn-after-read notes whose own key is encrypted with an old encryption key.
func (kr *Keyring) notesToReencrypt(sealer *secrets.Sealer) (old staleSecrets, err error) {
	err = kr.state.Applied.ForEachSealedNote(func(note meta.Note) error {
		key, current, err := notes.DecryptNoteKey(sealer, note)
		switch {
		case err != nil:
			old.unopened++
		case !current:
			old.again = append(old.again, meta.ResealNote{
				Hash:     note.Hash,
				Revision: note.Revision,
				Sealed:   notes.EncryptNoteKey(sealer, note.Hash, key),
			})
		}

		old.more = len(old.again) == resealMax
		if old.more {
			return errEnough
		}
		return nil
	})

	if errors.Is(err, errEnough) {
		err = nil
	}
	return old, err
}

// webhookTokensToReencrypt finds the webhooks whose authorization tokens are encrypted with an old key.
func (kr *Keyring) webhookTokensToReencrypt(sealer *secrets.Sealer) (old staleSecrets, err error) {
	all, err := kr.view.FSM.Webhooks()
	for _, t := range all {
		if len(t.Sealed) == 0 {
			continue
		}

		token, current, err := sealer.Open(t.Sealed, []byte(t.Name))
		switch {
		case err != nil:
			old.unopened++
		case !current:
			old.again = append(old.again, meta.SetWebhook{
				Name:   t.Name,
				URL:    t.URL,
				Sealed: sealer.Seal(token, []byte(t.Name)),
				Was:    t.Sealed,
			})
		}
	}
	return old, err
}

// masterKeysToReencrypt finds the master keys that are sealed with an old key. If the newest is one, it first adds
// another for new objects, which the old cluster secret has never protected. One that it cannot unseal gets no successor.
func (kr *Keyring) masterKeysToReencrypt(sealer *secrets.Sealer) (old staleSecrets, _ error) {
	all := kr.view.FSM.MasterKeys()
	for _, m := range slices.Backward(all) {
		key, current, err := encryption.OpenMasterKey(sealer, m)
		if err != nil {
			old.unopened++
		}
		if err != nil || current {
			continue
		}
		if m.Number == int64(len(all)) && m.Number < meta.MasterKeysMax {
			old.again = append(old.again, meta.PutMasterKey{Key: encryption.NewMasterKey(sealer, m.Number+1)})
		}

		old.again = append(old.again, meta.PutMasterKey{
			Key: encryption.SealMasterKey(sealer, m.Number, key),
			Was: m.Sealed,
		})
	}
	return old, nil
}
