package main

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strconv"

	"ringbin/cmd/internal/bench"
	"ringbin/cmd/internal/slowdisk"
)

// nodeDir returns the directory in which the node with an index keeps all its data, unless it has a drive.
func nodeDir(s *bench.Servers, i int) string { return filepath.Join(s.Dir, "n"+strconv.Itoa(i+1)) }

// disk is a simulated disk with its mount point.
type disk struct {
	*slowdisk.Disk

	dir string
}

// disks are the simulated disks of a trial, in the order of the nodes.
type disks []disk

func (t *trial) mountDisks(ctx context.Context) error {
	if !t.hardware.hasDisks {
		return nil
	}

	for i := range t.system.replicas {
		if err := t.mountDisk(ctx, nodeDir(t.servers, i)); err != nil {
			return err
		}
		if t.hardware.hasDrives {
			if err := t.addDrive(ctx, nodeDir(t.servers, i)+"-drive"); err != nil {
				return err
			}
		}
	}
	return nil
}

func (t *trial) mountDisk(ctx context.Context, dir string) error {
	d, err := slowdisk.Mount(ctx, dir, dir+"-disk", slowdisk.Options{FileSystem: slowdisk.Ext4, Volatile: t.hardware.losesPower})
	if err != nil {
		return err
	}
	t.disks = append(t.disks, disk{d, dir})
	return nil
}

func (t *trial) addDrive(ctx context.Context, dir string) error {
	if err := t.mountDisk(ctx, dir); err != nil {
		return err
	}
	t.target.Drives = append(t.target.Drives, dir)

	_, err := command(ctx, bench.Environment(t.servers.Dir), "", t.system.program, "drive", "add", dir, "--owner", "root")
	return err
}

// slowDown is called once the servers have started.
func (all disks) slowDown(h hardware) {
	for i, d := range all {
		speed := slowdisk.Speed{Flush: h.flush}
		if i == len(all)-1 {
			speed.BytesPerSecond = h.lastNodeRate
		}
		d.SetSpeed(speed)
	}
}

// speedUp lets a process that is being killed finish its writes.
func (all disks) speedUp() {
	for _, d := range all {
		d.SetSpeed(slowdisk.Speed{})
	}
}

func killLastNode(_ context.Context, t *trial) error {
	t.disks.speedUp()
	return t.servers.Stop(t.system.replicas-1, os.Kill)
}

// countDeviceWork returns the totals of the simulated disks, after syncing them. A slow member is never in step, and
// is not waited for.
func (t *trial) countDeviceWork() (total slowdisk.Counts, _ error) {
	if t.hardware.lastNodeRate > 0 {
		return total, nil
	}

	for _, d := range t.disks {
		if err := bench.SyncDisk(d.dir); err != nil {
			return total, err
		}
		c := d.Counts()
		total.Flushes += c.Flushes
		total.Written += c.Written
	}
	return total, nil
}

func (all disks) close() (err error) {
	for _, d := range all {
		err = errors.Join(err, d.Close())
	}
	return err
}
