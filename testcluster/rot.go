package testcluster

import (
	"bytes"
	"cmp"
	"os"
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
	paths, err := filepath.Glob(filepath.Join(c.nodes[i].cfg.DataDir, "blobs", "db*", "*.sst"))
	if err != nil {
		c.tb.Fatal(err)
	}
	for _, path := range paths {
		b, err := os.ReadFile(path)
		if err != nil {
			c.tb.Fatal(err)
		}
		n := 0
		for _, content := range contents {
			if at := bytes.Index(b, content[:rotProbe]); at >= 0 {
				b[at+rotProbe/2] ^= 1
				n++
			}
		}
		if n > 0 {
			if err := os.WriteFile(path, b, 0o600); err != nil {
				c.tb.Fatal(err)
			}
		}
		places += n
	}
	return places
}

// RotManifest flips a bit in the middle of the manifest of a node's blob
// database, which then never opens again. The node must be down.
func (c *Cluster) RotManifest(i int) {
	c.tb.Helper()
	fs, dir := cmp.Or(c.memoryFS(i), vfs.Default), filepath.Join(c.nodes[i].cfg.DataDir, "blobs", "db")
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
