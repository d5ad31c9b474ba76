package node

import (
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"ringbin/cluster"
	"ringbin/node/datadir"
	"ringbin/node/health"
	"ringbin/node/internal/secrets"
	"ringbin/node/service/state"
	"ringbin/storage"
)

// wrongSecretDelay is how long a node with the wrong cluster secret keeps running before it stops itself. The
// delay lets the other members notice the wrong secret in their health checks, which run every healthCheckEvery.
// It is a little shorter than that interval, so that the node stops at its own next check.
const wrongSecretDelay = healthCheckEvery - time.Second

// checkSecret stops this node if it has the wrong cluster secret. Otherwise an operator could believe that
// the other members are dead, and make a second cluster out of this node. `members` are the other members.
// `responded` is how many of them have the same secret as this node.
//
// The reachable members decide by majority which secret is right. This node votes for its own secret if it
// has ever reached a leader with it. So in a cluster of two, the node whose secret was changed stops. A node
// that reaches nobody keeps running: it may be alone, or the first to start after the secret was changed on
// all machines. A node that has reached a leader since its start is never stopped.
func (mon *monitor) checkSecret(began time.Time, members []storage.NodeID, responded int) {
	var otherSecret []string
	for _, id := range members {
		if mon.unreachable.HadOtherSecret(id) {
			addr, _ := mon.addresses.resolve(id)
			otherSecret = append(otherSecret, addr)
		}
	}
	wrong := !mon.keys.secretProven.Load() && hasWrongSecret(len(otherSecret), responded, mon.dir.Identity().SecretMarks, mon.keys.trust.Marks())
	slices.Sort(otherSecret)
	mon.mu.Lock()
	if len(otherSecret) > 0 && !slices.Equal(otherSecret, mon.otherSecretAddrs) {
		mon.logger.Warn("members have another cluster secret than this node", "members", strings.Join(otherSecret, ", "), "do", health.AdviceFor(health.CodeOtherSecret).Do)
	}
	mon.otherSecretAddrs = otherSecret
	switch {
	case !wrong:
		mon.outvoted = time.Time{}
	case mon.outvoted.IsZero():
		mon.outvoted = began
	}
	stops := !mon.outvoted.IsZero() && began.Sub(mon.outvoted) >= wrongSecretDelay
	mon.mu.Unlock()
	if stops {
		mon.faults.fail("another cluster secret", cluster.WrongSecret("node.checkSecret", otherSecret))
	}
}

// hasWrongSecret reports whether more members use a different cluster secret (`otherSecret`) than use this node's
// (`same`). Both count only reachable members. This node counts itself, too, if its secret has worked before:
// that is, if one of its current secret fingerprints (`marks`) is among those saved by earlier runs (`proven`).
func hasWrongSecret(otherSecret, same int, proven, marks []string) bool {
	return otherSecret > same+count(!secretReplaced(proven, marks))
}

// secretReplaced reports whether none of this node's secret fingerprints (`marks`) is among those saved by
// earlier runs (`proven`). A rotation always keeps one. Older versions saved none, which counts as unchanged.
func secretReplaced(proven, marks []string) bool {
	return len(proven) > 0 && !slices.ContainsFunc(proven, func(mark string) bool { return slices.Contains(marks, mark) })
}

// unlistedMembers returns the other servers of Raft's configuration that the metadata does not list, until
// this node has reached a leader. The metadata is not synced to disk, so after a crash it may lack members,
// and without a leader the node can't apply its log again.
func (mon *monitor) unlistedMembers() []storage.NodeID {
	raft, ok := mon.raft()
	if !ok || mon.keys.secretProven.Load() {
		return nil
	}
	var ids []storage.NodeID
	for _, s := range raft.Servers() {
		if _, listed := mon.fsm.Node(s.ID); !listed && s.ID != mon.self() {
			ids = append(ids, s.ID)
		}
	}
	return ids
}

// otherSecretReasons returns a health reason if members have another cluster secret than this node.
func (mon *monitor) otherSecretReasons(down []health.DownMember) []health.Reason {
	down = slices.Clone(down)
	for _, id := range mon.unlistedMembers() {
		addr, _ := mon.addresses.resolve(id)
		down = append(down, health.DownMember{ID: string(id), Name: string(id), RPC: addr, OtherSecret: mon.unreachable.HadOtherSecret(id)})
	}
	return health.OtherSecretReasons(down)
}

// saveSecretMarks records that this node's cluster secrets are valid, by saving their fingerprints to disk.
// It is called once the node has reached a leader with these secrets.
func (kr *keyring) saveSecretMarks() {
	kr.secretProven.Store(true)
	marks := kr.trust.Marks()
	if slices.Equal(kr.dir.Identity().SecretMarks, marks) {
		return
	}
	if secretReplaced(kr.dir.Identity().SecretMarks, marks) {
		kr.logger.Warn("the cluster secret is not the one of the last run: the admin and backup tokens have changed, and stored secrets that the old one encrypted are unreadable",
			"do", "if this was not intended, restore the previous secret file and restart the node")
	}
	if err := kr.dir.Update(func(r *datadir.Identity) { r.SecretMarks = marks }); err != nil {
		kr.logger.Error("marks of the cluster secret not written down", "err", err)
	}
}

// keyring derives the keys that encrypt stored secrets from the cluster secret. It also re-encrypts
// stored secrets after a rotation, and finds those that none of its keys decrypts.
type keyring struct {
	*localView

	trust *cluster.Trust
	state *state.State

	sealers      sync.Map    // *secrets.Sealer by sealerName
	secretProven atomic.Bool // set once this node has reached a leader since its start
	// unreadable reports the stored secrets that this node can't decrypt; nil: there are none.
	unreadable atomic.Pointer[health.Reason]
}

func newKeyring(view *localView, trust *cluster.Trust, st *state.State) *keyring {
	return &keyring{localView: view, trust: trust, state: st}
}

// sealer returns the object that encrypts and decrypts one kind of stored secrets. Each of its keys
// is derived from one of the node's cluster secrets and a cluster id. The keys for this cluster's
// id come first, followed by those for the clusters that it was restored from.
func (kr *keyring) sealer(kind cluster.SealInfo) (*secrets.Sealer, error) {
	const op = "node.sealer"
	id := kr.clusterID()
	if id == "" {
		return nil, state.NoLeader(op, nil)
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
	var keys []cluster.SealKey
	for _, id := range clusters {
		of, err := kr.trust.SealKeys(id, kind)
		if err != nil {
			return nil, err
		}
		keys = append(keys, of...)
	}
	s, err := secrets.New(keys)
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

// openSecrets returns the configured secret files that every user of this machine can read.
func (c Config) openSecrets() []health.OpenSecret {
	files := []string{c.TLSKey, c.SMTP.PasswordFile, c.OIDC.ClientSecretFile, c.Backup.Access.KeyFile, c.Backup.Access.CredentialsFile}
	if len(c.Secret) == 0 {
		files = append(files, c.SecretFile)
	}
	return health.OpenSecrets(files...)
}

// warnOfModes logs a warning for each private file that other users of this machine can read.
func (n *Node) warnOfModes() {
	if err := n.dir.Protect(); err != nil {
		n.logger.Warn("other users may have access to the data directory", "err", err)
	}
	for _, s := range n.cfg.openSecrets() {
		n.logger.Warn("every user of this machine can read a secret", "file", s.File, "run", s.Mend)
	}
}
