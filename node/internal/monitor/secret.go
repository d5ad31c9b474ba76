package monitor

import (
	"slices"
	"strings"
	"time"

	"ringbin/cluster"
	"ringbin/node/health"
	"ringbin/storage"
)

// wrongSecretDelay is how long a node with the wrong cluster secret keeps running before it stops itself. The
// delay lets the other members notice the wrong secret in their health checks, which run every CheckEvery.
// It is a little shorter than that interval, so that the node stops at its own next check.
const wrongSecretDelay = CheckEvery - time.Second

// stopIfWrongSecret stops this node if it has the wrong cluster secret. Otherwise an operator could believe that
// the other members are dead, and make a second cluster out of this node. `members` are the other members.
// `responded` is how many of them have the same secret as this node.
//
// The reachable members decide by majority which secret is right. This node votes for its own secret if it
// has ever reached a leader with it. So in a cluster of two, the node whose secret was changed stops. A node
// that reaches nobody keeps running: it may be alone, or the first to start after the secret was changed on
// all machines. A node that has reached a leader since its start is never stopped.
func (mon *Monitor) stopIfWrongSecret(began time.Time, members []storage.NodeID, responded int) {
	var otherSecret []string
	for _, id := range members {
		if mon.unreachable.HadOtherSecret(id) {
			addr, _ := mon.addresses.Resolve(id)
			otherSecret = append(otherSecret, addr)
		}
	}

	wrong := mon.keys.IsSecretOutvoted(len(otherSecret), responded)
	slices.Sort(otherSecret)
	mon.mu.Lock()
	if len(otherSecret) > 0 && !slices.Equal(otherSecret, mon.otherSecretAddrs) {
		mon.view.Logger.Warn("members have a different cluster secret than this node",
			"members", strings.Join(otherSecret, ", "), "do", health.AdviceFor(health.CodeOtherSecret).Do)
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
		mon.faults.RecordFatal("another cluster secret", cluster.WrongSecretError("monitor.stopIfWrongSecret", otherSecret))
	}
}

// serversMissingFromMetadata returns the other servers of Raft's configuration that the metadata does not list, until
// this node has reached a leader. The metadata is not synced to disk, so after a crash it may lack members,
// and without a leader the node can't apply its log again.
func (mon *Monitor) serversMissingFromMetadata() []storage.NodeID {
	raft, ok := mon.view.Raft()
	if !ok || mon.keys.IsSecretProven() {
		return nil
	}
	var ids []storage.NodeID
	for _, s := range raft.Servers() {
		if _, listed := mon.view.FSM.Node(s.ID); !listed && s.ID != mon.view.SelfID() {
			ids = append(ids, s.ID)
		}
	}
	return ids
}

// secretMismatchReasons returns a health reason if members have another cluster secret than this node.
func (mon *Monitor) secretMismatchReasons(down []health.DownMember) []health.Reason {
	down = slices.Clone(down)
	for _, id := range mon.serversMissingFromMetadata() {
		addr, _ := mon.addresses.Resolve(id)
		down = append(down, health.DownMember{
			ID:          string(id),
			Name:        string(id),
			RPC:         addr,
			OtherSecret: mon.unreachable.HadOtherSecret(id),
		})
	}
	return health.SecretMismatchReasons(down)
}
