package node

import (
	"slices"
	"time"

	"ringbin/cluster"
	"ringbin/node/datadir"
	"ringbin/node/health"
	"ringbin/node/secrets"
	"ringbin/node/state"
	"ringbin/storage"
)

// secretShown is how long a node with the wrong cluster secret runs before it ends. The other
// members check every lookEvery which members answer, and find it in that time. It is a little
// shorter than lookEvery, so that this node's own next check ends it.
const secretShown = lookEvery - time.Second

// checkSecret ends this node if its cluster secret is the wrong one. Otherwise an operator could take
// the other members for dead, and make a second cluster out of this one. members are the other
// members; of them, answered have the same secret.
//
// The members that can be reached decide by majority. This node counts as one with the right secret
// if it once reached a leader with it. So of two nodes, the one whose secret was changed ends. A
// node that reaches nobody goes on: it may be alone, or the first one after the secret was
// changed on all machines. A node that has reached a leader since its start never ends.
func (h *healthWatch) checkSecret(began time.Time, members []storage.NodeID, answered int) {
	n := h.n
	var strange []string
	for _, id := range members {
		if h.unreachable.HadOtherSecret(id) {
			addr, _ := n.resolve(id)
			strange = append(strange, addr)
		}
	}
	wrong := !n.secretProven.Load() && hasWrongSecret(len(strange), answered, n.dir.Identity().SecretMarks, n.trust.Marks())
	h.mu.Lock()
	switch {
	case !wrong:
		h.outvoted = time.Time{}
	case h.outvoted.IsZero():
		h.outvoted = began
	}
	ends := !h.outvoted.IsZero() && began.Sub(h.outvoted) >= secretShown
	h.mu.Unlock()
	if ends {
		slices.Sort(strange)
		n.fail("another cluster secret", cluster.WrongSecret("node.checkSecret", strange))
	}
}

// hasWrongSecret is the decision of checkSecret. Strange counts the members that could be reached and
// have another secret than this node. Same counts those with its own secret. proven has the marks of the secrets with
// which this node reached a leader in earlier runs. marks has those of its secrets now.
func hasWrongSecret(strange, same int, proven, marks []string) bool {
	// An older version recorded no marks. Its secret counts as proven.
	if len(proven) == 0 || slices.ContainsFunc(proven, func(mark string) bool { return slices.Contains(marks, mark) }) {
		same++
	}
	return strange > same
}

// keepSecretMarks records that this node has reached a leader with its cluster secrets.
func (n *Node) keepSecretMarks() {
	n.secretProven.Store(true)
	marks := n.trust.Marks()
	if slices.Equal(n.dir.Identity().SecretMarks, marks) {
		return
	}
	if err := n.dir.Update(func(r *datadir.Identity) { r.SecretMarks = marks }); err != nil {
		n.logger.Error("marks of the cluster secret not written down", "err", err)
	}
}

// sealer returns the object that encrypts and decrypts one kind of secrets. Its
// keys are derived from all cluster secrets that the node has, first with this
// cluster's id, then with the ids of the clusters that it was restored from.
func (n *Node) sealer(kind cluster.SealInfo) (*secrets.Sealer, error) {
	const op = "node.sealer"
	id := n.clusterID()
	if id == "" {
		return nil, state.NoLeader(op, nil)
	}
	epoch, err := n.fsm.Epoch()
	if err != nil {
		return nil, err
	}
	var keys []cluster.SealKey
	for _, id := range append([]string{id}, epoch.FormerClusters...) {
		of, err := n.trust.SealKeys(id, kind)
		if err != nil {
			return nil, err
		}
		keys = append(keys, of...)
	}
	s, err := secrets.New(keys)
	return s, storage.Wrap(op, storage.KindInternal, err)
}

// openSecrets returns the files with secrets that the operator named and that every user
// of this machine can read.
func (n *Node) openSecrets() []health.OpenSecret {
	files := []string{n.cfg.TLSKey, n.cfg.SMTP.PasswordFile, n.cfg.OIDC.ClientSecretFile, n.cfg.Backup.Access.KeyFile, n.cfg.Backup.Access.CredentialsFile}
	if len(n.cfg.Secret) == 0 {
		files = append(files, n.cfg.SecretFile)
	}
	return health.OpenSecrets(files...)
}

// warnOfModes logs files that other users of this machine can read and should not.
func (n *Node) warnOfModes() {
	if err := n.dir.Protect(); err != nil {
		n.logger.Warn("other users may have access to the data directory", "err", err)
	}
	for _, s := range n.openSecrets() {
		n.logger.Warn("every user of this machine can read a secret", "file", s.File, "run", s.Mend)
	}
}
