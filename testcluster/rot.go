package testcluster

import (
	"path/filepath"
	"strings"

	"ringbin/testcluster/internal/simdisk"
)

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
