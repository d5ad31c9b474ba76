package node

import (
	"errors"
	"fmt"
	iofs "io/fs"

	"ringbin/cluster"
	"ringbin/cluster/peer"
	"ringbin/node/datadir"
	"ringbin/node/internal/secrets"
	"ringbin/node/optionfile"
	"ringbin/node/shell"
	"ringbin/storage"
)

// loadTrust loads the cluster secret: the configured one, the content of its file, or
// one that this node creates in its own directory. Only nodes that run alone create
// one. The caller passes such a secret, `created`, to [Node.keepSecret].
func (n *Node) loadTrust() (trust *cluster.Trust, created []byte, err error) {
	secret, file := n.cfg.Secret, n.cfg.SecretFile
	if len(secret) == 0 && file == "" {
		if secret, err = n.dir.ReadFile(datadir.SecretFile); errors.Is(err, iofs.ErrNotExist) {
			created = []byte(cluster.NewSecret() + "\n")
			secret = created
		} else if err != nil {
			return nil, nil, err
		} else if _, err := optionfile.LoadClusterSecret(secret, ""); err != nil {
			text := n.dir.Path(datadir.SecretFile) + " has no valid cluster secret: put back your copy of that file " +
				"(docs/operate/troubleshooting.md#wrong-secret-on-all-nodes)"
			return nil, nil, &storage.Error{Op: "node.loadTrust", Kind: storage.KindInvalid, Text: text, Err: err}
		}
	}
	trust, err = optionfile.LoadClusterSecret(secret, file)
	return trust, created, err
}

// keepSecret saves a secret that the node has created, if any, before anything is encrypted with it. Data that depends
// on another secret gets no new one: it would open nothing, and the operator could mistake its file for the real one.
func (n *Node) keepSecret(created []byte) error {
	encrypts := len(n.fsm.MasterKeys()) > 0
	if created == nil {
		if encrypts && n.keys.SecretPlace() != peer.SecretElsewhere {
			n.logger.Warn("the cluster secret is stored with the data, so anyone who obtains the data can decrypt the objects",
				"do", "keep the secret file only outside the data directory and the drives, and name it with --cluster-secret-file")
		}
		return nil
	}

	sealed, err := secrets.NumbersInUse(n.fsm)
	if err != nil {
		return err
	}
	id := n.dir.Identity()
	use := secretUse{encrypts: encrypts, promoted: id.Promoted, sealed: len(sealed) > 0, hasRun: len(id.SecretMarks) > 0}
	why := use.describe()
	if why == "" {
		return n.dir.WriteSecret(created)
	}

	text := fmt.Sprintf(`%s: start the node with --cluster-secret-file. Only if that secret is lost, create a new one with "ringbin secret -o %s" `+
		"(docs/operate/troubleshooting.md#wrong-secret-on-all-nodes)", why, shell.Quote(n.dir.Path(datadir.SecretFile)))
	return &storage.Error{Op: "node.keepSecret", Kind: storage.KindInvalid, Field: "cluster-secret-file", Text: text}
}

// secretUse is the evidence that a data directory depends on a cluster secret.
type secretUse struct {
	encrypts bool // the state has master keys
	promoted bool
	sealed   bool // the state has anything that a secret encrypts
	hasRun   bool // with a secret, so the part of its Raft log that is not applied yet may have more
}

// describe says why the directory needs its secret, or returns "" if a new one would do.
func (u secretUse) describe() string {
	switch {
	case u.encrypts:
		return "this cluster has used s3.encryption, so its secret is the key to the data"
	case u.promoted:
		return "this node was a standby, so the clients' keys need the old primary's secret"
	case u.sealed:
		return "this cluster's S3 keys or other stored secrets are encrypted with its cluster secret"
	case u.hasRun:
		return "this node has run with a cluster secret that is not in its data directory"
	}
	return ""
}
