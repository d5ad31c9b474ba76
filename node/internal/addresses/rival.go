package addresses

import (
	"fmt"
	"slices"

	"ringbin/cluster"
	"ringbin/node/shell"
	"ringbin/storage"
)

// A recovery keeps the cluster's id and removes all other members. If two survivors are recovered, each has removed the
// other, so neither asks the other whether it is still a member. Such rivals are two clusters with one id.

// isRival reports whether a node and this one have removed each other.
func (ab *Book) isRival(r cluster.HelloReply) bool {
	id := ab.view.Dir.Identity()
	return r.Removed && r.ClusterID == id.Cluster && slices.Contains(id.Removed, r.Self.ID)
}

// recordRival makes a rival count as another cluster, which health reports. Rivals that start together pass
// [Book.checkNoRivalRuns], so the later one stops here.
func (ab *Book) recordRival(addr string, r cluster.HelloReply) {
	d := ab.discovery
	d.mu.Lock()
	d.rival = addr
	d.mu.Unlock()

	if ab.own.isJoinAddress(addr) {
		d.recordCluster(addr, r.ClusterID+" of "+string(r.Self.ID))
	}

	own := d.processRun()
	if own.Since == 0 || !own.StartedAfter(r.Run) {
		return
	}
	if err := ab.checkNoRivalRuns(); err != nil {
		ab.faults.RecordFatal("another recovered node runs", err)
	}
}

// checkNoRivalRuns returns an error if a rival was found. A node with other members starts anyway, so
// that a recovered test copy cannot stop a whole cluster.
func (ab *Book) checkNoRivalRuns() error {
	d := ab.discovery
	d.mu.Lock()
	rival := d.rival
	d.mu.Unlock()
	if rival == "" || ab.view.HasPeers() {
		return nil
	}

	return &storage.Error{
		Op: "addresses.checkNoRivalRuns", Kind: storage.KindConflict,
		Text: fmt.Sprintf("this node was recovered, but the running node at %s has removed it, so they would be two clusters with different data. "+
			`To keep that node's data, copy this data directory and run "ringbin cluster rejoin --data-dir %s --yes --force". `+
			"To keep this node's data, stop that node, do the same there, and start this one first", rival, shell.Quote(ab.cfg.DataDir)),
	}
}
