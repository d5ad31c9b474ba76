package backup

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"ringbin/cluster"
	"ringbin/node/datadir"
	"ringbin/node/internal/secrets"
	"ringbin/node/optionfile"
	"ringbin/node/service/accounts"
	"ringbin/node/service/notes"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// checkStoredSecrets finds the cluster secrets that keys, pastes and event targets need and the options lack. That is
// an error unless the options allow it.
func (r *restore) checkStoredSecrets(fsm *meta.FSM) error {
	epoch, err := fsm.Epoch()
	if err != nil {
		return err
	}
	search := secretSearch{sealers: map[cluster.SealInfo]*secrets.Sealer{}, lacking: map[uint32]bool{}}
	if trust, _ := r.o.loadSecret(); trust != nil { // an unusable secret opens nothing
		clusters := append([]string{r.report.From}, epoch.FormerClusters...)
		for _, kind := range []cluster.SealInfo{cluster.SealS3Keys, cluster.SealAccessKeys, cluster.SealNotes, cluster.SealWebhooks} {
			if search.sealers[kind], err = secrets.Derive(trust, kind, clusters...); err != nil {
				return err
			}
		}
	}
	if err := errors.Join(search.inKeys(fsm), search.inNotes(fsm), search.inWebhooks(fsm)); err != nil {
		return err
	}

	r.report.NeededSecrets = slices.Sorted(maps.Keys(search.lacking))
	if len(search.lacking) == 0 || r.o.AllowLostSecret {
		return nil
	}
	return r.o.missingSecretError("S3 keys or other stored secrets", r.report.NeededSecrets)
}

// missingSecretError refuses a restore because the backup's `items` need cluster secrets that the options lack.
func (o RestoreOptions) missingSecretError(items string, needed SecretNumbers) error {
	why := "which is not among the given secrets"
	if _, err := o.loadSecret(); errors.Is(err, errNoSecret) {
		why = "and none was given"
	} else if err != nil {
		why = fmt.Sprintf("and the given secret is unusable (%s)", ErrorMessage(err))
	}
	text := fmt.Sprintf("the backup's %s need %v, %s: specify the secret file from the time of the backup with --cluster-secret-file. "+
		"If the nodes once ran with a wrong secret, add that as a second line with the number 0. "+
		"If that secret is lost, --allow-lost-secret restores everything else", items, needed, why)
	return &storage.Error{Op: "backup.missingSecretError", Kind: storage.KindUnauthenticated, Text: text}
}

// SecretsWarning describes NeededSecrets for the operator, or is "" if there are none.
func (r RestoreReport) SecretsWarning() string {
	if len(r.NeededSecrets) == 0 {
		return ""
	}
	return "S3 keys or other stored secrets are unusable without " + r.NeededSecrets.String() +
		`: start the node with a new secret from "ringbin secret", and create them again`
}

// secretSearch collects the numbers of the cluster secrets behind the sealed values that it cannot open.
type secretSearch struct {
	sealers map[cluster.SealInfo]*secrets.Sealer // empty without a secret
	lacking map[uint32]bool
}

func (s secretSearch) try(kind cluster.SealInfo, sealed []byte, open func(*secrets.Sealer) error) {
	number, known := secrets.SecretNumber(sealed)
	if sealer := s.sealers[kind]; known && (sealer == nil || open(sealer) != nil) {
		s.lacking[number] = true
	}
}

func (s secretSearch) inKeys(fsm *meta.FSM) error {
	kinds := map[string]cluster.SealInfo{meta.APIS3: cluster.SealS3Keys, accounts.APIJSONBin: cluster.SealAccessKeys}
	return fsm.ForEachSealedKey(func(k meta.Key) bool {
		if kind, sealed := kinds[k.API]; sealed && k.Revoked == 0 {
			s.try(kind, k.Sealed, func(sealer *secrets.Sealer) error {
				_, _, err := accounts.DecryptKey(sealer, k.Account, k.Hash, k.Sealed)
				return err
			})
		}
		return true
	})
}

func (s secretSearch) inNotes(fsm *meta.FSM) error {
	return fsm.ForEachSealedNote(func(note meta.Note) error {
		s.try(cluster.SealNotes, note.Sealed, func(sealer *secrets.Sealer) error {
			_, _, err := notes.DecryptNoteKey(sealer, note)
			return err
		})
		return nil
	})
}

func (s secretSearch) inWebhooks(fsm *meta.FSM) error {
	all, err := fsm.Webhooks()
	for _, webhook := range all {
		s.try(cluster.SealWebhooks, webhook.Sealed, func(sealer *secrets.Sealer) error {
			_, _, err := sealer.Open(webhook.Sealed, []byte(webhook.Name))
			return err
		})
	}
	return err
}

// withSecretReadOnce returns options that read their secret at most once, because the file may be a pipe. Like a node,
// they fall back on the secret in the data directory.
func (o RestoreOptions) withSecretReadOnce() RestoreOptions {
	kept := filepath.Join(o.DataDir, datadir.SecretFile)
	if _, err := os.Stat(kept); err == nil && !o.hasSecret() {
		o.SecretFile = kept
	}
	o.secretOnce = sync.OnceValues(o.loadSecret)
	return o
}

func (o RestoreOptions) hasSecret() bool { return len(o.Secret) > 0 || o.SecretFile != "" }

var errNoSecret = errors.New("no cluster secret was given")

func (o RestoreOptions) loadSecret() (*cluster.Trust, error) {
	switch {
	case o.secretOnce != nil:
		return o.secretOnce()
	case !o.hasSecret():
		return nil, errNoSecret
	}
	return optionfile.LoadClusterSecret(o.Secret, o.SecretFile)
}
