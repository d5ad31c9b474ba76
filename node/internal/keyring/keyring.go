// Package keyring derives keys from the cluster secret, follows its rotation, and watches its file.
package keyring

import (
	"context"
	"os"
	"slices"
	"strings"
	"sync/atomic"

	"ringbin/cluster"
	"ringbin/cluster/peer"
	"ringbin/node/datadir"
	"ringbin/node/health"
	"ringbin/node/internal/encryption"
	"ringbin/node/internal/localview"
	"ringbin/node/internal/secrets"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// Config says where the node got its cluster secret, and where it keeps its data.
type Config struct {
	SecretGiven bool   // the secret is not from a file
	SecretFile  string // "": the file in the data directory
	DataDir     string
	Drives      []string
}

// Keyring derives the keys that encrypt stored secrets from the cluster secret. It also re-encrypts
// stored secrets after a rotation, and finds those that none of its keys decrypts.
type Keyring struct {
	view *localview.View

	cfg   Config
	trust *cluster.Trust
	state *state.State
	file  secretFile

	sealers      sealerCache
	secretProven atomic.Bool // set once this node has reached a leader since its start
	// unreadable reports the stored secrets that this node can't decrypt; nil: there are none.
	unreadable atomic.Pointer[health.Reason]
	// resealed is set if the last search found no stored secret that waits for re-encryption.
	resealed atomic.Bool
	// purgedWith has the master keys as of the last [Keyring.purgeRetired]; nil: there was none, or it is outdated.
	purgedWith atomic.Pointer[[]meta.MasterKey]
	fileStatus atomic.Pointer[peer.SecretsStatus] // nil before the first [Keyring.CheckSecretFile]
}

// New returns the keyring for the cluster secrets in `trust`.
func New(view *localview.View, cfg Config, trust *cluster.Trust, st *state.State) *Keyring {
	kr := &Keyring{view: view, cfg: cfg, trust: trust, state: st}
	kr.file = kr.findSecretFile(cfg, os.Getenv("CREDENTIALS_DIRECTORY"), PackagedSecretFile).withTimeLimit()
	return kr
}

// Sealer returns the object that encrypts and decrypts one kind of stored secrets. See [secrets.Derive].
func (kr *Keyring) Sealer(kind cluster.SealInfo) (*secrets.Sealer, error) {
	const op = "keyring.Sealer"
	id := kr.view.ClusterID()
	if id == "" {
		return nil, state.NoLeaderError(op, nil)
	}

	epoch, err := kr.view.FSM.Epoch()
	if err != nil {
		return nil, err
	}

	clusters := append([]string{id}, epoch.FormerClusters...)
	name := sealerName{kind, strings.Join(clusters, " ")}
	if s := kr.sealers.get(name); s != nil {
		return s, nil
	}

	s, err := secrets.Derive(kr.trust, kind, clusters...)
	if err != nil {
		return nil, storage.E(op, storage.KindInternal, err)
	}

	kr.sealers.put(name, s)
	return s, nil
}

// sealerName is the cache key of a secrets.Sealer, which encrypts stored secrets. A Sealer also depends on the
// cluster secrets, but they never change while a node runs, so the cache key omits them.
type sealerName struct {
	kind     cluster.SealInfo
	clusters string // the ids of this cluster and of those that it was restored from
}

// SaveSecretFingerprints records that this node's cluster secrets are valid, by saving their fingerprints to disk.
// It is called once the node has reached a leader with these secrets.
func (kr *Keyring) SaveSecretFingerprints() {
	kr.secretProven.Store(true)
	marks := kr.trust.Fingerprints()
	if slices.Equal(kr.view.Dir.Identity().SecretMarks, marks) {
		return
	}

	if wasSecretReplaced(kr.view.Dir.Identity().SecretMarks, marks) {
		kr.view.Logger.Warn("the cluster secret has changed since the last run: the admin and backup tokens have changed",
			"do", "nothing, if this was intended and the node "+
				"does not report "+health.CodeUnreadable+"; otherwise restore the previous secret file and "+
				"restart the node")
	}

	if err := kr.view.Dir.UpdateIdentity(func(r *datadir.Identity) { r.SecretMarks = marks }); err != nil {
		kr.view.Logger.Error("failed to save the cluster secret's fingerprints", "err", err)
	}
}

// WebhookToken returns the token of a target, or "".
func (kr *Keyring) WebhookToken(t meta.Webhook) (string, error) {
	if len(t.Sealed) == 0 {
		return "", nil
	}
	sealer, err := kr.Sealer(cluster.SealWebhooks)
	if err != nil {
		return "", err
	}
	token, _, err := sealer.Open(t.Sealed, []byte(t.Name))
	return string(token), err
}

// ReporterHashKey returns the key under which the addresses of people who report abuse
// are hashed.
func (kr *Keyring) ReporterHashKey() ([]byte, error) {
	keys, err := kr.trust.SealKeys(kr.view.ClusterID(), reporterAddresses)
	if err != nil {
		return nil, err
	}
	return keys[0].Key, nil
}

// reporterAddresses is the label from which [cluster.Trust] derives the key that hashes abuse reporters' addresses.
const reporterAddresses cluster.SealInfo = "ringbin/abuse/reporters/v1"

// CheckNewestMasterKey returns an error if there is a master key for new objects, and this node cannot unseal it.
func (kr *Keyring) CheckNewestMasterKey() error {
	all := kr.view.FSM.MasterKeys()
	sealer, err := kr.Sealer(cluster.SealMasterKeys)
	if err != nil || len(all) == 0 {
		return err
	}
	_, _, err = encryption.OpenMasterKey(sealer, all[len(all)-1])
	return err
}

// CreateFirstMasterKey does nothing if the cluster has a master key, or another node creates one concurrently.
func (kr *Keyring) CreateFirstMasterKey(ctx context.Context) error {
	sealer, err := kr.Sealer(cluster.SealMasterKeys)
	if err != nil || len(kr.view.FSM.MasterKeys()) > 0 {
		return err
	}
	err = kr.state.RunCommand(ctx, meta.PutMasterKey{Key: encryption.NewMasterKey(sealer, 1)})
	if storage.KindOf(err) == storage.KindConflict {
		return nil
	}
	return err
}

// IsSecretProven reports whether this node has reached a leader with its cluster secret since its start.
func (kr *Keyring) IsSecretProven() bool { return kr.secretProven.Load() }

// IsSecretOutvoted reports whether this node's cluster secret is the wrong one, given how many reachable members have
// another secret and how many have the same.
func (kr *Keyring) IsSecretOutvoted(otherSecret, same int) bool {
	if kr.IsSecretProven() {
		return false
	}
	return hasWrongSecret(otherSecret, same, kr.view.Dir.Identity().SecretMarks, kr.trust.Fingerprints())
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
