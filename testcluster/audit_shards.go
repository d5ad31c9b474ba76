package testcluster

import (
	"fmt"
	"slices"

	"ringbin/node"
	"ringbin/storage"
	"ringbin/testcluster/wait"
)

// auditShards checks the place of every shard (invariant I17), and returns their number. Each is on its owner, no zone
// has more of one content than it can lose, and siblings use as many drives as they can. The cluster must be healthy.
func (c *Cluster) auditShards() (shards int) {
	c.tb.Helper()
	wait.Until(c.tb, convergeWait, "shards in their places (invariant I17)", func() string {
		shards = 0
		type setInZone struct {
			set  storage.CID
			zone string
		}
		together := map[setInZone]int{}
		for i := range c.nodes {
			if c.Running(i) == nil {
				continue
			}
			owned, problem := c.checkShardsOf(i)
			if problem != "" {
				return fmt.Sprintf("node %d %s", i, problem)
			}
			ring, _ := c.Node(i).Rings()
			for _, shard := range owned {
				at := setInZone{shard.ShardSet(), ring.OwnersOf(shard)[0].Domain()}
				if together[at]++; together[at] > shard.Scheme().Parity() {
					return fmt.Sprintf("%s has %d shards of one content, such as %s", at.zone, together[at], shard)
				}
			}
			shards += len(owned)
		}
		return ""
	})
	return shards
}

// checkShardsOf returns the shards that a running node owns. It also describes the first one that is misplaced, if any.
func (c *Cluster) checkShardsOf(i int) (owned []storage.CID, problem string) {
	n, good := c.Node(i), map[storage.CID]bool{}
	ring, _ := n.Rings()
	err := forEachReplica(n, func(b storage.BlobInfo) { good[b.CID] = !b.Corrupt })
	if err == nil {
		err = forEachCatalogued(n, func(name storage.CID) {
			if name.IsShard() && ring.Owns(n.ID(), name) {
				owned = append(owned, name)
			}
		})
	}
	if err != nil {
		return nil, err.Error()
	}
	if k := slices.IndexFunc(owned, func(shard storage.CID) bool { return !good[shard] }); k >= 0 {
		return nil, fmt.Sprintf("owns %s and has no good copy", owned[k])
	}
	return owned, c.describeSharedDrive(i, owned)
}

// describeSharedDrive returns "" unless one of the shards has no file on the node's drives, or shares its drive with
// a sibling although another drive has none.
func (c *Cluster) describeSharedDrive(i int, shards []storage.CID) string {
	var drives [][]storage.CID
	for d := range c.Drives(i) {
		if c.DriveStatus(i, d).State == storage.DriveOK {
			drives = append(drives, c.BlobsOnDrive(i, d))
		}
	}
	for _, shard := range shards {
		var siblings []int // on each drive
		found := len(drives) == 0
		for _, files := range drives {
			found = found || slices.Contains(files, shard)
			siblings = append(siblings, len(slices.DeleteFunc(slices.Clone(files), func(name storage.CID) bool { return name.ShardSet() != shard.ShardSet() })))
		}
		if !found {
			return fmt.Sprintf("has %s on none of its drives", shard)
		}
		if slices.Contains(siblings, 0) && slices.Max(siblings) > 1 {
			return fmt.Sprintf("has %v of the siblings of %s on its drives", siblings, shard)
		}
	}
	return ""
}

// forEachCatalogued calls `each` for the blobs that the cluster must store, according to a node's metadata.
func forEachCatalogued(n *node.Node, each func(storage.CID)) error {
	page := func(after *storage.CID) ([]storage.CID, error) { return n.Catalogued(after, auditPage) }
	return forEachListItem(page, each, func(cid storage.CID) storage.CID { return cid })
}
