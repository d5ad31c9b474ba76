//go:build !quick

package testcluster

import (
	"context"
	"slices"
	"time"

	"ringbin/cluster"
	"ringbin/node/backup"
	"ringbin/node/datadir"
	"ringbin/storage"
	"ringbin/testcluster/internal/links"
)

// PartialFaults are the faults during which the other nodes must make progress.
var PartialFaults = partialFaults

// Impair starts a partial failure of node i, which lasts until [Cluster.Heal].
func (c *Cluster) Impair(i int, kind links.Partial) { c.impair(i, kind) }

// WritePauseDuring injects a fault on node i, uploads through the other nodes for d, and returns the longest write pause.
func (c *Cluster) WritePauseDuring(f Fault, i int, d time.Duration) time.Duration {
	c.tb.Helper()
	pause, _ := (&faultSite{c: c, i: i}).injectAndCheckProgress(f, c.createProgressKey([]Fault{f}), d)
	return pause
}

// AuditShards checks the node and the drive of every shard, and returns their number.
func (c *Cluster) AuditShards() int {
	c.tb.Helper()
	return c.auditShards()
}

// FormWatch counts conversions, and the erasures of replaced blobs.
type FormWatch = formWatch

// Look adds the changes since the last call to a report.
func (f *FormWatch) Look(c *Cluster, rep *CodingReport) { f.look(c, rep) }

// HasOtherForms reports whether a running node needs or stores large content in a form other than the scheme.
func (c *Cluster) HasOtherForms(scheme storage.Scheme) bool {
	return slices.ContainsFunc(c.members(), func(i int) bool {
		n := c.Running(i)
		if n == nil {
			return false
		}
		other, err := countOtherForms(n, scheme)
		return other > 0 || err != nil
	})
}

// BlockWritesAfter lets the drives of node i take n more writes or syncs. The next one closes the channel, and blocks
// until the node loses power.
func (c *Cluster) BlockWritesAfter(i, n int) (reached <-chan struct{}) {
	return c.nodes[i].mounts.BlockWritesAfter(n)
}

// IsSyncingLog reports whether node i has written to its Raft log's journal, and has not synced that yet.
func (s *Sim) IsSyncingLog(i int) bool { return s.machine(i).torn.Load().IsPending() }

// FailLog makes the appends to the journal of node i fail, or ends that.
func (s *Sim) FailLog(i int, fails bool) { s.machine(i).noLog.Store(fails) }

// LogFormat returns the format in the node.json of node i, and whether its Raft log has a journal.
func (c *Cluster) LogFormat(i int) (format int, hasJournal bool) {
	fs := c.dataFS(i)
	_, err := fs.Stat(fs.PathJoin(c.DataDir(i), datadir.Raft, "raft.journal"))
	return datadir.PeekIdentityIn(fs, c.DataDir(i)).Format, err == nil
}

// PowerLossOf is like [Cluster.PowerLoss] for several machines at the same moment.
func (c *Cluster) PowerLossOf(nodes ...int) {
	c.tb.Helper()
	for _, i := range nodes {
		c.crashProcessOrMachine(i, powerLost)
	}
	runConcurrently(nodes, func(i int) { c.stop(cancelledContext(), i) })
}

// RestoreAt is like [Cluster.Restore] for a moment, and for a node without drives.
func (c *Cluster) RestoreAt(i int, backupDir, at string) (report backup.RestoreReport, err error) {
	c.tb.Helper()
	err = c.withRealDataDir(i, func(dir string) (err error) {
		o := backup.RestoreOptions{Dir: backupDir, At: at, DataDir: dir, Secret: c.Config(i).Secret, RaftLog: cluster.LogPebble}
		report, err = backup.Restore(context.Background(), o)
		return err
	})
	return report, err
}
