package main

import (
	"cmp"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"
	"github.com/spf13/cobra/doc"
)

// release is the version of this source code. Packages, archives and metrics get their version from
// the built program. TestOneVersion checks that the manual names the same version.
const release = "2.0.0"

// programVersion returns the version that was set at build time, or else the constant `release`.
func programVersion() string { return cmp.Or(version, release) }

// manualLocationHint returns a sentence that names the folder of the manual.
func manualLocationHint() string {
	program, err := os.Executable()
	if err == nil {
		program, err = filepath.EvalSymlinks(program)
	}
	if dir := findManualDir(program); err == nil && dir != "" {
		return "The manual is in " + dir
	}
	return "The manual is in the docs directory of the source, or in /usr/share/doc/ringbin/docs if you installed a package"
}

// findManualDir returns the folder of the manual for the executable at the path `program`, or "".
// It expects the executable in the bin folder of an installation or a Git clone.
func findManualDir(program string) string {
	prefix := filepath.Dir(filepath.Dir(program))
	for _, dir := range []string{filepath.Join(prefix, "share", "doc", "ringbin", "docs"), filepath.Join(prefix, "docs")} {
		if _, err := os.Stat(filepath.Join(dir, "operate", "troubleshooting.md")); err == nil { //nolint:gosec // it only looks for the manual
			return dir
		}
	}
	return ""
}

// manCommand returns the command that writes the man pages. It is for packagers, so the help does not list it.
func manCommand() *cobra.Command {
	return &cobra.Command{
		Use: "man DIR", Short: "Write manual pages to a directory", Args: cobra.ExactArgs(1), Hidden: true,
		RunE: func(cmd *cobra.Command, args []string) error {
			root := cmd.Root()
			root.DisableAutoGenTag = true
			if err := os.MkdirAll(args[0], 0o755); err != nil { //nolint:gosec // manual pages are for everybody
				return err
			}
			return doc.GenManTree(root, &doc.GenManHeader{Source: "ringbin " + programVersion(), Manual: "ringbin"}, filepath.Clean(args[0]))
		},
	}
}
