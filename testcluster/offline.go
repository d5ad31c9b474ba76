package testcluster

import (
	"context"
	"errors"
	iofs "io/fs"
	"os"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/cluster"
	"ringbin/node/backup"
	"ringbin/node/offline"
	"ringbin/testcluster/internal/simdisk"
)

// This file has the commands that an operator runs on the machine of a stopped node, for a simulation with its default
// Raft log. The commands work on real files, so they get copies, and their changes are copied back.

// Recover runs "ringbin cluster recover --yes" for node i.
func (c *Cluster) Recover(i int) error {
	c.tb.Helper()
	return c.withRealDataDir(i, func(dir string) error {
		_, err := offline.Recover(context.Background(), offline.RecoverOptions{DataDir: dir, Do: true, Dial: c.Sim().clients.DialContext})
		return err
	})
}

// Rejoin runs "ringbin cluster rejoin --yes" for node i.
func (c *Cluster) Rejoin(i int) error {
	c.tb.Helper()
	return c.withRealDataDir(i, func(dir string) error {
		_, _, err := offline.ResetMembership(dir)
		return err
	})
}

// Restore runs "ringbin backup restore" for node i, with its drives and its secret. Its data directory must be empty or
// missing. The drives' markers name the temporary path of the restore, so the node finds that its directory has moved.
func (c *Cluster) Restore(i int, backupDir string) error {
	c.tb.Helper()
	cfg := c.Config(i)
	return c.withRealDataDir(i, func(dir string) error {
		return c.withRealDrives(i, func() error {
			_, err := backup.Restore(context.Background(), backup.RestoreOptions{
				Dir: backupDir, DataDir: dir, Drives: cfg.Drives, Secret: cfg.Secret, RaftLog: cluster.LogPebble,
			})
			return err
		})
	})
}

func (c *Cluster) withRealDataDir(i int, command func(dir string) error) error {
	c.tb.Helper()
	disk, dir := c.simulatedMachine(i).mem, filepath.Join(c.tb.TempDir(), "data")
	c.requireDown(i)
	defer func() { _ = os.RemoveAll(dir) }() // the test's cleanup tries again
	if _, err := vfs.Clone(disk, vfs.Default, c.DataDir(i), dir); err != nil && !errors.Is(err, iofs.ErrNotExist) {
		return err
	}
	if err := command(dir); err != nil {
		return err
	}
	return simdisk.MirrorTree(vfs.Default, dir, disk, c.DataDir(i))
}

// withRealDrives ignores the faults of the drives.
func (c *Cluster) withRealDrives(i int, command func() error) error {
	defer func() { _ = os.RemoveAll(c.nodes[i].mounts.Root()) }() // the test's cleanup tries again
	for d, volume := range c.Drives(i) {
		if _, err := vfs.Clone(volume.Contents(), vfs.Default, "/", c.DrivePath(i, d)); err != nil {
			return err
		}
	}
	err := command()
	for d, volume := range c.Drives(i) {
		err = errors.Join(err, volume.Mirror(vfs.Default, c.DrivePath(i, d)))
	}
	return err
}
