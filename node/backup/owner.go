package backup

import (
	"context"
	"fmt"
	"slices"

	"ringbin/node/feed"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// A target belongs to the cluster of its default backup, and refuses all others. Otherwise a copy that was restored for a
// test, or a replaced cluster that has started again, would decide what the next restore returns.

// lineage is a cluster and its predecessors.
type lineage struct {
	id           string
	former       []string // from which it was restored or promoted
	handedOverBy []string // those of them that have stopped their writes for it
	began        uint64   // the index from which its log is its own
}

func lineageOf(id string, epoch meta.Epoch) lineage {
	return lineage{id: id, former: epoch.FormerClusters, handedOverBy: epoch.HandedOverBy, began: epoch.Index}
}

func lineageInFeed(batch feed.Batch) lineage {
	return lineage{id: batch.Cluster, former: batch.Former, handedOverBy: batch.HandedOverBy, began: batch.EpochIndex}
}

// checkOwner returns an error unless a cluster may add its backups to the catalog. See [CreateOptions] for `adopt`.
func (c catalog) checkOwner(cluster lineage, adopt bool) error {
	owner := c.cluster()
	if owner == "" || owner == cluster.id {
		return nil
	}

	at := c.defaultIndex()
	wasOwner := c[:at].hasBackupOf(cluster.id)
	isRelated := c.hasBackupOf(cluster.id) || c.hasBackupOf(cluster.former...)
	switch {
	case adopt && isRelated:
		return nil
	case adopt:
		return badOptionError("adopt", "this backup belongs to cluster %s, from which %s was neither promoted nor restored: use another location", owner, cluster.id)
	case wasOwner && slices.Contains(cluster.former, owner):
		return ownerError("cluster %s, the predecessor of this cluster (%s), has taken this backup back, so both may be running: "+
			"stop the one that clients do not use, and see %s", owner, cluster.id, aboutOwners)
	case wasOwner, slices.Contains(c[at].Former, cluster.id):
		return replacedError(owner, cluster.id)
	case slices.Contains(cluster.handedOverBy, owner):
		return nil
	case isRelated:
		return OtherClusterError(owner, cluster.id)
	}
	return ownerError(otherCluster+"If this node has lost its data, keep the backup and restore it", owner, cluster.id)
}

// checkOwnerOfLog is checkOwner for a follower. `writer` is the cluster of the newest segment, if that is known. It may
// not have finished its first snapshot.
func (c catalog) checkOwnerOfLog(writer string, batch feed.Batch) error {
	isForeign := writer != "" && writer != batch.Cluster
	if isForeign && batch.HandedTo != "" && !c.hasBackupOf(writer) && !slices.Contains(batch.Former, writer) {
		return replacedError(writer, batch.Cluster)
	}
	if isForeign && c.cluster() == "" {
		c = catalog{{Manifest: Manifest{Cluster: writer}, Default: true}}
	}
	return c.checkOwner(lineageInFeed(batch), false)
}

// checkSwitchStands refuses the successor of a planned switch if the target shows that its owner has served clients
// again since then. The operator has then given the successor up, with a forced cancellation of the handover.
func (tg *target) checkSwitchStands(ctx context.Context, c catalog, successor lineage) error {
	owner := c.cluster()
	if !slices.Contains(successor.handedOverBy, owner) {
		return nil
	}
	undone := ownerError("cluster %s has accepted writes again after its handover to this cluster (%s), so both may be running: "+
		"stop the one that clients do not use, and see %s", owner, successor.id, aboutOwners)

	newest := c[c.defaultIndex()]
	if newest.Index >= successor.began && !newest.HandedOver {
		return undone
	}

	all, err := tg.listLogs(ctx)
	if err != nil {
		return err
	}
	end := all[c.lastLogOf(owner)].end()
	if end.last < successor.began {
		return nil
	}
	last, err := tg.readSegment(ctx, end)
	switch {
	case isMissingOrCorrupt(err):
		return OtherClusterError(owner, successor.id)
	case err != nil:
		return err
	case !last.HandedOver:
		return undone
	}
	return nil
}

// lastLogOf returns the log of a cluster's newest snapshot that has one, or "".
func (c catalog) lastLogOf(cluster string) string {
	for _, l := range slices.Backward(c) {
		if l.Cluster == cluster && l.Log != "" {
			return l.Log
		}
	}
	return ""
}

func (c catalog) hasBackupOf(clusters ...string) bool {
	return slices.ContainsFunc(c, func(l Listed) bool { return slices.Contains(clusters, l.Cluster) })
}

// CheckOwner returns the error with which the target of this manifest, its latest, would refuse a cluster.
func (m Manifest) CheckOwner(id string, epoch meta.Epoch) error {
	return catalog{{Manifest: m, Default: true}}.checkOwner(lineageOf(id, epoch), false)
}

// AfterAdoption tells the operator when a node notices that its cluster has adopted the target.
const AfterAdoption = "a schedule resumes and clears its warning at its next attempt, within a quarter of --backup-every, or a minute with --backup-follow"

const (
	otherCluster = "this backup belongs to cluster %s, but the node belongs to %s: use a separate location for each cluster. "
	aboutOwners  = "docs/reference/backups.md#owner-of-a-target"
)

// OtherClusterError returns the error for a backup location that belongs to a different cluster. `was` is the cluster
// id in the existing backup, and `is` is the id of the cluster being backed up.
func OtherClusterError(was, is string) error {
	return ownerError(otherCluster+`If it replaces that cluster, run "ringbin backup create DIR --adopt" once; %s`, was, is, AfterAdoption)
}

func replacedError(successor, id string) error {
	return ownerError("a successor has replaced this cluster (%s), and this backup belongs to cluster %s now: "+
		"stop this cluster, and keep its data. If the successor was only a test, see %s", id, successor, aboutOwners)
}

// clusterChangedError is for a source that answers for another cluster than it did earlier in the run.
func clusterChangedError(was, is string) error {
	return ownerError("the backup began with cluster %s, but a node of cluster %s has answered: check that all URLs lead to one cluster", was, is)
}

func ownerError(format string, args ...any) error {
	return &storage.Error{Op: "backup.checkOwner", Kind: storage.KindConflict, Text: fmt.Sprintf(format, args...)}
}
