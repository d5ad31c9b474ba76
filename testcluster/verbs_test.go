package testcluster

import (
	"bytes"
	"context"
	"errors"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/api"
	"ringbin/cluster"
	"ringbin/node"
	"ringbin/storage"
	"ringbin/testcluster/internal/simnet"
	"ringbin/testcluster/workload"
)

// Only the tests in this directory need the names in this file. Those that only long tests need are in export_test.go.

type Workload = clusterWorkload

func (c *Cluster) StartWorkload(spenders int, seed uint64) *Workload {
	c.tb.Helper()
	return c.startWorkload(spenders, seed)
}

func (c *Cluster) Finish(w *Workload, o Chaos, rep *Report) {
	c.tb.Helper()
	c.finish(w, o, rep)
}

func (c *Cluster) StartWriters(o workload.WritersOptions) *workload.Writers {
	c.tb.Helper()
	return c.startWriters(o)
}

func (c *Cluster) AskToLeave(i, through int, force bool) {
	c.tb.Helper()
	c.askToLeave(i, through, force)
}

func (c *Cluster) WaitLeft(i int) {
	c.tb.Helper()
	c.waitLeft(i)
}

func (c *Cluster) LoseDisk(i int) {
	c.tb.Helper()
	c.loseDisk(i)
}

func (c *Cluster) Collect(i int) error { return c.collect(i) }

// Acked returns the distinct CIDs of acknowledged uploads that have not expired.
func (c *Cluster) Acked() []storage.CID { return c.clients.Journal.Readable(c.latestClock()) }

// Excuse marks content as destroyed on purpose. The checks at the end of the test no longer require
// it to be readable.
func (c *Cluster) Excuse(cid storage.CID) { c.clients.Journal.Excuse(cid) }

// Forget exempts one upload from the final check that all uploads are readable. The upload is
// identified by its account's API key and its CID.
func (c *Cluster) Forget(key string, cid storage.CID) { c.clients.Journal.Forget(key, cid) }

// Resurrect starts a node that [Cluster.Lose] killed, on its old disk. The caller must close the node.
func (c *Cluster) Resurrect(i int) *node.Node {
	c.tb.Helper()
	c.requireDown(i)
	n, err := node.Open(context.Background(), c.prepareMachine(i), api.New)
	if err != nil {
		c.tb.Fatalf("node %d: %v", i, err)
	}
	return n
}

// rotProbe is the length of the prefix by which RotBlobs finds a blob in a node's files.
const rotProbe = 48

// RotBlobs simulates bit rot: it finds each of the given blobs in node i's sstables and flips one of its bits. The
// node must be down. It returns the number of flipped bits.
func (c *Cluster) RotBlobs(i int, contents ...[]byte) (places int) {
	c.tb.Helper()
	c.requireNodes(i)
	for _, content := range contents {
		c.require(len(content) >= rotProbe, "RotBlobs needs at least %d bytes of each content, and got %d", rotProbe, len(content))
	}
	c.faults.addCall("RotBlobs(%d)", i)

	fs := c.dataFS(i)
	err := walkFiles(fs, filepath.Join(c.DataDir(i), "blobs"), func(path string, b []byte) {
		if filepath.Ext(path) != ".sst" || !strings.HasPrefix(filepath.Base(filepath.Dir(path)), "db") {
			return
		}
		for _, content := range contents {
			at := bytes.Index(b, content[:rotProbe])
			if at < 0 {
				continue
			}
			at += rotProbe / 2
			b[at] ^= 1
			if err := overwriteByte(fs, path, at, b[at]); err != nil {
				c.tb.Fatal(err)
			}
			places++
		}
	})
	c.require(err == nil, "cannot read the blobs of node %d: %v", i, err)
	return places
}

func overwriteByte(fs vfs.FS, path string, at int, b byte) error {
	f, err := fs.OpenReadWrite(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	_, err = f.WriteAt([]byte{b}, int64(at))
	return errors.Join(err, f.Sync(), f.Close())
}

// Parallel calls t.Parallel, because tests of clusters wait most of the time. It
// does nothing in a simulation, where waiting takes no real time.
func Parallel(t *testing.T) {
	t.Helper()
	if SimOf(t) == nil {
		t.Parallel()
	}
}

// UseLog sets the kind of Raft log for clusters that start after the call. The default is [cluster.LogPebble], which
// is on the simulated disk. [cluster.LogBolt], production's default, works only on real files, so slow disks and power
// losses do not affect it.
func (s *Sim) UseLog(kind cluster.LogKind) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.log = kind
}

// Note records a fault that the test injected by itself, so that it appears in the simulation's event log and report.
func (s *Sim) Note(what string) {
	s.faults.add("%s", what)
	s.history.recordFault(what, simnet.ClientMachine)
}

// GossipSyncs returns the number of connections that gossip opened to exchange
// its complete state.
func (s *Sim) GossipSyncs() int { return s.net.CountGossipSyncs() }
