package testcluster

import (
	"bytes"
	"errors"
	"path/filepath"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/testcluster/simdisk"
)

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

// RotManifest flips a bit in the middle of the manifest of a node's blob
// database, which then never opens again. The node must be down.
func (c *Cluster) RotManifest(i int) {
	c.tb.Helper()
	c.requireNodes(i)
	c.faults.addCall("RotManifest(%d)", i)
	fs, dir := c.dataFS(i), filepath.Join(c.nodes[i].cfg.DataDir, "blobs", "db")
	names, err := fs.List(dir)
	if err != nil {
		c.tb.Fatal(err)
	}
	for _, name := range names {
		if !strings.HasPrefix(name, "MANIFEST-") {
			continue
		}
		if err := simdisk.ChangeMiddleByte(fs, filepath.Join(dir, name), func(b byte) byte { return b ^ 1 }); err != nil {
			c.tb.Fatal(err)
		}
	}
}
