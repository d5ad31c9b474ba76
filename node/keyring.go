package node

import (
	"context"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"ringbin/cluster"
	"ringbin/cluster/peer"
	"ringbin/node/datadir"
	"ringbin/node/health"
	"ringbin/node/internal/encryption"
	"ringbin/node/internal/secrets"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// keyringConfig says where the node got its cluster secret, and where it keeps its data.
type keyringConfig struct {
	SecretGiven bool   // the secret is not from a file
	SecretFile  string // "": the file in the data directory
	DataDir     string
	Drives      []string
}

// keyring derives the keys that encrypt stored secrets from the cluster secret. It also re-encrypts
// stored secrets after a rotation, and finds those that none of its keys decrypts.
type keyring struct {
	*localView

	cfg   keyringConfig
	trust *cluster.Trust
	state *state.State
	file  secretFile

	sealers      sync.Map    // *secrets.Sealer by sealerName
	secretProven atomic.Bool // set once this node has reached a leader since its start
	// unreadable reports the stored secrets that this node can't decrypt; nil: there are none.
	unreadable atomic.Pointer[health.Reason]
	// resealed is set if the last search found no stored secret that waits for re-encryption.
	resealed atomic.Bool
	// purgedWith has the master keys as of the last [keyring.purgeRetired]; nil: there was none, or it is outdated.
	purgedWith atomic.Pointer[[]meta.MasterKey]
	fileStatus atomic.Pointer[peer.SecretsStatus] // nil before the first [keyring.checkSecretFile]
}

// newKeyring returns the keyring for the cluster secrets in `trust`.
func newKeyring(view *localView, cfg keyringConfig, trust *cluster.Trust, st *state.State) *keyring {
	kr := &keyring{localView: view, cfg: cfg, trust: trust, state: st}
	kr.file = kr.findSecretFile(cfg, os.Getenv("CREDENTIALS_DIRECTORY"), packagedSecretFile).withTimeLimit()
	return kr
}

// sealer returns the object that encrypts and decrypts one kind of stored secrets. See [secrets.Derive].
func (kr *keyring) sealer(kind cluster.SealInfo) (*secrets.Sealer, error) {
	const op = "node.sealer"
	id := kr.clusterID()
	if id == "" {
		return nil, state.NoLeaderError(op, nil)
	}
	epoch, err := kr.fsm.Epoch()
	if err != nil {
		return nil, err
	}
	clusters := append([]string{id}, epoch.FormerClusters...)
	name := sealerName{kind, strings.Join(clusters, " ")}
	kept, _ := kr.sealers.Load(name) // each S3 request needs a sealer, and deriving its keys is slow
	if s, ok := kept.(*secrets.Sealer); ok {
		return s, nil
	}
	s, err := secrets.Derive(kr.trust, kind, clusters...)
	if err != nil {
		return nil, storage.E(op, storage.KindInternal, err)
	}
	kr.sealers.Store(name, s)
	return s, nil
}

// sealerName is the cache key of a secrets.Sealer, which encrypts stored secrets. A Sealer also depends on the
// cluster secrets, but they never change while a node runs, so the cache key omits them.
type sealerName struct {
	kind     cluster.SealInfo
	clusters string // the ids of this cluster and of those that it was restored from
}

// saveSecretFingerprints records that this node's cluster secrets are valid, by saving their fingerprints to disk.
// It is called once the node has reached a leader with these secrets.
func (kr *keyring) saveSecretFingerprints() {
	kr.secretProven.Store(true)
	marks := kr.trust.Fingerprints()
	if slices.Equal(kr.dir.Identity().SecretMarks, marks) {
		return
	}
	if wasSecretReplaced(kr.dir.Identity().SecretMarks, marks) {
		kr.logger.Warn("the cluster secret has changed since the last run: the admin and backup tokens have changed",
			"do", "nothing, if this was intended and the node does not report "+health.CodeUnreadable+"; otherwise restore the previous secret file and restart the node")
	}
	if err := kr.dir.UpdateIdentity(func(r *datadir.Identity) { r.SecretMarks = marks }); err != nil {
		kr.logger.Error("failed to save the cluster secret's fingerprints", "err", err)
	}
}

// webhookToken returns the token of a target, or "".
func (kr *keyring) webhookToken(t meta.Webhook) (string, error) {
	if len(t.Sealed) == 0 {
		return "", nil
	}
	sealer, err := kr.sealer(cluster.SealWebhooks)
	if err != nil {
		return "", err
	}
	token, _, err := sealer.Open(t.Sealed, []byte(t.Name))
	return string(token), err
}

// reporterHashKey returns the key under which the addresses of people who report abuse
// are hashed.
func (kr *keyring) reporterHashKey() ([]byte, error) {
	keys, err := kr.trust.SealKeys(kr.clusterID(), reporterAddresses)
	if err != nil {
		return nil, err
	}
	return keys[0].Key, nil
}

// reporterAddresses is the label from which [cluster.Trust] derives the key that hashes abuse reporters' addresses.
const reporterAddresses cluster.SealInfo = "ringbin/abuse/reporters/v1"

// checkNewestMasterKey returns an error if there is a master key for new objects, and this node cannot unseal it.
func (kr *keyring) checkNewestMasterKey() error {
	all := kr.fsm.MasterKeys()
	sealer, err := kr.sealer(cluster.SealMasterKeys)
	if err != nil || len(all) == 0 {
		return err
	}
	_, _, err = encryption.OpenMasterKey(sealer, all[len(all)-1])
	return err
}

// createFirstMasterKey does nothing if the cluster has a master key, or another node creates one concurrently.
func (kr *keyring) createFirstMasterKey(ctx context.Context) error {
	sealer, err := kr.sealer(cluster.SealMasterKeys)
	if err != nil || len(kr.fsm.MasterKeys()) > 0 {
		return err
	}
	if err := kr.state.RunCommand(ctx, meta.PutMasterKey{Key: encryption.NewMasterKey(sealer, 1)}); storage.KindOf(err) != storage.KindConflict {
		return err
	}
	return nil
}

// IsSecretProven reports whether this node has reached a leader with its cluster secret since its start.
func (kr *keyring) IsSecretProven() bool { return kr.secretProven.Load() }

// IsSecretOutvoted reports whether this node's cluster secret is the wrong one, given how many reachable members have
// another secret and how many have the same.
func (kr *keyring) IsSecretOutvoted(otherSecret, same int) bool {
	if kr.IsSecretProven() {
		return false
	}
	return hasWrongSecret(otherSecret, same, kr.dir.Identity().SecretMarks, kr.trust.Fingerprints())
}

// hasWrongSecret reports whether more members use a different cluster secret (`otherSecret`) than use this node's
// (`same`). Both count only reachable members. This node counts itself, too, if its secret has worked before:
// that is, if one of its current secret fingerprints (`marks`) is among those saved by earlier runs (`proven`).
func hasWrongSecret(otherSecret, same int, proven, marks []string) bool {
	if !wasSecretReplaced(proven, marks) {
		same++
	}
	return otherSecret > same
}

// wasSecretReplaced reports whether none of this node's secret fingerprints (`marks`) is among those saved by
// earlier runs (`proven`). A rotation always keeps one. Older versions saved none, which counts as unchanged.
func wasSecretReplaced(proven, marks []string) bool {
	return len(proven) > 0 && !slices.ContainsFunc(proven, func(mark string) bool { return slices.Contains(marks, mark) })
}
