package testcluster

import (
	"context"
	"errors"
	iofs "io/fs"
	"os"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/cluster"
	"ringbin/node/datadir"
	"ringbin/node/offline"
)

// restartAndFsck stops all members, runs fsck on each data directory, and starts them again. A fault can leave a
// node running on files that it could not open again, which only a restart reveals. If blobs is true, fsck also hashes
// all stored content.
func (c *Cluster) restartAndFsck(blobs bool) {
	c.tb.Helper()
	members := c.members()
	runConcurrently(members, c.Stop)
	for _, i := range members {
		report, err := c.fsck(i, blobs)
		if err != nil || len(report.Problems) > 0 {
			c.tb.Errorf("fsck of node %d: %v %q", i, err, report.Problems)
		}
	}
	c.restartAll()
	c.WaitReady()
	c.faulted.Store(false)
}

// fsck checks the data directory of a stopped node. fsck reads real files, so it gets a copy of simulated volumes.
func (c *Cluster) fsck(i int, blobs bool) (offline.FsckReport, error) {
	o := offline.FsckOptions{DataDir: c.DataDir(i), Blobs: blobs}
	if mem := c.memoryFS(i); mem != nil {
		o.DataDir = c.tb.TempDir()
		defer func() { _ = os.RemoveAll(o.DataDir) }() // the test's cleanup tries again
		if err := copyDataDir(mem, c.DataDir(i), o.DataDir, c.nodes[i].cfg.RaftLog); err != nil {
			return offline.FsckReport{}, err
		}
	}
	if mounts := c.nodes[i].mounts; blobs && len(mounts.Drives()) > 0 { // the store remembers the paths of its drives
		defer func() { _ = os.RemoveAll(mounts.Root()) }() // the test's cleanup tries again
		if _, err := vfs.Clone(mounts.FS(vfs.Default), vfs.Default, mounts.Root(), mounts.Root()); err != nil {
			return offline.FsckReport{}, err
		}
	}
	return offline.Fsck(context.Background(), o)
}

// memoryFS returns the file system of a node whose disk is in memory, or nil.
func (c *Cluster) memoryFS(i int) vfs.FS {
	if disk := c.nodes[i].disk; disk != nil {
		return disk.FS()
	}
	if sim := c.Sim(); sim != nil {
		return sim.machine(i).mem
	}
	return nil
}

// dataFS returns the file system that has a node's data directory.
func (c *Cluster) dataFS(i int) vfs.FS {
	if mem := c.memoryFS(i); mem != nil {
		return mem
	}
	return vfs.Default
}

// copyDataDir copies a data directory from memory to real files. A bbolt log is in real files already, at the same path.
func copyDataDir(mem vfs.FS, from, to string, kind cluster.LogKind) error {
	if kind == cluster.LogPebble { // real files at that path would belong to another program
		_, err := vfs.Clone(mem, vfs.Default, from, to)
		return err
	}

	log := filepath.Join(from, datadir.Raft)
	err := os.CopyFS(filepath.Join(to, datadir.Raft), os.DirFS(log))
	inMemory := errors.Is(err, iofs.ErrNotExist)
	if err != nil && !inMemory {
		return err
	}
	_, err = vfs.Clone(mem, vfs.Default, from, to, vfs.CloneSkip(func(path string) bool { return path == log && !inMemory }))
	return err
}
