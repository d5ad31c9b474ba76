package datadir

import (
	"fmt"
	"path/filepath"
	"unicode/utf8"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// InvalidDrivePathsReason explains why a node with the given data directory cannot have drives at these paths, or
// returns "". It compares only the paths and does not follow symbolic links, because reading a failed drive may block.
func InvalidDrivePathsReason(dataDir string, drives []string) string {
	for i, path := range drives {
		if path == "" || !utf8.ValidString(path) {
			return fmt.Sprintf("%q is not a path in UTF-8", path)
		}
		if dataDir != "" && isNodeManagedPath(absolute(dataDir), absolute(path)) {
			return fmt.Sprintf("%s is the data directory or one of its own folders: give a separate directory", path)
		}
		for _, earlier := range drives[:i] {
			switch a, b := absolute(earlier), absolute(path); {
			case a == b:
				return path + " is listed twice"
			case isUnder(a, b) || isUnder(b, a):
				return fmt.Sprintf("%s and %s are nested: give each drive its own directory", earlier, path)
			}
		}
	}
	return ""
}

// isNodeManagedPath reports whether path is the data directory, or lies in a part of it that the node manages.
func isNodeManagedPath(dataDir, path string) bool {
	for _, name := range append([]string{IdentityFile, SecretFile}, managedNames...) {
		isUsedByNode := name != States // a standby checks its own folder
		if isUsedByNode && isUnder(path, filepath.Join(dataDir, name)) {
			return true
		}
	}
	return path == dataDir
}

// PathForMarkers returns the path by which the markers of drives name a data directory. It does not depend on
// the working directory.
func PathForMarkers(fs vfs.FS, dataDir string) string {
	if vfs.Root(fs) != vfs.Default {
		return dataDir // a file system in memory has no working directory
	}
	return absolute(dataDir)
}

// absolute returns the absolute form of a path, or its clean form if the working directory is unknown.
func absolute(path string) string {
	if abs, err := filepath.Abs(path); err == nil {
		return abs
	}
	return filepath.Clean(path)
}
