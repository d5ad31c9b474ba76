package testcluster

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"path"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/cluster"
	"ringbin/storage/durable"
	"ringbin/testcluster/internal/simdisk"
)

// This file has the mistakes that operators make with data directories. They need a simulation with its
// default Raft log, because only there the whole data directory is on one simulated disk.

// refusalWait is how long a node that may have been started by mistake gets to become ready.
const refusalWait = 8 * time.Second

// simulatedMachine returns the machine of node i. The test fails unless it has the node's whole data directory.
func (c *Cluster) simulatedMachine(i int) *machine {
	c.tb.Helper()
	c.requireNodes(i)
	if c.Sim() == nil || c.nodes[i].disk != nil || c.nodes[i].cfg.RaftLog != cluster.LogPebble {
		c.tb.Fatal("this method needs a cluster inside Simulate, with the default Raft log and without Options.Disks")
	}
	return c.Sim().machine(i)
}

// CopyDataDir copies a node's data directory to a new path on its machine. The copy of a running node is that
// of one instant, like a snapshot of the file system. To start it, see [Cluster.MoveDataDir],
// [Cluster.Reconfigure] and [Cluster.StartSecondProcess].
func (c *Cluster) CopyDataDir(i int, to string) {
	c.tb.Helper()
	disk := c.simulatedMachine(i).mem
	c.require(to != "", "CopyDataDir needs the path of the copy")
	source := disk
	if c.Running(i) != nil {
		source = disk.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 100, RNG: rand.New(rand.NewPCG(0, 0))})
	}
	if err := errors.Join(durable.MkdirAll(disk, to), simdisk.CopyTree(source, c.DataDir(i), disk, to, nil)); err != nil {
		c.tb.Fatal(err)
	}
}

// MoveDataDir renames a data directory on the machine of a node that is down. The new path must not exist.
// A node whose directory was moved away starts with an empty one, as after a boot without that volume.
func (c *Cluster) MoveDataDir(i int, from, to string) {
	c.tb.Helper()
	disk := c.simulatedMachine(i).mem
	if _, err := disk.Stat(to); err == nil || c.Running(i) != nil {
		c.tb.Fatalf("cannot move %s: node %d is running, or %s exists", from, i, to)
	}
	err := errors.Join(durable.MkdirAll(disk, path.Dir(to)), durable.Rename(disk, from, to), durable.SyncDir(disk, path.Dir(from)))
	if err != nil {
		c.tb.Fatal(err)
	}
}

// TryRestart starts nodes that are down, and waits until they are ready. Unlike [Cluster.Restart], it allows them
// to refuse: if one of them fails or is not ready within 8 seconds, it stops them all and returns the reason.
func (c *Cluster) TryRestart(nodes ...int) error {
	c.tb.Helper()
	for _, i := range nodes {
		if c.Running(i) != nil {
			return fmt.Errorf("node %d is running: call Stop or Kill first", i)
		}
	}
	c.faults.addCall("TryRestart(%v)", nodes)

	var err error
	for _, i := range nodes {
		err = errors.Join(err, c.tryOpen(i))
	}
	ctx, cancel := context.WithTimeout(context.Background(), c.scaleWithElections(refusalWait))
	defer cancel()
	for _, i := range nodes {
		if err == nil {
			err = c.Node(i).WaitReady(ctx)
		}
	}
	if err != nil {
		for _, i := range nodes {
			c.stop(cancelledContext(), i)
		}
	}
	return err
}
